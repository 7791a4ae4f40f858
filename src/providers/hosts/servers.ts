import { spawn } from 'node:child_process';
import { setMaxListeners } from 'node:events';
import { text } from 'node:stream/consumers';
import type { Clock } from '../../base/clock.ts';
import { createGate } from '../../base/gate.ts';
import { withTimeout } from '../../base/limit.ts';
import { loadClient } from '../../docker/engine.ts';
import type { SshSettings } from '../../model/cluster-spec/ssh-schema.ts';
import { createLogins, type Masters } from '../remote/ssh/log-in.ts';
import { createLoginCache } from '../remote/ssh/login-cache.ts';
import type { Tunnel } from '../remote/ssh/open-tunnel.ts';
import { portBySsh } from '../remote/ssh/port-by-ssh.ts';
import { readScript } from '../remote/ssh/run-script.ts';
import { multiplexArgs, type SshTarget } from '../remote/ssh/ssh-args.ts';
import { unlessAborted } from '../remote/ssh/unless-aborted.ts';
import type { ServerEntry, Servers } from '../servers.ts';

/** By default, sshd on a bastion drops logins beyond ten concurrent ones. */
const MAX_CONCURRENT_LOGINS = 10;
/** ssh exits with this code for its own errors. */
const SSH_ERROR = 255;
/** Enough to start ssh, which then logs in while this process is blocked by loading the Docker client. */
const HEAD_START_MS = 100;

/** Runs a script as root and leaves stdin to it. In base64, the script is one word for every login shell. */
const asRoot = (script: string): string =>
  `sh -c 's=$(echo ${Buffer.from(script).toString('base64')} | base64 -d); if [ "$(id -u)" = 0 ]; then exec sh -c "$s"; else exec sudo -n sh -c "$s"; fi'`;

/**
 * One SSH connection per server, opened on first use. Unlike the provider's connections, these need no Docker engine.
 * @param ssh with absolute paths
 */
export function createServers(
  declared: readonly ServerEntry[],
  ssh: SshSettings,
  clock: Clock,
  masters?: Masters,
): Servers {
  const machines: Parameters<Servers['add']>[0][] = [...declared];
  const closing = new AbortController();
  setMaxListeners(0, closing.signal);
  const logins = createLogins(clock, closing.signal, undefined, masters);
  const tunnels = createLoginCache<Tunnel>(clock);
  const gate = createGate(MAX_CONCURRENT_LOGINS);

  function targetOf(name: string): SshTarget {
    const machine = machines.find((each) => each.name === name);
    if (!machine) throw new Error('the server has no entry in spec.hosts.machines');
    const { hostKey, isFormer } = machine;
    return {
      name,
      ssh: machine.ssh,
      hostKey,
      options: ssh,
      mayUseClient: true,
      ...(isFormer && { isFormer, needsKnownKey: true }),
    };
  }

  async function tunnelOf(name: string): Promise<Tunnel> {
    const target = targetOf(name);
    const open = (): Promise<Tunnel> => gate(() => logins.open(target), closing.signal);
    return tunnels.find(name) ?? tunnels.set(name, open());
  }

  const controlOf = async (name: string, signal: AbortSignal): Promise<string> =>
    (await unlessAborted(tunnelOf(name), signal)).control;

  return {
    add(entry) {
      if (machines.every(({ name }) => name !== entry.name)) machines.push(entry);
    },
    run: (machine, request, signal) =>
      withTimeout(clock, request.limitMs, signal, async (inner) => {
        const control = await controlOf(machine, inner);
        return logins.withPrepared(targetOf(machine), async ({ target, session }) =>
          text(await readScript({ ...request, target, session, control }, clock, inner)),
        );
      }),
    async attach(machine, { script, output }, signal) {
      const args = [...multiplexArgs(await controlOf(machine, signal)), asRoot(script)];
      const child = output
        ? spawn('ssh', args, { stdio: 'pipe', signal })
        : spawn('ssh', ['-t', '-o', 'LogLevel=ERROR', ...args], { stdio: 'inherit', signal });
      child.stdout?.setEncoding('utf8').on('data', (chunk: string) => output?.stdout(chunk));
      child.stderr?.setEncoding('utf8').on('data', (chunk: string) => output?.stderr(chunk));
      return new Promise((resolve, reject) => {
        child.once('error', reject).once('close', (code) => resolve(code === SSH_ERROR ? null : code));
      });
    },
    connect: async (machine, port, signal) =>
      portBySsh(await controlOf(machine, signal), { address: '127.0.0.1', port }),
    prepareEngine(machine) {
      tunnelOf(machine)
        .then((tunnel) => tunnel.hasEngine && tunnel.connectAhead())
        .catch(() => {});
      clock
        .sleep(HEAD_START_MS, closing.signal)
        .then(loadClient)
        .catch(() => {});
    },
    async close() {
      closing.abort(new Error('closed'));
      await tunnels.close();
      await logins.close();
    },
  };
}
