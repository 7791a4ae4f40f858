import { spawn } from 'node:child_process';
import type { Clock } from '../../../base/clock.ts';
import { withLimit } from '../../../base/limit.ts';
import { tailOf } from '../../../base/tail.ts';
import { NotReached } from '../../../docker/not-reached.ts';
import type { Spawn } from './engine-by-ssh.ts';
import { createLoginCache, type Login } from './login-cache.ts';
import { bastionsOf, connectionArgs, type SshTarget } from './ssh-args.ts';
import { parseSshError } from './ssh-errors.ts';

/** The same login timeout as for a host. */
const LOGIN_TIMEOUT_MS = 15_000;

interface Bastion extends Login {
  /** The ControlPath of the master connection. */
  readonly control: string;
}

/**
 * One multiplexed connection per bastion carries the connections to all hosts behind it. This avoids flooding a bastion
 * with logins, and a bastion that denies the login is tried once for all its hosts.
 */
export interface Bastions {
  /**
   * Logs in to the target's bastion, if any. With several, uses the first that accepts the login. Returns the target
   * routed through that bastion, and the bastion's ControlPath. Rejects with a user-facing message.
   */
  before(way: SshTarget): Promise<{ readonly way: SshTarget; readonly via: string | null }>;
  close(): Promise<void>;
}

export function createBastions(
  /** Returns a new socket path. */
  newSocket: () => Promise<string>,
  clock: Clock,
  signal: AbortSignal,
  run: Spawn = spawn,
): Bastions {
  const kept = createLoginCache<Bastion>(clock);

  /** @param jump as for `ssh -J`: a comma-separated chain of hops */
  function reach(jump: string, config: string | null): Promise<Bastion> {
    const key = JSON.stringify([jump, config]);
    return kept.find(key) ?? kept.keep(key, enter(jump, config));
  }

  async function enter(jump: string, config: string | null): Promise<Bastion> {
    const [, first = null, last = jump] = /^(.*),([^,]*)$/.exec(jump) ?? [];
    const via = first === null ? null : (await reach(first, config)).control;
    // As with `ssh -J`, the spec's identity file applies only to the hosts.
    const options = { user: null, identityFile: null, config, jump: null };
    const way: SshTarget = { ssh: last, hostKey: null, options, name: last };
    return openBastion(way, via, `${await newSocket()}.ssh`);
  }

  async function openBastion(way: SshTarget, via: string | null, control: string): Promise<Bastion> {
    // LocalCommand signals a successful login, because many bastions allow no remote commands.
    const options = ['ControlMaster=yes', `ControlPath=${control}`, 'PermitLocalCommand=yes', 'LocalCommand=echo in'];
    const first = ['-N', ...options.flatMap((option) => ['-o', option])];
    const child = run('ssh', [...first, ...connectionArgs(way, { known: null, via })], {
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    const err = tailOf(child.stderr);
    const ended = new Promise<void>((resolve) => child.once('close', () => resolve()).once('error', () => resolve()));
    const word = new Promise<boolean>((resolve) => void child.stdout?.once('data', () => resolve(true)));
    const isIn = Promise.race([word, ended.then(() => false)]);
    try {
      if (!(await withLimit(clock, LOGIN_TIMEOUT_MS, signal, () => isIn))) throw parseSshError(err(), way);
      return { control, ended, close: () => void child.kill() };
    } catch (error) {
      child.kill();
      throw error;
    }
  }

  return {
    async before(way) {
      const bastions = bastionsOf(way);
      if (bastions.length === 0) return { way, via: null };
      const troubles: string[] = [];
      for (const jump of bastions) {
        try {
          const { control } = await reach(jump, way.options.config);
          return { way: { ...way, options: { ...way.options, jump } }, via: control };
        } catch (error) {
          signal.throwIfAborted();
          troubles.push(`${jump}: ${error instanceof Error ? error.message : error}`);
        }
      }
      throw new NotReached(`cannot connect through the bastion ${troubles.join('; nor ')}`, {
        kind: 'no-way',
        through: bastions.join(', '),
      });
    },
    close: () => kept.close(),
  };
}
