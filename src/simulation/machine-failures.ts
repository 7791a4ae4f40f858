import type { ClusterName } from '../model/ids.ts';
import type { createActs } from '../providers/simulated/actions.ts';
import type { World, WorldMachine } from '../providers/simulated/world.ts';
import type { ScenarioEvent, TargetRole } from './scenario.ts';
import type { Simulation } from './simulation.ts';

/** Reverts an action later. Null if there is nothing to revert. */
type Undo = (() => Promise<unknown>) | null;
export interface Performed {
  /** A description for the trace. */
  readonly what: string;
  readonly undo?: Undo;
  readonly afterMs?: number | null;
}
export type WorldActions = ReturnType<typeof createActs>;

export type MachineFailureEvent = Extract<
  ScenarioEvent,
  {
    kind:
      | 'kill'
      | 'stop'
      | 'destroy'
      | 'announce'
      | 'freeze'
      | 'cut'
      | 'zone'
      | 'restart-all'
      | 'boots'
      | 'joins'
      | 'lock'
      | 'expire'
      | 'infrastructure';
  }
>;

/** Time from a spot interruption notice to termination (EC2 User Guide, "Spot Instance interruption notices"). */
const SPOT_MS = 120_000;

/** Injects a machine failure. */
export async function performOnMachines(
  sim: Simulation,
  acts: WorldActions,
  c: ClusterName,
  act: MachineFailureEvent,
): Promise<Performed> {
  const world = sim.worlds.read(c);
  if (act.kind === 'boots') {
    Object.assign(sim.boots, { how: act.how, left: act.machines });
    return { what: `the next ${act.machines} machines boot ${act.how}` };
  }
  if (act.kind === 'joins') {
    Object.assign(sim.joins, { named: act.named, left: act.machines });
    return { what: `the next ${act.machines} joins stay pending forever` };
  }
  if (act.kind === 'restart-all') {
    await acts.stopAll(c);
    return { what: `${c}: all machines stop` };
  }
  if (act.kind === 'infrastructure') {
    await acts.damageInfrastructure(c, 'the network lost a label');
    return { what: `${c}: an operator damages the cluster infrastructure` };
  }
  if (act.kind === 'zone') return onZone(acts, c, world, act);
  const role = 'role' in act ? act.role : 'any';
  const machine = pickTargetMachine(world, role, act.roll);
  if (!machine) return { what: `${c}: no machine to ${act.kind}` };
  const { id } = machine;
  switch (act.kind) {
    case 'kill':
      await acts.killMachine(c, id);
      return { what: `${id} loses power` };
    case 'stop':
      await acts.stopMachine(c, id);
      return { what: `an operator shuts ${id} down` };
    case 'destroy':
      await acts.removeMachine(c, id);
      return { what: `${id} is destroyed with its disk` };
    case 'announce': {
      const at = act.cause === 'spot' ? (world?.at ?? 0) + SPOT_MS : null;
      await acts.announce(c, id, { cause: act.cause, at });
      return { what: `${id} will be reclaimed (${act.cause})` };
    }
    case 'freeze':
      await acts.freeze(c, id);
      return { what: `${id} hangs`, undo: () => acts.thaw(c, id), afterMs: act.ms };
    case 'cut':
      await acts.cutOff(c, id);
      return { what: `${id} is partitioned from the network`, undo: () => acts.heal(c, id), afterMs: act.ms };
    case 'lock':
      await acts.lock(c, id);
      return { what: `${id} waits for its unlock key`, undo: () => acts.unlock(c, id), afterMs: act.ms };
    case 'expire':
      await acts.expire(c, id);
      return { what: `the certificate of ${id} expires` };
  }
}

async function onZone(
  acts: WorldActions,
  c: ClusterName,
  world: World | null,
  { roll, how, ms }: Extract<ScenarioEvent, { kind: 'zone' }>,
): Promise<Performed> {
  const zones = [...new Set((world?.machines ?? []).map((m) => m.zone))].sort();
  const zone = zones[Math.floor(roll * zones.length)];
  if (zone === undefined) return { what: `${c}: there is no zone to lose` };
  if (how === 'dark') {
    await acts.loseZone(c, zone);
    return { what: `${c}: zone ${zone} loses power`, undo: () => acts.restoreZone(c, zone), afterMs: ms };
  }
  await acts.cutOffZone(c, zone);
  return {
    what: `${c}: zone ${zone} is partitioned from the network`,
    undo: () => acts.healZone(c, zone),
    afterMs: ms,
  };
}

export function pickTargetMachine(world: World | null, role: TargetRole, roll: number): WorldMachine | null {
  const machines = [...(world?.machines ?? [])].sort((a, b) => (a.id < b.id ? -1 : 1));
  const leaders = new Set(world?.swarms.map((swarm) => swarm.leader));
  const peers = new Set(world?.swarms.flatMap((swarm) => swarm.peers.map((peer) => peer.node)));
  const fits = (m: WorldMachine): boolean => {
    const node = m.membership?.node;
    if (role === 'any') return true;
    if (role === 'leader') return node !== undefined && leaders.has(node);
    return (node !== undefined && peers.has(node)) === (role === 'manager');
  };
  const some = machines.filter(fits);
  return some[Math.floor(roll * some.length)] ?? null;
}
