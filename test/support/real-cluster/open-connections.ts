import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { type RequestOptions, request } from 'node:https';
import type { Duplex } from 'node:stream';
import { text } from 'node:stream/consumers';

/** Connections through the proxy that a reload must not close. Each returns a function that tells whether it still works. */

const soon = () => ({ signal: AbortSignal.timeout(20_000) });
const UPLOAD_BYTES = 100_000;

/** The service must echo what follows the upgrade. */
export async function openWebSocket(options: RequestOptions): Promise<() => Promise<boolean>> {
  const headers = { ...options.headers, Connection: 'Upgrade', Upgrade: 'websocket' };
  const [, socket] = (await once(request({ ...options, headers }).end(), 'upgrade', soon())) as [unknown, Duplex];
  socket.on('error', () => {}).resume();
  return async () => {
    if (socket.readableEnded || socket.destroyed) return false;
    socket.write('ping');
    const echo = await once(socket, 'data', soon()).catch(() => 'nothing');
    socket.destroy();
    return String(echo) === 'ping';
  };
}

/** The service must keep sending. */
export async function openEventStream(options: RequestOptions): Promise<() => Promise<boolean>> {
  const [response] = (await once(request(options).end(), 'response', soon())) as [IncomingMessage];
  await once(
    response.on('error', () => {}),
    'data',
    soon(),
  );
  response.resume();
  return () =>
    once(response, 'data', soon())
      .then(
        () => true,
        () => false,
      )
      .finally(() => response.destroy());
}

/** Sends five bytes a second, and the rest at the end. The service must respond with the length that it has received. */
export function openSlowUpload(options: RequestOptions): () => Promise<boolean> {
  const sent = request({ ...options, method: 'POST', headers: { ...options.headers, 'content-length': UPLOAD_BYTES } });
  const received = once(sent, 'response')
    .then(([response]) => text(response))
    .catch(String);
  let length = 0;
  const timer = setInterval(() => ++length && sent.write('x'), 200).unref();
  return async () => {
    clearInterval(timer);
    sent.end('x'.repeat(UPLOAD_BYTES - length));
    return Number(await received) === UPLOAD_BYTES;
  };
}

/** A certificate and its key that Node.js accepts, and that Go rejects since 1.23 for its negative serial number. */
export function certificateThatCaddyRejects(host: string): string {
  const args = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 30 -set_serial -5 -keyout - -subj /CN=${host}`;
  return execFileSync('openssl', [...args.split(' '), '-addext', `subjectAltName=DNS:${host}`], {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'ignore'],
  });
}
