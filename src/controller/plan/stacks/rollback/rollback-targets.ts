import { SKEP } from '../../../../model/commands.ts';
import { userOf } from '../../../../model/data/data-users.ts';
import { databaseVersionOf, formatVersion, majorChangeOf } from '../../../../model/data/database-version.ts';
import { copiesOfSources, isCurrent } from '../../../../model/data/volumes.ts';
import { offerCommand } from '../../../../model/destructive-commands.ts';
import { isoTime } from '../../../../model/iso-time.ts';
import { dataMountsOf, isDeclaredCompatible } from '../../../../model/restart-risks.ts';
import type { HealthyRelease, Rollback, StackRecord } from '../../../../model/stack-record.ts';
import type { RollbackTarget, ServiceStep } from '../../../../model/status/rollback-status.ts';
import { LABEL } from '../../../../model/swarm/labels.ts';
import type { ServiceView } from '../../../../model/swarm/swarm-view.ts';
import { wasHealthyInDeployment } from '../deployment/progress.ts';
import { runsOnlyOldTasks, withdrawalOf } from '../health/old-tasks.ts';
import type { StackPlan, StackSituation } from '../stack-plan.ts';
import { changedSince, isMigration, jobsRunSince, targetsOf } from './releases.ts';
import { routeChangesOf } from './rollback-routes.ts';
import { stepOf, withEditionRisks, withImageDigests, withTargetMounts } from './rollback-steps.ts';

/** What a rollback to a release (a saved healthy deployment), or its cancellation, would do. */

/**
 * Why the service must not return to this image: another major version of the database has written its data. The
 * message says whether the upgrade can be undone. Undefined if the service may return.
 */
export function majorVersionRefusal(
  service: ServiceView,
  image: string | undefined,
  { situation }: StackSituation,
): string | undefined {
  // A service without a data directory only uses the client tools of its image.
  const isServer = service.databaseData || ['postgres', 'mysql'].includes(service.labels[LABEL.backup] ?? '');
  // The record also knows the version of a tag such as `latest`, and that an image which refused the data did not write it.
  const source = userOf(service).database?.location?.source ?? '';
  const { product, major } = copiesOfSources(situation.copies, [source]).find(isCurrent)?.database ?? {};
  const runningVersion =
    isServer && dataMountsOf(userOf(service)).length > 0 ? databaseVersionOf(service.image ?? '') : null;
  const dataVersion = product && major ? { product, major } : runningVersion;
  const targetVersion = databaseVersionOf(image ?? '');
  if (!dataVersion || !targetVersion || majorChangeOf(dataVersion, targetVersion) === null) return undefined;
  const canUndo = situation.record.backups?.services[service.name]?.aside?.setup !== undefined;
  const advice = canUndo
    ? offerCommand(
        'to undo the upgrade and all writes since then',
        SKEP.undoRestore(situation.record.cluster, service.name),
      )
    : `skep has no way back to that version that retains the data`;
  return `${formatVersion(dataVersion)} wrote the data of ${service.name}, which ${formatVersion(targetVersion)} cannot use; ${advice}`;
}

/** Docker lists services in no fixed order. */
const byService = (a: ServiceStep, b: ServiceStep): number => a.service.localeCompare(b.service);

/**
 * Describes what a rollback to the release would do: the services that it updates, removes or recreates, the routes
 * that change, and the jobs and backups since that release.
 */
