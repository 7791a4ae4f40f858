import { compareVersions, engineBugOf } from './engine-bugs.ts';

/** Which Docker a new cluster gets. These defaults are written into a new spec, so changing them changes no existing cluster. */

/** `skep init` installs the newest release of this series. Moby maintains no older one (project/BRANCHES-AND-TAGS.md). */
export const DEFAULT_DOCKER_SERIES = '29';
/** For a spec that is written before any server can report what it offers. skep's tests run this version. */
export const DEFAULT_DOCKER_VERSION = '29.8';

/** `28` for `28.5.2+dfsg4`. */
export const seriesOf = (version: string): string => /^\d+/.exec(version)?.[0] ?? '';

/** The series among these versions that the Docker project no longer maintains, the oldest first. */
export const unmaintainedSeries = (versions: readonly string[]): readonly string[] =>
  [...new Set(versions.map(seriesOf))]
    .filter((series) => series !== '' && Number(series) < Number(DEFAULT_DOCKER_SERIES))
    .sort((a, b) => Number(a) - Number(b));

/** The newest of these releases that is of the default series and has no known Swarm bug. */
export const defaultReleaseAmong = (offered: readonly string[]): string | undefined =>
  offered
    .filter((version) => seriesOf(version) === DEFAULT_DOCKER_SERIES && engineBugOf(version) === null)
    .sort(compareVersions)
    .at(-1);
