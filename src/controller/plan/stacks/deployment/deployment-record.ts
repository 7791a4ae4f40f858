import { type DeploymentRecord, isChangedBy, type ServiceChangeRecord } from '../../../../model/deployment.ts';
import type { Rollback, StackRecord } from '../../../../model/stack-record.ts';
import type { DeploymentStatus } from '../../../../model/status/deployment-status.ts';
import { LABEL } from '../../../../model/swarm/labels.ts';
import { imageDifference, isSameImage, servicePairsOf } from '../diff/comparison.ts';
import { endedWatchesOf, inheritedWatchesOf } from '../health/inherited-watches.ts';
import { runsOnlyOldTasks, servingOf } from '../health/old-tasks.ts';
import { watchOf } from '../health/outages.ts';
import { scalingOf } from '../health/stopped-services.ts';
import { releasesOf } from '../rollback/release-list.ts';
import { currentRelease } from '../rollback/releases.ts';
import { upstreamsOf } from '../rollback/rollback-routes.ts';
import type { StackPlan, StackSituation } from '../stack-plan.ts';
import { hasDesiredVersion, hasSafeDefaults } from '../stack-plan.ts';
import { isCleanedUp, isSuccess, phaseOf } from './progress.ts';

/**
 * What the record says about a deployment: its phase, its changes and its result. See deployment.ts for the phases. A
 * withdrawal returns one failed service to its serving version, the one that ran before the deployment.
 */

type Phase = DeploymentRecord['phase'];

/**
 * Returns the recorded deployment of `stack.desired`. Creates a new one, which lists the services that change, if the
 * record has none for these files: they have changed, the stack is new, or skep 0.7 wrote the record.
 */
export function deploymentOf(stack: StackSituation, record: StackRecord | undefined): DeploymentRecord {
  const { desired, situation } = stack;
  if (record?.deployment?.hash === desired.hash) {
    const ended = endedWatchesOf(stack, record.deployment);
    return withServingVersions(stack, record, withoutInherited(ended, stack, record, record.deployment));
  }
  const isSubmitted = record?.hash === desired.hash;
  const inherited = inheritedWatchesOf(stack, record);
  const downNodes = Object.keys(inherited).length > 0 && record?.deployment?.downNodes;
  const deployment = {
    hash: desired.hash,
    phase: 'check',
    startedAt: isSubmitted ? record.at : situation.now,
    services: { ...changesOf(stack, record), ...inherited },
    ...(downNodes && { downNodes }),
    ...(isSubmitted && isCleanedUp(record) && ({ result: 'Succeeded' } as const)),
  } as const;
  return record ? { ...deployment, phase: phaseOf(stack, record, deployment) } : deployment;
}

/** The entries of the services that differ from what runs, or from the last release that has not failed. */
function changesOf(stack: StackSituation, record: StackRecord | undefined): DeploymentRecord['services'] {
  const { desired, liveServices } = stack;
  const isSubmitted = record?.hash === desired.hash;
  const earlierReleases = releasesOf(record).filter(({ hash }) => !isSubmitted || hash !== desired.hash);
  const previousRelease = earlierReleases.find(({ failure }) => failure === undefined) ?? earlierReleases[0];
  const changes = desired.services.flatMap((declared): [string, ServiceChangeRecord][] => {
    const { name, hash, image } = declared;
    const live = liveServices.find((service) => service.name === name);
    if (!live) return [[name, { isNew: true }]];
    if (live.labels[LABEL.deployed] === hash && previousRelease?.services[name] === hash) return [];
    const isOtherImage = image && live.image && !isSameImage(image, live.image);
    const serving = servingOf(declared, live, stack, record);
    const hasReleasedImage =
      previousRelease?.services[name] !== undefined && isSameImage(image, previousRelease.images?.[name]);
    // An unfinished update has changed the service's image, although its old tasks may still serve.
    const isUpdated = !live.updating && live.deployment?.stopped !== 'paused' && !runsOnlyOldTasks(live, stack);
    const keepsImage =
      (hasReleasedImage || isUpdated) &&
      imageDifference(declared, live, stack, previousRelease?.verified[name]) === null;
    const change = {
      ...(isOtherImage && { image: { from: live.image, to: image } }),
      ...(keepsImage && ({ keepsImage } as const)),
      ...scalingOf(declared, live, previousRelease),
      ...serving,
    };
    return [[name, change]];
  });
  return Object.fromEntries(changes);
}

/**
 * Ends the inherited watch of the named services. If their release has failed, they and its jobs become changes of this
 * deployment, as they would with new files.
 */
