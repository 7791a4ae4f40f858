import type { WorldService } from './workload.ts';
import type { WorldLocalResource, WorldMachine } from './world.ts';

/** Creates any missing volumes for a task that starts on this machine. */
export function writeData(machine: WorldMachine | undefined, { localData }: WorldService, at: number): void {
  for (const name of localData) if (machine) addLocalResource(machine, { kind: 'volume', name, at });
}

/** Records the last write to a task's volumes when the task exits. */
export function recordTaskExit(machine: WorldMachine | undefined, { localData }: WorldService, at: number): void {
  if (!machine?.things || localData.length === 0) return;
  machine.things = machine.things.map((thing) =>
    thing.kind === 'volume' && localData.includes(thing.name) ? { ...thing, wroteAt: at } : thing,
  );
}

export function addLocalResource(machine: WorldMachine, thing: WorldLocalResource): void {
  const there = machine.things ?? [];
  if (there.some(({ kind, name }) => kind === thing.kind && name === thing.name)) return;
  machine.things = [...there, thing];
}

export function removeLocalResource(machine: WorldMachine, kind: WorldLocalResource['kind'], name: string): void {
  machine.things = (machine.things ?? []).filter((thing) => thing.kind !== kind || thing.name !== name);
}
