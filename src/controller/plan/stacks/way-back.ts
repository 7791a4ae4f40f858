import { SKEP } from '../../../model/commands.ts';
import { filesHashOf, rollbackRequestOf } from '../../../model/stack.ts';
import type { Release, Rollback, StackRecord } from '../../../model/stack-record.ts';
import {
  changedSince,
  currentRelease,
  describeRelease,
  hasData,
  isMigration,
  lastHealthyRelease,
  lastHealthyStatus,
  rollbackStatus,
  withLastCommit,
} from './releases.ts';
import { REQUEUE_MS, STACK_RECHECK_MS, type StackPlan, type StackSituation } from './verdict.ts';

/** Names the way back to the last healthy release, and takes it on request or if the deployment has failed. */

/** @param plan the plan for the stack's current files */
export function withWayBack(stack: StackSituation, previous: StackRecord, plan: StackPlan): StackPlan {
  if (!plan.note) return plan;
  const note = withLastCommit(stack, plan.note);
  const current = currentRelease(stack, note);
  const watched = {
    ...withRecentCrashes(stack, note, plan),
    note,
    ...(current?.failure && { lateFailure: current.failure }),
  };
  const target = lastHealthyRelease(stack, note);
  if (!target) return watched;
  const { declared, desired, liveServices, observed, situation } = stack;
  const described = { ...watched, lastHealthy: lastHealthyStatus(target, liveServices) };
  const requested = rollbackRequestOf({ name: observed.name, hash: filesHashOf(desired) });
  const request = situation.record.intents.find(({ kind, change }) => kind === 'rollback' && change === requested);
  if (request) return startRollback(stack, previous, target, { by: request.by });

  const isAutomatic = declared.onFailure === 'Rollback';
  const hasFailed = current ? current.failure !== undefined : plan.state === 'Failed' || plan.state === 'RolledBack';
  if (!hasFailed || plan.outage || plan.isUndecided) {
    const isWatched = isAutomatic && note.deployment?.phase === 'watch';
    return isWatched ? { recheckMs: STACK_RECHECK_MS, ...described } : described;
  }
  const changed = changedSince(target, liveServices);
  if (changed.length === 0) {
    const isRunning = Object.keys(target.services).length === liveServices.length;
    const suffix = target.commit ? `; the stack still has ${describeRelease(target)}` : '';
    const lastHealthy = { ...described.lastHealthy, ...(isRunning && { isRunning }) };
    return { ...described, lastHealthy, because: watched.because + suffix };
  }
  const [migration, stateful] = [changed.find((service) => isMigration(service, target)), changed.find(hasData)];
  const risk = migration ? `job ${migration.name} has run` : stateful && `${stateful.name} has data and was changed`;
  const why = current?.failure ?? note.deployment?.failure;
  if (isAutomatic && why !== undefined && !risk)
    return startRollback(stack, plan.steps?.length ? previous : note, target, { by: null, why });
  if (watched.state === 'Healthy') return described;
  const refusal = isAutomatic && risk && why !== undefined ? `; not rolled back automatically, because ${risk}` : '';
  const advice = `to return to ${describeRelease(target)}, run ${SKEP.rollback('NAME', observed.name)}`;
  return { ...described, because: `${watched.because}${refusal}; ${advice}` };
}

/** Between two crashes all tasks run. A failed release is not Healthy until its tasks have stopped crashing. */
function withRecentCrashes(stack: StackSituation, record: StackRecord, plan: StackPlan): StackPlan {
  const { failure, at: healthyAt = 0 } = currentRelease(stack, record) ?? {};
  if (failure === undefined || plan.state !== 'Healthy') return plan;
  const isCrashing = stack.liveServices.some(({ deployment }) => deployment?.crashedAt?.some((at) => at > healthyAt));
  return isCrashing ? { ...plan, state: 'Degraded', because: failure, recheckMs: STACK_RECHECK_MS } : plan;
}

/** Only records the rollback. The next observation reads the release from the swarm. */
function startRollback(
  { desired, liveServices, situation }: StackSituation,
  record: StackRecord,
  target: Release,
  cause: Pick<Rollback, 'by' | 'why'>,
): StackPlan {
  const rollback: Rollback = { from: desired.hash, to: target.hash, at: situation.now, ...cause };
  return {
    state: 'Deploying',
    because: `rolling back to ${describeRelease(target)}`,
    recheckMs: REQUEUE_MS,
    ...rollbackStatus(rollback, target, liveServices),
    // With these digests, the files have the same hash after a restart, before any registry has responded.
    note: { ...record, rollback, ...(desired.followed && { images: desired.followed.images }) },
  };
}
