import { durationMs } from '../../../../model/cluster-spec/duration.ts';
import { userOf } from '../../../../model/data/data-users.ts';
import {
  type DeploymentRecord,
  isChangedBy,
  isInherited,
  mapChanges,
  type ServiceChangeRecord,
} from '../../../../model/deployment.ts';
import { withDigest } from '../../../../model/image-reference.ts';
import { mayBeScript, versionedMountsOf } from '../../../../model/restart-risks.ts';
import { isExposed } from '../../../../model/service/stopped-server.ts';
import type { StackRecord } from '../../../../model/stack-record.ts';
import { LABEL } from '../../../../model/swarm/labels.ts';
import type { ServiceView } from '../../../../model/swarm/swarm-view.ts';
import { obstacleOf } from '../deployment/order.ts';
import { wasHealthyInDeployment } from '../deployment/progress.ts';
import { undeclaredServicesOf } from '../diff/differences.ts';
import { hasEarlierErrors } from '../health/check-verdict.ts';
import { crashVerdictsOf, describeCrash } from '../health/crashes.ts';
import { explainTaskError } from '../health/health.ts';
import { runsOnlyOldTasks } from '../health/old-tasks.ts';
import { outageExplaining, watchOf } from '../health/outages.ts';
import { awaitRoutes } from '../health/route-starts.ts';
import { withSlowStarts } from '../health/slow-starts.ts';
import { hasDesiredVersion, isOrdered, type StackSituation } from '../stack-plan.ts';
import { releasesOf } from './release-list.ts';
import { currentRelease, hasRunOnce } from './releases.ts';
import { restartRisksIn } from './rollback-steps.ts';

/** Whether a service has failed, and whether and for how long it may return to the version that was serving. */

export type Recorded = StackRecord & { readonly deployment: DeploymentRecord };

/** A failure at the stack's timeout shows only with the next check of a route, or once a node has responded. */
const VERDICT_GRACE_MS = 60_000;

/**
 * Forgets a service's previous version, so that it can no longer be withdrawn: at the end of the watch or, if the stack
 * never becomes healthy, once its update is complete and the stack's timeout has passed. The new version is then the one
 * that serves, and a later failure says nothing about it. A withdrawal that is due or done outlasts that.
 */
export function withoutReplacedVersions(stack: StackSituation, record: Recorded): Recorded {
  const { observed, declared, liveServices, situation } = stack;
  const isLate = situation.now - record.at >= durationMs(declared.timeout) + VERDICT_GRACE_MS;
  const isDone = record.deployment.phase === 'done' && !record.rollback;
  const deployment = mapChanges(record.deployment, (change, name) => {
    const { withdrawal, ...watched } = change;
    const { serving, servingState: _, ...forgotten } = watched;
    const service = liveServices.find((one) => one.name === name);
    if (!service || !serving) return change;
    if (service.labels[LABEL.deployed] === serving) return isDone && !withdrawal ? forgotten : change;
    const isCrashing = crashVerdictsOf([service], stack, record).length > 0;
    if (isDone || wasHealthyInDeployment(service, record)) {
      if (record.rollback || removesServer(stack, record)) return forgotten;
      // Adding `onFailure` after the watch must not act on an old verdict.
      if ((isCrashing || change.failure?.serverErrors) && (!isDone || declared.onFailure === 'Rollback')) return change;
      return isDone ? forgotten : watched;
    }
    const isUpdated = !service.updating && service.deployment?.stopped !== 'paused';
    return isLate && isUpdated && !isCrashing && observed.inProgress === null ? forgotten : change;
  });
  return { ...record, deployment };
}

/**
 * Records during the watch which services may be withdrawn, for the next deployment to inherit. Its files no longer say
 * which jobs a service has waited for. An inherited entry retains its own end.
 */
export function withWatchEnds(stack: StackSituation, record: Recorded): Recorded {
  const release = record.deployment.phase === 'watch' && currentRelease(stack, record);
  const ownEnd = release && watchOf(stack, release, record.deployment).endsAt;
  const deployment = mapChanges(record.deployment, ({ withdrawableUntil, ...change }, name) => {
    const end = isInherited(change) ? withdrawableUntil : ownEnd;
    const service = stack.liveServices.find((one) => one.name === name);
    return end && service && mayWithdraw(service, stack, record) ? { ...change, withdrawableUntil: end } : change;
  });
  return { ...record, deployment };
}

/** Whether the latest release has removed a long-running service, or is about to. An older version may call that. */
function removesServer(stack: StackSituation, { releases: [latest, previous] = [] }: StackRecord): boolean {
  const isRemoved = (name: string): boolean => !latest?.services[name] && !previous?.jobs.includes(name);
  return !undeclaredServicesOf(stack).every(hasRunOnce) || Object.keys(previous?.services ?? {}).some(isRemoved);
}

/**
 * Whether the new version has replaced none of the tasks that were serving, so that a withdrawal restarts none of them.
 * Replicas that the new version has scaled away need not run if they can safely start again.
 */
