import type { DeploymentRecord } from '../../../../model/deployment.ts';
import { diagnoseOomKill } from '../../../../model/service/diagnosis.ts';
import { RECOVERY_MS } from '../../../../model/service/failure.ts';
import type { StackRecord } from '../../../../model/stack-record.ts';
import { LABEL } from '../../../../model/swarm/labels.ts';
import type { ServiceView } from '../../../../model/swarm/swarm-view.ts';
import { hasSettled } from '../deployment/progress.ts';
import { isJobRunning } from '../jobs/one-shot.ts';
import { currentRelease } from '../rollback/releases.ts';
import {
  dependencyNamesIn,
  deploying,
  hasDesiredVersion,
  hasSafeDefaults,
  isOrdered,
  retryRequestedAt,
  type StackPlan,
  type StackSituation,
} from '../stack-plan.ts';
import {
  BURST_PATIENCE_MS,
  lastStartOf,
  mayNeedOtherNode,
  NODE_DETECTION_MS,
  outageExplaining,
  prerequisitesOf,
  type StackServices,
  UNNOTICED_OUTAGE_MS,
  watchOf,
} from './outages.ts';

/**
 * In edition 2, a changed service has failed after two crashes, or after one if Docker does not restart it, at any time
 * from its update to the end of the watch, unless one brief fault explains them.
 * `model/service/failure.ts` defines a crash.
 */

export interface CrashVerdict {
  readonly service: string;
  /** False while one brief fault, or a failure of another node that Docker has not noticed, may still explain the crashes. */
  readonly isDecided: boolean;
  /** When skep first saw enough crashes, in ms since the epoch. */
  readonly seenAt: number;
  readonly cause: string;
}

export const crashesOf = ({ name, deployment: { crashedAt = [], crashedOn = [] } = {} }: Crashing) =>
  crashedAt.map((at, i) => ({ service: name, at, node: crashedOn[i] ?? null }));

/** Whether a replica gets no second chance to crash. skep itself restarts one that its engine has interrupted. */
export const isGivenUp = ({ deployment: { givenUp = 0, cleanExits = [] } = {} }: Crashing): boolean =>
  givenUp > cleanExits.filter(({ isInterrupted }) => isInterrupted).length;

type Crashing = Pick<ServiceView, 'name'> & { readonly deployment?: Partial<ServiceView['deployment']> };

/**
 * The time until which the service's crashes say nothing about it. Docker ignores `depends_on`, so after a boot an
 * application may exit until its database is up.
 */
export const excusedUntil = (service: ServiceView, stack: StackServices): number =>
  lastStartOf(prerequisitesOf(service, stack), stack.situation.swarm) + RECOVERY_MS;

/**
 * When the last job of the deployment that may have run beside the service completed. Infinity while one runs.
 * @param healthyAt stands in for a time that Docker has lost, or that an older agent does not report
 */
export function endOfJobs(
  { name }: ServiceView,
  stack: StackSituation,
  { services }: DeploymentRecord,
  healthyAt: number,
) {
  const awaited = isOrdered(stack) ? dependencyNamesIn(stack)(name) : [];
  const ends = stack.liveServices.flatMap((job) => {
    const state = awaited.includes(job.name) ? undefined : services[job.name]?.job;
    if (state === 'complete') return Math.min(job.deployment?.completedAt ?? Infinity, healthyAt);
    return state === 'running' && isJobRunning(job, stack.situation.swarm) ? Infinity : [];
  });
  return Math.max(0, ...ends);
}

/** The crashes of a changed service that count against the deployment. */
function countedCrashesOf(
  service: ServiceView,
  stack: StackSituation,
  record: StackRecord,
  deployment: DeploymentRecord,
) {
  const { serving, failure, withdrawal, inheritedFrom } = deployment.services[service.name] ?? {};
  const release = currentRelease(stack, record);
  const healthyAt = release?.at ?? Infinity;
  // A first start may crash for many reasons, and has the stack's timeout to become healthy.
  const isUpdate = serving !== undefined && serving !== service.labels[LABEL.deployed];
  const from = Math.max(
    isUpdate ? (inheritedFrom ?? deployment.startedAt) : healthyAt,
    retryRequestedAt(stack),
    excusedUntil(service, stack),
    endOfJobs(service, stack, deployment, healthyAt),
  );
  // Docker retains only the last few crashes, so later ones stand in for those that skep saw within the watch.
  const wasSeen = failure?.reason === 'Crashed' || withdrawal !== undefined;
  const until = release && !wasSeen ? watchOf(stack, release, deployment).endsAt : Infinity;
  return crashesOf(service).filter(
    (crash) => crash.at > from && crash.at <= until && !outageExplaining(crash, deployment, stack.situation.swarm),
  );
}

