import { compareVersions, engineBugOf } from './engine-bugs.ts';

/** Which Docker a new cluster gets. These defaults are written into a new spec, so changing them changes no existing cluster. */

/** `skep init` installs a release of this series. Moby maintains no older one (project/BRANCHES-AND-TAGS.md). */
export const DEFAULT_DOCKER_SERIES = '29';
/** skep's tests run this version: see test/env/docker-29.sh. New AWS clusters get it. */
export const DEFAULT_DOCKER_VERSION = '29.8';
/** Fixed unreachable overlay peers, and nodes that drop out of load balancing (moby/moby#53663, #53688, #53723). */
const OVERLAY_FIXES = '29.9.0';

/** `28` for `28.5.2+dfsg4`. */
export const seriesOf = (version: string): string => /^\d+/.exec(version)?.[0] ?? '';

/** The series among these versions that the Docker project no longer maintains, the oldest first. */
export const unmaintainedSeries = (versions: readonly string[]): readonly string[] =>
  [...new Set(versions.map(seriesOf))]
    .filter((series) => series !== '' && Number(series) < Number(DEFAULT_DOCKER_SERIES))
    .sort((a, b) => Number(a) - Number(b));

/** Whether this is a patch release of the version that the tests run. */
export const isDefaultVersion = (version: string): boolean => `${version}.`.startsWith(`${DEFAULT_DOCKER_VERSION}.`);

/**
 * The newest offered patch of the default version, or else the newest release of its series. Skips known Swarm bugs, and
 * releases without `OVERLAY_FIXES` if one has them.
 */
export function defaultReleaseAmong(offered: readonly string[]): string | undefined {
  const usable = offered
    .filter((version) => seriesOf(version) === DEFAULT_DOCKER_SERIES && engineBugOf(version) === null)
    .sort(compareVersions);
  const fixed = usable.filter((version) => compareVersions(version, OVERLAY_FIXES) >= 0);
  const candidates = fixed.length > 0 ? fixed : usable;
  return candidates.findLast(isDefaultVersion) ?? candidates.at(-1);
}

/** The newest Docker in test/support/vm-lab/recorded, which has its rules and tables on a real kernel. */
const NEWEST_RECORDED_VERSION = '29.8.1';

export const hasUnknownInternals = (version: string): boolean => compareVersions(version, NEWEST_RECORDED_VERSION) > 0;
