import { ok } from '../../../../src/base/result.ts';
import type { ClusterName } from '../../../../src/model/ids.ts';
import { createActionHelpers } from '../../../../src/providers/simulated/action-helpers.ts';
import type { WorldNetworkFault } from '../../../../src/providers/simulated/network/fault.ts';
import { isTaskRunning } from '../../../../src/providers/simulated/network/faults.ts';
import { machineOfNode } from '../../../../src/providers/simulated/reach.ts';
import type { World } from '../../../../src/providers/simulated/world.ts';
import { type EventOutcome, pickTargetMachine } from '../../../../src/simulation/machine-failures.ts';
import type { ScenarioEvent } from '../../../../src/simulation/scenario.ts';
import type { Simulation } from '../../../../src/simulation/simulation.ts';

type NetworkAct = Extract<ScenarioEvent, { kind: 'network' }>;

/** What happens to the networks of a swarm while Docker shows all green. */
export async function performOnNetworks(
  { worlds }: Simulation,
  c: ClusterName,
  act: NetworkAct,
): Promise<EventOutcome> {
  const { onWorld } = createActionHelpers(worlds, new AbortController().signal);
  const change = (edit: (world: World) => void): Promise<unknown> =>
    onWorld(c, (world) => {
      edit(world);
      return ok(undefined);
    });
  const { how, roll, ms } = act;
  if (how === 'full') {
    await change((world) => {
      const used = world.swarms.flatMap(({ tasks, services }) => [...tasks.filter(isTaskRunning), ...services]);
      world.networkSize = used.length + world.machines.length;
    });
    const undo = () => change((world) => void delete world.networkSize);
    return { what: `${c}: the network of its services is full`, undo, afterMs: ms };
  }
  const add = (make: (world: World) => readonly WorldNetworkFault[]): Promise<unknown> =>
    change((world) => {
      world.troubles = [...(world.troubles ?? []), ...make(world)];
    });
  if (how === 'closed' || how === 'lie') {
    const on = pickTargetMachine(worlds.read(c), 'any', roll)?.id;
    if (!on) return { what: `${c}: no machine whose network could fail` };
    await add(({ at }) => [{ kind: how, on, at }]);
    const undo = () =>
      change((world) => {
        world.troubles = (world.troubles ?? []).filter((fault) => fault.on !== on || fault.kind !== how);
      });
    const what = how === 'closed' ? `UDP 4789 is closed on ${on}` : `${on} says that it finds no service by its name`;
    return { what, undo, afterMs: ms };
  }
  let what = `${c}: no task that could get lost`;
  await add((world) => {
    const [lost, ...more] = troublesFor(world, act);
    if (lost) what = `${[lost, ...more].map(({ on }) => on).join(', ')}: ${SAID[how]}`;
    return lost ? [lost, ...more] : [];
  });
  return { what };
}

const SAID = {
  gone: 'the way to a task is lost',
  astray: 'packets for a task go to the wrong server',
  names: 'a server was away for a moment, and the names of its tasks stay away',
} as const;

/** One task is lost to one other machine, or all tasks of its machine to all others by their names. */
function troublesFor(world: World, { how, roll }: NetworkAct): readonly WorldNetworkFault[] {
  const tasks = world.swarms.flatMap((swarm) =>
    swarm.tasks.filter((task) => isTaskRunning(task) && task.node !== null),
  );
  const task = tasks[Math.floor(roll * tasks.length)];
  const home = task?.node ? machineOfNode(world, task.node) : undefined;
  const others = world.machines.filter(({ id, membership }) => membership && id !== home?.id);
  const other = others[Math.floor(roll * 97) % Math.max(1, others.length)];
  if (!task || !home || !other) return [];
  const { at } = world;
  if (how !== 'names') {
    const leads = how === 'astray' ? { leads: other.id } : {};
    return [{ kind: 'entry', on: other.id, at, task: task.id, ...leads }];
  }
  const away = tasks.filter(({ node }) => node === task.node);
  const forgetful = roll < 0.5 ? others : [other];
  return forgetful.flatMap(({ id }) => away.map((one) => ({ kind: 'name', on: id, at, task: one.id }) as const));
}
