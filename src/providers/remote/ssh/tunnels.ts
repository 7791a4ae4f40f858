import { setMaxListeners } from 'node:events';
import type { Duplex, Readable } from 'node:stream';
import type { Clock } from '../../../base/clock.ts';
import { createGate } from '../../../base/gate.ts';
import type { Spawn } from './engine-by-ssh.ts';
import { createKeptLogins } from './kept-logins.ts';
import { createLogIns, hasSilence } from './log-in.ts';
import { NoEngine, type Tunnel } from './open-tunnel.ts';
import { portBySsh } from './port-by-ssh.ts';
import { readScript, runScript, type ScriptOptions } from './run-script.ts';
import { shownKey } from './shown-key.ts';
import type { SshTarget } from './ssh-args.ts';
import { unlessAborted } from './unless-aborted.ts';
import { withVerifiedEnd } from './verified-stream.ts';

/**
 * How many tunnels skep opens at the same time. A key exchange takes 0.15 s of a core, and an sshd with its default
 * settings drops logins beyond ten at a time.
 */
const AT_ONCE = 10;
/** Time limit for the probe at the end of a stream. Longer than ssh needs to give up on an unresponsive host. */
const PROBE_LIMIT_MS = 30_000;

/** One ssh process for each host, opened when it is first needed, and kept. */
export interface Tunnels {
  /**
   * Opens a new connection to the host's engine. Rejects with a sentence for people.
   * @param options `verifyEnd`: for streams whose truncation the reader cannot detect; see `withVerifiedEnd`
   */
  connect(way: SshTarget, signal: AbortSignal, options?: { readonly verifyEnd: true }): Promise<Duplex>;
  /** Opens a connection from the host to an address that it reaches. Rejects when skep cannot log in; later the stream fails. */
  connectTo(
    way: SshTarget,
    to: { readonly address: string; readonly port: number },
    signal: AbortSignal,
  ): Promise<Duplex>;
  /**
   * Opens the way to a host that no document names yet, once for each way. Returns it with the key that the host shows
   * if known_hosts has none: a person can then check it. A failure is what the next call on the way reports.
   */
  meet(way: SshTarget, signal: AbortSignal): Promise<SshTarget>;
  /** Returns the key that a host shows now. Rejects with a sentence for people. */
  shownKey(way: SshTarget, signal: AbortSignal): Promise<string>;
  /** The host's own address by which ssh comes in. */
  addressOf(way: SshTarget, signal: AbortSignal): Promise<string>;
  /** What the host lacks. Null: it has an engine, or skep cannot get in. */
  lack(way: SshTarget, signal: AbortSignal): Promise<NoEngine | null>;
  /** Whether skep stopped the host's engine. Costs no login where the host was reached before. */
  isOff(way: SshTarget, signal: AbortSignal): Promise<boolean>;
  /**
   * Runs a script as root, and returns its last line. Rejects with a sentence for people. `input`: see `ScriptOptions`.
   */
  run(way: SshTarget, script: string, limitMs: number, signal: AbortSignal, input?: Readable): Promise<string>;
  /** The same as the user who logs in. */
  runAsUser(way: SshTarget, script: string, limitMs: number, signal: AbortSignal): Promise<string>;
  /** Returns the output of a script that runs as root: see `readScript`. */
  read(way: SshTarget, script: string, limitMs: number, signal: AbortSignal): Promise<Readable>;
  close(): Promise<void>;
}

/** The name is only for messages: `skep adopt` begins without it, and goes on with the names of its document. */
const keyOf = ({ ssh, hostKey, options, alias, proxyCommand }: SshTarget): string =>
  JSON.stringify([ssh, hostKey, options, alias, proxyCommand]);

export function createTunnels(clock: Clock, spawn?: Spawn): Tunnels {
  const gate = createGate(AT_ONCE);
  /** Hosts that did not answer the last time wait here, so that a silent cluster holds up no other one. */
  const silentGate = createGate(AT_ONCE);
  const closing = new AbortController();
  setMaxListeners(0, closing.signal); // there is one listener for each host
  const opened = createKeptLogins<Tunnel>(clock);
  const logIns = createLogIns(clock, closing.signal, spawn);

  function tunnelOf(way: SshTarget): Promise<Tunnel> {
    const key = keyOf(way);
    const through = opened.hasFailed(key) ? silentGate : gate;
    const open = (): Promise<Tunnel> => through(() => logIns.open(way), closing.signal);
    return opened.find(key) ?? opened.keep(key, open());
  }

  const shown = (way: SshTarget, signal: AbortSignal): Promise<string> =>
    logIns.prepared({ ...way, hostKey: null }, ({ way: by, socket, how: { via } }) =>
      shownKey(by, { file: `${socket}.shown`, via }, { clock, signal, ...(spawn && { run: spawn }) }),
    );

  /**
   * A script needs no login of its own where a tunnel is open. Where the login was refused a moment ago, this rejects
   * with the same words.
   */
  async function controlOf(way: SshTarget, signal: AbortSignal): Promise<string | null> {
    const open = opened.find(keyOf(way))?.catch((error: unknown) => {
      if (hasSilence(error, 'login-refused')) throw error;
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

  /** A second login would take the place of the first one, which nobody would close then. */
  const met = new Map<string, Promise<SshTarget>>();

  async function meet(way: SshTarget): Promise<SshTarget> {
    const opening = gate(() => logIns.openNoting(way), closing.signal);
    const known = await opening.then(
      ({ hostKey }) => ({ ...way, hostKey }),
      () => way,
    );
    const tunnel = opening.then(({ tunnel: open }) => open);
    void opened.keep(keyOf(known), tunnel); // the next call on the way reports a failure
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
      return options?.verifyEnd ? withVerifiedEnd(stream, () => tunnel.greet(closing.signal, PROBE_LIMIT_MS)) : stream;
    },
    connectTo: async (way, to, signal) => portBySsh((await unlessAborted(tunnelOf(way), signal)).control, to, spawn),
    addressOf: async (way, signal) => (await unlessAborted(tunnelOf(way), signal)).address,
    async lack(way, signal) {
      try {
        const tunnel = await unlessAborted(tunnelOf(way), signal);
        // The engine may have ended since this way was opened.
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
