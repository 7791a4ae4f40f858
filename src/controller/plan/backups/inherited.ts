import { type BackupsRecord, lastGoodOf, type ServiceBackupRecord } from '../../../model/data/backups.ts';
import { backsUp, userOf } from '../../../model/data/data-users.ts';
import { copiesOfSources, isCurrent } from '../../../model/data/volumes.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import type { LiveSituation } from '../situation.ts';

/**
 * Backups belong to the data, so a service that takes over a volume continues those of its predecessor: it has the same
 * baseline for their size, and the same default for a restore.
 */

type Released = NonNullable<BackupsRecord['released']>;

/**
 * The last good backup, repository and unrestored backup of each service that was removed or is no longer backed up, by
 * service name. They are retained while the record has its volume as backed up, so that a service which takes over the
 * volume can inherit them.
 * @param stillBackedUp the names of the recorded services that are still backed up
 */
export function releasedEntries(stillBackedUp: readonly string[], { record, copies }: LiveSituation): Released {
  const { services = {}, released = {} } = record.backups ?? {};
  const formerUsers = copies.flatMap((copy) => (isCurrent(copy) && copy.backup ? copy.users : []));
  const entries = formerUsers.flatMap((name) => {
    const entry = services[name];
    const { repository, notRestored } = entry ?? released[name] ?? {};
    const good = entry ? lastGoodOf(entry) : released[name]?.good;
    if (stillBackedUp.includes(name) || !good) return [];
    return [[name, { good, ...(repository && { repository }), ...(notRestored && { notRestored }) }] as const];
  });
  return Object.fromEntries(entries);
}

/**
 * The initial backup record of a service that has none. If another service backed up the same volume in the same way,
 * the record starts with that predecessor's repository, last good backup and unrestored backup.
 * @param released the records of services that no longer back up their volumes, by name
 */
export function inheritedEntry(service: ServiceView, released: Released, { copies, now }: LiveSituation) {
  const user = userOf(service);
  const backedUp = user.sources.filter((source) => backsUp(user, source));
  const predecessor = copiesOfSources(copies, backedUp)
    .flatMap((copy) => (isCurrent(copy) && copy.backup === user.backup ? copy.users : []))
    .find((name) => released[name]);
  const { good, notRestored, repository } = released[predecessor ?? ''] ?? {};
  // An inherited backup still names the service of which it was taken.
  const origin = predecessor !== undefined && predecessor !== service.name && { of: predecessor };
  return {
    since: now,
    ...(repository && { repository }),
    ...(good && { good: { ...origin, ...good } }),
    ...(notRestored && { notRestored: { ...origin, ...notRestored } }),
  } satisfies ServiceBackupRecord;
}
