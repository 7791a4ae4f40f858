import type { WorldService } from './workload.ts';
import type { WorldMachine, WorldThing } from './world.ts';

/** Creates any missing volumes for a task that starts on this machine. */
export function writeData(machine: WorldMachine | undefined, { localData }: WorldService, at: number): void {
  for (const name of localData) if (machine) addThing(machine, { kind: 'volume', name, at });
}

/** Records the last write to a task's volumes when the task exits. */
export function noteEnd(machine: WorldMachine | undefined, { localData }: WorldService, at: number): void {
  if (!machine?.things || localData.length === 0) return;
  machine.things = machine.things.map((thing) =>
    thing.kind === 'volume' && localData.includes(thing.name) ? { ...thing, wroteAt: at } : thing,
  );
}

export function addThing(machine: WorldMachine, thing: WorldThing): void {
  const there = machine.things ?? [];
  if (there.some(({ kind, name }) => kind === thing.kind && name === thing.name)) return;
  machine.things = [...there, thing];
}

export function removeThing(machine: WorldMachine, kind: WorldThing['kind'], name: string): void {
  machine.things = (machine.things ?? []).filter((thing) => thing.kind !== kind || thing.name !== name);
}
