import { SKEP } from '../../../model/commands.ts';
import { filesHashOf, rollbackRequestOf } from '../../../model/stack.ts';
import type { Release, Rollback, StackRecord } from '../../../model/stack-record.ts';
import {
  changedSince,
  currentRelease,
  describeCrashes,
  describeRelease,
  hasData,
  isMigration,
  lastHealthyRelease,
  lastHealthyStatus,
  rollbackStatus,
  watchEndOf,
  withFailure,
  withLastCommit,
} from './releases.ts';
import { REQUEUE_MS, STACK_RECHECK_MS, type StackPlan, type StackSituation } from './verdict.ts';

/** The last phase of a deployment: notices a late failure, and names or takes the way back to the last healthy release. */

/** @param plan the plan for the stack's current files */
export function withWatch(stack: StackSituation, previous: StackRecord | undefined, plan: StackPlan): StackPlan {
  if (!previous || !plan.note) return plan;
  const planned = { ...(previous.releases && { releases: previous.releases }), ...plan.note };
  const note = withLateFailure(stack, withLastCommit(stack, planned));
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
  const failure = current ? current.failure : earlyFailure(plan);
  if (failure === undefined) {
    const isWatched = isAutomatic && current && situation.now < watchEndOf(current, stack);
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
  const hasStarted = note.hash === desired.hash || note.attempt?.hash === desired.hash;
  if (isAutomatic && hasStarted && !risk)
    return startRollback(stack, current ? note : previous, target, { by: null, why: failure });
  if (watched.state === 'Healthy') return described;
  const refusal = isAutomatic && risk ? `; not rolled back automatically, because ${risk}` : '';
  const advice = `to return to ${describeRelease(target)}, run ${SKEP.rollback('NAME', observed.name)}`;
  return { ...described, because: `${watched.because}${refusal}; ${advice}` };
}

/** Why files that have not been healthy yet have failed. */
function earlyFailure({ state, because }: StackPlan): string | undefined {
  if (state !== 'Failed' && state !== 'RolledBack') return undefined;
  // A rollback makes the advice to retry obsolete.
  return because
    .split('; ')
    .filter((clause) => !clause.includes(SKEP.retry('NAME')))
    .join(', ');
}

function withLateFailure(stack: StackSituation, record: StackRecord): StackRecord {
  const current = currentRelease(stack, record);
  if (!current || current.failure !== undefined || record.hash !== current.hash) return record;
  const until = watchEndOf(current, stack);
  const [rolledBack] = stack.situation.now <= until ? Object.keys(record.rolledBack ?? {}) : [];
  const failure = describeCrashes(stack, record, current) ?? (rolledBack && `${rolledBack} was rolled back`);
  return failure ? withFailure(record, current.hash, failure) : record;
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
