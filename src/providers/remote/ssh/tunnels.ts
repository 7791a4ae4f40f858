import { setMaxListeners } from 'node:events';
import type { Duplex, Readable } from 'node:stream';
import type { Clock } from '../../../base/clock.ts';
import { createGate } from '../../../base/gate.ts';
import type { Spawn } from './engine-by-ssh.ts';
import { createLogIns, isSshFailure } from './log-in.ts';
import { createLoginCache } from './login-cache.ts';
import { NoEngine, type Tunnel } from './open-tunnel.ts';
import { portBySsh } from './port-by-ssh.ts';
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
  connect(way: SshTarget, signal: AbortSignal, options?: { readonly verifyEnd: true }): Promise<Duplex>;
  /** Opens a TCP connection from the host to an address. Rejects if the login fails. Later errors fail the stream. */
  connectTo(
    way: SshTarget,
    to: { readonly address: string; readonly port: number },
    signal: AbortSignal,
  ): Promise<Duplex>;
  /**
   * Connects to a host that no spec names yet, once per target. Returns the target with the host's key if known_hosts
   * lacks it, so that an operator can verify it. A failure is reported by the next call for that target.
   */
  meet(way: SshTarget, signal: AbortSignal): Promise<SshTarget>;
  /** Fetches a host's current key. Rejects with a user-facing message. */
  shownKey(way: SshTarget, signal: AbortSignal): Promise<string>;
  /** The host's own address on the SSH connection. */
  addressOf(way: SshTarget, signal: AbortSignal): Promise<string>;
  /** Why the host has no usable engine. Null if it has one or the login fails. */
  lack(way: SshTarget, signal: AbortSignal): Promise<NoEngine | null>;
  /** Whether skep stopped the host's engine. Reuses an existing connection. */
  isOff(way: SshTarget, signal: AbortSignal): Promise<boolean>;
  /**
   * Runs a script as root, and returns its last line. Rejects with a user-facing message. For `input`, see
   * `ScriptOptions`.
   */
  run(way: SshTarget, script: string, limitMs: number, signal: AbortSignal, input?: Readable): Promise<string>;
  /** Like `run`, but as the login user. */
  runAsUser(way: SshTarget, script: string, limitMs: number, signal: AbortSignal): Promise<string>;
  /** Returns the output of a script that runs as root: see `readScript`. */
  read(way: SshTarget, script: string, limitMs: number, signal: AbortSignal): Promise<Readable>;
  close(): Promise<void>;
}

/**
 * Excludes the name, which is only for messages: `skep adopt` connects without it, then continues with the names in its
 * spec.
 */
const keyOf = ({ ssh, hostKey, options, alias, proxyCommand }: SshTarget): string =>
  JSON.stringify([ssh, hostKey, options, alias, proxyCommand]);

export function createTunnels(clock: Clock, spawn?: Spawn): Tunnels {
  const gate = createGate(MAX_CONCURRENT_LOGINS);
  /** A separate queue for hosts whose last attempt failed, so that an unreachable cluster does not delay others. */
  const silentGate = createGate(MAX_CONCURRENT_LOGINS);
  const closing = new AbortController();
  setMaxListeners(0, closing.signal); // there is one listener for each host
  const opened = createLoginCache<Tunnel>(clock);
  const logIns = createLogIns(clock, closing.signal, spawn);

  function tunnelOf(way: SshTarget): Promise<Tunnel> {
    const key = keyOf(way);
    const through = opened.hasFailed(key) ? silentGate : gate;
    const open = (): Promise<Tunnel> => through(() => logIns.open(way), closing.signal);
    return opened.find(key) ?? opened.keep(key, open());
  }

  const shown = (way: SshTarget, signal: AbortSignal): Promise<string> =>
    logIns.prepared({ ...way, hostKey: null }, ({ way: by, socket, how: { via } }) =>
      scanHostKey(by, { file: `${socket}.shown`, via }, { clock, signal, ...(spawn && { run: spawn }) }),
    );

  /**
   * Returns the ControlPath of an open tunnel, which saves a script its own login. If the login was recently denied,
   * rejects with the same error.
   */
  async function controlOf(way: SshTarget, signal: AbortSignal): Promise<string | null> {
    const open = opened.find(keyOf(way))?.catch((error: unknown) => {
      if (isSshFailure(error, 'login-refused')) throw error;
      return null;
    });
    return (open && (await unlessAborted(open, signal)))?.control ?? null;
  }

  async function run(
    way: SshTarget,
    options: Pick<ScriptOptions, 'script' | 'limitMs' | 'input' | 'asUser'>,
    signal: AbortSignal,
  ): Promise<string> {
    const control = await controlOf(way, signal);
    const said = await logIns.prepared(way, ({ way: by, how }) =>
      runScript({ ...options, way: by, how, control }, clock, signal, spawn),
    );
    // The host may have an engine by now.
    if (opened.hasFailed(keyOf(way))) opened.forget(keyOf(way));
    return said;
  }

  /** Cached because a second login would replace the first, which would then never be closed. */
  const met = new Map<string, Promise<SshTarget>>();

  async function meet(way: SshTarget): Promise<SshTarget> {
    const opening = gate(() => logIns.openNoting(way), closing.signal);
    const known = await opening.then(
      ({ hostKey }) => ({ ...way, hostKey }),
      () => way,
    );
    const tunnel = opening.then(({ tunnel: open }) => open);
    void opened.keep(keyOf(known), tunnel); // the next call for this target reports a failure
    return known;
  }

  return {
    meet(way, signal) {
      const key = keyOf(way);
      const meeting = met.get(key) ?? meet(way);
      met.set(key, meeting);
      return unlessAborted(meeting, signal);
    },
    shownKey: (way, signal) => gate(() => shown(way, signal), signal),
    async connect(way, signal, options) {
      const tunnel = await unlessAborted(tunnelOf(way), signal);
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
    connectTo: async (way, to, signal) => portBySsh((await unlessAborted(tunnelOf(way), signal)).control, to, spawn),
    addressOf: async (way, signal) => (await unlessAborted(tunnelOf(way), signal)).address,
    async lack(way, signal) {
      try {
        const tunnel = await unlessAborted(tunnelOf(way), signal);
        // The engine may have stopped since the tunnel was opened.
        const { engine, user } = await tunnel.greet(signal);
        if (engine === 'yes' || engine === 'off') return null;
        opened.forget(keyOf(way));
        tunnel.close();
        return new NoEngine(engine, user);
      } catch (error) {
        signal.throwIfAborted();
        return error instanceof NoEngine ? error : null;
      }
    },
    async isOff(way, signal) {
      const tunnel = await unlessAborted(tunnelOf(way), signal);
      return (await tunnel.greet(signal)).engine === 'off';
    },
    run: (way, script, limitMs, signal, input) => run(way, { script, limitMs, ...(input && { input }) }, signal),
    runAsUser: (way, script, limitMs, signal) => run(way, { script, limitMs, asUser: true }, signal),
    async read(way, script, limitMs, signal) {
      const control = await controlOf(way, signal);
      return logIns.prepared(way, ({ way: by, how }) =>
        readScript({ way: by, script, limitMs, how, control }, clock, signal, spawn),
      );
    },
    async close() {
      closing.abort(new Error('closed'));
      await opened.close();
      await logIns.close();
    },
  };
}
