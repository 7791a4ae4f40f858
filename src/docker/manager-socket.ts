import { chmod, mkdtemp, rm } from 'node:fs/promises';
import { createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Result } from '../base/result.ts';
import { describeProblem, type Problem } from '../model/problem.ts';
import { ConnectionLost } from './connection-lost.ts';

export type Dial = (signal: AbortSignal) => Promise<Result<NodeJS.ReadWriteStream, Problem>>;

export interface ManagerSocket {
  /** Absolute path of the socket. */
  readonly path: string;
  /** Closes all connections and removes the socket. Idempotent. */
  close(): Promise<void>;
}

export interface SocketOptions {
  /** The prefix of the error that a client gets when dialling fails. */
  readonly errorPrefix?: string;
  /** Receives the first bytes that the client sends on each connection. */
  readonly onRequest?: (head: Buffer) => void;
  /** Called when the transport of a connection fails, before the client notices. */
  readonly onLost?: (error: ConnectionLost) => void;
}

/**
 * Opens a Unix socket that only its owner can access (0600 in a 0700 directory). Each connection is dialled on demand,
 * so it goes to a manager that is reachable at that moment. No upstream connection is open without a client.
 */
export async function openManagerSocket(
  dial: Dial,
  signal: AbortSignal,
  options: SocketOptions = {},
): Promise<ManagerSocket> {
  const directory = await mkdtemp(join(tmpdir(), 'skep-'));
  const path = join(directory, 'docker.sock');
  const sockets = new Set<Socket>();
  const closed = new AbortController();
  const combinedSignal = AbortSignal.any([signal, closed.signal]);
  const server = createServer({ allowHalfOpen: true, pauseOnConnect: true }, (socket) => {
    sockets.add(socket);
    socket.on('close', () => sockets.delete(socket));
    socket.on('error', () => socket.destroy());
    proxyConnection(socket, dial, options, combinedSignal).catch(() => socket.destroy());
  });
  async function close(): Promise<void> {
    closed.abort();
    for (const socket of sockets) socket.destroy();
    await new Promise((resolve) => server.close(resolve));
    await rm(directory, { recursive: true, force: true });
  }
  try {
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject);
      server.listen(path, resolve);
    });
    await chmod(path, 0o600);
  } catch (error) {
    await close();
    throw error;
  }
  return { path, close };
}

async function proxyConnection(socket: Socket, dial: Dial, options: SocketOptions, signal: AbortSignal): Promise<void> {
  const { errorPrefix = 'no manager is reachable', onRequest, onLost } = options;
  const connection = await dial(signal);
  if (!connection.ok) return respondWithError(socket, `${errorPrefix}: ${describeProblem(connection.problem)}`);
  const stream = connection.value;
  if (socket.destroyed) return closeStream(stream);
  if (!stream.readable) return respondWithError(socket, `${errorPrefix}: the connection was closed`);
  stream.on('error', (error) => {
    if (error instanceof ConnectionLost) onLost?.(error);
    socket.destroy();
  });
  if (onRequest) socket.once('data', onRequest);
  stream.on('close', () => socket.destroySoon()); // flush any data already received
  socket.on('close', () => closeStream(stream));
  socket.pipe(stream);
  stream.pipe(socket);
}

function closeStream(stream: NodeJS.ReadWriteStream): void {
  if ('destroy' in stream && typeof stream.destroy === 'function') stream.destroy();
  else stream.end();
}

/**
 * Responds with an HTTP error, which the Docker CLI displays. For a closed connection it would only ask "is the daemon
 * running?".
 */
function respondWithError(socket: Socket, message: string): void {
  const body = JSON.stringify({ message: `skep: ${message}` });
  const head = [
    'HTTP/1.1 503 Service Unavailable',
    'Content-Type: application/json',
    `Content-Length: ${Buffer.byteLength(body)}`,
    'Connection: close',
  ];
  socket.resume();
  socket.end(`${head.join('\r\n')}\r\n\r\n${body}`);
}
