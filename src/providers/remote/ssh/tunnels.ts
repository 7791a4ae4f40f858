import { setMaxListeners } from 'node:events';
import type { Duplex, Readable } from 'node:stream';
import type { Clock } from '../../../base/clock.ts';
import { createGate } from '../../../base/gate.ts';
import type { PortRef } from '../../refs.ts';
import type { Spawn } from './engine-by-ssh.ts';
import { createLogins, isSshFailure, type Masters } from './log-in.ts';
import { createLoginCache } from './login-cache.ts';
import { NoEngine, type Tunnel } from './open-tunnel.ts';
import { readScript, runScript, type ScriptOptions } from './run-script.ts';
import { scanHostKey } from './scan-host-key.ts';
import type { SshTarget } from './ssh-args.ts';
import { unlessAborted } from './unless-aborted.ts';
import { withVerifiedEnd } from './verified-stream.ts';

/**
 * Maximum tunnels being opened at once. A key exchange takes 0.15 s of CPU, and by default sshd drops logins beyond ten
 * concurrent ones.
 */
const MAX_CONCURRENT_LOGINS = 10;
/** Time limit for the probe at the end of a stream. Longer than ssh needs to give up on an unresponsive host. */
const PROBE_TIMEOUT_MS = 30_000;

/** One ssh process per host, opened on first use and reused. */
export interface Tunnels {
  /**
   * Opens a new connection to the host's engine. Rejects with a user-facing message.
   * @param options `verifyEnd`: for streams whose truncation the reader cannot detect; see `withVerifiedEnd`
   */
  connect(target: SshTarget, signal: AbortSignal, options?: { readonly verifyEnd: true }): Promise<Duplex>;
  /** Opens a TCP connection from the host to an address. Rejects if the login fails. Later errors fail the stream. */
  connectTo(target: SshTarget, destination: PortRef, signal: AbortSignal): Promise<Duplex>;
  /**
   * Connects to a host that no spec names yet, once per target. Returns the target with the host's key if known_hosts
   * lacks it, so that an operator can verify it. A failure is reported by the next call for that target.
   */
  connectFirstTime(target: SshTarget, signal: AbortSignal): Promise<SshTarget>;
  /** The ControlPath of the host's master connection, for further forwardings. Rejects if the login fails. */
  controlPath(target: SshTarget, signal: AbortSignal): Promise<string>;
  /** Fetches a host's current key. Rejects with a user-facing message. */
  fetchHostKey(target: SshTarget, signal: AbortSignal): Promise<string>;
  /** The host's own address on the SSH connection. */
  addressOf(target: SshTarget, signal: AbortSignal): Promise<string>;
  /** Why the host has no usable engine. Null if it has one or the login fails. */
  engineProblem(target: SshTarget, signal: AbortSignal): Promise<NoEngine | null>;
  /** Whether skep stopped the host's engine. Reuses an existing connection. */
  isOff(target: SshTarget, signal: AbortSignal): Promise<boolean>;
  /**
   * Runs a script as root, and returns its last line. Rejects with a user-facing message. For `input`, see
   * `ScriptOptions`.
   */
  run(target: SshTarget, script: string, limitMs: number, signal: AbortSignal, input?: Readable): Promise<string>;
  /** Like `run`, but as the login user. */
  runAsUser(target: SshTarget, script: string, limitMs: number, signal: AbortSignal): Promise<string>;
  /** Returns the output of a script that runs as root: see `readScript`. */
  read(target: SshTarget, script: string, limitMs: number, signal: AbortSignal): Promise<Readable>;
  close(): Promise<void>;
}

/**
 * Excludes the name, which is only for messages: `skep adopt` connects without it, then continues with the names in its
 * spec.
 */
const keyOf = ({ ssh, hostKey, options, alias, proxyCommand }: SshTarget): string =>
  JSON.stringify([ssh, hostKey, options, alias, proxyCommand]);

