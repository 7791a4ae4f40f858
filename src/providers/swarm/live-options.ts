import { DEFAULT_RAFT_LOG } from '../../model/swarm/raft-log.ts';
import {
  DEFAULT_SWARM_OPTIONS,
  type LiveSwarmOptions,
  type RaftLogOptions,
  type SwarmUpdate,
} from '../../model/swarm/swarm-view.ts';
import type { ApiSwarmSpec } from './api.ts';

/** Docker reports durations in ns. Whole milliseconds times a million are exact in a double for up to 18 years. */
const NS_PER_MS = 1_000_000;

export function parseOptions(spec: ApiSwarmSpec | undefined): LiveSwarmOptions {
  const { Orchestration, Dispatcher, CAConfig } = spec ?? {};
  return {
    taskHistoryLimit: Orchestration?.TaskHistoryRetentionLimit ?? DEFAULT_SWARM_OPTIONS.taskHistoryLimit,
    dispatcherHeartbeatMs: toMs(Dispatcher?.HeartbeatPeriod) ?? DEFAULT_SWARM_OPTIONS.dispatcherHeartbeatMs,
    certExpiryMs: toMs(CAConfig?.NodeCertExpiry) ?? DEFAULT_SWARM_OPTIONS.certExpiryMs,
  };
}

export const parseRaftLog = ({ Raft }: ApiSwarmSpec): RaftLogOptions => ({
  snapshotInterval: Raft?.SnapshotInterval ?? DEFAULT_RAFT_LOG.snapshotInterval,
  entriesForSlowFollowers: Raft?.LogEntriesForSlowFollowers ?? DEFAULT_RAFT_LOG.entriesForSlowFollowers,
});

/** Returns the spec with these options applied and all other fields unchanged. */
export function withOptions(spec: ApiSwarmSpec, { raftLog, ...options }: SwarmUpdate): ApiSwarmSpec {
  return {
    ...spec,
    ...(raftLog && {
      Raft: {
        ...spec.Raft,
        SnapshotInterval: raftLog.snapshotInterval,
        LogEntriesForSlowFollowers: raftLog.entriesForSlowFollowers,
      },
    }),
    Orchestration: { ...spec.Orchestration, TaskHistoryRetentionLimit: options.taskHistoryLimit },
    Dispatcher: { ...spec.Dispatcher, HeartbeatPeriod: options.dispatcherHeartbeatMs * NS_PER_MS },
    CAConfig: { ...spec.CAConfig, NodeCertExpiry: options.certExpiryMs * NS_PER_MS },
  };
}

const toMs = (ns: number | undefined): number | undefined => (ns === undefined ? undefined : ns / NS_PER_MS);
