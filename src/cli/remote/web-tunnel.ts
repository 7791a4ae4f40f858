import type { Duplex } from 'node:stream';
import { badInput, CliError, EXIT } from '../../base/exit.ts';
import { findCopies, type Managers } from '../../install/managers/find-copies.ts';
import { onServer } from '../../install/managers/server-scripts.ts';
import { INSTANCE_STATE_DIRECTORY } from '../../model/aws-controller.ts';
import { installedLayout } from '../../model/installed/layout.ts';
import { describeProblem } from '../../model/problem.ts';
import { type Forwarding, forwardPort, PortUnavailableError } from '../../operations/containers/forward-ports.ts';
import type { ControllerInstance } from '../../providers/provider.ts';
import { printable } from '../../report/printable.ts';
import { print, printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { waitForCopy } from './find-leader.ts';

/** Where every copy serves the web UI, on loopback. */
const WEB_PORT = 7537;
const POLL_MS = 2_000;
const TOKEN_TIMEOUT_MS = 20_000;

/** The machines on which a cluster's web UI may run. */
interface WebHosts {
  /** The machine that serves the web UI at first. */
  readonly first: string;
  /** True if all machines have the same token. */
  readonly sharesToken: boolean;
  /** The machine that serves it now, and its role. Null if none does. */
  current(): Promise<{ readonly machine: string; readonly role: string } | null>;
  connect(machine: string, port: number): Promise<Duplex>;
  /** Empty if the web UI has no token. */
  readToken(machine: string): Promise<string>;
}

/** Prints the first token that may act and belongs to no proxy. */
const tokenScript = (state: string): string =>
  `[ ! -e ${state}/web-token ] || awk '$1 == "act" && $2 != "*" { print $NF; exit }' ${state}/web-token`;

export async function webOnManagers(managers: Managers, context: CliContext): Promise<WebHosts> {
  const { servers, signal } = managers;
  const request = { script: tokenScript(installedLayout().state), limitMs: TOKEN_TIMEOUT_MS };
  return {
    first: (await waitForCopy(managers, context)).machine,
    sharesToken: true,
    async current() {
      const { best } = await findCopies(managers, context);
      return best?.report ? { machine: best.machine, role: best.report.role } : null;
    },
    connect: (machine, port) => servers.connect(machine, port, signal),
    readToken: (machine) => onServer(machine, signal, servers.run(machine, request, signal)),
  };
}

export async function webOnInstance(instance: ControllerInstance, { signal }: CliContext): Promise<WebHosts> {
  const first = await instance.find(signal);
  if (!first.ok) throw new CliError(describeProblem(first.problem));
  return {
    first: first.value,
    sharesToken: false,
    async current() {
      const found = await instance.find(signal);
      return found.ok ? { machine: found.value, role: "the controller's new instance" } : null;
    },
    connect: (machine, port) => instance.connect(machine, port, signal),
    readToken: (machine) =>
      onServer(machine, signal, instance.run(machine, tokenScript(INSTANCE_STATE_DIRECTORY), TOKEN_TIMEOUT_MS, signal)),
  };
}

/**
 * Forwards a local port to the leader's web UI until the command is interrupted, and follows the leader.
 * @param port if undefined, the usual port, or any free one if that is in use
 */
export async function openWebTunnel(hosts: WebHosts, port: number | undefined, context: CliContext): Promise<number> {
  const { clock, signal } = context;
  let machine = hosts.first;
  const listen = (local: number): Promise<Forwarding> =>
    // The browser reports a failed request, and the loop below reports a failover.
    forwardPort(
      { local, remote: WEB_PORT },
      (remote) => hosts.connect(machine, remote),
      () => {},
    );
  const forwarding = await listen(port ?? WEB_PORT).catch((error: Error) => {
    if (!(error instanceof PortUnavailableError)) throw error;
    if (port !== undefined) throw badInput(`${error.message}: choose another with --port`);
    return listen(0);
  });
  const linkOf = async (): Promise<string> => {
    const token = (await hosts.readToken(machine)).trim();
    return `http://127.0.0.1:${forwarding.port}/${token === '' ? '' : `?token=${encodeURIComponent(token)}`}`;
  };
  try {
    let link = await linkOf();
    print(context, `Web UI: ${link}`);
    printStderr(context, `Connected to ${machine}. Press Ctrl-C to close the tunnel.`);
    for (let isLinkCurrent = true; ;) {
      await clock.sleep(POLL_MS, signal);
      const current = await hosts.current();
      if (current && current.machine !== machine) {
        ({ machine } = current);
        printStderr(context, printable(`Connected to ${machine} (${current.role}).`));
        isLinkCurrent = false;
      }
      if (isLinkCurrent) continue;
      // A new instance accepts logins and has its token only once it has booted.
      const next = await linkOf().catch(() => link);
      isLinkCurrent = hosts.sharesToken || (next !== link && next.includes('token='));
      if (!isLinkCurrent) continue;
      if (next !== link) print(context, `Web UI: ${next}`);
      link = next;
    }
  } catch (error) {
    if (signal.aborted) return EXIT.success;
    throw error;
  } finally {
    forwarding.close();
  }
}
