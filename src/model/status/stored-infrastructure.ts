import type { InfrastructureView, LeftDisk, Machine } from '../observed.ts';

type Renamed<T, From extends keyof T, To extends string> = { [Key in keyof T as Key extends From ? To : Key]: T[Key] };

/**
 * The infrastructure as stored in a status file's observation, which retains the field names of earlier versions:
 * `carriers` for `shared`, `strangers` for `unmanaged`, and `things` for `localData`.
 */
export type StoredInfrastructure = Omit<InfrastructureView, 'shared' | 'unmanaged' | 'machines' | 'leftDisks'> & {
  readonly carriers: InfrastructureView['shared'];
  readonly strangers: InfrastructureView['unmanaged'];
  readonly machines: readonly Renamed<Machine, 'localData', 'things'>[];
  readonly leftDisks?: readonly Renamed<LeftDisk, 'localData', 'things'>[];
};

export function toStoredInfrastructure(view: InfrastructureView): StoredInfrastructure {
  const { shared, leftDisks: _, ...rest } = renameKey(view, 'unmanaged', 'strangers');
  return {
    ...rest,
    machines: view.machines.map((machine) => renameKey(machine, 'localData', 'things')),
    ...(view.leftDisks && { leftDisks: view.leftDisks.map((disk) => renameKey(disk, 'localData', 'things')) }),
    carriers: shared,
  };
}

export function fromStoredInfrastructure(stored: StoredInfrastructure): InfrastructureView {
  const { carriers, leftDisks, ...rest } = renameKey(stored, 'strangers', 'unmanaged');
  return {
    ...rest,
    machines: stored.machines.map((machine) => renameKey(machine, 'things', 'localData')),
    ...(leftDisks && { leftDisks: leftDisks.map((disk) => renameKey(disk, 'things', 'localData')) }),
    shared: carriers,
  };
}

/** An omitted field stays omitted, because that has another meaning than null. */
function renameKey<T extends object, From extends keyof T, To extends string>(value: T, from: From, to: To) {
  const entries = Object.entries(value).map(([key, field]) => [key === from ? to : key, field]);
  return Object.fromEntries(entries) as Renamed<T, From, To>;
}
