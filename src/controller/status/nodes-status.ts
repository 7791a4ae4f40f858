import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import type { Desired } from '../../model/desired.ts';
import { type HostCondition, hostConditionsOf } from '../../model/hosts/host-conditions.ts';
import { MANAGERS } from '../../model/ids.ts';
import { isOutdated } from '../../model/machine-hash.ts';
import type { NetworkView } from '../../model/network/watch.ts';
import type { InfrastructureView, UnmanagedResource } from '../../model/observed.ts';
import { usesExistingMachines } from '../../model/provider-traits.ts';
import type { ClusterRecord } from '../../model/record.ts';
import { restingReplicasOf } from '../../model/service/recycling.ts';
import type { NodeStatus } from '../../model/status/node-status.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { describeLeaving } from '../../model/swarm/leaving.ts';
import { majority, raftOf } from '../../model/swarm/quorum.ts';
import type { SwarmView } from '../../model/swarm/swarm-view.ts';
import { isJob } from '../plan/drains/placement.ts';
import { describePartition } from '../plan/healing/partition.ts';
import {
  intentOf,
  isAdmitted,
  isLeaving,
  isManagedMember,
  membersWithoutMachine,
  type Node,
  nodesOf,
  type Stage,
} from '../plan/nodes.ts';
import { taskCountsOf } from '../plan/stacks/health/health.ts';
import { type NodeWorkload, servicesOf, workloadsByNode } from './workloads.ts';

/** The status fields that are derived from the observed state. */
export type Counts = Pick<
  ClusterStatus,
  'pools' | 'managers' | 'nodes' | 'swarm' | 'services' | 'servicesBelowStrength' | 'pendingTasks'
>;

export function countNodes(
  desired: Desired | null,
  infrastructure: InfrastructureView,
  swarm: SwarmView | null,
  record: ClusterRecord | null,
): Counts {
  const context = {
    record,
    looked: swarm !== null,
    runs: swarm ? workloadsByNode(swarm) : new Map(),
    signs: hostConditionsOf(infrastructure.machines),
    network: infrastructure.network,
  };
  const nodes = nodesOf(infrastructure, swarm, desired?.pools).map((node) => nodeStatus(node, context));
  const pools = countPools(desired, nodes);
  const services = swarm ? servicesOf(swarm) : [];
  return {
    pools,
    nodes,
    managers: managersStatus(swarm),
    swarm: swarmStatus(swarm),
    ...serviceProblemsOf(swarm),
    ...(services.length > 0 && { services }),
  };
}

export function countPools(desired: Desired | null, nodes: readonly NodeStatus[]): Counts['pools'] {
  const names = new Set([...(desired?.pools ?? []).map(({ name }) => name), ...nodes.map(({ pool }) => pool)]);
  return [...names].map((name) => {
    const poolNodes = nodes.filter((node) => node.pool === name);
    return {
      name,
      role: name === MANAGERS ? ('manager' as const) : ('worker' as const),
      declared: desired?.pools.find((pool) => pool.name === name)?.count ?? 0,
      machines: poolNodes.length,
      ready: poolNodes.filter((node) => node.state === 'ready' || node.state === 'leader').length,
      outdated: poolNodes.filter((node) => node.outdated).length,
    };
  });
}

interface NodeStatusContext {
  readonly record: ClusterRecord | null;
  /** Whether the swarm exists and responded. */
  readonly looked: boolean;
  /** By node id. */
  readonly runs: ReadonlyMap<string, NodeWorkload>;
  /** By machine. */
  readonly signs: ReadonlyMap<string, readonly HostCondition[]>;
  readonly network: NetworkView | undefined;
}

function nodeStatus(node: Node, { record, looked, runs, signs, network }: NodeStatusContext): NodeStatus {
  const { machine, member, pool } = node;
  const skipped = [...(network?.skipped?.[machine.id] ?? []), ...(machine.skippedChecks ?? [])];
  const conditions = signs.get(machine.id) ?? [];
  const state = stateOf(node, looked);
  return {
    name: machine.id,
    pool: machine.pool,
    zone: machine.zone,
    role: machine.pool === MANAGERS ? 'manager' : 'worker',
    state,
    ...(state === 'unknown' && member?.state === 'down' && { down: true as const }),
    ...(hasFailed(node, record) && { failed: true as const }),
    address: machine.address,
    ...(machine.publicAddress && { publicAddress: machine.publicAddress }),
    engine: machine.engine?.version || member?.engineVersion || null,
    outdated: pool !== null && isOutdated(machine, pool, record),
    tasks: 0,
    ...(member && runs.get(member.id)),
    ...(conditions.length > 0 && { signs: [...new Set(conditions.map(({ sign }) => sign))] }),
    ...(skipped.length > 0 && { skippedChecks: skipped.map(({ check, reason }) => ({ check, reason })) }),
    ...(node.stage === 'aside' && { aside: true as const }),
    message: machine.leaving
      ? describeLeaving(machine.leaving)
      : (machine.detail ?? describePartition(node) ?? machine.engine?.error ?? null),
  };
}

