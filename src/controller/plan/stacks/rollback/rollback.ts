import { SKEP } from '../../../../model/commands.ts';
import { userOf } from '../../../../model/data/data-users.ts';
import {
  commandStep,
  type Diagnosis,
  diagnosed,
  losingData,
  type NextStep,
  safestFirst,
} from '../../../../model/diagnosis.ts';
import { versionedMountsOf } from '../../../../model/restart-risks.ts';
import type { HealthyRelease, Rollback, StackRecord } from '../../../../model/stack-record.ts';
import { confirmation } from '../../confirmation.ts';
import { imageGate, lostImagesOf } from '../checks/image-gate.ts';
import { splitAtRollback } from '../deployment/deployment-record.ts';
import { reopen } from '../deployment/progress.ts';
import { imageDifference, servicePairsOf } from '../diff/comparison.ts';
import { changedServices } from '../diff/differences.ts';
import { withOutages } from '../health/outages.ts';
import {
  REQUEUE_MS,
  requeued,
  retryRequestedAt,
  STACK_RECHECK_MS,
  type StackPlan,
  type StackSituation,
} from '../stack-plan.ts';
import { releasesOf, withReleases } from './release-list.ts';
import { changedSince, isMigration, withFailure } from './releases.ts';
import { describeTarget, withoutRollback } from './rollback-requests.ts';
import { withRouteChecks } from './rollback-routes.ts';
import { majorVersionRefusal, rollbackStatusOf } from './rollback-targets.ts';

/**
 * A rollback is an ordinary deployment of a release (a saved healthy deployment) instead of the stack's files, so pins,
 * live replica counts, holds and drift correction apply as usual. It skips the pre-deployment checks and the dependency
 * order, and leaves all one-shot jobs as they are.
 */

/**
 * Plans a stack whose record has a rollback: starts it, advances its deployment, or abandons it if the release is gone.
 * @param stack its `desired` is the saved release, unless that could not be read
 * @param advance plans the deployment of `desired`
 */
export function evaluateRollback(
  stack: StackSituation,
  record: StackRecord,
  rollback: Rollback,
  advance: (stack: StackSituation, record: StackRecord) => StackPlan,
): StackPlan {
  // skep 0.9 withdrew a version through a rollback. One that has not started is decided again.
  if (rollback.withdraws && !rollback.isStarted)
    return requeued('a version has failed', withoutRollback(record, rollback));
  const { problem, isGone } = stack.observed.rollback ?? { problem: 'it has not been read yet' };
  const releases = releasesOf(record);
  const release = releases.find(({ hash }) => hash === rollback.to);
  if (!release || isGone) {
    const others = releases.filter((other) => other !== release);
    const cause = `could not return to the last healthy deployment: ${problem}`;
    return abandon(withReleases(record, others), rollback, cause);
  }
  const target = describeTarget(record, rollback, release);
  if (problem !== undefined) {
    const cause = `cannot read ${target}, to which the stack is rolled back: ${problem}`;
    const status = rollbackStatusOf(stack, record, rollback);
    return { state: 'RolledBack', cause, recheckMs: STACK_RECHECK_MS, nextRecord: record, ...status };
  }
  const saved = withinRollback(stack, rollback, release);
  if (!rollback.isStarted) {
    const plan = checkAndStart(saved, withOutagesTracked(stack, record, rollback), rollback, release);
    return { ...plan, ...rollbackStatusOf(stack, record, plan.nextRecord?.rollback) };
  }

  const { inside, outside } = splitAtRollback(record, rollback);
  const { plan, isComplete } = withRouteChecks(saved, rollback, release, advance(saved, inside));
  // A service that the rollback leaves alone may be withdrawn to its version in any saved deployment.
  const retention = rollback.services ? {} : { keep: releases.map(({ hash }) => hash) };
  const steps = (plan.steps ?? []).map((step) => {
    if (step.kind === 'clean-deployment') {
      const { keep: _, ...cleanup } = step;
      return { ...cleanup, ...retention, release: release.hash };
    }
    return step.kind === 'deploy' ? { ...step, release: release.hash, why: `rollback; ${step.why}` } : step;
  });
  const { images: _, ...nextRecord } = plan.nextRecord ?? record;
  // The services that the rollback leaves alone retain their digests.
  const untouched = Object.entries(record.verified ?? {}).filter(
    ([name]) => stack.liveServices.some(isNamed(name)) && !saved.liveServices.some(isNamed(name)),
  );
  const { images, failedVersions } = record;
  const { deployment } = nextRecord;
  const retained = {
    ...(deployment && { deployment: { ...deployment, services: { ...outside, ...deployment.services } } }),
    ...(untouched.length > 0 && { verified: { ...Object.fromEntries(untouched), ...nextRecord.verified } }),
    ...(images && { images }),
    ...(failedVersions && { failedVersions }),
  };
  const status = rollbackStatusOf(stack, record, rollback, isComplete);
  const checked = isComplete && stack.declared.routes?.length ? ({ ...rollback, isChecked: true } as const) : rollback;
  return {
    ...plan,
    ...describeRollback(plan, rollback, target, saved, Object.keys(failedVersions ?? {})),
    ...status,
    steps,
    nextRecord: withReleases({ ...nextRecord, ...retained, rollback: checked }, releases),
  };
}

