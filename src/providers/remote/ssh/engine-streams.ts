import { connect } from 'node:net';
import type { Duplex } from 'node:stream';
import type { Clock } from '../../../base/clock.ts';
import { withTimeout } from '../../../base/limit.ts';
import type { Spawn } from './engine-by-ssh.ts';
import { dialCommand, engineBySsh } from './engine-by-ssh.ts';
import { openPingedStream } from './pinged-stream.ts';
import { runSsh } from './run-ssh.ts';
import { DOCKER_SOCKET, multiplexArgs } from './ssh-args.ts';

/** Timeout for ssh to create the socket, and for the engine's first response. */
const CONNECT_TIMEOUT_MS = 5_000;
/**
 * As many as `skep exec` opens: one to log in early, one to find the task, two for the docker client, and one to verify the exit
 * code. Forwarded streams do not count towards sshd's MaxSessions.
 */
const STREAMS_AHEAD = 5;

export interface EngineStreams {
  /** Opens a stream to the host's engine. Rejects with a user-facing message. */
  connect(): Promise<Duplex>;
  /**
   * Opens the streams that the next calls of `connect` return, which saves each of them two round trips: see `openPingedStream`.
   * Without forwarding, it opens only one. Has no effect after the first `connect`. Unused streams close with the master connection.
   */
  connectAhead(): void;
}

export interface EngineStreamsOptions {
  /** Whether the user can access the remote Docker socket. */
  readonly canAccessSocket: boolean;
  /** The path of the local socket that ssh forwards to the engine. */
  readonly socket: string;
  /** The ControlPath of the master connection: see `Tunnel`. */
  readonly control: string;
  /** Whether a remote engine is listening and accessible to the user. */
  readonly isListening: () => Promise<boolean>;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  readonly run: Spawn;
}

/**
 * Opens streams to a host's engine over the master connection, by forwarding Docker's socket. If the server forbids
 * forwarding, falls back to `docker system dial-stdio`, as the Docker CLI does.
 */
export function createEngineStreams(options: EngineStreamsOptions): EngineStreams {
  const { canAccessSocket, socket, control, isListening, clock, signal, run } = options;

  async function forward(): Promise<void> {
    const args = ['-O', 'forward', '-L', `${socket}:${DOCKER_SOCKET}`, ...multiplexArgs(control)];
    const { code, stderr } = await runSsh(args, CONNECT_TIMEOUT_MS, { clock, signal, run });
    if (code !== 0) throw new Error(stderr.trim() || 'the ssh connection was just closed');
  }

  async function dial(): Promise<Duplex> {
    const args = [...multiplexArgs(control), dialCommand(canAccessSocket ? ` -H unix://${DOCKER_SOCKET}` : '')];
    return engineBySsh(args, { clock, signal, run }).catch((error: Error) => {
      signal.throwIfAborted();
      if (!canAccessSocket) throw error;
      throw new Error(
        `the ssh server does not allow socket forwarding (see DisableForwarding, AllowStreamLocalForwarding or restrict), so skep needs the docker client on the host: ${error.message}`,
      );
    });
  }

  /** Whether the server allows forwarding only shows when the socket is used. */
  async function chooseTransport(streamsAhead: number): Promise<() => Promise<Duplex>> {
    if (!canAccessSocket) return dial;
    await forward();
    const ahead = Array.from({ length: streamsAhead }, () => openPingedStream(socket));
    if (await engineResponds(socket, clock, signal))
      return async () => {
        const next = ahead.shift();
        // After a timeout, `take` discards the stream.
        if (next) await withTimeout(clock, CONNECT_TIMEOUT_MS, signal, () => next.settled).catch(() => {});
        return next?.take() ?? connectToSocket(socket);
      };
    // ssh reports the same error for an engine that is not listening and for forbidden forwarding.
    if (!(await isListening())) throw new Error('the Docker engine just stopped');
    let first: Duplex | null = await dial();
    return async () => {
      const stream = first;
      first = null;
      return stream?.readable ? stream : dial();
    };
  }

  let transport: Promise<() => Promise<Duplex>> | null = null;
  function transportOf(streamsAhead: number): Promise<() => Promise<Duplex>> {
    const pending = transport ?? chooseTransport(streamsAhead);
    transport = pending;
    pending.catch(() => {
      if (transport === pending) transport = null;
    });
    return pending;
  }
  return {
    connect: async () => (await transportOf(0))(),
    connectAhead: () => void transportOf(STREAMS_AHEAD), // `connect` tries again after a failure
  };
}

const connectToSocket = (socket: string): Promise<Duplex> =>
  new Promise((resolve, reject) => {
    const connection = connect(socket);
    connection.once('connect', () => resolve(connection));
    // An error about the local socket would not help the operator.
    connection.once('error', () => reject(new Error('the ssh connection was just closed')));
  });

/** Whether an engine responds on the socket. A timeout counts as a slow engine. */
async function engineResponds(socket: string, clock: Clock, signal: AbortSignal): Promise<boolean> {
  const connection = connect(socket);
  const responded = new Promise<boolean>((resolve) => {
    connection.once('data', () => resolve(true)).once('close', () => resolve(false));
  });
  connection.on('error', () => {}); // handled by the close event
  connection.write('HEAD /_ping HTTP/1.1\r\nHost: docker\r\n\r\n');
  try {
    return await withTimeout(clock, CONNECT_TIMEOUT_MS, signal, () => responded);
  } catch {
    signal.throwIfAborted();
    return true;
  } finally {
    connection.destroy();
  }
}
