import { groupedBy } from '../../base/grouped-by.ts';
import { meetsConstraints } from '../../model/swarm/constraints.ts';
import { memberOf } from './reach.ts';
import { constrainedNode } from './view.ts';
import type { WorldService, WorldTask } from './workload.ts';
import { ENGINE_RESOURCES, type WorldMember, type WorldSwarm } from './world.ts';

/**
 * The scheduler: filters the eligible nodes for a task, then spreads tasks across them (SwarmKit, manager/scheduler).
 */

export const isGlobal = ({ mode }: WorldService): boolean => mode === 'global' || mode === 'global-job';
export const isJob = ({ mode }: Pick<WorldService, 'mode'>): boolean =>
  mode === 'replicated-job' || mode === 'global-job';

/** Whether the task's desired state is running or complete. */
export const isWanted = ({ desired }: WorldTask): boolean => desired !== 'shutdown';

/** Whether the task holds resources and ports on its node. */
const holdsResources = ({ state }: WorldTask): boolean => state === 'starting' || state === 'running';

export const tasksOf = (swarm: WorldSwarm, service: WorldService): WorldTask[] =>
  swarm.tasks.filter((task) => task.service === service.id);

export function meets(swarm: WorldSwarm, constraints: readonly string[], member: WorldMember): boolean {
  return constraints.length === 0 || meetsConstraints(constraints, constrainedNode(swarm, member));
}

/** Whether the node is eligible for new tasks of this service, ignoring capacity. */
export function isEligibleNode(swarm: WorldSwarm, service: WorldService, member: WorldMember): boolean {
  return member.state === 'ready' && member.availability === 'active' && meets(swarm, service.constraints, member);
}

/** @param tasks the node's tasks */
function hasRoom(swarm: WorldSwarm, service: WorldService, member: WorldMember, tasks: readonly WorldTask[]): boolean {
  const here = tasks.filter(holdsResources);
  const own = here.filter((task) => task.service === service.id).length;
  if (service.maxReplicasPerNode > 0 && own >= service.maxReplicasPerNode) return false;
  const neighbours = here.flatMap((task) => swarm.services.find(({ id }) => id === task.service) ?? []);
  if (neighbours.some((other) => other.hostPorts.some((port) => service.hostPorts.includes(port)))) return false;
  const has = member.resources ?? ENGINE_RESOURCES;
  return (['nanoCpus', 'memoryBytes'] as const).every(
    (of) => neighbours.reduce((sum, other) => sum + other.reservations[of], service.reservations[of]) <= has[of],
  );
}

interface Candidate {
  readonly member: WorldMember;
  /** The node's task counts for this service and for all services. */
  readonly own: number;
  readonly all: number;
}

const byLoad = (a: Candidate, b: Candidate): number =>
  a.own - b.own || a.all - b.all || (a.member.hostname < b.member.hostname ? -1 : 1);

/**
 * Returns a function that assigns a node to a pending task: the one with the fewest tasks of this service, then the
 * fewest tasks overall. The caller must start each task before assigning the next.
 */
export function nodesFor(swarm: WorldSwarm, service: WorldService): (task: WorldTask) => WorldMember | undefined {
  const here = groupedBy(swarm.tasks, ({ node }) => node);
  const isFree = (member: WorldMember): boolean => hasRoom(swarm, service, member, here.get(member.id) ?? []);
  if (isGlobal(service))
    return ({ slot }) => {
      const member = memberOf(swarm, slot as WorldMember['id']);
      return member && isEligibleNode(swarm, service, member) && isFree(member) ? member : undefined;
    };
  const candidates = swarm.members
    .filter((member) => isEligibleNode(swarm, service, member))
    .map((member): Candidate => {
      const wanted = (here.get(member.id) ?? []).filter(isWanted);
      return { member, own: wanted.filter((task) => task.service === service.id).length, all: wanted.length };
    })
    .sort(byLoad);
  return (task) => {
    // A full node stays full, since tasks are only being added.
    while (candidates[0] && !isFree(candidates[0].member)) candidates.shift();
    const best = candidates.shift();
    if (!best) return undefined;
    const { member, own, all } = best;
    here.set(member.id, [...(here.get(member.id) ?? []), task]);
    const next = { member, own: own + 1, all: all + 1 };
    candidates.splice(insertionIndex(candidates, next), 0, next);
    return member;
  };
}

/** Binary search for the insertion index in the sorted candidates. */
function insertionIndex(candidates: readonly Candidate[], one: Candidate): number {
  let [from, to] = [0, candidates.length];
  while (from < to) {
    const middle = (from + to) >> 1;
    if (byLoad(candidates[middle] as Candidate, one) < 0) from = middle + 1;
    else to = middle;
  }
  return from;
}
