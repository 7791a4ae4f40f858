import { ok, type Result } from '../../base/result.ts';
import type { MachineId } from '../../model/ids.ts';
import type { Problem } from '../../model/problem.ts';
import type { SwarmRef } from '../refs.ts';
import type { ServiceData } from '../service-data.ts';
import { snapshotsIn, startDataJob } from './data-work.ts';
import type { SimulatedOptions } from './infrastructure.ts';
import { gone, unreachableResult } from './problems.ts';
import { isReached, machineOf } from './reach.ts';
import type { World, WorldMachine } from './world.ts';

/** Simulates the helper containers that copy service data. Their effects are in `data-work.ts`. */
export function createServiceData({ owner, worlds }: SimulatedOptions): ServiceData {
  function reachableMachine(world: World | null, id: MachineId): Result<WorldMachine, Problem> {
    const machine = world?.owner === owner ? machineOf(world, id) : undefined;
    if (!machine) return gone(`machine ${id}`);
    return isReached(machine) ? ok(machine) : unreachableResult(id, 'its engine does not respond');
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
    async observe(ref, id) {
      const machine = reachableMachine(worlds.read(ref.cluster), id);
      if (!machine.ok) return machine;
      const { helper } = machine.value;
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
      return ok(
        Object.keys(machine.value.setAside ?? {}).map((key) => {
          const origin = key.startsWith('staged') ? ('staged' as const) : ('restore' as const);
          return { key, origin, service: null, at: null, bytes: 0, copies: [] };
        }),
      );
    },
    removeReplaced: (ref, id, _query, key, signal) =>
      onMachine(ref, id, 'end-data-work', signal, (machine) => {
        const { [key]: _removed, ...others } = machine.setAside ?? {};
        machine.setAside = others;
      }),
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
