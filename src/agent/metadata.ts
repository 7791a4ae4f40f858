import type { Clock } from '../base/clock.ts';
import { RequestTimeoutError, withTimeout } from '../base/limit.ts';
import { fail, ok, type Result } from '../base/result.ts';
import type { Problem } from '../model/problem.ts';

/** A client for this instance's metadata service. Uses only IMDSv2, so every request has a token. */
export interface MetadataClient {
  /**
   * The text at `path`, e.g. `meta-data/instance-id`. Null if the path does not exist, which for a notice means that
   * there is none. Rejects only when `signal` is aborted.
   */
  read(path: string, signal: AbortSignal): Promise<Result<string | null, Problem>>;
}

export interface MetadataOptions {
  readonly clock: Clock;
  /** `AWS_EC2_METADATA_SERVICE_ENDPOINT`, as in the AWS SDK. Defaults to the standard address. */
  readonly endpoint?: string | undefined;
}

const ENDPOINT = 'http://169.254.169.254';
/** The maximum token lifetime, 6 h (EC2 User Guide, "Use the Instance Metadata Service"). */
const TOKEN_TTL_S = 21_600;
/** Timeout per attempt, as in the AWS SDK. The service is on the same host. */
const REQUEST_TIMEOUT_MS = 1_000;
/** Delays before each retry. The service returns 503 when it throttles. */
const RETRY_DELAYS_MS = [100, 400, 1_600] as const;
const SERVICE_NAME = 'the instance metadata service';

/** The result of one attempt: a final response, or a retryable error. */
type AttemptResult = Result<string | null, Problem> | { readonly again: string };

export const metadataUrlOf = (endpoint = ENDPOINT): string => `${endpoint.replace(/\/+$/, '')}/latest`;

export function createMetadata({ clock, endpoint }: MetadataOptions): MetadataClient {
  const base = metadataUrlOf(endpoint);
  let token: string | null = null;

  async function request(path: string, init: RequestInit, signal: AbortSignal) {
    return withTimeout(clock, REQUEST_TIMEOUT_MS, signal, async (inner) => {
      // A redirect would send the token to another host.
      const response = await fetch(`${base}/${path}`, { ...init, redirect: 'manual', signal: inner });
      return { status: response.status, text: await response.text() };
    });
  }

  async function tryToken(signal: AbortSignal): Promise<AttemptResult> {
    const headers = { 'x-aws-ec2-metadata-token-ttl-seconds': String(TOKEN_TTL_S) };
    const { status, text } = await request('api/token', { method: 'PUT', headers }, signal);
    if (status === 200) return ok(text);
    return isRetryableStatus(status) ? { again: `status ${status}` } : refused('a token', status);
  }

  async function tryRead(path: string, signal: AbortSignal): Promise<AttemptResult> {
    if (token === null) {
      const tokenResult = await tryToken(signal);
      if ('again' in tokenResult || !tokenResult.ok) return tokenResult;
      token = tokenResult.value;
    }
    const headers = { 'x-aws-ec2-metadata-token': token ?? '' };
    const { status, text } = await request(path, { headers }, signal);
    if (status === 200) return ok(text);
    if (status === 404) return ok(null);
    // The token expired or the instance was stopped meanwhile. The next attempt gets a new one.
    if (status === 401) token = null;
    return status === 401 || isRetryableStatus(status) ? { again: `status ${status}` } : refused(path, status);
  }

  return {
    async read(path, signal) {
      let detail = '';
      for (const wait of [0, ...RETRY_DELAYS_MS]) {
        if (wait > 0) await clock.sleep(wait, signal);
        const attempt = await tryRead(path, signal).catch((error: unknown): AttemptResult => {
          signal.throwIfAborted();
          return { again: error instanceof RequestTimeoutError ? error.message : 'no connection' };
        });
        if (!('again' in attempt)) return attempt;
        detail = `${path}: ${attempt.again}`;
      }
      return fail({ kind: 'unreachable', what: SERVICE_NAME, detail });
    },
  };
}

/** Throttling or a server error. */
const isRetryableStatus = (status: number): boolean => status === 429 || status >= 500;

function refused(resource: string, status: number): Result<never, Problem> {
  const detail = `${SERVICE_NAME} refused ${resource} with status ${status}; the service may be disabled or unreachable from containers`;
  return fail({ kind: 'refused', field: null, detail });
}