export function withoutInherited(
  names: readonly string[],
  stack: StackSituation,
  record: StackRecord,
  deployment: DeploymentRecord,
): DeploymentRecord {
  if (names.length === 0) return deployment;
  const others = Object.entries(deployment.services).filter(([name]) => !names.includes(name));
  return { ...deployment, services: { ...changesOf(stack, record), ...Object.fromEntries(others) } };
}

/**
 * Refreshes what a withdrawal needs to know about each changed service. Until the service is submitted, that is its
 * serving version, because the update of an earlier deployment may still complete. Afterwards, it is its routes.
 */
function withServingVersions(stack: StackSituation, record: StackRecord, deployment: DeploymentRecord) {
  const changes = servicePairsOf(stack).flatMap(([declared, live]): [string, ServiceChangeRecord][] => {
    const change = deployment.services[live.name];
    if (!change || change.withdrawal || !hasSafeDefaults(stack)) return [];
    if (!hasDesiredVersion(live, stack))
      return change.serving ? [[live.name, { ...change, ...servingOf(declared, live, stack, record) }]] : [];
    const routes = upstreamsOf(stack).filter(([, { service }]) => service === live.name);
    return routes.length > 0 && !isCleanedUp(record)
      ? [[live.name, { ...change, routes: Object.fromEntries(routes) }]]
      : [];
  });
  return { ...deployment, services: { ...deployment.services, ...Object.fromEntries(changes) } };
}

/**
 * Splits the deployment for a partial rollback: `inside` is the record with only the services that are rolled back, and
 * `outside` has the changes of the others, which may still be withdrawn. Their outages are dropped, because nothing
 * tracks them any longer.
 */
export function splitAtRollback(record: StackRecord, { services: included }: Rollback) {
  if (!record.deployment || !included) return { inside: record, outside: {} };
  const changes = Object.entries(record.deployment.services);
  const services = Object.fromEntries(changes.filter(([name]) => included.includes(name)));
  const outside = changes.flatMap(([name, { outage, ...change }]) =>
    name in services ? [] : [[name, change] as const],
  );
  return {
    inside: { ...record, deployment: { ...record.deployment, services } },
    outside: Object.fromEntries(outside),
  };
}

/** Records the state of each one-shot job that the deployment has submitted. A recorded completion is final. */
export function withJobResults(stack: StackSituation, deployment: DeploymentRecord) {
  const services = { ...deployment.services };
  for (const service of stack.liveServices.filter((one) => hasDesiredVersion(one, stack))) {
    const change = services[service.name];
    const { state = 'lost' } = service.deployment?.job ?? {};
    // A global job runs again on every new node, which does not affect a finished deployment.
    if (change && change.job !== 'complete' && state !== 'lost') services[service.name] = { ...change, job: state };
  }
  return { ...deployment, services };
}

/**
 * Sets the deployment's result from the stack's state, and leaves it unset while the outcome is open. A failed
 * deployment can still succeed, e.g. when its image is pushed later. A successful one can fail within its watch period,
 * and becomes Unknown if outages cut that period short.
 * @param previousPhase the phase in which `plan` was made
 */
export function withResult(
  stack: StackSituation,
  { state, nextRecord }: StackPlan,
  { result: previous, ...deployment }: DeploymentRecord,
  previousPhase: Phase,
): DeploymentRecord {
  const release = nextRecord ? currentRelease(stack, nextRecord) : undefined;
  const result = ((): DeploymentRecord['result'] => {
    if (release?.failure !== undefined) return 'Failed';
    // A repair has a result of its own.
    if (isSuccess(previous) && deployment.phase === 'submit') return undefined;
    const isWatchOver = release && previousPhase === 'watch' && deployment.phase === 'done';
    if (isSuccess(previous))
      return isWatchOver && !watchOf(stack, release, deployment).isComplete ? 'Unknown' : previous;
    if (state === 'Healthy') return 'Succeeded';
    if (previous || state === 'Deploying' || state === 'Waiting') return previous;
    return state === 'RolledBack' ? 'RolledBack' : 'Failed';
  })();
  return { ...deployment, ...(result && { result }) };
}

/** Converts a recorded deployment for the status, which lists only services with a new image, a job or a failure. */
export function deploymentStatusOf(deployment: DeploymentRecord, outage: string | undefined): DeploymentStatus {
  const { hash, phase, result } = deployment;
  const services = Object.entries(deployment.services).flatMap(([name, { image, job, failure }]) => {
    const facts = {
      ...(image && isChangedBy(deployment, name) && { image }),
      ...(job && { job }),
      ...(failure && !failure.isBystander && deployment.failure !== undefined && { failure: failure.reason }),
    };
    return Object.keys(facts).length > 0 ? { name, ...facts } : [];
  });
  return {
    hash,
    phase,
    ...(result && { result }),
    ...(services.length > 0 && { services }),
    ...(outage && { outage }),
  };
}
