import { badInput, EXIT } from '../../base/exit.ts';
import { findCopies, type Managers } from '../../installer/find-copies.ts';
import { onServer } from '../../installer/server-scripts.ts';
import { installedLayout } from '../../model/installed/layout.ts';
import { printable } from '../../report/printable.ts';
import { print, printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { type Forwarding, forwardPort, PortUnavailableError } from '../tasks/forward-ports.ts';
import { waitForCopy } from './find-leader.ts';

/** Where every copy serves the web UI, on loopback. */
const WEB_PORT = 7537;
const POLL_MS = 2_000;
const TOKEN_TIMEOUT_MS = 20_000;

/**
 * Forwards a local port to the leader's web UI until the command is interrupted, and follows the leader.
 * @param port if undefined, the usual port, or any free one if that is in use
 */
export async function openWebTunnel(
  managers: Managers,
  port: number | undefined,
  context: CliContext,
): Promise<number> {
  const { clock, signal } = context;
  let { machine } = await waitForCopy(managers, context);
  const listen = (local: number): Promise<Forwarding> =>
    // The browser reports a failed request, and the loop below reports a failover.
    forwardPort(
      { local, remote: WEB_PORT },
      (remote) => managers.servers.connect(machine, remote, signal),
      () => {},
    );
  const forwarding = await listen(port ?? WEB_PORT).catch((error: Error) => {
    if (!(error instanceof PortUnavailableError)) throw error;
    if (port !== undefined) throw badInput(`${error.message}: choose another with --port`);
    return listen(0);
  });
  const linkOf = async (): Promise<string> => {
    const token = await readToken(managers, machine);
    return `http://127.0.0.1:${forwarding.port}/${token === '' ? '' : `?token=${encodeURIComponent(token)}`}`;
  };
  try {
    let link = await linkOf();
    print(context, `Web UI: ${link}`);
    printStderr(context, `Connected to ${machine}. Press Ctrl-C to close the tunnel.`);
    for (;;) {
      await clock.sleep(POLL_MS, signal);
      const { best } = await findCopies(managers, context);
      if (!best?.report || best.machine === machine) continue;
      ({ machine } = best);
      printStderr(context, printable(`Connected to ${machine} (${best.report.role}).`));
      const next = await linkOf().catch(() => link);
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

/** The first token that may act and belongs to no proxy. Empty if there is none. */
async function readToken({ servers, signal }: Managers, machine: string): Promise<string> {
  const file = `${installedLayout().state}/web-token`;
  const script = `[ ! -e ${file} ] || awk '$1 == "act" && $2 != "*" { print $NF; exit }' ${file}`;
  return (await onServer(machine, signal, servers.run(machine, { script, limitMs: TOKEN_TIMEOUT_MS }, signal))).trim();
}
