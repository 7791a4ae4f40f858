import type { Clock } from '../base/clock.ts';
import { ok, type Result } from '../base/result.ts';
import type { ClusterName } from '../model/ids.ts';
import type { Machine, Observed } from '../model/observed.ts';
import type { Problem } from '../model/problem.ts';
import type { ClusterRecord } from '../model/record.ts';
import { withExpectedExits } from '../model/service/recycling.ts';
import { withRoutedServers } from '../model/service/stopped-server.ts';
import type { SwarmView } from '../model/swarm/swarm-view.ts';
import type { Provider } from '../providers/provider.ts';
import type { ClusterDocument, ClusterRef } from '../providers/refs.ts';

/** Observes one cluster: first its machines, then its swarm through the machines that report being managers. */
export async function observe(
  ref: ClusterRef,
  record: Result<ClusterRecord | null, Problem>,
  provider: Provider,
  clock: Clock,
  signal: AbortSignal,
): Promise<Observed> {
  const [infrastructure, host] = await Promise.all([
    provider.infrastructure.observe(ref, signal),
    provider.hostCapacity?.(signal) ?? null,
  ]);
  const machines: readonly Machine[] = infrastructure.ok ? infrastructure.value.machines : [];
  const reported: Result<SwarmView | null, Problem> = infrastructure.ok
    ? await provider.swarm.observe(ref, machines, signal)
    : infrastructure;
  const deployments = record.ok ? record.value?.deployments : undefined;
  const swarm =
    reported.ok && reported.value
      ? ok(withExpectedExits(withRoutedServers(reported.value, ref.spec.spec.stacks), deployments))
      : reported;
  const recordTable = record.ok && record.value === null && provider.records.table;
  const observed = { cluster: ref.cluster, now: clock.now(), record, infrastructure, swarm, host };
  return recordTable ? { ...observed, recordTable } : observed;
}

/**
 * Reads a cluster's record. Queries the providers named by the spec and the previous status (`preferred`) first, then all
 * others, because the spec's provider may have changed. Reports a missing record only if every provider in `preferred`
 * confirms it. Otherwise skep could create a duplicate cluster elsewhere.
 */
export async function findRecord(
  cluster: ClusterName,
  preferred: readonly Provider[],
  providers: readonly Provider[],
  signal: AbortSignal,
  declared?: ClusterDocument,
): Promise<{ readonly provider: Provider | null; readonly record: Result<ClusterRecord | null, Problem> }> {
  let firstFailure: { provider: Provider; record: Result<ClusterRecord | null, Problem> } | null = null;
  for (const provider of new Set([...preferred, ...providers])) {
    if (declared) provider.registerSpec?.(declared);
    const record = await provider.records.read(cluster, signal);
    const exists = record.ok ? record.value !== null : record.problem.kind === 'unreadable';
    if (exists) return { provider, record };
    // Ignore errors from other providers, which may be unavailable (e.g. this host has no Docker engine).
    if (!record.ok && preferred.includes(provider)) firstFailure ??= { provider, record };
  }
  return firstFailure ?? { provider: preferred[0] ?? null, record: { ok: true, value: null } };
}
