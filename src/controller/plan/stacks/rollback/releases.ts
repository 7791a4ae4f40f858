import { isOneShot } from '../../../../model/jobs/one-shot.ts';
import { isDeclaredCompatible } from '../../../../model/restart-risks.ts';
import { isSameJson } from '../../../../model/same-json.ts';
import type { HealthyRelease, StackRecord } from '../../../../model/stack-record.ts';
import { LABEL } from '../../../../model/swarm/labels.ts';
import type { ServiceView } from '../../../../model/swarm/swarm-view.ts';
import { isDeclaredStopped } from '../health/stopped-services.ts';
import type { StackSituation } from '../stack-plan.ts';
import { releasesOf, withReleases } from './release-list.ts';

/**
 * A release is a deployment that became healthy and was saved, so that the stack can be rolled back to it. This file
 * maintains a stack's releases, and what has happened since each of them.
 */

const MAX_TARGETS = 5;

/**
 * The git commit of the stack's current files, or null if there is none. A stack that `skep deploy` has published has
 * its own commit, which need not be that of the cluster spec.
 */
export const commitOf = ({ observed: { release }, situation }: StackSituation): string | null =>
  release ? (release.commit?.commit ?? null) : situation.desired.source.commit;

/** The release of the current files, if they have become healthy. */
export const currentRelease = (
  { desired }: Pick<StackSituation, 'desired'>,
  { releases: [latest] = [] }: StackRecord,
) => (latest?.hash === desired.hash ? latest : undefined);

/**
 * The releases to which the files with this hash can be rolled back: the five newest of other files that have not
 * failed, newest first.
 */
export const targetsOf = (record: StackRecord, filesHash: string): readonly HealthyRelease[] =>
  releasesOf(record)
    .filter(({ hash, failure }) => hash !== filesHash && failure === undefined)
    .slice(0, MAX_TARGETS);

/** Adds the current files to the record as its newest healthy release. A repair of the same files changes nothing. */
export function withCurrentRelease(stack: StackSituation, record: StackRecord, at = stack.situation.now): StackRecord {
  const { desired, liveServices } = stack;
  if (currentRelease(stack, record)) return record;
  const release: HealthyRelease = {
    hash: desired.hash,
    at,
    commit: record.commit,
    services: Object.fromEntries(desired.services.map(({ name, hash }) => [name, hash])),
    verified: record.verified ?? {},
    jobs: liveServices.filter(hasRunOnce).map(({ name }) => name),
  };
  return withReleases(record, [withStopped(release, stack), ...targetsOf(record, desired.hash)]);
}

/** Adds the services that the files stop, as far as the release has their versions. skep 0.12 did not record them. */
function withStopped(release: HealthyRelease, { desired }: Pick<StackSituation, 'desired'>): HealthyRelease {
  const found = desired.services.filter((one) => isDeclaredStopped(one) && release.services[one.name] === one.hash);
  const stopped = [...new Set([...(release.stopped ?? []), ...found.map(({ name }) => name)])];
  return stopped.length > 0 ? { ...release, stopped } : release;
}

export function mapReleases(record: StackRecord, change: (release: HealthyRelease) => HealthyRelease): StackRecord {
  const releases = releasesOf(record);
  const changed = releases.map(change);
  return changed.every((release, i) => release === releases[i]) ? record : withReleases(record, changed);
}

/**
 * Records on the current release the latest commit that has the same files. Files may be deployed before they are
 * committed. The commit that then adds them must not be reverted after a rollback.
 */
export function withLastCommit(stack: StackSituation, record: StackRecord): StackRecord {
  const current = currentRelease(stack, record);
  const commit = commitOf(stack);
  if (!current || commit === null || commit === (current.lastCommit ?? current.commit)) return record;
  return mapReleases(record, (release) => (release === current ? { ...release, lastCommit: commit } : release));
}

/**
 * Adds to each release what a rollback to it must know, and the swarm will not show later: the images of services that
 * are about to change, the jobs that have run since and are not declared backward compatible, and the backups taken
 * before those jobs.
 */
export function withEventsSince({ desired, liveServices }: StackSituation, record: StackRecord): StackRecord {
  const hashes = new Map(desired.services.map(({ name, hash }) => [name, hash]));
  const changing = liveServices.filter(({ name, labels }) => labels[LABEL.deployed] !== hashes.get(name));
  return mapReleases(record, (release) => {
    const {
      images: knownImages,
      jobsSince: knownJobs = [],
      backups: knownBackups,
      ...rest
    } = withStopped(release, { desired });
    const running = changing.filter(({ name, labels }) => labels[LABEL.deployed] === release.services[name]);
    const images = {
      ...Object.fromEntries(running.flatMap(({ name, image }) => (image ? [[name, image]] : []))),
      ...knownImages,
    };
    const riskyJobs = jobsRunSince(release, liveServices).filter((job) => !isDeclaredCompatible(job));
    const jobsSince = [...new Set([...knownJobs, ...riskyJobs.map(({ name }) => name)])];
    const laterBackups = Object.entries(record.jobBackups ?? {}).flatMap(([service, { snapshot }]) =>
      snapshot && snapshot.at > release.at ? [[service, snapshot] as const] : [],
    );
    const backups = { ...Object.fromEntries(laterBackups), ...knownBackups };
    // A release that runs again has nothing behind it.
    const isRunning = release.hash === desired.hash && record.hash === desired.hash;
    const next = {
      ...rest,
      // A slow script was still running when the release became healthy.
      jobs: [...new Set([...release.jobs, ...running.filter(hasRunOnce).map(({ name }) => name)])],
      ...((knownImages || running.length > 0) && { images }),
      ...(!isRunning && jobsSince.length > 0 && { jobsSince }),
      ...(!isRunning && Object.keys(backups).length > 0 && { backups }),
    };
    return isSameJson(next, release) ? release : next;
  });
}

/**
 * Whether the service is a one-shot job or has a completed task, which covers migrations that are not declared as jobs.
 * A false positive only keeps a rollback from touching the service.
 */
export const hasRunOnce = (service: ServiceView): boolean => isOneShot(service) || (service.deployment?.done ?? 0) > 0;

/**
 * Whether a rollback must leave the service alone, because it is a one-shot job now or was one in the release. Updating
 * it would run its older version again.
 */
export const isMigration = (service: ServiceView, { jobs }: HealthyRelease): boolean =>
  hasRunOnce(service) || jobs.includes(service.name);

/**
 * The one-shot jobs that have another version than in the release, and so may have changed the data since. Excludes a
 * job that the release no longer declared, and that was removed only after the release became healthy.
 */
export const jobsRunSince = (release: HealthyRelease, services: readonly ServiceView[]): readonly ServiceView[] =>
  changedSince(release, services).filter(
    (service) =>
      isMigration(service, release) && (service.name in release.services || !release.jobs.includes(service.name)),
  );

/** The services that have another version than in the release, or are not part of it. */
export const changedSince = (release: HealthyRelease, services: readonly ServiceView[]): readonly ServiceView[] =>
  services.filter(({ name, labels }) => labels[LABEL.deployed] !== release.services[name]);

/**
 * Marks the release with this hash as failed, so that it is no longer a rollback target. An earlier reason is retained.
 */
export const withFailure = (record: StackRecord, hash: string, failure: string): StackRecord =>
  mapReleases(record, (release) => (release.hash === hash ? { failure, ...release } : release));

export const describeRelease = ({ commit }: HealthyRelease, isLatest = true): string =>
  `${isLatest ? 'the last' : 'an earlier'} healthy deployment${commit ? ` (commit ${commit.slice(0, 8)})` : ''}`;
