import { describeCopy, isTemplate, normalizeSource } from '../../../model/data/volumes.ts';
import { type DataChange, type DataFinding, liveUserOf } from './change.ts';

/**
 * Findings for a changed mount target of Redis, MongoDB, and services that are frozen or stopped for a backup. skep
 * does not know their data directories, so an operator can confirm another target.
 */
export const otherDatabaseChanges = (change: DataChange): readonly DataFinding[] =>
  change.declared.flatMap((next) =>
    Object.entries(next.otherDatabase ?? {}).flatMap(([source, target]) => {
      const name = normalizeSource(source);
      if (!next.writes.includes(name) || isTemplate(name)) return [];
      const copies = change.known.filter((copy) => copy.source === name);
      const data = copies.map(describeCopy).join(', ') || name;
      const live = liveUserOf(next, change);
      const [previousTarget] = [
        live,
        ...copies.flatMap(({ users }) => users.map((user) => liveUserOf({ name: user }, change))),
      ]
        .filter((user) => user === live || !change.future.some((other) => other.name === user?.name))
        .flatMap((user) => user?.otherDatabase?.[source] ?? []);
      if (previousTarget === undefined || previousTarget === target) return [];
      return {
        subject: `target ${data} ${target}`,
        problem: `its files would mount ${data} at ${target} instead of ${previousTarget}, where ${next.name} may then find no data`,
        advice: `to keep the data, mount it at ${previousTarget} again, or make sure that ${next.name} is configured to use ${target}`,
        copies,
      };
    }),
  );
