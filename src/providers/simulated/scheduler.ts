import { groupedBy } from '../../base/grouped-by.ts';
import { meetsConstraints } from '../../model/swarm/constraints.ts';
import { constrainedNode } from './node-attributes.ts';
import { memberOf } from './reach.ts';
import type { WorldService, WorldTask } from './workload.ts';
import { ENGINE_RESOURCES, type WorldMember, type WorldSwarm } from './world.ts';

/**
 * The scheduler: filters the eligible nodes for a task, then spreads tasks across them (SwarmKit, manager/scheduler).
 */

export const isGlobal = ({ mode }: WorldService): boolean => mode === 'global' || mode === 'global-job';
export const isJob = ({ mode }: Pick<WorldService, 'mode'>): boolean =>
  mode === 'replicated-job' || mode === 'global-job';

/** Whether the task's desired state is running or complete. */
export const isDesired = ({ desired }: WorldTask): boolean => desired !== 'shutdown';

/** Whether the task holds resources and ports on its node. */
const holdsResources = ({ state }: WorldTask): boolean => state === 'starting' || state === 'running';

export const tasksOf = (swarm: WorldSwarm, service: WorldService): WorldTask[] =>
  swarm.tasks.filter((task) => task.service === service.id);

export function satisfiesConstraints(swarm: WorldSwarm, constraints: readonly string[], member: WorldMember): boolean {
  return constraints.length === 0 || meetsConstraints(constraints, constrainedNode(swarm, member));
}

/** Whether the node is eligible for new tasks of this service, ignoring capacity. */
export function isEligibleNode(swarm: WorldSwarm, service: WorldService, member: WorldMember): boolean {
  return (
    member.state === 'ready' &&
    member.availability === 'active' &&
    satisfiesConstraints(swarm, service.constraints, member)
  );
}

const servicesOfTasks = (swarm: WorldSwarm, tasks: readonly WorldTask[]): readonly WorldService[] =>
  tasks.flatMap((task) => swarm.services.find(({ id }) => id === task.service) ?? []);

const sharesHostPort = (a: WorldService, b: WorldService): boolean =>
  a.hostPorts.some((port) => b.hostPorts.includes(port));

/** Docker's message for a task that fits on no node. */
export function pendingDetailOf(swarm: WorldSwarm, service: WorldService): string {
  const hasPortInUse = (member: WorldMember): boolean =>
    isEligibleNode(swarm, service, member) &&
    servicesOfTasks(
      swarm,
      swarm.tasks.filter((task) => task.node === member.id && holdsResources(task)),
    ).some((other) => sharesHostPort(service, other));
  const count = service.hostPorts.length === 0 ? 0 : swarm.members.filter(hasPortInUse).length;
  return `no suitable node${count === 0 ? '' : ` (host-mode port already in use on ${count} ${count === 1 ? 'node' : 'nodes'})`}`;
}

/** @param tasks the node's tasks */
function hasCapacity(
  swarm: WorldSwarm,
  service: WorldService,
  member: WorldMember,
  tasks: readonly WorldTask[],
): boolean {
  const activeTasks = tasks.filter(holdsResources);
  const replicaCount = activeTasks.filter((task) => task.service === service.id).length;
  if (service.maxReplicasPerNode > 0 && replicaCount >= service.maxReplicasPerNode) return false;
  const colocated = servicesOfTasks(swarm, activeTasks);
  if (colocated.some((other) => sharesHostPort(service, other))) return false;
  const capacity = member.resources ?? ENGINE_RESOURCES;
  return (['nanoCpus', 'memoryBytes'] as const).every(
    (resource) =>
      colocated.reduce((sum, other) => sum + other.reservations[resource], service.reservations[resource]) <=
      capacity[resource],
  );
}

interface Candidate {
  readonly member: WorldMember;
  /** The node's task counts for this service and for all services. */
  readonly serviceTasks: number;
  readonly totalTasks: number;
}

const byLoad = (a: Candidate, b: Candidate): number =>
  a.serviceTasks - b.serviceTasks || a.totalTasks - b.totalTasks || (a.member.hostname < b.member.hostname ? -1 : 1);

/**
 * Returns a function that assigns a node to a pending task: the one with the fewest tasks of this service, then the
 * fewest tasks overall. The caller must start each task before assigning the next.
 */
export function nodesFor(swarm: WorldSwarm, service: WorldService): (task: WorldTask) => WorldMember | undefined {
  const tasksByNode = groupedBy(swarm.tasks, ({ node }) => node);
  const fits = (member: WorldMember): boolean => hasCapacity(swarm, service, member, tasksByNode.get(member.id) ?? []);
  if (isGlobal(service))
    return ({ slot }) => {
      const member = memberOf(swarm, slot as WorldMember['id']);
      return member && isEligibleNode(swarm, service, member) && fits(member) ? member : undefined;
    };
  const candidates = swarm.members
    .filter((member) => isEligibleNode(swarm, service, member))
    .map((member): Candidate => {
      const desiredTasks = (tasksByNode.get(member.id) ?? []).filter(isDesired);
      return {
        member,
        serviceTasks: desiredTasks.filter((task) => task.service === service.id).length,
        totalTasks: desiredTasks.length,
      };
    })
    .sort(byLoad);
  return (task) => {
    // A full node stays full, since tasks are only being added.
    while (candidates[0] && !fits(candidates[0].member)) candidates.shift();
    const best = candidates.shift();
    if (!best) return undefined;
    const { member, serviceTasks, totalTasks } = best;
    tasksByNode.set(member.id, [...(tasksByNode.get(member.id) ?? []), task]);
    const next = { member, serviceTasks: serviceTasks + 1, totalTasks: totalTasks + 1 };
    candidates.splice(insertionIndex(candidates, next), 0, next);
    return member;
  };
}

/** Binary search for the insertion index in the sorted candidates. */
function insertionIndex(candidates: readonly Candidate[], candidate: Candidate): number {
  let from = 0;
  let to = candidates.length;
  while (from < to) {
    const middle = (from + to) >> 1;
    if (byLoad(candidates[middle] as Candidate, candidate) < 0) from = middle + 1;
    else to = middle;
  }
  return from;
}
