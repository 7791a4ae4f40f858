import { DEFAULT_SWARM_OPTIONS, type LiveSwarmOptions } from '../../model/swarm/swarm-view.ts';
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

/** Returns the spec with these options applied and all other fields unchanged. */
export function withOptions(spec: ApiSwarmSpec, options: LiveSwarmOptions): ApiSwarmSpec {
  return {
    ...spec,
    Orchestration: { ...spec.Orchestration, TaskHistoryRetentionLimit: options.taskHistoryLimit },
    Dispatcher: { ...spec.Dispatcher, HeartbeatPeriod: options.dispatcherHeartbeatMs * NS_PER_MS },
    CAConfig: { ...spec.CAConfig, NodeCertExpiry: options.certExpiryMs * NS_PER_MS },
  };
}

const toMs = (ns: number | undefined): number | undefined => (ns === undefined ? undefined : ns / NS_PER_MS);
