import { fromIsoTime, isoTime } from '../../model/iso-time.ts';
import type { ClusterStatus, Condition } from '../../model/status/status.ts';
import { describeNextReconcile } from './conditions.ts';
import type { StatusInput } from './status-input.ts';

/** How long a status shows the last known state while throttled. Equals the default timeout for an unreachable node. */
const MAX_THROTTLED_STATUS_MS = 300_000;

type CarriedOverStatus = Pick<
  ClusterStatus,
  'phase' | 'because' | 'summary' | 'conditions' | 'holds' | 'apartFromWindow' | 'drift' | 'staleSince'
>;

/**
 * The status fields to carry over while the provider throttles requests, which is not a problem of the cluster.
 * Returns null if the status must be re-evaluated: the observation found something, the spec changed, or throttling has
 * lasted too long.
 */
export function statusWhileThrottled(input: StatusInput): CarriedOverStatus | null {
  const { before, declared, observed, plan } = input;
  const problems = [observed.record, observed.infrastructure, observed.swarm].flatMap((result) =>
    result.ok ? [] : result.problem,
  );
  if (before === null || problems.length === 0 || problems.some(({ kind }) => kind !== 'throttled')) return null;
  if (plan.holds.length > 0 || plan.batch.some((step) => step.kind !== 'write-record')) return null;
  const { phase, conditions, holds, drift, specHash, staleSince = isoTime(observed.now) } = before.status;
  const isSpecUnchanged = specHash === (declared.kind === 'document' ? declared.desired.specHash : null);
  if (!isSpecUnchanged || observed.now - fromIsoTime(staleSince) >= MAX_THROTTLED_STATUS_MS) return null;
  const lastMessage = conditions.find(({ type }) => type === 'Ready')?.message ?? phase;
  const [cause = 'skep is being rate limited'] = problems.flatMap(
    (problem) => ('what' in problem && problem.what) || [],
  );
  const summary = `${lastMessage}, as last observed; waiting because ${cause}`;
  const because = `${summary}; next check ${describeNextReconcile(input)}.`;
  const { apartFromWindow } = before.status;
  const held = { holds, ...(apartFromWindow && { apartFromWindow }) };
  return { phase, because, summary, conditions: conditions.map(unverified), ...held, drift, staleSince };

  function unverified(condition: Condition): Condition {
    if (condition.type !== 'Healthy' || condition.status !== 'True') return condition;
    const message = 'the provider is throttling requests, so the cluster was not observed';
    return { ...condition, status: 'Unknown', reason: 'Throttled', message, lastTransitionTime: isoTime(observed.now) };
  }
}