export function createTunnels(clock: Clock, spawn?: Spawn, masters?: Masters): Tunnels {
  const gate = createGate(MAX_CONCURRENT_LOGINS);
  /** A separate queue for hosts whose last attempt failed, so that an unreachable cluster does not delay others. */
  const unreachableGate = createGate(MAX_CONCURRENT_LOGINS);
  const closing = new AbortController();
  setMaxListeners(0, closing.signal); // there is one listener for each host
  const tunnelCache = createLoginCache<Tunnel>(clock);
  const logins = createLogins(clock, closing.signal, spawn, masters);

  function tunnelOf(target: SshTarget): Promise<Tunnel> {
    const key = keyOf(target);
    const queue = tunnelCache.hasFailed(key) ? unreachableGate : gate;
    const open = (): Promise<Tunnel> => queue(() => logins.open(target), closing.signal);
    return tunnelCache.find(key) ?? tunnelCache.set(key, open());
  }

  const scanKey = (target: SshTarget, signal: AbortSignal): Promise<string> =>
    logins.withPrepared({ ...target, hostKey: null }, ({ target: routed, socket, session: { via } }) =>
      scanHostKey(routed, { file: `${socket}.shown`, via }, { clock, signal, ...(spawn && { run: spawn }) }),
    );

  /**
   * Returns the ControlPath of an open tunnel, which saves a script its own login. If the login was recently denied,
   * rejects with the same error.
   */
  async function controlOf(target: SshTarget, signal: AbortSignal): Promise<string | null> {
    const open = tunnelCache.find(keyOf(target))?.catch((error: unknown) => {
      if (isSshFailure(error, 'login-refused')) throw error;
      return null;
    });
    const tunnel = open && (await unlessAborted(open, signal));
    if (masters) return (await unlessAborted(masters.masterOf(target, false), signal)).tunnel.control;
    return tunnel?.control ?? null;
  }

  async function run(
    target: SshTarget,
    options: Pick<ScriptOptions, 'script' | 'limitMs' | 'input' | 'asUser'>,
    signal: AbortSignal,
  ): Promise<string> {
    const control = await controlOf(target, signal);
    const output = await logins.withPrepared(target, ({ target: routed, session }) =>
      runScript({ ...options, target: routed, session, control }, clock, signal, spawn),
    );
    // The host may have an engine by now.
    if (tunnelCache.hasFailed(keyOf(target))) tunnelCache.forget(keyOf(target));
    return output;
  }

  /** Cached because a second login would replace the first, which would then never be closed. */
  const firstConnections = new Map<string, Promise<SshTarget>>();

  async function connectFirstTime(target: SshTarget): Promise<SshTarget> {
    const opening = gate(() => logins.openRecordingKey(target), closing.signal);
    const resolved = await opening.then(
      ({ hostKey }) => ({ ...target, hostKey }),
      () => target,
    );
    const tunnel = opening.then(({ tunnel: open }) => open);
    void tunnelCache.set(keyOf(resolved), tunnel); // the next call for this target reports a failure
    return resolved;
  }

  return {
    connectFirstTime(target, signal) {
      const key = keyOf(target);
      const pending = firstConnections.get(key) ?? connectFirstTime(target);
      firstConnections.set(key, pending);
      return unlessAborted(pending, signal);
    },
    fetchHostKey: (target, signal) => gate(() => scanKey(target, signal), signal),
    async connect(target, signal, options) {
      const tunnel = await unlessAborted(tunnelOf(target), signal);
      const opening = tunnel.connect();
      opening.then(
        (stream) => void (signal.aborted && stream.destroy()),
        () => {}, // reported below
      );
      const stream = await unlessAborted(opening, signal);
      return options?.verifyEnd
        ? withVerifiedEnd(stream, () => tunnel.greet(closing.signal, PROBE_TIMEOUT_MS))
        : stream;
    },
    connectTo: async (target, destination, signal) =>
      (await unlessAborted(tunnelOf(target), signal)).connectTo(destination),
    controlPath: async (target, signal) => (await unlessAborted(tunnelOf(target), signal)).control,
    addressOf: async (target, signal) => (await unlessAborted(tunnelOf(target), signal)).address,
    async engineProblem(target, signal) {
      try {
        const tunnel = await unlessAborted(tunnelOf(target), signal);
        // The engine may have stopped since the tunnel was opened.
        const { engine, user } = await tunnel.greet(signal);
        if (engine === 'yes' || engine === 'off') return null;
        tunnelCache.forget(keyOf(target));
        tunnel.close();
        return new NoEngine(engine, user);
      } catch (error) {
        signal.throwIfAborted();
        return error instanceof NoEngine ? error : null;
      }
    },
    async isOff(target, signal) {
      const tunnel = await unlessAborted(tunnelOf(target), signal);
      return (await tunnel.greet(signal)).engine === 'off';
    },
    run: (target, script, limitMs, signal, input) => run(target, { script, limitMs, ...(input && { input }) }, signal),
    runAsUser: (target, script, limitMs, signal) => run(target, { script, limitMs, asUser: true }, signal),
    async read(target, script, limitMs, signal) {
      const control = await controlOf(target, signal);
      return logins.withPrepared(target, ({ target: routed, session }) =>
        readScript({ target: routed, script, limitMs, session, control }, clock, signal, spawn),
      );
    },
    async close() {
      closing.abort(new Error('closed'));
      await tunnelCache.close();
      await logins.close();
    },
  };
}
