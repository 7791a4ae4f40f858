import { isMoveMark, timeOfMark } from '../../model/data/replaced-data.ts';
import { remainingSnapshots } from '../../providers/simulated/data-work.ts';
import { writesIn } from '../../providers/simulated/disk-contents.ts';
import type { World, WorldSnapshot, Writes } from '../../providers/simulated/world.ts';
import { changesOf, type Invariant, isBeingRecovered, type Trace, type Violation } from '../trace.ts';
import { isProtected, observedBefore } from './data.ts';
import { removals } from './tasks.ts';

/** This oracle reads the disks and the repository of the world, and nothing that skep has recorded. */

const writesOfSnapshot = ({ writes = {} }: WorldSnapshot): readonly Writes[] => Object.values(writes);

/** The writes of every volume and snapshot that remains without this machine. */
const survivorsOf = (world: World, deleted: unknown): readonly Writes[] => [
  ...world.machines
    .filter((machine) => machine !== deleted)
    .flatMap((machine) => (machine.things ?? []).map((resource) => writesIn(world, machine, resource))),
  ...(world.copies ?? []).flatMap(writesOfSnapshot),
];

/** The volume whose writes the copies lack. Undefined if they have them all. */
export const lostWritesOf = (writes: Writes, copies: readonly Writes[]): string | undefined =>
  Object.entries(writes).find(([volume, until]) => copies.every((copy) => (copy[volume] ?? 0) < until))?.[0];

/**
 * S43: skep deletes a machine, or a snapshot of a move, with an acknowledged write that no surviving copy has. That
 * includes the files which a move has set aside, although they are labelled as disposable.
 */
export const S43: Invariant = (trace) => {
  const wasObserved = observedBefore(trace);
  const machines = removals(trace, (snapshot, id, change) => {
    const { before: world, hosts } = change;
    const machine = world?.machines.find((candidate) => candidate.id === id);
    if (!world || !machine || hosts || isBeingRecovered(change)) return null;
    for (const resource of machine.things ?? []) {
      const { source, mark = '' } = resource.replaced ?? {};
      const isOfMove = source !== undefined && isMoveMark(mark);
      const original = isOfMove ? { kind: 'volume' as const, name: source, at: resource.at } : resource;
      if (original.kind !== 'volume' || !isProtected(original, id, snapshot)) continue;
      if (!isOfMove && !wasObserved(resource, id, change)) continue;
      const lost = lostWritesOf(writesIn(world, machine, resource), survivorsOf(world, machine));
      if (lost) return `S43 ${id} is destroyed with ${resource.name}, which has the last copy of writes to ${lost}`;
    }
    return null;
  });
  return [...machines, ...forgottenSnapshots(trace)];
};

/**
 * Work counts from its start, also if it is then interrupted. The rounds of an earlier move do not count: their service has
 * since been started on other data.
 */
const forgottenSnapshots = (trace: Trace): readonly Violation[] =>
  changesOf(trace, 'begin-data-work').flatMap(({ before, after, at, cluster }) => {
    const started = after?.machines.find(
      ({ id, helper }) => helper?.id !== before?.machines.find((machine) => machine.id === id)?.helper?.id,
    )?.helper;
    if (!after?.copies || !started) return [];
    const rest = { ...after, copies: remainingSnapshots(after.copies, started) };
    const movedAt = (started.act.kind === 'aside' && timeOfMark(started.act.mark)) || Number.POSITIVE_INFINITY;
    return after.copies
      .filter((snapshot) => (snapshot.isFinal || snapshot.at >= movedAt) && !rest.copies.includes(snapshot))
      .flatMap((copy) => {
        const [lost] = writesOfSnapshot(copy).flatMap((writes) => lostWritesOf(writes, survivorsOf(rest, null)) ?? []);
        const why = `${cluster}: the snapshot ${copy.id} of a move is removed, and has the last copy of writes to ${lost}`;
        return lost ? { invariant: 'S43', at, why } : [];
      });
  });
