import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Clock } from '../../../base/clock.ts';
import { NotReached } from '../../../docker/not-reached.ts';
import type { UnreachableCause } from '../../../model/hosts/unreachable-cause.ts';
import { createBastions } from './bastions.ts';
import type { Spawn } from './engine-by-ssh.ts';
import { openTunnel, type Tunnel } from './open-tunnel.ts';
import { knownHostsOf, readRecordedKey, recordKeyOptions } from './scan-host-key.ts';
import { bastionsOf, type SshSession, type SshTarget } from './ssh-args.ts';

interface Prepared {
  /** The target, routed through a single bastion if it has several. */
  readonly way: SshTarget;
  readonly socket: string;
  readonly how: SshSession;
}

/** Logs in to hosts through their bastions. Only the bastion connections are cached here. */
export interface LogIns {
  /** Calls `act` with everything that ssh needs to connect to the host. */
  prepared<T>(way: SshTarget, act: (at: Prepared) => Promise<T>): Promise<T>;
  open(way: SshTarget): Promise<Tunnel>;
  /** Also returns the host's key, if known_hosts lacks it. */
  openNoting(way: SshTarget): Promise<{ readonly tunnel: Tunnel; readonly hostKey: string | null }>;
  close(): Promise<void>;
}

export function createLogIns(clock: Clock, signal: AbortSignal, spawn?: Spawn): LogIns {
  /**
   * The socket directory, with mode 0700. Its name is short because a socket path is limited to 108 bytes, of which ssh
   * needs 17.
   */
  let directory: Promise<string> | null = null;
  let count = 0;

  async function newSocket(): Promise<string> {
    directory ??= mkdtemp(join(tmpdir(), 'skep-'));
    return join(await directory, String(count++));
  }
  const bastions = createBastions(newSocket, clock, signal, spawn);

  /**
   * Logs in to the bastion, then calls `act` with a new socket path and, if the spec has the host key, a known_hosts
   * file. ssh reads that file only during login. It is deleted afterwards, because an unreachable host may be retried
   * four times a minute for weeks.
   */
  async function prepared<T>(wanted: SshTarget, act: (at: Prepared) => Promise<T>): Promise<T> {
    const { way, via } = await bastions.before(wanted);
    const socket = await newSocket();
    if (way.hostKey === null) return act({ way, socket, how: { known: null, via } });
    const known = `${socket}.key`;
    // The pattern `*` matches any name or alias of the host, so only the key is checked.
    await writeFile(known, `* ${way.hostKey}\n`);
    try {
      return await act({ way, socket, how: { known, via } });
    } finally {
      await rm(known, { force: true });
    }
  }

  /** @param first ssh options that take precedence over all others */
  async function enter({ way, socket, how }: Prepared, first: readonly string[] = []): Promise<Tunnel> {
    try {
      return await openTunnel({ way, socket, how, first }, clock, signal, spawn);
    } catch (error) {
      if (how.via === null || !isSshFailure(error, 'no-way')) throw error;
      // The bastion reports why it cannot reach the host only to the master connection. Log in separately to get that
      // error.
      const alone = { way, socket: await newSocket(), how: { ...how, via: null }, first };
      return openTunnel(alone, clock, signal, spawn);
    }
  }

  /** If a bastion accepts the login but cannot reach the host, tries the next one. */
  const open = (way: SshTarget): Promise<Tunnel> =>
    prepared(way, async (at) => {
      const others = bastionsOf(way).filter((bastion) => !bastionsOf(at.way).includes(bastion));
      try {
        return await enter(at);
      } catch (error) {
        if (others.length === 0 || !isSshFailure(error, 'no-way')) throw error;
        return open({ ...way, options: { ...way.options, jump: others } });
      }
    });

  /** Records an unknown host key during the login, so that one login is enough. */
  const openNoting = (way: SshTarget): Promise<{ readonly tunnel: Tunnel; readonly hostKey: string | null }> =>
    prepared(way, async (at) => {
      const file = `${at.socket}.shown`;
      // If ssh cannot read its configuration, the login reports why.
      const files = await knownHostsOf(way, { clock, signal, ...(spawn && { run: spawn }) }).catch(() => '');
      const first = recordKeyOptions(file, files);
      const tunnel = await enter(at, first);
      return { tunnel, hostKey: await readRecordedKey(file) };
    });

  return {
    prepared,
    open,
    openNoting,
    async close() {
      await bastions.close();
      if (directory) await rm(await directory, { recursive: true, force: true });
    },
  };
}

export const isSshFailure = (error: unknown, kind: UnreachableCause['kind']): boolean =>
  error instanceof NotReached && error.silence.kind === kind;
