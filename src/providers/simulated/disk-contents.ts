import { isMoveMark, type ReplacedBy, replacedVolumeName } from '../../model/data/replaced-data.ts';
import { addLocalResource, removeLocalResource } from './local-resources.ts';
import type { World, WorldLocalResource, WorldMachine, Writes } from './world.ts';

/** What the volumes of the simulated machines contain, and how data jobs exchange those contents. */

/** The contents of a volume or directory, apart from its name. */
export type Contents = Pick<WorldLocalResource, 'hasUntil' | 'writes'>;

export const EMPTY: Contents = { hasUntil: 0 };

export const sourceOn = ({ things = [] }: WorldMachine, name: string): WorldLocalResource | undefined =>
  things.find((resource) => resource.name === name && resource.kind !== 'container');

/** The writes that the volume or directory has now. A running task writes all the time. */
export function writesIn(world: World, machine: WorldMachine, resource: WorldLocalResource | undefined): Writes {
  if (resource?.openedAt === undefined) return resource?.writes ?? {};
  const { name, at, openedAt, wroteAt = 0 } = resource;
  const isWritten = world.swarms.some(({ tasks, services }) =>
    tasks.some(({ node, state, service, container }) => {
      if (node !== machine.membership?.node || state !== 'running' || machine.state !== 'running') return false;
      if (container) return container.Mounts.some(({ Source, ReadOnly }) => Source === name && !ReadOnly);
      return services.some(({ id, localData }) => id === service && localData.includes(name));
    }),
  );
  const key = `${name} on ${machine.id} since ${at}`;
  const until = Math.max(openedAt, wroteAt, resource.writes?.[key] ?? 0);
  return { ...resource.writes, [key]: isWritten ? world.at : Math.min(world.at, until) };
}

/** A task that vanishes with its service or its node's membership records no last write, but the disk has what was copied from it. */
export function keepCopiedWrites(machine: WorldMachine, copied: Readonly<Record<string, Writes>>): void {
  for (const [name, writes] of Object.entries(copied)) {
    const source = sourceOn(machine, name);
    if (source?.openedAt === undefined) continue;
    machine.things = (machine.things ?? []).map((resource) => (resource === source ? { ...source, writes } : resource));
  }
}

/** Whether a task or a copy has put anything into it. */
const hasContents = ({ hasUntil, openedAt, wroteAt }: WorldLocalResource): boolean =>
  hasUntil !== 0 || openedAt !== undefined || wroteAt !== undefined;

/** Gives the source other contents, and creates it if it is missing. */
export function replaceContents(world: World, machine: WorldMachine, name: string, contents: Contents): void {
  // A path is a directory, unless a service outside a stack has created it as a volume.
  const { kind = name.startsWith('/') ? 'folder' : 'volume', isReceived } = sourceOn(machine, name) ?? {};
  removeLocalResource(machine, kind, name);
  addLocalResource(machine, { kind, name, at: world.at, ...(isReceived && { isReceived }), ...contents });
}

/**
 * Moves the contents of the sources to volumes of replaced data, and returns their names. As on a real node, those of a
 * move are labelled as disposable, and an empty source leaves none.
 */
export function setContentsAside(
  world: World,
  machine: WorldMachine,
  sources: readonly string[],
  by: ReplacedBy,
): readonly string[] {
  return sources.flatMap((source, index) => {
    const resource = sourceOn(machine, source);
    if (!resource || !hasContents(resource)) return [];
    const { hasUntil = world.at, wroteAt } = resource;
    const name = replacedVolumeName(by, index);
    addLocalResource(machine, {
      ...{ kind: isMoveMark(by.mark) ? 'free' : 'volume', name, at: world.at, hasUntil },
      ...(wroteAt !== undefined && { wroteAt }),
      writes: writesIn(world, machine, resource),
      replaced: { ...by, source },
    });
    replaceContents(world, machine, source, EMPTY);
    return name;
  });
}
