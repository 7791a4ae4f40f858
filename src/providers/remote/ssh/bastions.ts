import { spawn } from 'node:child_process';
import type { Clock } from '../../../base/clock.ts';
import { withTimeout } from '../../../base/limit.ts';
import { tailOf } from '../../../base/tail.ts';
import { NotReached } from '../../../docker/not-reached.ts';
import type { Spawn } from './engine-by-ssh.ts';
import { createLoginCache, type OpenLogin } from './login-cache.ts';
import { bastionsOf, connectionArgs, type SshTarget } from './ssh-args.ts';
import { parseSshError } from './ssh-errors.ts';

/** The same login timeout as for a host. */
const LOGIN_TIMEOUT_MS = 15_000;

interface Bastion extends OpenLogin {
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
  route(target: SshTarget): Promise<{ readonly target: SshTarget; readonly via: string | null }>;
  close(): Promise<void>;
}

export function createBastions(
  /** Returns a new socket path. */
  newSocket: () => Promise<string>,
  clock: Clock,
  signal: AbortSignal,
  run: Spawn = spawn,
): Bastions {
  const logins = createLoginCache<Bastion>(clock);

  /** @param jump as for `ssh -J`: a comma-separated chain of hops */
  function getBastion(jump: string, config: string | null): Promise<Bastion> {
    const key = JSON.stringify([jump, config]);
    return logins.find(key) ?? logins.set(key, logIn(jump, config));
  }

  async function logIn(jump: string, config: string | null): Promise<Bastion> {
    const [, earlierHops = null, lastHop = jump] = /^(.*),([^,]*)$/.exec(jump) ?? [];
    const via = earlierHops === null ? null : (await getBastion(earlierHops, config)).control;
    // As with `ssh -J`, the spec's identity file applies only to the hosts.
    const options = { user: null, identityFile: null, config, jump: null };
    const target: SshTarget = { ssh: lastHop, hostKey: null, options, name: lastHop };
    return openBastion(target, via, `${await newSocket()}.ssh`);
  }

  async function openBastion(target: SshTarget, via: string | null, control: string): Promise<Bastion> {
    // LocalCommand signals a successful login, because many bastions allow no remote commands.
    const options = ['ControlMaster=yes', `ControlPath=${control}`, 'PermitLocalCommand=yes', 'LocalCommand=echo in'];
    const leadingArgs = ['-N', ...options.flatMap((option) => ['-o', option])];
    const child = run('ssh', [...leadingArgs, ...connectionArgs(target, { knownHostsFile: null, via })], {
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    const stderrTail = tailOf(child.stderr);
    const ended = new Promise<void>((resolve) => child.once('close', () => resolve()).once('error', () => resolve()));
    const confirmation = new Promise<boolean>((resolve) => void child.stdout?.once('data', () => resolve(true)));
    const isLoggedIn = Promise.race([confirmation, ended.then(() => false)]);
    try {
      if (!(await withTimeout(clock, LOGIN_TIMEOUT_MS, signal, () => isLoggedIn)))
        throw parseSshError(stderrTail(), target);
      return { control, ended, close: () => void child.kill() };
    } catch (error) {
      child.kill();
      throw error;
    }
  }

  return {
    async route(target) {
      const bastions = bastionsOf(target);
      if (bastions.length === 0) return { target, via: null };
      const failures: string[] = [];
      for (const jump of bastions) {
        try {
          const { control } = await getBastion(jump, target.options.config);
          return { target: { ...target, options: { ...target.options, jump } }, via: control };
        } catch (error) {
          signal.throwIfAborted();
          failures.push(`${jump}: ${error instanceof Error ? error.message : error}`);
        }
      }
      throw new NotReached(`cannot connect through the bastion ${failures.join('; nor ')}`, {
        kind: 'no-way',
        through: bastions.join(', '),
      });
    },
    close: () => logins.close(),
  };
}
