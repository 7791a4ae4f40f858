import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'node:net';
import type { Clock } from '../../../base/clock.ts';
import type { Spawn } from './engine-by-ssh.ts';
import { readScript, runScript, type ScriptOptions } from './run-script.ts';
import type { SshTarget } from './ssh-args.ts';
import type { Tunnels } from './tunnels.ts';

/** Runs the remote command of an ssh invocation in a local shell. */
const spawnLocally: Spawn = (_ssh, args, options) => spawn('sh', ['-c', args.at(-1) ?? ''], options);

/**
 * Wraps `tunnels` so that the local machine is reached without SSH, because a server may not be able to log in to
 * itself.
 *
 * @param here the SSH destination of the local machine
 * @param socket the local engine's socket
 */
export function withLocalHost(tunnels: Tunnels, here: string, socket: string, clock: Clock): Tunnels {
  const isHere = (way: SshTarget): boolean => way.ssh === here;
  const options = (way: SshTarget, script: string, limitMs: number): ScriptOptions => {
    return { way, script, limitMs, how: { known: null, via: null } };
  };
  return {
    ...tunnels,
    meet: async (way, signal) => (isHere(way) ? way : tunnels.meet(way, signal)),
    async connect(way, signal, how) {
      if (!isHere(way)) return tunnels.connect(way, signal, how);
      const stream = connect(socket);
      await once(stream, 'connect', { signal });
      return stream;
    },
    run: (way, script, limitMs, signal, input) =>
      isHere(way)
        ? runScript({ ...options(way, script, limitMs), ...(input && { input }) }, clock, signal, spawnLocally)
        : tunnels.run(way, script, limitMs, signal, input),
    runAsUser: (way, script, limitMs, signal) =>
      isHere(way)
        ? runScript({ ...options(way, script, limitMs), asUser: true }, clock, signal, spawnLocally)
        : tunnels.runAsUser(way, script, limitMs, signal),
    read: (way, script, limitMs, signal) =>
      isHere(way)
        ? readScript(options(way, script, limitMs), clock, signal, spawnLocally)
        : tunnels.read(way, script, limitMs, signal),
  };
}
