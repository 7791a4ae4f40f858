import { connect, type Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { asSocket } from '../../../docker/exec-stream.ts';

const PING_REQUEST = /^(GET|HEAD) \/_ping HTTP\/1\.1\r\n(?:.+\r\n)*\r\n$/;
const PING_RESPONSE = /^HTTP\/1\.1 200 .*\r\n(?:.+\r\n)*\r\nOK$/;
const PING_BODY = 'OK';

export interface PingedStream {
  /** Resolves when the engine has responded or the connection has closed. */
  readonly settled: Promise<void>;
  /** Returns the stream, or null if it has closed meanwhile or the ping has not succeeded. Call it only once. */
  take(): Duplex | null;
}

/**
 * Connects to an engine's socket and pings it before the connection is needed. Every Docker client starts with a ping to learn
 * the API version, and gets this response without a round trip. The version cannot be stale, because an engine that restarts
 * closes the connection.
 */
export function openPingedStream(socket: string): PingedStream {
  const raw = connect(socket);
  let response = '';
  const collect = (chunk: Buffer): void => {
    response += chunk.toString('latin1');
  };
  raw.on('data', collect).on('error', () => {}); // `take` then finds it closed
  raw.write('GET /_ping HTTP/1.1\r\nHost: docker\r\n\r\n');
  return {
    settled: new Promise((resolve) => void raw.once('data', () => resolve()).once('close', () => resolve())),
    take() {
      if (raw.readable && PING_RESPONSE.test(response)) return withPingResponse(raw.off('data', collect), response);
      raw.destroy();
      return null;
    },
  };
}

/** Responds to the first request if that is a ping. Everything else passes through. */
function withPingResponse(raw: Socket, response: string): Duplex {
  let isFirstWrite = true;
  const stream = new Duplex({
    read: () => void raw.resume(),
    write(chunk: Buffer, _encoding, done) {
      const method = isFirstWrite && PING_REQUEST.exec(chunk.toString('latin1'))?.[1];
      isFirstWrite = false;
      // A failed write is reported by the error event of `raw`.
      if (!method) return void raw.write(chunk, () => done());
      // An HTTP client expects no response while it is still writing.
      setImmediate(() => stream.push(method === 'GET' ? response : response.slice(0, -PING_BODY.length), 'latin1'));
      done();
    },
    final(done) {
      raw.end();
      done();
    },
    destroy(error, done) {
      raw.destroy();
      done(error);
    },
  });
  raw.on('data', (chunk) => stream.push(chunk) || raw.pause());
  raw.on('end', () => setImmediate(() => stream.push(null)));
  raw.on('error', (error) => stream.destroy(error));
  stream.on('error', () => {}); // the stream may have no reader yet
  stream.once('end', () => stream.destroy());
  return asSocket(stream, raw);
}
