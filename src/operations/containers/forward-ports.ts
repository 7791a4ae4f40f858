import { createServer, type Server, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { badInput } from '../../base/exit.ts';

/** A local port and the task port that it forwards to. */
export interface PortPair {
  /** 0 for any free port. */
  readonly local: number;
  readonly remote: number;
}

/** Parses `5432`, or `15432:5432` for a different local port. */
export function parsePair(text: string): PortPair {
  const [, localPort, remotePort] = /^(?:(\d{1,5}):)?(\d{1,5})$/.exec(text) ?? [];
  const pair = { local: Number(localPort ?? remotePort), remote: Number(remotePort) };
  if (remotePort !== undefined && pair.remote > 0 && pair.remote <= 65_535 && pair.local <= 65_535) return pair;
  throw badInput(`${text}: expected a port such as 5432, or LOCAL:REMOTE such as 15432:5432`);
}

export interface Forwarding {
  /** The local port. */
  readonly port: number;
  close(): void;
}

/** Listens on loopback and dials the task for each connection. Supports half-close, like a direct connection. */
export async function forwardPort(
  { local, remote }: PortPair,
  dial: (port: number) => Promise<Duplex>,
  onError: (message: string) => void,
): Promise<Forwarding> {
  const sockets = new Set<Socket>();
  const server = createServer({ allowHalfOpen: true, pauseOnConnect: true }, (socket) => {
    sockets.add(socket);
    socket.on('close', () => sockets.delete(socket));
    socket.on('error', () => socket.destroy());
    const fail = (error: Error): void => {
      if (!socket.destroyed) onError(error.message);
      socket.resetAndDestroy();
    };
    dial(remote).then((stream) => {
      if (socket.destroyed) return void stream.destroy();
      stream.on('error', fail);
      stream.on('close', () => socket.destroySoon()); // flush buffered data first
      socket.on('close', () => stream.destroy());
      socket.pipe(stream);
      stream.pipe(socket);
    }, fail);
  });
  await listen(server, local);
  const address = server.address();
  return {
    port: typeof address === 'object' && address ? address.port : local,
    close() {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}

/** The local port is in use or privileged, so another port would work. */
export class PortUnavailableError extends Error {}

function listen(server: Server, port: number): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', ({ code, message }: NodeJS.ErrnoException) => {
      const reason = { EADDRINUSE: 'is in use', EACCES: 'requires root' }[code ?? ''];
      reject(reason ? new PortUnavailableError(`port ${port} ${reason} here`) : new Error(message));
    });
    server.listen(port, '127.0.0.1', resolve);
  });
}