/** Follows the word "tasks". */
export const describeCrash = ({ failure }: ServiceView): string =>
  failure?.oomKilled
    ? `ran ${diagnoseOomKill(failure).message}`
    : `crashed${failure?.exitCode ? ` with exit code ${failure.exitCode}` : ''}`;

/** One verdict for each of these services that has crashed often enough. Empty before edition 2, and in a rollback. */
export function crashVerdictsOf(
  services: readonly ServiceView[],
  stack: StackSituation,
  record: StackRecord,
): readonly CrashVerdict[] {
  const { deployment } = record;
  const { now } = stack.situation;
  if (!hasSafeDefaults(stack) || stack.observed.rollback || deployment?.hash !== stack.desired.hash) return [];
  return services.flatMap((service) => {
    const { name } = service;
    const change = deployment.services[name];
    if (!change || !service.deployment?.crashedAt || !hasDesiredVersion(service, stack)) return [];
    const times = countedCrashesOf(service, stack, record, deployment).map(({ at }) => at);
    if (times.length < (isGivenUp(service) ? 1 : 2)) return [];
    const seenAt = change.failure && !change.failure.isBystander ? change.failure.at : now;
    const cause = `tasks of ${name} ${describeCrash(service)}`;
    const firstAt = Math.min(seenAt, ...times);
    const isBurst = !isGivenUp(service) && Math.max(...times) - firstAt < UNNOTICED_OUTAGE_MS;
    if (isBurst && now - firstAt >= BURST_PATIENCE_MS) return [];
    const mayBeLostNode = mayNeedOtherNode(name, stack) && now - seenAt < NODE_DETECTION_MS;
    return { service: name, isDecided: !isBurst && !mayBeLostNode, seenAt, cause };
  });
}

/**
 * Keeps a deployment from becoming healthy, or from starting its next wave, while one of these services keeps crashing.
 * Between two crashes all its tasks run. Null if none does, or the deployment has been healthy.
 */
export function evaluateCrashes(
  services: readonly ServiceView[],
  stack: StackSituation,
  record: StackRecord,
): StackPlan | null {
  const verdicts = hasSettled(stack, record) ? [] : crashVerdictsOf(services, stack, record);
  if (verdicts.length === 0) return null;
  const plan = deploying(verdicts.map(({ cause }) => cause).join(', and '));
  return verdicts.some(({ isDecided }) => isDecided)
    ? { ...plan, state: 'Failed', failure: { reason: 'Crashed' } }
    : plan;
}

/** Long enough for the second crash of a version whose first one came before its stack was healthy. */
const SECOND_CRASH_MS = 60_000;

/**
 * Keeps a deployment whose tasks all run from becoming healthy soon after an updated service has crashed, so that `skep
 * deploy` does not succeed between the first crash and the second. Null if none has, or the deployment has been healthy.
 */
export function awaitSecondCrash(stack: StackSituation, record: StackRecord): StackPlan | null {
  const { deployment } = record;
  const { now } = stack.situation;
  if (deployment?.hash !== stack.desired.hash || stack.observed.rollback || currentRelease(stack, record)) return null;
  const crashed = stack.liveServices.find(
    (service) =>
      service.deployment?.crashedAt &&
      countedCrashesOf(service, stack, record, deployment).some(({ at }) => Math.abs(now - at) < SECOND_CRASH_MS),
  );
  return crashed
    ? deploying(`a task of ${crashed.name} has crashed; waiting to see whether the next one keeps running`)
    : null;
}

/** As long as the default watch, so that an old version is measured like a new one. */
const RECENT_CRASH_MS = 300_000;

/** Whether the live version has crashed twice recently, and neither a boot nor a brief fault that is over explains that. */
export function keepsCrashing(service: ServiceView, stack: StackSituation): boolean {
  const { now } = stack.situation;
  const { crashedAt = [] } = service.deployment ?? {};
  const times = crashedAt.filter((at) => now - at < RECENT_CRASH_MS && at > excusedUntil(service, stack));
  const lastAt = Math.max(...times);
  return (
    times.length >= 2 && (lastAt - Math.min(...times) >= UNNOTICED_OUTAGE_MS || now - lastAt < UNNOTICED_OUTAGE_MS)
  );
}
