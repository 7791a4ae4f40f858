import type { WorldService } from './workload.ts';
import type { WorldLocalResource, WorldMachine } from './world.ts';

/** Creates any missing volumes for a task that starts on this machine. */
export function writeData(machine: WorldMachine | undefined, { localData }: WorldService, timestamp: number): void {
  for (const name of localData) if (machine) openForWriting(machine, { kind: 'volume', name, at: timestamp });
}

/** Records that a task starts to write to the volume or directory, and creates it if it is missing. */
export function openForWriting(machine: WorldMachine, resource: WorldLocalResource): void {
  addLocalResource(machine, resource);
  machine.things = (machine.things ?? []).map((other) =>
    other.kind === resource.kind && other.name === resource.name ? { ...other, openedAt: resource.at } : other,
  );
}

/** Records the last write to a task's volumes when the task exits. */
export function recordTaskExit(
  machine: WorldMachine | undefined,
  { localData }: WorldService,
  timestamp: number,
): void {
  if (!machine?.things || localData.length === 0) return;
  machine.things = machine.things.map((resource) =>
    resource.kind === 'volume' && localData.includes(resource.name) ? { ...resource, wroteAt: timestamp } : resource,
  );
}

export function addLocalResource(machine: WorldMachine, resource: WorldLocalResource): void {
  const existing = machine.things ?? [];
  if (existing.some(({ kind, name }) => kind === resource.kind && name === resource.name)) return;
  machine.things = [...existing, resource];
}

export function removeLocalResource(machine: WorldMachine, kind: WorldLocalResource['kind'], name: string): void {
  machine.things = (machine.things ?? []).filter((resource) => resource.kind !== kind || resource.name !== name);
}
