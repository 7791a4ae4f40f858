import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { type Duplex, duplexPair } from 'node:stream';
import { json } from 'node:stream/consumers';
import { ok, type Result } from '../base/result.ts';
import { asSocket } from './exec-stream.ts';

/** A client's request. `GET /services?filters=…` has the kind `services`. */
interface ManagerRequest {
  readonly method: string;
  readonly kind: string;
  /** The name or ID, if the request is for a single object. */
  readonly name: string | undefined;
  /** The name or label filter of a list request. Null if there is none. */
  readonly filter: (of: 'name' | 'label') => readonly string[] | null;
  readonly body: unknown;
}

type ManagerAnswer = readonly [status: number, body: unknown];

/** Higher than any client's API version, so that each client uses its newest. */
const NEWEST = '1.999';

/**
 * Dials a fake swarm manager, to find out whether a client accepts a stack and what it would do.
 * @param answers handles all requests except `/_ping` and `/info`
 * @param version the highest API version that the manager supports
 */
export function dialFakeManager(
  answers: (request: ManagerRequest) => ManagerAnswer,
  version = NEWEST,
): () => Promise<Result<Duplex, never>> {
  const server = createServer((request, response) => {
    answer(request, response, answers, version).catch(() => response.destroy());
  });
  return async () => {
    const [ours, theirs] = duplexPair();
    server.emit('connection', ours);
    return ok(asSocket(theirs));
  };
}

async function answer(
  request: IncomingMessage,
  response: ServerResponse,
  answers: (request: ManagerRequest) => ManagerAnswer,
  version: string,
): Promise<void> {
  const { pathname, searchParams } = new URL(request.url ?? '/', 'http://swarm');
  const [, kind = '', name] = pathname.replace(/^\/v[\d.]+/, '').split('/');
  const { method = 'GET' } = request;
  const body = method === 'POST' ? await json(request).catch(() => null) : request.resume() && null;
  const filters = JSON.parse(searchParams.get('filters') ?? '{}') as Readonly<Record<string, object | undefined>>;
  const filter: ManagerRequest['filter'] = (of) => {
    const wanted = filters[of];
    return wanted ? (Array.isArray(wanted) ? wanted : Object.keys(wanted)) : null;
  };
  response.setHeader('content-type', 'application/json');
  response.setHeader('api-version', version);
  response.setHeader('ostype', 'linux');
  response.setHeader('swarm', 'active/manager');
  const [status, said] =
    kind === '_ping'
      ? [200, 'OK']
      : kind === 'info'
        ? [200, { Swarm: { LocalNodeState: 'active', ControlAvailable: true } }]
        : answers({ method, kind, name: name && decodeURIComponent(name), filter, body });
  response.statusCode = status;
  response.end(JSON.stringify(said));
}
