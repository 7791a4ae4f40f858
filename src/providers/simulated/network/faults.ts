import { machineOf } from '../reach.ts';
import type { WorldTask } from '../workload.ts';
import type { World, WorldSwarm } from '../world.ts';
import type { WorldNetworkFault } from './fault.ts';

/**
 * Clears the faults that resolve themselves: a new task gets new FDB entries and DNS records, and a restarted machine
 * relearns all of them.
 */
export function settleNetworkFaults(world: World): void {
  if (!world.troubles) return;
  const left = world.troubles.filter((trouble) => isFaultActive(world, trouble));
  if (left.length === world.troubles.length) return;
  if (left.length > 0) world.troubles = left;
  else delete world.troubles;
}

function isFaultActive(world: World, trouble: WorldNetworkFault): boolean {
  const machine = machineOf(world, trouble.on);
  if (!machine) return false;
  if (trouble.kind === 'closed' || trouble.kind === 'lie') return true;
  const isKnownAnew = machine.bootedAt !== null && machine.bootedAt > trouble.at;
  return (
    !isKnownAnew &&
    world.swarms.some(({ tasks }) => tasks.some((task) => task.id === trouble.task && isTaskRunning(task)))
  );
}

export const isTaskRunning = ({ state, desired }: WorldTask): boolean => state === 'running' && desired !== 'shutdown';

/** Whether a task that starts now gets an address. */
export function hasAddress({ networkSize, machines }: World, { tasks, services }: WorldSwarm): boolean {
  if (networkSize === undefined) return true;
  const used = tasks.filter(({ state }) => state === 'starting' || state === 'running').length;
  return used + services.length + machines.length < networkSize;
}
