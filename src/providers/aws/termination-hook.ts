import {
  AutoScalingClient,
  CompleteLifecycleActionCommand,
  RecordLifecycleActionHeartbeatCommand,
} from '@aws-sdk/client-auto-scaling';
import type { Clock } from '../../base/clock.ts';
import { withTimeout } from '../../base/limit.ts';
import type { Result } from '../../base/result.ts';
import type { Problem } from '../../model/problem.ts';
import { suppressNodeVersionWarning } from './node-support.ts';
import { callAws } from './problems.ts';
import { httpOptions } from './request-handler.ts';
import type { ClientIdentity } from './role.ts';

/** The lifecycle hook that delays the termination of one instance. */
export interface TerminationHook {
  /** Resets the hook's timeout. Fails with `refused` if the hook does not currently hold the instance. */
  heartbeat(signal: AbortSignal): Promise<Result<void, Problem>>;
  /** Lets the termination proceed. Fails with `refused` like `heartbeat`. */
  complete(signal: AbortSignal): Promise<Result<void, Problem>>;
}

/** The hook's name in each group; the group's template sets it. */
export const TERMINATION_HOOK = 'skep-terminate';

/**
 * Configured like the DynamoDB client. Auto Scaling usually responds within 0.3 s, and a late heartbeat is soon resent.
 */
const REQUEST_TIMEOUT_MS = 3_000;
const CONNECT_TIMEOUT_MS = 1_000;
const ATTEMPTS = 3;
/** Timeout for a call, including SDK retries. */
const CALL_TIMEOUT_MS = 15_000;

/**
 * Uses the SDK's default credentials and endpoint, including `AWS_ENDPOINT_URL_AUTO_SCALING`.
 * @param region defaults to the SDK's region
 */
export function createAutoScaling({ region, credentials }: ClientIdentity = {}): AutoScalingClient {
  suppressNodeVersionWarning();
  return new AutoScalingClient({
    ...(region === undefined ? {} : { region }),
    ...(credentials === undefined ? {} : { credentials }),
    maxAttempts: ATTEMPTS,
    ...httpOptions({ connectMs: CONNECT_TIMEOUT_MS, requestMs: REQUEST_TIMEOUT_MS }),
  });
}

export interface TerminationHookOptions {
  readonly client: AutoScalingClient;
  readonly clock: Clock;
  /** The Auto Scaling group of the instance. */
  readonly group: string;
  /** The name of the hook in that group. */
  readonly hook: string;
  readonly instanceId: string;
}

export function createTerminationHook(options: TerminationHookOptions): TerminationHook {
  const { client, clock, group, hook, instanceId: InstanceId } = options;
  const description = `the termination hook ${hook} of ${group}`;
  const input = { AutoScalingGroupName: group, LifecycleHookName: hook, InstanceId };
  const request = (signal: AbortSignal, call: (abortSignal: AbortSignal) => Promise<unknown>) =>
    callAws(description, signal, async () => void (await withTimeout(clock, CALL_TIMEOUT_MS, signal, call)));

  return {
    heartbeat: (signal) =>
      request(signal, (abortSignal) => client.send(new RecordLifecycleActionHeartbeatCommand(input), { abortSignal })),
    complete: (signal) =>
      request(signal, (abortSignal) =>
        client.send(new CompleteLifecycleActionCommand({ ...input, LifecycleActionResult: 'CONTINUE' }), {
          abortSignal,
        }),
      ),
  };
}
