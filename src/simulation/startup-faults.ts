import type { NodeId } from '../model/ids.ts';
import { nextId, type World } from '../providers/simulated/world.ts';
import type { Simulation } from './simulation.ts';

/** Injects faults into machines as they boot or join. */

/** Extra delay of a slow boot. Longer than some of the generated startup timeouts and shorter than others. */
const SLOW_BOOT_DELAY_MS = 75_000;

export function injectBootFaults(world: World | null, boots: Simulation['boots']): void {
  for (const machine of world?.machines ?? []) {
    if (boots.left <= 0 || machine.state !== 'booting' || machine.bootsAt === null || machine.detail === 'slow')
      continue;
    boots.left -= 1;
    machine.detail = 'slow';
    machine.bootsAt = boots.how === 'never' ? null : machine.bootsAt + SLOW_BOOT_DELAY_MS;
  }
}

export function injectJoinFaults(world: World | null, joins: Simulation['joins']): void {
  for (const machine of world?.machines ?? []) {
    if (world === null || joins.left <= 0 || !machine.joining || machine.joining.joinsAt === null) continue;
    joins.left -= 1;
    machine.joining = { swarm: machine.joining.swarm, joinsAt: null };
    if (joins.named) machine.joining.node = nextId(world) as NodeId;
  }
}
