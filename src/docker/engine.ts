import { setMaxListeners } from 'node:events';
import http, { type IncomingMessage } from 'node:http';
import { addAbortSignal, type Duplex } from 'node:stream';
import { finished } from 'node:stream/promises';
import { inspect } from 'node:util';
import type Docker from 'dockerode';
import type { Clock } from '../base/clock.ts';
import { withTimeout } from '../base/limit.ts';
import { isNewerMinor } from '../base/versions.ts';
import { EngineError } from './engine-error.ts';

/**
 * The API versions that skep negotiates. The highest is that of Docker 29.0: a later one may omit a field that skep
 * reads. The lowest is that of Docker 20.10, because skep needs `CgroupnsMode` and swarm jobs.
 */
export const SUPPORTED_API = { lowest: '1.41', highest: '1.52' } as const;
/** Reads and small writes take 2–50 ms. The rest is headroom for a busy machine. */
const DEFAULT_TIMEOUT_MS = 5_000;
export interface EngineCall {
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE' | 'HEAD';
  /** Starts with `/` and has no version prefix. The caller must percent-encode external names. */
  readonly path: string;
  /** Objects are sent as JSON, the form that the API expects for filters. */
  readonly query?: Readonly<Record<string, unknown>>;
  /** JSON, or a tar as buffer or stream. */
  readonly body?: Readonly<Record<string, unknown>> | Buffer | NodeJS.ReadableStream;
  /** Registry credentials, for the header `X-Registry-Auth`. */
  readonly registryAuth?: object;
  readonly limitMs?: number;
  /**
   * Uses the engine's own API version, however new. Required for a service's update and the read before it, because an
   * engine erases the fields that the request's version lacks (moby, server/router/swarm/helpers.go).
   */
  readonly usesEngineApi?: true;
}

/**
 * A Docker engine, reached over the connections that `connect` opens. Rejects with `EngineError`, `RequestTimeoutError` or a
 * socket's error.
 */
export interface Engine {
  /** Returns the parsed response. Uses the connection pool, so at most `poolSize` calls run at once. */
  call<T>(call: EngineCall, signal: AbortSignal): Promise<T>;
  /**
   * Returns the response as a stream on a dedicated connection. The timeout covers only the headers; abort `signal` to
   * end the stream.
   */
  stream(call: EngineCall, signal: AbortSignal): Promise<IncomingMessage>;
  /** A raw stream in both directions (exec, attach). */
  hijack(call: EngineCall, signal: AbortSignal): Promise<Duplex>;
  close(): void;
}

export interface EngineOptions {
  readonly clock: Clock;
  /** Opens a new connection. Called whenever no idle one is available. */
  readonly connect: (signal: AbortSignal) => Promise<Duplex>;
  /** The size of the keep-alive connection pool. */
  readonly poolSize: number;
  /** The default timeout of a call. */
  readonly limitMs?: number;
}

export function createEngine({ clock, connect, poolSize, limitMs = DEFAULT_TIMEOUT_MS }: EngineOptions): Engine {
  const closed = new AbortController();
  setMaxListeners(0, closed.signal); // one listener for each connection
  const pooled = createAgent({ keepAlive: true, maxSockets: poolSize, scheduling: 'lifo' });
  const dedicated = createAgent({ keepAlive: false }); // the callers bound how many streams there are
  const clients = new Map<http.Agent, Docker>();
  let version: Promise<string> | null = null;

  /** Pooled connections close when the engine is replaced, and the new engine may support a different API version. */
  function forgetVersion(): void {
    version = null;
  }

  function createAgent(options: http.AgentOptions): http.Agent {
    const createConnection = (_: unknown, done: (error: Error | null, socket?: Duplex) => void): void => {
      connect(closed.signal).then(
        (socket) => done(null, options.keepAlive ? socket.once('close', forgetVersion) : socket),
        (error) => done(error instanceof Error ? error : new Error(String(error))),
      );
    };
    // docker-modem inspects each request for its debug log, even if that is disabled, including all of the agent's
    // connections. That costs ten times as much as the request.
    return Object.assign(new http.Agent(options), { createConnection, [inspect.custom]: () => 'agent' });
  }

  /**
   * The host name is never resolved, since the agent opens every connection (the typings lack this option). Without
   * `protocol`, dockerode would take it from DOCKER_HOST.
   */
  function clientOf(Client: typeof Docker, agent: http.Agent): Docker {
    const options = { host: 'http://engine', port: 80, protocol: 'http' as const, agent };
    const client = clients.get(agent) ?? new Client(options);
    clients.set(agent, client);
    return client;
  }

  /** All callers share one ping, so it must not be cancelled with the first caller. */
  function engineVersion(Client: typeof Docker): Promise<string> {
    if (version === null) {
      const negotiation = withTimeout(clock, limitMs, closed.signal, (signal) =>
        ping(clientOf(Client, pooled), signal),
      );
      version = negotiation;
      negotiation.catch(() => {
        if (version === negotiation) version = null;
      });
    }
    return version;
  }

  async function send<T>(agent: http.Agent, call: EngineCall, flags: DialFlags, signal: AbortSignal): Promise<T> {
    const Client = loadedClient ?? (await loadClient());
    const attempt = (): Promise<T> =>
      withTimeout(clock, call.limitMs ?? limitMs, signal, async (attemptSignal) =>
        dial<T>(clientOf(Client, agent), call, flags, prefixOf(call, await engineVersion(Client)), attemptSignal),
      );
    try {
      return await attempt();
    } catch (error) {
      if (!isVersionRefused(error) && !(call.method === 'GET' && isConnectionLost(error))) throw error;
      forgetVersion(); // the engine may have been replaced while the connection was idle
      return attempt();
    }
  }

  return {
    call: (call, signal) => send(pooled, call, {}, signal),
    async stream(call, signal) {
      const response = await send<IncomingMessage>(dedicated, call, { isStream: true }, signal);
      addAbortSignal(signal, response);
      return response;
    },
    hijack: (call, signal) => send(dedicated, call, { isStream: true, hijack: true, openStdin: true }, signal),
    close() {
      closed.abort(new Error('closed'));
      pooled.destroy();
      dedicated.destroy();
    },
  };
}

