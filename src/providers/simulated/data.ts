import { ok, type Result } from '../../base/result.ts';
import { isMoveMark, type ReplacedData, replacedKeyOf, timeOfMark } from '../../model/data/replaced-data.ts';
import type { MachineId } from '../../model/ids.ts';
import type { Problem } from '../../model/problem.ts';
import type { SwarmRef } from '../refs.ts';
import type { ServiceData } from '../service-data.ts';
import { emptiedByReturn, snapshotsIn, startDataJob, unstage } from './data-work.ts';
import type { SimulatedOptions } from './infrastructure.ts';
import { gone, unreachableResult } from './problems.ts';
import { isReached, machineOf, machineSpecOf } from './reach.ts';
import { REMOVAL_STOP_MS } from './times.ts';
import type { World, WorldLocalResource, WorldMachine } from './world.ts';

/** Simulates the helper containers that copy service data. Their effects are in `data-work.ts`. */
export function createServiceData({ owner, worlds }: SimulatedOptions): ServiceData {
  function reachableMachine(world: World | null, id: MachineId): Result<WorldMachine, Problem> {
    const machine = world?.owner === owner ? machineOf(world, id) : undefined;
    if (!machine) return gone(`machine ${id}`);
    if (!isReached(machine)) return unreachableResult(id, 'its engine does not respond');
    const refuses = machine.refusesDataWork ?? (world && machineSpecOf(world, machine) === 'refuses-data-work');
    return refuses ? unreachableResult(id, 'Permission denied (publickey)') : ok(machine);
  }
  const onMachine = (
    ref: SwarmRef,
    id: MachineId,
    cause: 'begin-data-work' | 'end-data-work',
    signal: AbortSignal,
    action: (machine: WorldMachine, world: World) => void,
  ): Promise<Result<void, Problem>> =>
    worlds.change(ref.cluster, cause, signal, ({ world }) => {
      const machine = reachableMachine(world, id);
      if (!machine.ok || !world) return machine.ok ? gone(`machine ${id}`) : machine;
      action(machine.value, world);
      return ok(undefined);
    });

  return {
    async observe(ref, id, signal) {
      const machine = reachableMachine(worlds.read(ref.cluster), id);
      if (!machine.ok) return machine;
      const { helper } = machine.value;
      const emptied = (ref.work ?? helper?.id) === helper?.id ? emptiedByReturn(machine.value) : [];
      if (emptied.length > 0)
        await onMachine(ref, id, 'end-data-work', signal, (changed) => {
          changed.things = (changed.things ?? []).filter(({ name }) => !emptied.includes(name));
        });
      return ok(helper ? { id: helper.id, result: helper.result } : null);
    },
    async list(ref, id) {
      const world = worlds.read(ref.cluster);
      const machine = reachableMachine(world, id);
      if (!machine.ok) return machine;
      return ok({ hasRepository: world?.copies !== undefined, snapshots: world ? snapshotsIn(world) : [] });
    },
    async listReplaced(ref, id) {
      const machine = reachableMachine(worlds.read(ref.cluster), id);
      if (!machine.ok) return machine;
      return ok(replacedDataOn(machine.value));
    },
    removeReplaced: (ref, id, _query, key, signal) =>
      onMachine(ref, id, 'end-data-work', signal, (machine) => {
        const { things = [] } = machine;
        const removed = things.flatMap(({ replaced }) => (replaced && replacedKeyOf(replaced) === key ? replaced : []));
        // As on a real node, that ends an unseen return whose files this data may have.
        const isRemoved = ({ replaced, returnedBy }: WorldLocalResource): boolean =>
          removed.some(
            (data) =>
              data === replaced ||
              (returnedBy !== undefined &&
                data.source === replaced?.source &&
                (timeOfMark(returnedBy) ?? 0) < (timeOfMark(data.mark) ?? 0)),
          );
        machine.things = things.filter((resource) => !isRemoved(resource));
        unstage(machine, key);
      }),
    async runsService(ref, id, service) {
      const world = worlds.read(ref.cluster);
      const machine = reachableMachine(world, id);
      if (!machine.ok) return machine;
      const tasks = world?.swarms.flatMap((swarm) => swarm.tasks) ?? [];
      const node = machine.value.membership?.node;
      return ok(tasks.some((task) => task.service === service && task.node === node && task.state === 'running'));
    },
    async stopTimesOf(ref, service) {
      const services = worlds.read(ref.cluster)?.swarms.flatMap((swarm) => swarm.services) ?? [];
      return ok({ graceMs: Math.max(REMOVAL_STOP_MS, services.find(({ id }) => id === service)?.stopMs ?? 0) });
    },
    start: (ref, id, work, _repository, signal) =>
      onMachine(ref, id, 'begin-data-work', signal, (machine, world) => {
        if (machine.helper?.id !== work.id) machine.helper = startDataJob(world, machine, work);
      }),
    stop: (ref, id, signal) =>
      onMachine(ref, id, 'end-data-work', signal, (machine) => {
        delete machine.helper;
      }),
  };
}

function replacedDataOn({ things = [], staged = {} }: WorldMachine): readonly ReplacedData[] {
  const entries = new Map<string, ReplacedData>();
  for (const { name, replaced } of things) {
    if (!replaced) continue;
    const { service, mark, source } = replaced;
    const key = replacedKeyOf(replaced);
    const copies = [...(entries.get(key)?.copies ?? []), { source, location: name, directory: '' }];
    const origin = isMoveMark(mark) ? 'move' : 'restore';
    entries.set(key, { key, origin, service, at: timeOfMark(mark), bytes: 0, copies });
  }
  for (const [key, { service, bytes }] of Object.entries(staged))
    entries.set(key, { key, origin: 'staged', service, at: timeOfMark(key), bytes, copies: [] });
  return [...entries.values()];
}
