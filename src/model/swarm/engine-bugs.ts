import { compareVersions } from '../../base/versions.ts';

/** Docker releases with known Swarm bugs, according to the release notes and source. */

interface Releases {
  readonly from: string;
  /** The first fixed release. */
  readonly until: string;
}

export interface EngineBug extends Releases {
  readonly description: string;
  /** True if the bug affects only managers. */
  readonly isOfManagers?: true;
  /** The version to recommend if releases just after `until` have another bug. Default: `until`. */
  readonly better?: string;
}

/**
 * The swarm state is sent to a new manager in chunks of this size, which these releases corrupt (moby/swarmkit#3232).
 */
export const RAFT_CHUNK_BYTES = 4 << 20;
const RAFT_CHUNK_BUG: EngineBug = {
  from: '29.1.0',
  until: '29.5.0',
  better: '29.7.0',
  isOfManagers: true,
  description: 'can lose a swarm with more than 4 MB of configs, secrets and services as soon as a manager joins',
};

const KNOWN_ENGINE_BUGS: readonly EngineBug[] = [
  { from: '28.0.0', until: '28.0.1', description: "drops incoming traffic on a swarm's published ports" },
  { from: '28.2.0', until: '28.3.0', description: 'loses DNS records and routes on overlay networks' },
  RAFT_CHUNK_BUG,
  {
    from: '29.6.0',
    until: '29.7.0',
    description: 'does not start a task if the registry rejects the node, even if the node has the image',
  },
];

/** @param version as an engine reports it (`28.5.2+dfsg4`), or as in a spec, which may omit the last number */
export const engineBugOf = (version: string): EngineBug | null =>
  KNOWN_ENGINE_BUGS.find((bug) => isInReleaseRange(bug, version)) ?? null;

/** Whether this version has the bug described at `RAFT_CHUNK_BYTES`. */
export const hasRaftChunkBug = (version: string): boolean => isInReleaseRange(RAFT_CHUNK_BUG, version);

/** Describes the release's bug and the version to use instead. Null if no bug is known. */
export function describeEngineBug(version: string): string | null {
  const bug = engineBugOf(version);
  return bug && `Docker ${version} ${bug.description}: use ${bug.better ?? bug.until} or later`;
}

export const isInReleaseRange = ({ from, until }: Releases, version: string): boolean =>
  compareVersions(version, from) >= 0 && compareVersions(version, until) < 0;
