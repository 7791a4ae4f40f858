import { RequestTimeoutError } from '../../base/limit.ts';
import { fail, ok, type Result } from '../../base/result.ts';
import type { Problem } from '../../model/problem.ts';

/** AWS error messages are truncated to one line of this length. */
const DETAIL_LIMIT = 300;
/**
 * Retry delay after throttling. AWS does not specify one, and the SDK has already backed off between its own attempts.
 */
const THROTTLE_RETRY_MS = 5_000;

/**
 * Runs `fn` and returns AWS errors as values. Rejects only if `signal` aborts or on a bug in skep.
 * @param resource describes the requested resource in messages
 */
export async function callAws<T>(
  resource: string,
  signal: AbortSignal,
  fn: () => Promise<T>,
): Promise<Result<T, Problem>> {
  try {
    signal.throwIfAborted();
    return ok(await fn());
  } catch (error) {
    signal.throwIfAborted();
    return fail(toProblem(error, resource));
  }
}

export const ACCESS_DENIED: readonly string[] = ['AccessDeniedException', 'AccessDenied', 'UnauthorizedOperation'];

/** A rejection handler that turns the errors with these codes into null. */
export const nullIf =
  (...codes: readonly string[]) =>
  (error: Error): null => {
    if (codes.includes(error.name)) return null;
    throw error;
  };

/** Maps an SDK error to a problem by its code, never by its message. Only this function knows the AWS error codes. */
export function toProblem(error: unknown, resource: string): Problem {
  if (error instanceof RequestTimeoutError) return { kind: 'unreachable', what: resource, detail: error.message };
  if (!(error instanceof Error) || isProgrammingError(error)) throw error;
  const detail = oneLine(`${error.name}: ${error.message}`);
  if (ACCESS_DENIED.includes(error.name))
    return { kind: 'refused', field: null, detail: `${resource}: access denied (${detail})` };
  switch (error.name) {
    case 'ConditionalCheckFailedException':
    case 'TransactionConflictException':
    case 'ReplicatedWriteConflictException':
    case 'AlreadyExistsException':
    case 'InvalidChangeSetStatusException':
    case 'TokenAlreadyExistsException':
    case 'OperationInProgressException':
    case 'ResourceContentionFault':
    case 'ScalingActivityInProgressFault':
      return { kind: 'conflict', what: resource };
    case 'TimeoutError':
      return { kind: 'unreachable', what: resource, detail: 'the request to AWS timed out' };
    case 'ParameterNotFound':
    case 'ParameterVersionNotFound':
      return { kind: 'refused', field: null, detail: `${resource} does not exist` };
    case 'ChangeSetNotFoundException':
      return { kind: 'gone', what: resource };
    case 'ThrottlingException':
    case 'Throttling':
    case 'ProvisionedThroughputExceededException':
    case 'RequestLimitExceeded':
    case 'UnprocessedKeys':
    case 'SlowDown':
      return { kind: 'throttled', retryAfterMs: THROTTLE_RETRY_MS };
    case 'LimitExceededException':
    case 'LimitExceededFault':
    case 'ItemCollectionSizeLimitExceededException':
      return { kind: 'no-capacity', what: detail };
    case 'ResourceNotFoundException':
      return { kind: 'refused', field: null, detail: `${resource}: the DynamoDB table does not exist (${detail})` };
    case 'NoSuchBucket':
      return { kind: 'refused', field: null, detail: `${resource} does not exist` };
    case 'PermanentRedirect':
    case 'AuthorizationHeaderMalformed':
    case 'IllegalLocationConstraintException':
      return { kind: 'refused', field: null, detail: `${resource} is in another region (${detail})` };
    case 'InsufficientCapabilitiesException':
    case 'ValidationException':
    case 'ValidationError':
      return { kind: 'refused', field: null, detail };
  }
  // The remaining errors may be transient: connection failures, 5xx responses, credentials that are being refreshed.
  return { kind: 'unreachable', what: resource, detail };
}

const isProgrammingError = (error: Error): boolean =>
  error instanceof TypeError || error instanceof RangeError || error instanceof SyntaxError;

function oneLine(text: string): string {
  return text.replace(/\s+/g, ' ').trim().slice(0, DETAIL_LIMIT);
}
