import type { Clock } from '../../base/clock.ts';
import { describeProblem } from '../../model/problem.ts';
import { type ClusterRecord, compareRecordVersions } from '../../model/record.ts';
import type { LocalSwarm } from '../../providers/installed.ts';
import { hasQuorum, type RaftLink } from './raft-link.ts';
import { PEER_POLL_MS, RECORD_POLL_MS } from './times.ts';

/** The cluster record as this manager last saw it. It stays known while the engine is down. */
export interface LocalRecord {
  get(): ClusterRecord | null;
  /** Why the stored record cannot be parsed. Null if it can. */
  unreadable(): string | null;
  remember(record: ClusterRecord): void;
  refresh(signal: AbortSignal): Promise<void>;
  refreshIfDue(signal: AbortSignal): Promise<void>;
}

export function createLocalRecord(swarm: LocalSwarm, link: RaftLink, clock: Clock): LocalRecord {
  let known: ClusterRecord | null = null;
  let unreadable: string | null = null;
  let askedAt = Number.NEGATIVE_INFINITY;

  function remember(record: ClusterRecord): void {
    // Revisions start over in a new swarm, and when a cluster is adopted again.
    const isSameLife = known?.swarmId === record.swarmId && known.firstReadyAt === record.firstReadyAt;
    if (known === null || !isSameLife || compareRecordVersions(record, known) >= 0) known = record;
  }

  async function refresh(signal: AbortSignal): Promise<void> {
    askedAt = clock.monotonic();
    const read = await swarm.record(hasQuorum(link.view()), signal);
    if (read.ok) unreadable = null;
    else if (read.problem.kind === 'unreadable') unreadable = describeProblem(read.problem);
    if (read.ok && read.value) remember(read.value);
  }

  return {
    get: () => known,
    unreadable: () => unreadable,
    remember,
    refresh,
    async refreshIfDue(signal) {
      const isNewQuorum = askedAt < (link.view().steadySince ?? askedAt);
      if (isNewQuorum || clock.monotonic() - askedAt >= (known ? RECORD_POLL_MS : PEER_POLL_MS)) await refresh(signal);
    },
  };
}
