import { isoTime } from '../../../model/iso-time.ts';
import { isOneShot } from '../../../model/jobs/one-shot.ts';
import type { StackState } from '../../../model/stack.ts';
import type { Release, Rollback, StackRecord } from '../../../model/stack-record.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import { isDiscarded } from '../../../model/swarm/local-data-item.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import type { StackSituation } from './verdict.ts';

/** The healthy deployments to which a stack can return: the latest, and one before it in case the latest fails later. */

export const releasesOf = (record: StackRecord | undefined): readonly Release[] => record?.releases ?? [];

/** The release of the current files, if they have become healthy. */
export const currentRelease = ({ desired }: StackSituation, { releases: [latest] = [] }: StackRecord) =>
  latest?.hash === desired.hash ? latest : undefined;

/** The release to which a rollback of the current files returns. */
export const lastHealthyRelease = ({ desired }: StackSituation, { releases = [] }: StackRecord): Release | undefined =>
  releases.find(({ hash, failure }) => hash !== desired.hash && failure === undefined);

/** The releases once the current files are healthy. A repair of the same files changes nothing. */
export function releasesAfter(stack: StackSituation, record: StackRecord): readonly Release[] {
  const { desired, liveServices, situation } = stack;
  if (currentRelease(stack, record)) return record.releases ?? [];
  const release: Release = {
    hash: desired.hash,
    at: situation.now,
    commit: record.commit,
    services: Object.fromEntries(desired.services.map(({ name, hash }) => [name, hash])),
    verified: record.verified ?? {},
    jobs: liveServices.filter(hasRunOnce).map(({ name }) => name),
  };
  return [release, ...[lastHealthyRelease(stack, record) ?? []].flat()];
}

/** Files may be deployed before they are committed. The commit that then adds them must not be reverted after a rollback. */
export function withLastCommit(stack: StackSituation, record: StackRecord): StackRecord {
  const current = currentRelease(stack, record);
  const { commit } = stack.situation.desired.source;
  if (!current || commit === null || commit === (current.lastCommit ?? current.commit)) return record;
  return { ...record, releases: [{ ...current, lastCommit: commit }, ...(record.releases ?? []).slice(1)] };
}

/** Includes migrations that are not declared as jobs. Erring here only keeps a rollback from touching a service. */
const hasRunOnce = (service: ServiceView): boolean => isOneShot(service) || (service.deployment?.done ?? 0) > 0;

export const isMigration = (service: ServiceView, { jobs }: Release): boolean =>
  hasRunOnce(service) || jobs.includes(service.name);

export const hasData = ({ localData, pluginData = [], networkData = [], labels }: ServiceView): boolean =>
  localData.length + pluginData.length + networkData.length > 0 && !isDiscarded(labels);

/** The services that have another version than in the release, or are not part of it. */
export const changedSince = (release: Release | undefined, services: readonly ServiceView[]): readonly ServiceView[] =>
  services.filter(({ name, labels }) => labels[LABEL.deployed] !== release?.services[name]);

export const withFailure = (record: StackRecord, hash: string, failure: string): StackRecord => ({
  ...record,
  releases: (record.releases ?? []).map((release) => (release.hash === hash ? { failure, ...release } : release)),
});

export function lastHealthyStatus(
  release: Release,
  services: readonly ServiceView[],
): NonNullable<StackState['lastHealthy']> {
  const changedJobs = changedSince(release, services).flatMap(({ name }) => (release.jobs.includes(name) ? name : []));
  const { at, commit, lastCommit } = release;
  return { at: isoTime(at), commit, ...(lastCommit && { lastCommit }), ...(changedJobs.length > 0 && { changedJobs }) };
}

export const rollbackStatus = (
  { at, by }: Rollback,
  release: Release,
  services: readonly ServiceView[],
  isComplete = false,
) => ({
  lastHealthy: lastHealthyStatus(release, services),
  rollback: { at: isoTime(at), by, isComplete },
});

export const describeRelease = ({ commit }: Release): string =>
  `the last healthy deployment${commit ? ` (commit ${commit.slice(0, 8)})` : ''}`;