export function targetOf(release: HealthyRelease, stack: StackSituation, record: StackRecord): RollbackTarget {
  const { liveServices } = stack;
  const { hash, at, commit, services, images = {}, jobsSince = [], backups = {} } = release;
  const withRisks = (step: ServiceStep, version: string) =>
    withEditionRisks(withTargetMounts(step, version, stack), version, stack);
  const changed = changedSince(release, liveServices)
    .filter((service) => !isMigration(service, release))
    .map((service): ServiceStep => {
      const version = services[service.name];
      const image = images[service.name];
      const { digest } = release.verified[service.name] ?? {};
      const step = withImageDigests(stepOf(service, { hash: version, image }, stack), service, digest);
      if (version === undefined) return step;
      const refusal = majorVersionRefusal(service, image, stack);
      const isWithdrawal =
        runsOnlyOldTasks(service, stack) &&
        !wasHealthyInDeployment(service, record) &&
        record.deployment?.services[service.name]?.serving === version;
      return {
        ...withRisks(step, version),
        ...(isWithdrawal && { isWithdrawal }),
        ...(refusal && { refusal }),
      };
    });
  const existing = new Set([...liveServices.map(({ name }) => name), ...release.jobs]);
  const missing = Object.entries(services)
    .filter(([name]) => !existing.has(name))
    .map(([name, version]) =>
      withRisks({ service: name, action: 'create', ...(images[name] && { to: images[name] }) }, version),
    );
  const otherJobs = jobsRunSince(release, liveServices)
    .filter(({ name }) => !jobsSince.includes(name))
    .map((job) => {
      const isCompatible = isDeclaredCompatible(job) && job.deployment?.job?.state === 'complete';
      return { name: job.name, ...(isCompatible && { isCompatible }) };
    });
  return {
    id: hash,
    at: isoTime(at),
    commit,
    steps: [...changed, ...missing].sort(byService),
    ...routeChangesOf(release, stack),
    jobs: [...jobsSince.map((name) => ({ name })), ...otherJobs].sort((a, b) => a.name.localeCompare(b.name)),
    backups: Object.entries(backups).map(([service, backup]) => ({ service, id: backup.id, at: isoTime(backup.at) })),
  };
}

/** What cancelling the rollback would change: one entry for each service that differs from the stack's files. */
export function cancelStepsOf(stack: StackSituation, { failedVersions = {}, deployment }: StackRecord): ServiceStep[] {
  const { observed, desired, liveServices } = stack;
  const declared = (observed.rollback?.files ?? desired).services;
  const live = new Map(liveServices.map((service) => [service.name, service]));
  const changed = declared.flatMap(({ name, hash, image, isOneShot }): ServiceStep[] => {
    const service = live.get(name);
    if (service?.labels[LABEL.deployed] === hash) return [];
    const step = service
      ? stepOf(service, { hash, image }, stack)
      : ({ service: name, action: 'create', ...(image && { to: image }) } as const);
    const hasFailed = failedVersions[name]?.hash === hash || (service && withdrawalOf(service, stack, deployment));
    return [{ ...step, ...(isOneShot && { action: 'run' }), ...(hasFailed && { hasFailed: true }) }];
  });
  const removed = liveServices.filter(({ name }) => !declared.some((service) => service.name === name));
  return [...changed, ...removed.map((service) => stepOf(service, {}, stack))].sort(byService);
}

type RollbackStatusFields = Pick<StackPlan, 'lastHealthy' | 'rollback' | 'rollbackTargets'>;

/**
 * The status fields about rollbacks. `lastHealthy` is the target of the rollback in effect, or else the newest possible
 * target. Empty if there is no release to return to.
 * @param rollback the rollback that is in effect, if any
 * @param isComplete whether that rollback is complete
 */
export function rollbackStatusOf(
  stack: StackSituation,
  record: StackRecord,
  rollback?: Rollback,
  isComplete = false,
): RollbackStatusFields {
  const releases = targetsOf(record, rollback?.from ?? stack.desired.hash);
  const release = rollback ? releases.find(({ hash }) => hash === rollback.to) : releases[0];
  if (!release) return {};
  const { commit, lastCommit, jobs } = release;
  const changedJobs = changedSince(release, stack.liveServices).flatMap(({ name }) =>
    jobs.includes(name) ? name : [],
  );
  const at = isoTime(release.at);
  const status = {
    lastHealthy: { at, commit, ...(lastCommit && { lastCommit }), ...(changedJobs.length > 0 && { changedJobs }) },
    rollbackTargets: releases.map((target) => targetOf(target, stack, record)),
  };
  if (!rollback) return status;
  const { by, to, services } = rollback;
  const details = { to, ...(services && { services: [...services] }), cancelSteps: cancelStepsOf(stack, record) };
  return { ...status, rollback: { at: isoTime(rollback.at), by, isComplete, ...details } };
}