/** While a rollback is held, a failed service can still be withdrawn, but only once the end of an outage is recorded. */
function withOutagesTracked(stack: StackSituation, record: StackRecord, { from }: Rollback): StackRecord {
  if (record.deployment?.hash !== from) return record;
  const undone = { ...stack, desired: { ...stack.desired, hash: from } };
  return { ...record, deployment: withOutages(undone, record, record.deployment) };
}

const isNamed = (name: string) => (service: { readonly name: string }) => service.name === name;

/**
 * The part of the stack that the rollback deploys: without one-shot jobs, which must not run again, and without the
 * services that a partial rollback omits. It waits for no other stack, and updates all services at once.
 */
function withinRollback(stack: StackSituation, { services }: Rollback, release: HealthyRelease): StackSituation {
  const { declared, desired, liveServices } = stack;
  const jobs = [
    ...release.jobs,
    ...liveServices.filter((service) => isMigration(service, release)).map(({ name }) => name),
  ];
  const isIncluded = ({ name }: { readonly name: string }) =>
    !jobs.includes(name) && (services?.includes(name) ?? true);
  return {
    ...stack,
    declared: { ...declared, after: [], order: 'Parallel' },
    desired: { ...desired, services: desired.services.filter(isIncluded) },
    liveServices: liveServices.filter(isIncluded),
  };
}

/** Drops a rollback that cannot be carried out, and reports the stack as Failed. An operator's request is refused. */
function abandon(record: StackRecord, rollback: Rollback, cause: string): StackPlan {
  const { rollbackRequest: request } = record;
  const refused = request && rollback.by !== null && { rollbackRequest: { id: request.id, refusal: cause } };
  const nextRecord = { ...withoutRollback(record, rollback), ...refused, notices: [cause] };
  return { state: 'Failed', cause, recheckMs: REQUEUE_MS, nextRecord };
}

/**
 * Checks a recorded rollback, and marks it as started unless one of these applies, in this order:
 * - Another major version of a database has written a service's data: the rollback is abandoned.
 * - A shipped image is lost: an operator's rollback is abandoned. An automatic one is held, or it would start again.
 * - The nodes do not have the images yet: `imageGate` delays or holds it.
 * - It changes the image of a service with data: it is held until the operator agrees, because an older image may
 *   misread or damage what a newer one has written. A retry request cancels it instead.
 *
 * Starting reopens the deployment, so that the release is deployed next. Of the undone deployment, only the services
 * that a partial rollback omits stay on the record, because they may still be withdrawn.
 */
