import type { MachineId, NodeId } from '../../model/ids.ts';
import { createFinder } from './finder.ts';
import type { World, WorldMachine, WorldMember, WorldSwarm } from './world.ts';

/** Read-only queries for connectivity between machines. */

const machineById = createFinder((machine: WorldMachine) => machine.id);
const machineByNode = createFinder((machine: WorldMachine) => machine.membership?.node);
const memberById = createFinder((member: WorldMember) => member.id);

export const machineOf = (world: World, id: MachineId): WorldMachine | undefined => machineById(world.machines, id);

/** The machine whose engine reports this node ID. */
export const machineOfNode = (world: World, node: NodeId): WorldMachine | undefined =>
  machineByNode(world.machines, node);

export function swarmOf(world: World, machine: WorldMachine): WorldSwarm | undefined {
  return world.swarms.find((swarm) => swarm.id === machine.membership?.swarm);
}

export const memberOf = (swarm: WorldSwarm, node: NodeId): WorldMember | undefined => memberById(swarm.members, node);

/** The entry of `spec.simulated.machines` from which the machine was created. Some values give it a defect. */
export const machineSpecOf = ({ record }: World, machine: WorldMachine | undefined): string | undefined =>
  Object(record?.hashInputs[machine?.hash ?? '']).machine;

/** Whether the machine's engine responds over the provider's own channel. */
export function isEngineUp(machine: WorldMachine): boolean {
  return machine.state === 'running' && !machine.frozen;
}

/** Whether skep can reach the machine's engine. For a host, the SSH login must also succeed. */
export const isReached = (machine: WorldMachine): boolean => isEngineUp(machine) && machine.host?.closed === undefined;

/** Whether the machine's swarm agent is working, regardless of connectivity. */
function isAgentWorking(machine: WorldMachine): boolean {
  return isEngineUp(machine) && machine.trouble === undefined;
}

export function majorityOf(peers: number): number {
  return Math.floor(peers / 2) + 1;
}

/** Whether the leader reaches this node now. False while there is no leader. */
export function leaderReaches(world: World, swarm: WorldSwarm, node: NodeId): boolean {
  const leader = swarm.leader === null ? undefined : machineOfNode(world, swarm.leader);
  const machine = machineOfNode(world, node);
  if (memberOf(swarm, node)?.outside) return leader !== undefined;
  return leader !== undefined && machine !== undefined && isAgentWorking(machine) && machine.island === leader.island;
}

/** Whether a manager on this machine is in the leader's partition, and so can write to the swarm. */
export function seesLeader(world: World, swarm: WorldSwarm, machine: WorldMachine): boolean {
  return machine.membership !== null && leaderReaches(world, swarm, machine.membership.node);
}

/** The running peers, grouped by network partition. Peers in one partition can vote together. */
export function votersByIsland(world: World, swarm: WorldSwarm): Map<string | null, NodeId[]> {
  const islands = new Map<string | null, NodeId[]>();
  for (const { node } of swarm.peers) {
    const machine = machineOfNode(world, node);
    if (!machine || !isAgentWorking(machine)) continue;
    islands.set(machine.island, [...(islands.get(machine.island) ?? []), node]);
  }
  return islands;
}