let loadedClient: typeof Docker | undefined;

/** Loading dockerode would delay every command that never calls an engine. */
export async function loadClient(): Promise<typeof Docker> {
  loadedClient = (await import('dockerode')).default;
  return loadedClient;
}

type DialOptions = Parameters<Docker['modem']['dial']>[0];
type DialFlags = { isStream?: boolean; hijack?: boolean; openStdin?: boolean };
const SUCCESS = { 200: true, 201: true, 204: true, 304: true };

function dial<T>(docker: Docker, call: EngineCall, flags: DialFlags, prefix: string, signal: AbortSignal): Promise<T> {
  const { method, path, query = {}, body } = call;
  const isTar =
    body !== undefined && (Buffer.isBuffer(body) || typeof (body as { pipe?: unknown }).pipe === 'function');
  const options = {
    ...flags,
    method,
    path: `${prefix}${path}${Object.keys(query).length > 0 ? '?' : ''}`,
    // The modem sends `_body` as JSON, but sends nothing for an empty object.
    options: { _query: query, _body: isTar ? {} : (body ?? {}) },
    ...(isTar ? { file: body, headers: { 'Content-Type': 'application/x-tar' } } : {}),
    ...(call.registryAuth && { authconfig: call.registryAuth }),
    abortSignal: signal,
    statusCodes: SUCCESS,
  };
  return new Promise((resolve, reject) => {
    docker.modem.dial(options as DialOptions, (error: unknown, response: unknown) => {
      if (error) reject(toEngineError(error));
      else resolve((Buffer.isBuffer(response) && response.length === 0 ? undefined : response) as T);
    });
  });
}

/** Returns the engine's highest API version. */
async function ping(docker: Docker, signal: AbortSignal): Promise<string> {
  const response = await dial<IncomingMessage>(
    docker,
    { method: 'GET', path: '/_ping' },
    { isStream: true },
    '',
    signal,
  );
  // The connection returns to the pool only at the end of the response. The next request would open another.
  await finished(response.resume()).catch(() => {});
  const engineVersion = response.headers['api-version'];
  return typeof engineVersion === 'string' ? engineVersion : SUPPORTED_API.highest;
}

const prefixOf = ({ usesEngineApi }: EngineCall, engineVersion: string): string =>
  `/v${usesEngineApi || isNewerMinor(SUPPORTED_API.highest, engineVersion) ? engineVersion : SUPPORTED_API.highest}`;

function toEngineError(error: unknown): unknown {
  const { statusCode, json, message } = error as { statusCode?: number; json?: { message?: string }; message: string };
  if (statusCode === undefined) return error;
  return new EngineError(statusCode, json?.message ?? message.replace(/^\(HTTP code \d+\) .*? - /, '').trim());
}

/**
 * moby, api/server/middleware/version.go: 400, "client version X is too old" or "too new". It has no error code of its
 * own.
 */
export const isVersionRefused = (error: unknown): boolean =>
  error instanceof EngineError && error.status === 400 && /client version \S+ is too (old|new)/.test(error.message);

export const isConnectionLost = (error: unknown): boolean =>
  ['ECONNRESET', 'EPIPE'].includes(String((error as { code?: unknown } | null)?.code));

/** Escapes an external name for use in an Engine API path. */
export const segment = (text: string): string => text.split('/').map(encodeURIComponent).join('/');
