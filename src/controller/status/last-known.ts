import type { Desired } from '../../model/desired.ts';
import { isoTime } from '../../model/iso-time.ts';
import type { InfrastructureView, Observed } from '../../model/observed.ts';
import type { NodeStatus } from '../../model/status/node-status.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { type Counts, countNodes, countPools, unmanagedMembers } from './nodes-status.ts';

export type StatusCounts = Counts & Pick<ClusterStatus, 'strangers' | 'staleSince'>;

/** The observed counts. A part that could not be observed shows its last known values, with `staleSince`. */
export function observedCountsOf(
  desired: Desired | null,
  observed: Observed,
  last: ClusterStatus | null,
): StatusCounts {
  const { infrastructure, swarm, now } = observed;
  const record = observed.record.ok ? observed.record.value : null;
  if (infrastructure.ok && swarm.ok) {
    const counts = countNodes(desired, infrastructure.value, swarm.value, record);
    const unmanaged = unmanagedMembers(desired?.spec ?? record?.spec ?? null, infrastructure.value, swarm.value);
    return { ...counts, strangers: [...infrastructure.value.unmanaged, ...unmanaged] };
  }
  if (last === null) {
    const machines = infrastructure.ok ? infrastructure.value : EMPTY_INFRASTRUCTURE;
    return { ...countNodes(desired, machines, null, record), strangers: [...machines.unmanaged] };
  }
  const lastCounts = countsOf(last);
  const staleSince = last.staleSince ?? isoTime(now);
  if (!infrastructure.ok) {
    return { ...lastCounts, pools: desired ? countPools(desired, last.nodes) : last.pools, staleSince };
  }
  // Without a leader, the swarm cannot report a manager's Raft state, and a stale one must not be shown.
  const isLeaderless = !swarm.ok && swarm.problem.kind === 'no-leader';
  const reachableMachines = new Set<string>(
    infrastructure.value.machines.flatMap(({ id, engine }) => (engine ? [id] : [])),
  );
  const nodes = countNodes(desired, infrastructure.value, null, record).nodes.map((node) => {
    if (node.state !== 'unknown') return node;
    if (!isLeaderless || node.role !== 'manager') return withLastKnownNodeState(node, last.nodes);
    return reachableMachines.has(node.name) ? { ...withLastKnownNodeState(node, last.nodes), state: node.state } : node;
  });
  const managers = isLeaderless ? null : lastCounts.managers;
  return {
    ...lastCounts,
    ...stillRunning(last, nodes),
    managers,
    nodes,
    pools: countPools(desired, nodes),
    staleSince,
  };
}

/** Excludes tasks on nodes that are gone. Whether they were rescheduled is not known yet. */
function stillRunning(
  { services, servicesBelowStrength: underReplicated }: ClusterStatus,
  nodes: readonly NodeStatus[],
): Partial<StatusCounts> {
  if (!services) return {};
  const adjusted = services.map((service) => {
    const running = nodes.reduce((sum, node) => sum + (node.services?.[service.name] ?? 0), 0);
    return { ...service, running: Math.min(service.running, running) };
  });
  const newlyDegraded = adjusted.flatMap(({ name, running, declared }, i) =>
    declared !== null && running < declared && running < (services[i]?.running ?? 0)
      ? [{ name, declared, running }]
      : [],
  );
  const others = underReplicated.filter(({ name }) => newlyDegraded.every((service) => service.name !== name));
  return { services: adjusted, servicesBelowStrength: [...others, ...newlyDegraded] };
}

const EMPTY_INFRASTRUCTURE: InfrastructureView = {
  machines: [],
  shared: { state: 'absent', differences: [], forwardTo: null, leftovers: 0, images: {} },
  unmanaged: [],
};

function countsOf(last: ClusterStatus): StatusCounts {
  const { pools, managers, nodes, swarm, services, servicesBelowStrength, pendingTasks, strangers } = last;
  const counts = { pools, managers, nodes, swarm, servicesBelowStrength, pendingTasks, strangers };
  return services ? { ...counts, services } : counts;
}

function withLastKnownNodeState(node: NodeStatus, nodes: readonly NodeStatus[]): NodeStatus {
  const last = nodes.find(({ name }) => name === node.name);
  if (!last) return node;
  const { state, tasks, services, free } = last;
  return { ...node, state, tasks, ...(services && { services }), ...(free && { free }) };
}
