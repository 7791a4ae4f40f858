import type { DataUser } from '../../../model/data/data-users.ts';
import { describeCopy, isTemplate, normalizeSource } from '../../../model/data/volumes.ts';
import { type Change, type Finding, liveServiceOf, liveUserOf } from './change.ts';
import { isPermanentlyPinned } from './groups.ts';

/**
 * Redis, MongoDB, and services that are frozen or stopped for a backup. skep does not know their data directories, so an
 * operator can confirm each of these findings.
 */
export const otherDatabaseChanges = (change: Change): readonly Finding[] =>
  change.declared.flatMap((next) =>
    Object.entries(next.otherDatabase ?? {}).flatMap(([source, target]) => {
      const name = normalizeSource(source);
      if (!next.writes.includes(name) || isTemplate(name)) return [];
      const copies = change.known.filter((copy) => copy.source === name);
      const data = copies.map(describeCopy).join(', ') || name;
      const live = liveUserOf(next, change);
      const [previous] = [
        live,
        ...copies.flatMap(({ users }) => users.map((user) => liveUserOf({ name: user }, change))),
      ]
        .filter((user) => user === live || !change.future.some((other) => other.name === user?.name))
        .flatMap((user) => user?.otherDatabase?.[source] ?? []);
      const moved: Finding | false = previous !== undefined &&
        previous !== target && {
          subject: `target ${name} ${target}`,
          problem: `its files would mount ${data} at ${target} instead of ${previous}, where ${next.name} may then find no data`,
          advice: `to keep the data, mount it at ${previous} again, or make sure that ${next.name} is configured to use ${target}`,
          copies,
        };
      const crowded: Finding | false = addsReplicaToNode(next, live, change) && {
        subject: `replicas ${next.name}`,
        problem: `its files would run several replicas of ${next.name} on ${data}, which corrupts a database such as Redis`,
        advice: 'to keep the data, set deploy.replicas to 1',
        copies,
      };
      return [moved, crowded].filter((finding) => finding !== false);
    }),
  );

/** All replicas of a pinned service run on one node. */
const addsReplicaToNode = (next: DataUser, live: DataUser | undefined, change: Change): boolean =>
  next.replicas > Math.max(1, live?.replicas ?? 1) &&
  !next.isOnePerNode &&
  isPermanentlyPinned(next, liveServiceOf(next, change));
