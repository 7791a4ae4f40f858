import { mkdtempSync, rmSync } from 'node:fs';
import http, { type IncomingMessage, type OutgoingHttpHeaders, type ServerResponse } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Duplex, type Transform } from 'node:stream';
import { createExecStream } from '../../../src/docker/exec-stream.ts';

/** How a relay changes the calls between a client and an engine, and the calls to engines inside that engine's containers. */
export interface Manner {
  /** The path to ask the engine for, or an answer that the client gets without the engine. */
  ask(path: string): string | { readonly status: number; readonly message: string };
  /** Called after each successful call that had a JSON body. */
  took(method: string, path: string, body: unknown, answer: unknown, userAgent: string): void;
  /** Changes a JSON answer before the client gets it. */
  say(path: string, answer: unknown): unknown;
  /** Changes answers that do not end by themselves; null: they stay as they are. */
  stream(path: string): Transform | null;
  readonly headers: OutgoingHttpHeaders;
}

/** Only JSON is changed or remembered, and it is small. Everything else, such as images, is passed on as a stream. */
const isJson = ({ headers }: IncomingMessage): boolean =>
  headers['content-type']?.startsWith('application/json') === true;

/** Serves a relay to the engine at `dockerHost` on a socket of its own. */
export async function startRelay(dockerHost: string, manner: Manner) {
  const relay = createRelay({ socketPath: dockerHost.slice('unix://'.length), agent: false }, manner);
  const dir = mkdtempSync(join(tmpdir(), 'skep-relay-'));
  const path = join(dir, 's');
  await new Promise<void>((resolve) => relay.listen(path, resolve));
  return {
    dockerHost: `unix://${path}`,
    end(): void {
      relay.closeAllConnections();
      relay.close();
      rmSync(dir, { recursive: true });
    },
  };
}

/** A request's minor API version, if it has one, and the rest of its URL. */
export function splitVersion(url: string): readonly [number | null, string] {
  const [, version, path = ''] = /^(?:\/v1\.(\d+))?(.*)$/.exec(url) ?? [];
  return [version === undefined ? null : Number(version), path];
}

/** A proxy between clients and the engine at `engine`. A connection that `docker system dial-stdio` opens in a container gets a relay of its own. */
function createRelay(engine: http.RequestOptions, manner: Manner): http.Server {
  const dials = new Set<string>();
  const server = http.createServer((request, response) => {
    relay(request, response).catch((error) => response.destroy(error));
  });
  server.on('upgrade', (request, socket, head) => {
    // The server removes its own error handler from an upgraded socket.
    socket.on('error', () => socket.destroy());
    hijack(request, socket, head).catch((error) => socket.destroy(error));
  });
  return server;

  function ask(request: IncomingMessage, path: string): http.ClientRequest {
    const { host: _, connection: _c, ...headers } = request.headers;
    return http.request({ ...engine, method: request.method, path, headers: { ...headers, host: 'engine' } });
  }

  async function relay(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { method = '', url = '' } = request;
    const path = manner.ask(url);
    if (typeof path !== 'string') {
      response.writeHead(path.status, { 'content-type': 'application/json', ...manner.headers });
      response.end(JSON.stringify({ message: path.message }));
      return;
    }
    const asked = ask(request, path);
    const answered = answerOf(asked);
    response.on('close', () => asked.destroy());
    const body = isJson(request) ? await textOf(request) : null;
    if (body === null) request.pipe(asked);
    else asked.end(body);
    const answer = await answered;
    const { 'content-length': _, connection: _c, 'transfer-encoding': _t, ...headers } = answer.headers;
    const status = answer.statusCode ?? 502;
    const changed = manner.stream(url);
    if (!isJson(answer) || changed) {
      response.writeHead(status, { ...headers, ...manner.headers });
      response.flushHeaders();
      (changed ? answer.pipe(changed) : answer).pipe(response);
      return;
    }
    const text = await textOf(answer);
    const said: unknown = text.trim() === '' ? null : JSON.parse(text);
    if (status < 300) {
      if (body) manner.took(method, url, JSON.parse(body), said, request.headers['user-agent'] ?? '');
      if (/\/exec$/.test(url) && body?.includes('dial-stdio')) dials.add((said as { Id: string }).Id);
    }
    response.writeHead(status, { ...headers, ...manner.headers });
    response.end(said === null ? '' : JSON.stringify(status < 300 ? manner.say(url, said) : said));
  }

  async function hijack(request: IncomingMessage, socket: Duplex, head: Buffer): Promise<void> {
    const path = manner.ask(request.url ?? '');
    if (typeof path !== 'string') return void socket.end(refusal(path.status, path.message));
    socket.unshift(head);
    const body = await take(socket, Number(request.headers['content-length'] ?? 0));
    const asked = ask(request, path);
    asked.setHeader('connection', 'Upgrade');
    const [answer, through] = await new Promise<[IncomingMessage, Duplex | null]>((resolve, reject) => {
      asked.on('upgrade', (one, other, rest) => {
        other.unshift(rest);
        resolve([one, other]);
      });
      asked.on('response', (one) => resolve([one, null])).on('error', reject);
      asked.end(body);
    });
    if (!through) {
      // Docker refuses an exec in JSON, but an attach in plain text.
      const text = await textOf(answer);
      return void socket.end(refusal(answer.statusCode ?? 502, isJson(answer) ? JSON.parse(text).message : text));
    }
    const type = answer.headers['content-type'] ?? 'application/vnd.docker.raw-stream';
    socket.write(`HTTP/1.1 101 UPGRADED\r\ncontent-type: ${type}\r\nconnection: Upgrade\r\nupgrade: tcp\r\n\r\n`);
    socket.on('error', () => through.destroy()).on('close', () => through.destroy());
    through.on('error', () => socket.destroy()).on('close', () => socket.end());
    const exec = /\/exec\/([^/]+)\/start/.exec(request.url ?? '')?.[1] ?? '';
    if (dials.delete(exec)) relayWithin(socket, createExecStream(through), manner);
    else through.pipe(socket).pipe(through);
  }
}

