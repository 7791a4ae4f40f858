import { RequestTimeoutError } from '../base/limit.ts';
import { fail, ok, type Result } from '../base/result.ts';
import { DISABLE_LIVE_RESTORE } from '../model/commands.ts';
import type { Problem } from '../model/problem.ts';
import { EngineError } from './engine-error.ts';
import { NotReached } from './not-reached.ts';

/** Maximum characters of Docker's message to retain, enough for one line. */
const DETAIL_LIMIT = 300;
/** How many of those come from the start of a longer message. The rest come from the end, which has the cause. */
const DETAIL_HEAD_LENGTH = 100;

/**
 * Runs `fn` and returns engine errors as values. Rejects only if `signal` aborts, or on a bug.
 * @param subject describes the request and its machine, for messages
 */
export async function tryEngineCall<T>(
  subject: string,
  signal: AbortSignal,
  fn: () => Promise<T>,
  translate: (error: unknown) => Problem | null = () => null,
): Promise<Result<T, Problem>> {
  try {
    return ok(await fn());
  } catch (error) {
    signal.throwIfAborted();
    return fail(translate(error) ?? toProblem(error, subject));
  }
}

/**
 * Converts a Docker error to a `Problem` by status code, and by message only where Docker uses one code for several
 * errors.
 */
export function toProblem(error: unknown, subject: string): Problem {
  if (error instanceof RequestTimeoutError)
    return { kind: 'unreachable', what: subject, detail: error.message, isTimeout: true };
  if (error instanceof EngineError) return problemFromResponse(error, subject);
  if (error instanceof NotReached)
    return { kind: 'unreachable', what: subject, detail: oneLine(error.message), silence: error.unreachableCause };
  if (isConnectionError(error)) return { kind: 'unreachable', what: subject, detail: oneLine(error.message) };
  throw error;
}

function problemFromResponse(error: EngineError, subject: string): Problem {
  const detail = oneLine(error.message);
  // moby, api/server/middleware/version.go. Its own advice, to upgrade the client, suggests the docker command.
  const droppedApi = /client version (\S+) is too old/.exec(detail)?.[1];
  if (droppedApi)
    return { kind: 'refused', field: null, detail: `Docker no longer accepts API ${droppedApi}: upgrade skep` };
  switch (error.status) {
    case 404:
      return { kind: 'gone', what: subject };
    case 409:
      return { kind: 'conflict', what: subject };
    case 400:
    case 401:
    case 403:
    case 405:
    case 406:
    case 501:
      return { kind: 'refused', field: null, detail };
    case 429:
      // Docker never returns this, but a proxy in front of it may.
      return { kind: 'throttled', retryAfterMs: 60_000 };
  }
  // The following errors all have status 500 or 503, so only the message distinguishes them.
  if (engineErrorIncludes(error, 'update out of sequence')) return { kind: 'conflict', what: subject };
  // moby, daemon/cluster/errors.go: the errNoQuorum-like message of `convertRaftError`. During an election, requests
  // fail after 20 s with gRPC's own message (seen on 20.10 and 28.5).
  if (engineErrorIncludes(error, 'does not have a leader') || engineErrorIncludes(error, 'context deadline exceeded'))
    return { kind: 'no-leader', detail };
  // Go's syscall.ENOSPC.
  if (engineErrorIncludes(error, 'no space left on device')) return { kind: 'no-capacity', what: detail };
  // moby, daemon/config: IsSwarmCompatible. A 500.
  if (engineErrorIncludes(error, 'live-restore')) {
    return {
      kind: 'refused',
      field: null,
      detail: `live-restore is enabled on ${subject}, which is incompatible with swarm mode: ${DISABLE_LIVE_RESTORE}`,
    };
  }
  return { kind: 'unreachable', what: subject, detail, isAnswer: true };
}

const engineErrorIncludes = (error: unknown, substring: string): boolean =>
  error instanceof EngineError && error.message.includes(substring);

/** moby, daemon/cluster/errors.go: errSwarmExists, a 503: "This node is already part of a swarm." */
export const isAlreadyInSwarm = (error: unknown): boolean => engineErrorIncludes(error, 'already part of a swarm');

/** moby, daemon/cluster/errors.go: errNoSwarm, a 503: "This node is not part of a swarm". */
export const isNotInSwarm = (error: unknown): boolean => engineErrorIncludes(error, 'not part of a swarm');

/**
 * moby, daemon/cluster/cluster.go: errNoManager from an engine that is not in a swarm, a 503: "This node is not a swarm
 * manager. Use "docker swarm init" …". For a worker or an unhealthy manager, the message continues differently.
 */
export const isInNoSwarm = (error: unknown): boolean =>
  isNotInSwarm(error) || engineErrorIncludes(error, 'not a swarm manager. Use "docker swarm init"');

/** moby, daemon/cluster/cluster.go: errNoManager from a worker. */
export const isWorkerError = (error: unknown): boolean => engineErrorIncludes(error, "Worker nodes can't be used");

/**
 * libnetwork, ipams: ErrIPAlreadyAllocated, a 403 at start: "Address already in use". The capital A distinguishes it
 * from a port conflict.
 */
export const isAddressTaken = (error: unknown): boolean => engineErrorIncludes(error, 'Address already in use');

/** libnetwork, portallocator and the kernel: "port is already allocated", "bind: address already in use". A 500. */
export const isPortTaken = (error: unknown): boolean => error instanceof EngineError && PORT_TAKEN.test(error.message);
export const PORT_TAKEN = /port is already allocated|address already in use/;

/** libnetwork, ipam: "Pool overlaps with other one on this address space". A 403, or a 500 in older versions. */
export const isSubnetTaken = (error: unknown): boolean => engineErrorIncludes(error, 'overlaps with other one');

/** libnetwork, network.go: ActiveEndpointsError, a 403: "network X id Y has active endpoints". */
export const hasActiveEndpoints = (error: unknown): boolean => engineErrorIncludes(error, 'has active endpoints');

/**
 * Linux's EPERM, which runc reports when a container requests more privileges than its engine has: "operation not
 * permitted". A 400 or 500.
 */
export const isForbidden = (error: unknown): boolean => engineErrorIncludes(error, 'operation not permitted');

export const isStatus = (error: unknown, ...statuses: readonly number[]): boolean =>
  error instanceof EngineError && statuses.includes(error.status);

/** Shortens a message to one line, strips the gRPC prefix, and redacts join tokens and unlock keys. */
export function oneLine(text: string): string {
  const redacted = text.replace(/SWM(TKN|KEY)-[\w+/=-]+/g, '(token)');
  const line = redacted
    .replace(/\s+/g, ' ')
    .replace(/^ ?rpc error: code = \w+ desc = /, '')
    .trim();
  return line.length <= DETAIL_LIMIT
    ? line
    : `${line.slice(0, DETAIL_HEAD_LENGTH)} … ${line.slice(DETAIL_HEAD_LENGTH + 3 - DETAIL_LIMIT)}`;
}

/**
 * Socket errors have a code (ECONNREFUSED, HPE_INVALID_…), but an exec stream's error has only the command's message.
 */
function isConnectionError(error: unknown): error is Error {
  return (
    error instanceof Error &&
    !(error instanceof TypeError || error instanceof RangeError || error instanceof SyntaxError)
  );
}
