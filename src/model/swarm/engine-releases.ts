import { compareVersions } from '../../base/versions.ts';
import { engineBugOf } from './engine-bugs.ts';

/** Which Docker a new cluster gets. These defaults are written into a new spec, so changing them changes no existing cluster. */

/** `skep init` installs a release of this series. Moby maintains no older one (project/BRANCHES-AND-TAGS.md). */
export const DEFAULT_DOCKER_SERIES = '29';
/**
 * New servers and new AWS clusters get its newest patch. It fixes unreachable overlay peers, nodes that drop out of load
 * balancing, and overlays that do not recover after a manager was replaced (moby/moby#53663, #53688, #53723, #53715).
 */
export const DEFAULT_DOCKER_VERSION = '29.10';
/** skep's tests run this version: see test/env/docker-29.sh. */
export const TESTED_DOCKER_VERSION = '29.8';

/** `28` for `28.5.2+dfsg4`. */
export const seriesOf = (version: string): string => /^\d+/.exec(version)?.[0] ?? '';

/** The series among these versions that the Docker project no longer maintains, the oldest first. */
export const unmaintainedSeries = (versions: readonly string[]): readonly string[] =>
  [...new Set(versions.map(seriesOf))]
    .filter((series) => series !== '' && Number(series) < Number(DEFAULT_DOCKER_SERIES))
    .sort((a, b) => Number(a) - Number(b));

const isPatchOf = (minor: string, version: string): boolean => `${version}.`.startsWith(`${minor}.`);

export const isTestedVersion = (version: string): boolean => isPatchOf(TESTED_DOCKER_VERSION, version);

/** The line for the plan of a new cluster. None if the tests run this version. */
export const untestedVersionNotes = (version: string): readonly string[] =>
  isTestedVersion(version)
    ? []
    : [`Docker ${version} is untested: skep was tested with Docker ${TESTED_DOCKER_VERSION}.`];

/** The newest offered patch of the default version, or else the newest release of its series. Skips known Swarm bugs. */
export function defaultReleaseAmong(offered: readonly string[]): string | undefined {
  const usable = offered
    .filter((version) => seriesOf(version) === DEFAULT_DOCKER_SERIES && engineBugOf(version) === null)
    .sort(compareVersions);
  return usable.findLast((version) => isPatchOf(DEFAULT_DOCKER_VERSION, version)) ?? usable.at(-1);
}

/** The newest Docker in test/support/vm-lab/recorded, which has its rules and tables on a real kernel. */
export const NEWEST_RECORDED_VERSION = '29.8.1';

export const hasUnknownInternals = (version: string): boolean => compareVersions(version, NEWEST_RECORDED_VERSION) > 0;