/** The engine in a container, reached over the one stream that was dialled. */
function relayWithin(socket: Duplex, engine: Duplex, manner: Manner): void {
  const agent = new http.Agent({ keepAlive: true, maxSockets: 1 });
  const client = framed(socket);
  Object.assign(agent, { createConnection: () => engine });
  engine.on('error', (error) => socket.end(frame(2, Buffer.from(error.message))));
  createRelay({ agent }, manner).emit('connection', client);
}

/** The other end of `createExecStream`. */
function framed(raw: Duplex): Duplex {
  const stream: Duplex = new Duplex({
    read: () => void raw.resume(),
    write: (chunk, _, done) => void raw.write(frame(1, chunk), done),
    final: (done) => void raw.end(done),
  });
  raw.on('data', (chunk) => void (stream.push(chunk) || raw.pause()));
  raw.on('end', () => stream.push(null));
  raw.on('close', () => stream.destroy());
  return stream;
}

function frame(kind: number, payload: Buffer): Buffer {
  const header = Buffer.alloc(8);
  header.writeUInt8(kind, 0);
  header.writeUInt32BE(payload.length, 4);
  return Buffer.concat([header, payload]);
}

function refusal(status: number, message: string): string {
  const body = JSON.stringify({ message });
  const head = `content-type: application/json\r\ncontent-length: ${Buffer.byteLength(body)}\r\nconnection: close`;
  return `HTTP/1.1 ${status} Refused\r\n${head}\r\n\r\n${body}`;
}

const answerOf = (asked: http.ClientRequest): Promise<IncomingMessage> =>
  new Promise((resolve, reject) => asked.on('response', resolve).on('error', reject));

/** Reads exactly `length` bytes; the rest stays in the stream. */
async function take(stream: Duplex, length: number): Promise<Buffer> {
  for (;;) {
    const found: Buffer | null = length === 0 ? Buffer.alloc(0) : stream.read(length);
    if (found) return found;
    await new Promise((resolve) => stream.once('readable', resolve));
  }
}

async function textOf(message: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  for await (const chunk of message) chunks.push(chunk);
  return Buffer.concat(chunks).toString();
}
