import type { Clock } from '../../../base/clock.ts';
import { CliError } from '../../../base/exit.ts';
import type { Failpoint } from '../../../base/failpoint.ts';
import { RequestTimeoutError } from '../../../base/limit.ts';
import type { Random } from '../../../base/random.ts';
import { httpOptions } from '../request-handler.ts';

export interface SessionOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly failpoint: Failpoint;
  /** skep's version. */
  readonly version: string;
  readonly signal: AbortSignal;
}

type Call<T> = (options: { abortSignal: AbortSignal }) => Promise<T>;

/** What the clients of one `AwsAccount` share. */
export interface Session extends SessionOptions {
  /** The options for an SDK client. */
  config(requestMs?: number): { region: string; maxAttempts: number } & ReturnType<typeof httpOptions>;
  /** @param action completes "Cannot …" */
  read<T>(action: string, call: Call<T>): Promise<T>;
  /** Like `read`, with failpoints, and not repeated after a timeout. */
  write<T>(action: string, call: Call<T>): Promise<T>;
}

/** These calls come from an operator's computer, which may be far from the region. */
const CONNECT_TIMEOUT_MS = 5_000;
const REQUEST_TIMEOUT_MS = 30_000;
const ATTEMPTS = 5;
/** A command polls for many minutes, and should survive a short loss of its connection. */
const READ_RETRIES = 3;
const RETRY_MS = 2_000;
/** AWS has not carried out a throttled request, so a write may be repeated too. The delays add up to about two minutes. */
const THROTTLE_DELAYS_MS = [2_000, 4_000, 8_000, 16_000, 30_000, 30_000, 30_000];
const THROTTLED = /^(Throttling|RequestLimitExceeded|TooManyRequests|ProvisionedThroughputExceeded|SlowDown)/;

export function createSession(region: string, options: SessionOptions): Session {
  const { signal, failpoint, clock } = options;
  async function attempt<T>(action: string, call: Call<T>, retries: number, throttles = 0): Promise<T> {
    try {
      signal.throwIfAborted();
      return await call({ abortSignal: signal });
    } catch (error) {
      signal.throwIfAborted();
      if (error instanceof CliError || error instanceof TypeError || !(error instanceof Error)) throw error;
      const delayMs = THROTTLED.test(error.name) ? THROTTLE_DELAYS_MS[throttles] : undefined;
      if (delayMs !== undefined) {
        await clock.sleep(delayMs, signal);
        return attempt(action, call, retries, throttles + 1);
      }
      const isTimeout = error instanceof RequestTimeoutError || error.name === 'TimeoutError';
      if (!isTimeout || retries === 0) throw new CliError(describeFailure(action, error));
      await clock.sleep(RETRY_MS, signal);
      return attempt(action, call, retries - 1, throttles);
    }
  }
  return {
    ...options,
    config: (requestMs = REQUEST_TIMEOUT_MS) => ({
      region,
      maxAttempts: ATTEMPTS,
      ...httpOptions({ connectMs: CONNECT_TIMEOUT_MS, requestMs }),
    }),
    read: (action, call) => attempt(action, call, READ_RETRIES),
    async write(action, call) {
      failpoint('aws-write:before');
      const result = await attempt(action, call, 0);
      failpoint('aws-write:after');
      return result;
    },
  };
}

function describeFailure(action: string, { name, message }: Error): string {
  const detail = `${message.replace(/\s+/g, ' ').replace(/\.? ?$/, '') || name}.`;
  if (/multi-factor authentication/.test(message))
    return "skep cannot ask for the MFA code of this profile. Put its temporary credentials into the environment, for example with the AWS CLI's export-credentials, unset AWS_PROFILE, and set AWS_REGION.";
  if (/^(CredentialsProviderError|TokenProviderError)$/.test(name))
    return `No usable AWS credentials were found: ${detail} Set AWS_PROFILE, or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.`;
  if (/^(ExpiredToken|InvalidClientTokenId|InvalidAccessKeyId|UnrecognizedClient|SignatureDoesNotMatch)/.test(name))
    return `AWS rejected your credentials: ${detail} Renew them, and check that the region is enabled for the account.`;
  const isDenied = name.startsWith('AccessDenied');
  return `Cannot ${action}: ${detail}${isDenied ? ' docs/reference/aws-permissions.md lists the required permissions.' : ''}`;
}

/** For `catch`: turns the SDK errors with these names or HTTP statuses into `value`. */
export const on =
  <T>(errors: readonly (string | number)[], value: T) =>
  (error: Error & { readonly $metadata?: { readonly httpStatusCode?: number } }): T => {
    if (errors.includes(error.name) || errors.includes(error.$metadata?.httpStatusCode ?? 0)) return value;
    throw error;
  };
