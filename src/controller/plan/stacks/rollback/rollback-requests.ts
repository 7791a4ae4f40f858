import { SKEP } from '../../../../model/commands.ts';
import type { Intent } from '../../../../model/record.ts';
import { limitedTo, refusalOf } from '../../../../model/rollback-risks.ts';
import { filesHashOf, rollbackRequestOf } from '../../../../model/stack.ts';
import type { HealthyRelease, Rollback, StackRecord } from '../../../../model/stack-record.ts';
import { requeued, type StackPlan, type StackSituation } from '../stack-plan.ts';
import { withFailedVersions } from './failed-versions.ts';
import { releasesOf, withReleases } from './release-list.ts';
import { describeRelease, targetsOf, withFailure } from './releases.ts';
import { rollbackStatusOf, targetOf } from './rollback-targets.ts';
import { withWithdrawalsRetried } from './withdraw.ts';

/**
 * How a rollback to a release (a saved healthy deployment) starts and ends. These functions only change the record; the
 * next observation reads the release, and rollback.ts deploys it.
 */

/**
 * Handles an operator's new request to roll back the stack's current files, or to cancel a rollback. Returns a plan if
 * that changes the rollback. Otherwise returns the record with which planning continues, which has the reason if the
 * request was refused.
 */
export function applyRollbackRequest(
  stack: StackSituation,
  previous: StackRecord,
): { readonly plan: StackPlan } | { readonly record: StackRecord } {
  const { observed, desired, situation } = stack;
  const change = rollbackRequestOf({ name: observed.name, hash: filesHashOf(desired) });
  const intent = situation.record.intents.findLast((one) => one.kind === 'rollback' && one.change === change);
  if (!intent || intent.id === previous.rollbackRequest?.id) return { record: previous };
  const record = { ...previous, rollbackRequest: { id: intent.id } };
  const outcome = intent.cancel ? cancel(stack, record) : startRequestedRollback(stack, record, intent);
  if (typeof outcome === 'string')
    return { record: { ...record, rollbackRequest: { id: intent.id, refusal: outcome } } };
  return outcome ? { plan: outcome } : { record };
}

/**
 * Starts the rollback that an operator has requested, or extends a partial one to more services. Returns a string with
 * the reason if the request is refused, or null if the stack has this rollback already.
 */
function startRequestedRollback(stack: StackSituation, record: StackRecord, intent: Intent): StackPlan | string | null {
  const { rollback } = record;
  const targets = targetsOf(record, rollback?.from ?? stack.desired.hash);
  const wantedHash = intent.release ?? rollback?.to;
  const target = targets.find(({ hash }) => hash === (wantedHash ?? hash));
  if (!target) return 'it has no such healthy deployment to return to';
  const activeRollback = rollbackInEffect(rollback);
  const isSameTarget = activeRollback?.to === target.hash;
  if (activeRollback && intent.services && !isSameTarget)
    return `it is rolled back to another deployment; first run ${SKEP.rollback(stack.situation.record.cluster, stack.observed.name, { cancel: true })}`;
  const isCovered =
    !activeRollback?.services || intent.services?.every((name) => activeRollback.services?.includes(name));
  if (isSameTarget && isCovered) return null;
  const services = intent.services && [...new Set([...(activeRollback?.services ?? []), ...intent.services])];
  const refusal = refusalOf(limitedTo(targetOf(target, stack, record), services));
  if (refusal) return refusal.why;
  const { by, agreed } = intent;
  return startRollback(stack, record, target, { by, ...(services && { services }), ...(agreed && { agreed }) });
}

/**
 * The target and services of the rollback that has changed the stack, if any. A rollback that has not started has
 * changed nothing, so the one that it is to replace still applies.
 */
const rollbackInEffect = (rollback: Rollback | undefined): Rollback['replaces'] =>
  rollback?.isStarted
    ? { to: rollback.to, ...(rollback.services && { services: rollback.services }) }
    : rollback?.replaces;

/**
 * Writes a rollback to `target` to the record; a later reconciliation deploys it. Unless it replaces another rollback,
 * also records which versions of the files have failed.
 */
export function startRollback(
  stack: StackSituation,
  record: StackRecord,
  target: HealthyRelease,
  request: Pick<Rollback, 'by' | 'why' | 'services' | 'agreed'>,
): StackPlan {
  const { desired, situation } = stack;
  const { rollback: current } = record;
  const replaces = rollbackInEffect(current);
  const from = current?.from ?? desired.hash;
  const rollback: Rollback = { from, to: target.hash, at: situation.now, ...request, ...(replaces && { replaces }) };
  // With these digests, the files have the same hash after a restart, before any registry has responded.
  const fromFiles = {
    ...withFailedVersions(stack, record),
    ...(desired.followed && { images: desired.followed.images }),
  };
  const nextRecord = { ...(current ? record : fromFiles), rollback };
  const plan = requeued(`rolling back to ${describeTarget(nextRecord, rollback, target)}`, nextRecord);
  return { ...plan, ...rollbackStatusOf(stack, nextRecord, rollback) };
}

/** Names the rollback's target for messages: the last healthy deployment or an earlier one, with its commit. */
export const describeTarget = (record: StackRecord, { from }: Rollback, release: HealthyRelease): string =>
  describeRelease(release, targetsOf(record, from)[0]?.hash === release.hash);

/**
 * Cancels the stack's rollback or withdrawals, or returns a string with the reason why there is nothing to cancel. The
 * files are then deployed like new ones, with a new watch period, even if they have failed.
 */
function cancel(stack: StackSituation, { rollback, failedVersions: _, ...record }: StackRecord): StackPlan | string {
  const retried = withWithdrawalsRetried(stack, record);
  if (!rollback && !retried) return 'it is not rolled back';
  const others = releasesOf(record).filter(({ hash }) => hash !== rollback?.from);
  const nextRecord = rollbackInEffect(rollback) ? withReleases(record, others) : (retried ?? record);
  return requeued('the rollback was cancelled', nextRecord);
}

/**
 * Removes a rollback that cannot proceed from the record. If it has not started and was to replace another rollback,
 * the stack stays on that one.
 */
export function withoutRollback(record: StackRecord, { from, at, by, replaces, isStarted }: Rollback): StackRecord {
  const { rollback: _, ...rest } = record;
  return replaces && !isStarted ? { ...rest, rollback: { from, at, by, ...replaces, isStarted: true } } : rest;
}

/**
 * Removes the rollback from the record once new files have ended it. If the whole stack went back past newer releases,
 * marks those as failed, so that they are no longer rollback targets.
 */
export function afterRollback({ rollback, ...record }: StackRecord): StackRecord {
  if (!rollback?.isStarted || rollback.services) return record;
  const targets = targetsOf(record, rollback.from);
  const position = targets.findIndex(({ hash }) => hash === rollback.to);
  const skipped = targets.filter((_, i) => i < position);
  return skipped.reduce((next, { hash }) => withFailure(next, hash, `${rollback.by} rolled back past it`), record);
}