/** Whether the node is down, although skep is not adding, restarting or removing it. */
function hasFailed(node: Node, record: ClusterRecord | null): boolean {
  const { machine, member } = node;
  if (member?.state !== 'down' || !isAdmitted(node) || isLeaving(node) || machine.leaving) return false;
  return !record?.restarts?.some((restart) => restart.machine === machine.id && restart.state !== 'over');
}

/** The status name of each node stage. Null if the node's availability determines it. */
const STATES: Readonly<Record<Stage, NodeStatus['state'] | null>> = {
  unseen: 'unknown',
  stopped: 'stopped',
  booting: 'booting',
  silent: 'unknown',
  outside: 'joining',
  down: 'down',
  unsure: 'unknown',
  joining: 'joining',
  unreachable: 'unreachable',
  apart: 'down',
  demoted: null,
  leaving: null,
  'held-back': null,
  fenced: null,
  unsettled: null,
  aside: null,
  serving: null,
};

function stateOf({ machine, member, pool, stage }: Node, isSwarmObserved: boolean): NodeStatus['state'] {
  if (stage === 'outside' && !isSwarmObserved && machine.engine?.swarm === 'active') return 'unknown';
  const isMachineReachable = machine.state === 'running' && machine.engine !== null;
  if (isMachineReachable && member && intentOf(member) === 'remove') return 'leaving';
  // A machine that is not created yet, or never started, is not reported as stopped.
  if (stage === 'stopped' && machine.neverStarted) return 'booting';
  const state = STATES[stage];
  if (state !== null || member === null) return state ?? 'unknown';
  if (member.availability === 'drain' && pool?.availability !== 'drain') return 'drained';
  // A node that a rollout has paused keeps serving until its turn.
  if (member.availability === 'pause' && stage !== 'held-back') return 'paused';
  return member.manager?.leader ? 'leader' : 'ready';
}

/** Swarm members that skep did not add. They are reported, but never modified. */
export function unmanagedMembers(
  spec: ClusterSpec | null,
  infrastructure: InfrastructureView,
  swarm: SwarmView | null,
): readonly UnmanagedResource[] {
  if (spec === null || swarm === null) return [];
  const advice = usesExistingMachines(spec.spec.provider)
    ? ': add it to spec.hosts.machines so that skep manages it'
    : '';
  return membersWithoutMachine(nodesOf(infrastructure, swarm), swarm)
    .filter((member) => !isManagedMember(member, spec))
    .map((member) => ({ what: `member ${member.hostname}`, why: `it belongs to no machine of this cluster${advice}` }));
}

function managersStatus(swarm: SwarmView | null): ClusterStatus['managers'] {
  if (swarm === null) return null;
  const { n, reachable, margin } = raftOf(swarm.members);
  const leader = swarm.members.find((member) => member.manager?.leader)?.hostname ?? null;
  return { members: n, reachable, quorum: majority(n), margin, leader };
}

function swarmStatus(swarm: SwarmView | null): ClusterStatus['swarm'] {
  if (swarm === null) return null;
  const engineVersions: Record<string, number> = {};
  for (const { engineVersion } of swarm.members)
    engineVersions[engineVersion] = (engineVersions[engineVersion] ?? 0) + 1;
  return { id: swarm.id, engineVersions };
}

const MAX_PENDING_TASKS_LISTED = 20;

/** Counts the occurrences of each value. */
function countOccurrences<T>(values: readonly T[]): ReadonlyMap<T, number> {
  const counts = new Map<T, number>();
  for (const value of values) counts.set(value, (counts.get(value) ?? 0) + 1);
  return counts;
}

function serviceProblemsOf(swarm: SwarmView | null): Pick<ClusterStatus, 'servicesBelowStrength' | 'pendingTasks'> {
  if (swarm === null) return { servicesBelowStrength: [], pendingTasks: [] };
  // After every leader election, all nodes are unknown until their next heartbeat. That is no evidence of an outage.
  const availableNodes = new Set(
    swarm.members.filter((member) => member.state === 'ready' || member.state === 'unknown').map((member) => member.id),
  );
  const serving = swarm.tasks.filter(
    (task) => task.state === 'running' && task.nodeId !== null && availableNodes.has(task.nodeId),
  );
  const runningByService = countOccurrences(serving.map((task) => task.serviceId));
  const underReplicated = swarm.services.flatMap((service) => {
    const { id, name, mode, replicas, deployment, done = 0 } = service;
    const running = runningByService.get(id) ?? 0;
    // Every new node briefly lacks its task of a global service, so only a total outage is reported.
    if (mode === 'global' && running === 0 && !isJob(service)) {
      const { declared } = taskCountsOf([service], swarm);
      return declared > 0 ? [{ name, declared, running }] : [];
    }
    const declared = (replicas ?? 0) - (deployment?.done ?? done);
    return mode === 'replicated' && running + restingReplicasOf(service) < declared
      ? [{ name, declared, running }]
      : [];
  });
  const pending = swarm.tasks
    .filter((task) => task.desired === 'running' && task.state !== 'running' && task.detail)
    .slice(0, MAX_PENDING_TASKS_LISTED)
    .map((task) => ({
      service: swarm.services.find((service) => service.id === task.serviceId)?.name ?? task.serviceId,
      detail: task.detail ?? '',
    }));
  return { servicesBelowStrength: underReplicated, pendingTasks: pending };
}
