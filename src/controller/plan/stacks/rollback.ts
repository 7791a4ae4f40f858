import { SKEP } from '../../../model/commands.ts';
import type { Release, Rollback, StackRecord } from '../../../model/stack-record.ts';
import { confirmation } from '../confirmation.ts';
import { imageDifference, servicePairsOf } from './comparison.ts';
import { changedSince, describeRelease, hasData, isMigration, rollbackStatus, withFailure } from './releases.ts';
import { REQUEUE_MS, retryRequestedAt, STACK_RECHECK_MS, type StackPlan, type StackSituation } from './verdict.ts';

/**
 * A rollback is an ordinary deployment of a saved release instead of the stack's files, so pins, live replica counts,
 * holds and drift correction apply as usual. It skips the checks and the order, and leaves all jobs as they are.
 */

/**
 * @param stack its `desired` is the saved release, unless that could not be read
 * @param evaluate plans the deployment of `desired`
 */
export function evaluateRollback(
  stack: StackSituation,
  { rollback, ...record }: StackRecord & { readonly rollback: Rollback },
  evaluate: (stack: StackSituation, record: StackRecord) => StackPlan,
): StackPlan {
  const { problem, isGone } = stack.observed.rollback ?? { problem: 'it has not been read yet' };
  const release = record.releases?.find(({ hash }) => hash === rollback.to);
  if (!release || isGone) {
    const releases = (record.releases ?? []).filter((other) => other !== release);
    const because = `could not return to the last healthy deployment: ${problem}`;
    return { state: 'Failed', because, recheckMs: STACK_RECHECK_MS, note: { ...record, releases, notices: [because] } };
  }
  const statusOf = (isComplete: boolean) => rollbackStatus(rollback, release, stack.liveServices, isComplete);
  if (problem !== undefined) {
    const because = `cannot read ${describeRelease(release)}, to which the stack is rolled back: ${problem}`;
    return { state: 'RolledBack', because, recheckMs: STACK_RECHECK_MS, ...statusOf(false) };
  }
  const saved = withoutJobs(stack, release);
  if (!rollback.isStarted) return { ...start(saved, record, rollback, release), ...statusOf(false) };

  const plan = evaluate(saved, record);
  const { images, releases = [] } = record;
  const keep = releases.map(({ hash }) => hash);
  const steps = (plan.steps ?? []).map((step) => {
    if (step.kind === 'clean-deployment') return { ...step, release: release.hash, keep };
    return step.kind === 'deploy' ? { ...step, release: release.hash, why: `rollback; ${step.why}` } : step;
  });
  const { images: _, ...note } = plan.note ?? record;
  return {
    ...plan,
    ...describe(plan, rollback, release),
    ...statusOf(plan.state === 'Healthy'),
    steps,
    note: { ...note, ...(images && { images }), releases, rollback },
  };
}

function withoutJobs(stack: StackSituation, release: Release): StackSituation {
  const { declared, desired, liveServices } = stack;
  const jobs = [
    ...release.jobs,
    ...liveServices.filter((service) => isMigration(service, release)).map(({ name }) => name),
  ];
  return {
    ...stack,
    declared: { ...declared, after: [], order: 'Parallel' },
    desired: { ...desired, services: desired.services.filter(({ name }) => !jobs.includes(name)) },
    liveServices: liveServices.filter(({ name }) => !jobs.includes(name)),
  };
}

/** An older image may not understand, or may damage, the data that a newer one has written. */
function start(stack: StackSituation, record: StackRecord, rollback: Rollback, release: Release): StackPlan {
  const { observed, desired, liveServices, situation } = stack;
  const downgraded = servicePairsOf(stack).flatMap(([declared, service]) =>
    hasData(service) && imageDifference(declared, service, stack, release.verified[service.name]) ? service.name : [],
  );
  const { change, isConfirmed } = confirmation(situation, `roll back ${observed.name} ${rollback.from} ${downgraded}`);
  if (downgraded.length > 0 && !isConfirmed) {
    const askedAt = retryRequestedAt(stack);
    if (askedAt > rollback.at)
      return {
        state: 'Deploying',
        because: 'the rollback was cancelled',
        recheckMs: REQUEUE_MS,
        note: { ...record, askedAt },
      };
    const because = `the rollback would change the image of ${downgraded.join(', ')}, whose data a newer version may have converted; to roll back anyway, run ${SKEP.confirm('NAME', change)}; to cancel, run ${SKEP.retry('NAME', `stack/${observed.name}`)}`;
    return { state: 'Held', because, change };
  }
  // The tags of the release may have moved, so its services return to the digests that they had.
  const digests = changedSince(release, liveServices).flatMap(({ name }) => {
    const verified = release.verified[name];
    return verified ? [[name, verified] as const] : [];
  });
  const { deployment: _, ...undone } = withFailure(
    record,
    rollback.from,
    rollback.why ?? `${rollback.by} rolled it back`,
  );
  const note: StackRecord = {
    ...undone,
    hash: '',
    verified: { ...record.verified, ...Object.fromEntries(digests) },
    attempt: { hash: desired.hash },
    rollback: { ...rollback, isStarted: true },
  };
  return { state: 'Deploying', because: `rolling back to ${describeRelease(release)}`, recheckMs: REQUEUE_MS, note };
}

/** A stack that is rolled back is never Healthy, so no pipeline and no other stack takes its files for deployed. */
function describe(
  { state, because }: StackPlan,
  { by, why }: Rollback,
  release: Release,
): Pick<StackPlan, 'state' | 'because'> {
  if (state !== 'Healthy' && state !== 'Degraded' && state !== 'Drifted')
    return { state, because: `rolling back to ${describeRelease(release)}: ${because}` };
  const cause = by === null ? `automatically, because ${why}` : `at the request of ${by}`;
  const summary = `returned to ${describeRelease(release)} ${cause}; ${because}`;
  return { state: 'RolledBack', because: `${summary}; the stack stays there until its files change` };
}