function checkAndStart(
  stack: StackSituation,
  record: StackRecord,
  rollback: Rollback,
  release: HealthyRelease,
): StackPlan {
  const { observed, desired, liveServices, situation } = stack;
  const pairs = servicePairsOf(stack);
  const names = changedServices(stack).map(({ name }) => name);
  // The record may lack the images of a release that skep 0.7 saved, so the request could not be checked.
  const [refusal] = pairs
    .filter(
      ([declared, service]) =>
        names.includes(service.name) || imageDifference(declared, service, stack, release.verified[service.name]),
    )
    .flatMap(([{ image }, service]) => majorVersionRefusal(service, image, stack) ?? []);
  if (refusal) return abandon(record, rollback, refusal);
  const target = describeTarget(record, rollback, release);
  const lost = lostImagesOf(stack, names);
  // An automatic rollback would start again at once, so it is held instead.
  if (lost && rollback.by !== null) return abandon(record, rollback, `cannot return to ${target}: ${lost}`);
  const imageWait = imageGate(stack, names);
  if (imageWait) return { ...imageWait, ...describeRollback(imageWait, rollback, target, stack), nextRecord: record };
  const downgraded = pairs.flatMap(([declared, service]) =>
    versionedMountsOf(userOf(service)).length > 0 &&
    imageDifference(declared, service, stack, release.verified[service.name])
      ? service.name
      : [],
  );
  const { change, isConfirmed } = confirmation(situation, `roll back ${observed.name} ${rollback.from} ${downgraded}`);
  if (!isConfirmed && downgraded.some((name) => !rollback.agreed?.includes(name))) {
    const askedAt = retryRequestedAt(stack);
    if (askedAt > rollback.at)
      return requeued('the rollback was cancelled', { ...withoutRollback(record, rollback), askedAt });
    const cause = `the rollback would change the image of ${downgraded.join(', ')}, whose data a newer version may have converted`;
    const anyway = commandStep(
      'to roll back anyway, run ',
      SKEP.confirm(situation.record.cluster, change),
      ', which can damage that data',
    );
    return { state: 'Held', ...diagnosed(cause, cancelStepOf(stack), losingData(anyway)), change, nextRecord: record };
  }
  // The tags of the release may have moved, so its services return to the digests that they had.
  const digests = changedSince(release, liveServices).flatMap(({ name }) => {
    const verified = release.verified[name];
    return verified ? [[name, verified] as const] : [];
  });
  const failure = rollback.why ?? `${rollback.by} rolled it back`;
  const { deployment: _, ...undone } = withFailure(record, rollback.from, failure);
  const { outside: services } = splitAtRollback(record, rollback);
  // Without a hash, it only holds these services until the rollback's own deployment starts.
  const deployment = { hash: '', phase: 'submit', startedAt: situation.now, services } as const;
  const nextRecord: StackRecord = {
    ...reopen(undone, 'rollback', { hash: desired.hash }),
    ...(Object.keys(services).length > 0 && { deployment }),
    verified: { ...record.verified, ...Object.fromEntries(digests) },
    rollback: { ...rollback, isStarted: true },
  };
  return requeued(`rolling back to ${target}`, nextRecord);
}

const cancelStepOf = ({ observed, situation }: StackSituation): NextStep =>
  commandStep(
    'to return to the files instead, run ',
    SKEP.rollback(situation.record.cluster, observed.name, { cancel: true }),
  );

/**
 * Rewrites the state and message of a deployment's plan as those of a rollback. A stack that is rolled back is never
 * Healthy, so that no pipeline and no other stack assumes that its files are deployed.
 */
function describeRollback(
  { state, cause, details = [], nextSteps = [] }: StackPlan,
  { by, why, services }: Rollback,
  target: string,
  stack: StackSituation,
  failedServices: readonly string[] = [],
): Pick<StackPlan, 'state' | keyof Diagnosis> {
  const subject = services ? `${services.join(', ')} ` : '';
  if (state !== 'Healthy' && state !== 'Degraded' && state !== 'Drifted') {
    const exit = (state === 'Held' || state === 'Failed') && cancelStepOf(stack);
    return { state, ...diagnosed(`rolling ${subject}back to ${target}: ${cause}`, ...nextSteps, exit), details };
  }
  const origin = by === null ? `automatically, because ${why}` : `at the request of ${by}`;
  const failed = failedServices.find((name) => stack.liveServices.some(isNamed(name)));
  const correction = failed
    ? commandStep(
        `deploy a correction of ${failed}; to see why it failed, run `,
        SKEP.explain(stack.situation.record.cluster, failed),
      )
    : 'deploy a correction';
  return {
    state: 'RolledBack',
    cause: `returned ${subject}to ${target} ${origin}`,
    details: [cause, ...details, 'the stack stays there until its files change'],
    nextSteps: safestFirst(...nextSteps, ...(by === null ? [correction, cancelStepOf(stack)] : [])),
  };
}