function hasItsOldTasks(service: ServiceView, { servingState }: ServiceChangeRecord, stack: StackSituation): boolean {
  const { id, deployment } = service;
  const tasks = stack.situation.swarm.tasks.filter((task) => task.serviceId === id && task.desired !== 'shutdown');
  const running = tasks.filter(({ desired, state }) => desired === 'running' && state === 'running');
  // A global service needs a task on each of its nodes.
  const declared = service.replicas ?? new Set(tasks.map(({ nodeId }) => nodeId)).size + (deployment?.givenUp ?? 0);
  const { replicas: before = declared, mayRestart } = servingState ?? {};
  // The replicas that the new version has removed start again, so no node may have files that it has converted.
  const mayScaleUp = mayRestart && versionedMountsOf(userOf(service)).length === 0;
  const replicas = mayScaleUp ? Math.min(before, declared) : before;
  return runsOnlyOldTasks(service, stack) && running.length >= replicas;
}

/**
 * Whether a changed service has finished, now or in an earlier release, or may yet do so: it is never restarted, or no
 * earlier version has shown that it keeps running.
 */
export function countsAsScript(service: ServiceView, { declared }: StackSituation, record: Recorded): boolean {
  const { name, restart } = service;
  const releases = releasesOf(record);
  if (hasRunOnce(service) || releases.some(({ jobs }) => jobs.includes(name))) return true;
  const { isNew, servingState } = record.deployment.services[name] ?? {};
  const isReleased = releases.some(({ hash, services }) => hash !== record.deployment.hash && name in services);
  const hasKeptRunning = !isNew && (servingState?.mayRestart || isReleased);
  return (restart === 'none' || !hasKeptRunning) && mayBeScript(service, restart, isExposed(service, [declared]));
}

/**
 * Whether the service can safely return to its previous version. It can if the old tasks still serve. Restarting that
 * version also needs `onFailure: Rollback`, and no risk to a mount, a database or a secret.
 */
export function mayWithdraw(service: ServiceView, stack: StackSituation, record: Recorded): boolean {
  const change = record.deployment.services[service.name] ?? {};
  const { name, image = '', deployment } = service;
  const { mayRestart, image: oldImage } = change.servingState ?? {};
  if (!wasHealthyInDeployment(service, record) && hasItsOldTasks(service, change, stack)) return true;
  if (!mayRestart || stack.declared.onFailure !== 'Rollback' || hasEarlierErrors(name, record.deployment)) return false;
  // Without an order, a job runs beside the new version, when the old one has already stopped.
  const completedJobs = Object.entries(record.deployment.services).flatMap(([other, { job }]) =>
    job === 'complete' && isOrdered(stack) ? other : [],
  );
  const startedJobs = stack.liveServices.flatMap((other) => {
    const { job } = record.deployment.services[other.name] ?? {};
    const isChanged = isChangedBy(record.deployment, other.name) && hasDesiredVersion(other, stack);
    return job || (isChanged && other.name !== name && countsAsScript(other, stack, record)) ? other.name : [];
  });
  // The earlier deployment has ruled out the other risks.
  if (isInherited(change) && startedJobs.length === 0) return true;
  const hasNewImage = oldImage !== withDigest(image, deployment?.spec?.digest);
  const risks = restartRisksIn(name, change.serving ?? '', stack, { hasNewImage, startedJobs, completedJobs });
  return risks.mounts.length === 0 && !risks.database && !risks.databaseSetting && !risks.restoresSecret;
}

/**
 * Why this service has failed. Undefined if it has not, or an outage explains it. The service is evaluated alone,
 * because a plan reports only its first problem, which may be that of another service.
 */
export function failureOf(service: ServiceView, stack: StackSituation, record: Recorded): string | undefined {
  const { name } = service;
  const { deployment } = record;
  const { now, swarm } = stack.situation;
  const crashes = `tasks ${describeCrash(service)}`;
  // After the stack has been healthy, only crashes and server errors count.
  if (wasHealthyInDeployment(service, record))
    return crashVerdictsOf([service], stack, record).some(({ isDecided }) => isDecided)
      ? crashes
      : deployment.services[name]?.failure?.serverErrors;
  if (!deployment.services[name]?.failure && outageExplaining({ service: name, at: now }, deployment, swarm))
    return undefined;
  // The task counts in the message of a stopped update would be out of date after the withdrawal.
  if (service.deployment?.stopped === 'paused')
    return service.failure?.oomKilled ? crashes : explainTaskError(service.deployment.error?.why ?? 'its tasks failed');
  const obstacle = obstacleOf([service], stack, record);
  const own = obstacle && withSlowStarts({ ...stack, liveServices: [service] }, { ...obstacle, nextRecord: record });
  if (own?.failure) return own.failure.reason === 'Crashed' ? crashes : own.cause;
  const routed = awaitRoutes(stack, record);
  return routed?.failure?.services?.includes(name) ? routed.cause : undefined;
}
