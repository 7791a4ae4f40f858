import { type Snapshot, volumesOf } from '../../../model/data/snapshot.ts';
import { STACK_LABEL } from '../../../model/stack.ts';
import type { LiveSituation } from '../situation.ts';
import { serviceNamed } from './transition.ts';

/** A service of a stack, which may not exist yet. */
export interface StackServiceRef {
  readonly name: string;
  /** Undefined if it belongs to no stack. */
  readonly stack: string | undefined;
  readonly sources: readonly string[];
}

/**
 * The names under which the service may have been backed up before a rename. A name qualifies if it has backups of the
 * same volumes and no longer exists, or if it is the same service with the same volumes in a stack that is no longer
 * declared. Unrelated stacks often share names such as `db` and `data`.
 */
export function formerNamesOf(
  { name, stack, sources }: StackServiceRef,
  snapshots: readonly Snapshot[],
  { desired, copies, swarm, stacks }: LiveSituation,
): readonly string[] {
  if (stack === undefined) return [];
  const declaredNames = stacks.flatMap((one) =>
    one.desired?.ok ? one.desired.value.services.map((each) => each.name) : [],
  );
  const suffix = name.slice(stack.length);
  const isFormer = (snapshot: Snapshot): boolean => {
    const hasSameVolume = volumesOf(snapshot).some((volume) => sources.includes(volume));
    if (hasSameVolume && !serviceNamed(snapshot.service, swarm) && !declaredNames.includes(snapshot.service))
      return true;
    const formerStack = snapshot.service.slice(0, -suffix.length);
    if (!snapshot.service.endsWith(suffix) || desired.spec.spec.stacks?.some((other) => other.name === formerStack))
      return false;
    // A service that still runs is another one, unless skep is removing its stack.
    const live = serviceNamed(snapshot.service, swarm);
    if (live && !stacks.some((other) => other.name === live.labels[STACK_LABEL] && other.desired === null))
      return false;
    const volumes = [
      ...volumesOf(snapshot),
      ...copies.flatMap(({ source, users }) => (users.includes(snapshot.service) ? source : [])),
    ];
    const nameInThisStack = (volume: string): string =>
      volume.startsWith(`${formerStack}_`) ? stack + volume.slice(formerStack.length) : volume;
    return volumes.some((volume) => sources.includes(nameInThisStack(volume)));
  };
  return [...new Set(snapshots.filter(isFormer).map(({ service }) => service))].sort();
}
