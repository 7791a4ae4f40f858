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
import { unlessAborted } from './unless-aborted.ts';

interface PreparedLogin {
  /** The target, routed through a single bastion if it has several. */
  readonly target: SshTarget;
  readonly socket: string;
  readonly session: SshSession;
}

/** A connection, and the host key that it was verified against or that it recorded. Null if known_hosts has the key. */
export interface Master {
  readonly tunnel: Tunnel;
  readonly hostKey: string | null;
}

/** Connections that belong to the whole command: see `createSharedLogins`. */
export interface Masters {
  /**
   * Logs in on first use, and once more if the target demands another host key than the connection was verified against.
   * @param isFirstContact accept and record an unknown host key
   */
  masterOf(target: SshTarget, isFirstContact: boolean): Promise<Master>;
}

/** Logs in to hosts through their bastions. Only the bastion connections are cached here. */
export interface SshLogins {
  /** Calls `operation` with everything that ssh needs to connect to the host. */
  withPrepared<T>(target: SshTarget, operation: (login: PreparedLogin) => Promise<T>): Promise<T>;
  open(target: SshTarget): Promise<Tunnel>;
  /** Also returns the host's key, if known_hosts lacks it. */
  openRecordingKey(target: SshTarget): Promise<Master>;
  close(): Promise<void>;
}

/** @param masters if set, tunnels run over these connections instead of their own */
export function createLogins(clock: Clock, signal: AbortSignal, spawn?: Spawn, masters?: Masters): SshLogins {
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
   * Logs in to the bastion, then calls `operation` with a new socket path and, if the spec has the host key, a known_hosts
   * file. ssh reads that file only during login. It is deleted afterwards, because an unreachable host may be retried
   * four times a minute for weeks.
   */
  async function withPrepared<T>(requested: SshTarget, operation: (login: PreparedLogin) => Promise<T>): Promise<T> {
    const { target, via } = await bastions.route(requested);
    const socket = await newSocket();
    if (target.hostKey === null) return operation({ target, socket, session: { knownHostsFile: null, via } });
    const knownHostsFile = `${socket}.key`;
    // The pattern `*` matches any name or alias of the host, so only the key is checked.
    await writeFile(knownHostsFile, `* ${target.hostKey}\n`);
    try {
      return await operation({ target, socket, session: { knownHostsFile, via } });
    } finally {
      await rm(knownHostsFile, { force: true });
    }
  }

  /** @param priorityOptions ssh options that take precedence over all others */
  async function logIn(
    { target, socket, session }: PreparedLogin,
    priorityOptions: readonly string[] = [],
  ): Promise<Tunnel> {
    try {
      return await openTunnel({ target, socket, session, priorityOptions }, clock, signal, spawn);
    } catch (error) {
      if (session.via === null || !isSshFailure(error, 'no-way')) throw error;
      // The bastion reports why it cannot reach the host only to the master connection. Log in separately to get that
      // error.
      const separateLogin = { target, socket: await newSocket(), session: { ...session, via: null }, priorityOptions };
      return openTunnel(separateLogin, clock, signal, spawn);
    }
  }

  /** If a bastion accepts the login but cannot reach the host, tries the next one. */
  const open = (target: SshTarget): Promise<Tunnel> =>
    withPrepared(target, async (login) => {
      const others = bastionsOf(target).filter((bastion) => !bastionsOf(login.target).includes(bastion));
      try {
        return await logIn(login);
      } catch (error) {
        if (others.length === 0 || !isSshFailure(error, 'no-way')) throw error;
        return open({ ...target, options: { ...target.options, jump: others } });
      }
    });

  /** Records an unknown host key during the login, so that one login is enough. */
  const openRecordingKey = (target: SshTarget): Promise<Master> =>
    withPrepared(target, async (login) => {
      const file = `${login.socket}.shown`;
      // If ssh cannot read its configuration, the login reports why.
      const files = await knownHostsOf(target, { clock, signal, ...(spawn && { run: spawn }) }).catch(() => '');
      const priorityOptions = recordKeyOptions(file, files);
      const tunnel = await logIn(login, priorityOptions);
      return { tunnel, hostKey: await readRecordedKey(file) };
    });

  async function openShared(target: SshTarget, isFirstContact: boolean): Promise<Master | null> {
    if (!masters) return null;
    // Closing must not wait for the login to a dead server, which belongs to the command.
    const master = await unlessAborted(masters.masterOf(target, isFirstContact), signal);
    // Another greeting would cost two round trips, and one of the ten sessions that sshd allows on a connection.
    if (master.tunnel.hasEngine) return { ...master, tunnel: { ...master.tunnel, close: () => {} } };
    const session = { knownHostsFile: null, via: null };
    const options = { target, socket: await newSocket(), session, master: master.tunnel.control };
    return { tunnel: await openTunnel(options, clock, signal, spawn), hostKey: master.hostKey };
  }

  return {
    withPrepared,
    open: async (target) => (await openShared(target, false))?.tunnel ?? open(target),
    openRecordingKey: async (target) => (await openShared(target, true)) ?? openRecordingKey(target),
    async close() {
      await bastions.close();
      if (directory) await rm(await directory, { recursive: true, force: true });
    },
  };
}

export const isSshFailure = (error: unknown, kind: UnreachableCause['kind']): boolean =>
  error instanceof NotReached && error.unreachableCause.kind === kind;
