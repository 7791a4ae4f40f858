import { createServer, type Server, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { badInput } from '../exit.ts';

/** A local port and the task port that it forwards to. */
export interface PortPair {
  /** 0 for any free port. */
  readonly here: number;
  readonly there: number;
}

/** Parses `5432`, or `15432:5432` for a different local port. */
export function parsePair(text: string): PortPair {
  const [, here, there] = /^(?:(\d{1,5}):)?(\d{1,5})$/.exec(text) ?? [];
  const pair = { here: Number(here ?? there), there: Number(there) };
  if (there !== undefined && pair.there > 0 && pair.there <= 65_535 && pair.here <= 65_535) return pair;
  throw badInput(`${text}: expected a port such as 5432, or LOCAL:REMOTE such as 15432:5432`);
}

export interface Forwarding {
  /** The local port. */
  readonly port: number;
  close(): void;
}

/** Listens on loopback and dials the task for each connection. Supports half-close, like a direct connection. */
export async function forwardPort(
  { here, there }: PortPair,
  dial: (port: number) => Promise<Duplex>,
  onTrouble: (message: string) => void,
): Promise<Forwarding> {
  const open = new Set<Socket>();
  const server = createServer({ allowHalfOpen: true, pauseOnConnect: true }, (socket) => {
    open.add(socket);
    socket.on('close', () => open.delete(socket));
    socket.on('error', () => socket.destroy());
    const fail = (error: Error): void => {
      if (!socket.destroyed) onTrouble(error.message);
      socket.resetAndDestroy();
    };
    dial(there).then((stream) => {
      if (socket.destroyed) return void stream.destroy();
      stream.on('error', fail);
      stream.on('close', () => socket.destroySoon()); // flush buffered data first
      socket.on('close', () => stream.destroy());
      socket.pipe(stream);
      stream.pipe(socket);
    }, fail);
  });
  await listen(server, here);
  const address = server.address();
  return {
    port: typeof address === 'object' && address ? address.port : here,
    close() {
      server.close();
      for (const socket of open) socket.destroy();
    },
  };
}

/** The local port is in use or privileged, so another port would work. */
export class PortUnavailableError extends Error {}

function listen(server: Server, port: number): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', ({ code, message }: NodeJS.ErrnoException) => {
      const why = { EADDRINUSE: 'is in use', EACCES: 'requires root' }[code ?? ''];
      reject(why ? new PortUnavailableError(`port ${port} ${why} here`) : new Error(message));
    });
    server.listen(port, '127.0.0.1', resolve);
  });
}
