import type { TimedCaller } from '../../base/caller.ts';
import { retriedAt } from '../../model/retry.ts';
import type { StatusFile } from '../../model/status/status.ts';
import { readStatus } from '../../report/status-files.ts';
import type { WaitTarget } from '../wait/evaluate-wait.ts';
import type { DeployPlan } from './deploy-plan.ts';
import { observedRecord } from './observed-stack.ts';

/** The controller checks the cause of a hold every 5 s, and a check takes a moment. */
const RECHECK_MS = 8_000;
/** A reconciliation that has already started may wait for an unreachable node. */
const RECONCILE_MS = 30_000;
const POLL_MS = 250;

/** Does what `skep retry --stack` does for the plan's stack. */
type RequestRetry = () => Promise<unknown>;

/** Lets the controller check an earlier failure or hold again, so that the wait does not report it as this run's result. */
export async function recheckFailure(
  plan: DeployPlan,
  target: WaitTarget,
  requestRetry: RequestRetry,
  context: TimedCaller,
): Promise<void> {
  await retryFailure(plan, target, requestRetry, context);
  // An operator may have removed the cause of a hold just now, as with `docker compose down`.
  await pollStatus(plan, RECHECK_MS, context, (file) => stackIn(file, plan.stack.name)?.state !== 'Held');
}

const stackIn = (file: StatusFile | null, stack: string) => file?.status.stacks?.find(({ name }) => name === stack);

/**
 * A failed pull or a withdrawn version may have had a cause outside the files, such as a registry login. Once that has been
 * corrected, the controller has nothing new to deploy.
 */
async function retryFailure(plan: DeployPlan, target: WaitTarget, requestRetry: RequestRetry, context: TimedCaller) {
  const { stack } = plan;
  function mayRetry(file: StatusFile | null): boolean {
    const { hash, state, deployment, rollback, isRetryable } = stackIn(file, stack.name) ?? {};
    const causes = file?.status.services
      ?.filter((service) => service.stack === stack.name)
      .map(({ cause }) => cause?.reason);
    const isRefused = state === 'Failed' && deployment?.phase === 'check';
    const isWithdrawn = rollback?.by === null && isRetryable === true;
    return (
      hash === target.stacks?.[stack.name] &&
      (isRefused || isWithdrawn || causes?.includes('ImageUnavailable') === true)
    );
  }
  if (!mayRetry(plan.status)) return;
  // A retry before that would still lack a new `registryAuth`.
  const seen = await pollStatus(
    plan,
    RECONCILE_MS,
    context,
    (file) => file?.status.observedSpecHash === target.specHash,
  );
  if (!mayRetry(seen) || context.signal.aborted) return;
  const subject = `stack/${stack.name}` as const;
  const lastRetryIn = (file: StatusFile | null): number => retriedAt(observedRecord(file)?.intents ?? [], subject);
  await requestRetry();
  await pollStatus(plan, RECONCILE_MS, context, (file) => lastRetryIn(file) > lastRetryIn(seen));
}

/** Returns the last status, also if it is not done after `limitMs` or an interrupt, which the wait that follows reports. */
async function pollStatus(
  { request, paths }: DeployPlan,
  limitMs: number,
  { clock, signal }: TimedCaller,
  isDone: (file: StatusFile | null) => boolean,
): Promise<StatusFile | null> {
  const deadline = clock.monotonic() + limitMs;
  for (;;) {
    const file = await readStatus(paths.status, request.cluster);
    if (isDone(file) || signal.aborted || clock.monotonic() >= deadline) return file;
    await clock.sleep(POLL_MS, signal).catch(() => {});
  }
}
