import { SKEP } from '../../../model/commands.ts';
import type { BackupState, ServiceBackupRecord } from '../../../model/data/backups.ts';
import { isUpgrade, type Operation, type RestoreOperation } from '../../../model/data/operation.ts';
import { offerCommand } from '../../../model/destructive-commands.ts';
import { describeReplication } from './upgrade-check.ts';

/** What the record, the status and the events say about a major upgrade of PostgreSQL. */

type Upgrade = NonNullable<RestoreOperation['upgrade']>;

/**
 * The service's entry with the result of the upgrade that has just ended: whether it succeeded, and the message for the
 * status and the events.
 */
export function afterUpgrade(
  entry: ServiceBackupRecord,
  operation: RestoreOperation & { readonly upgrade: Upgrade },
  cluster: string,
  now: number,
): ServiceBackupRecord {
  const { service, problem, upgrade, caveat } = operation;
  const summary = (sentences: readonly (string | null | undefined | false)[]): string =>
    sentences.filter(Boolean).join('. ');
  if (problem !== undefined) {
    const message = summary([`${describeVersions(upgrade)} failed: ${problem}`, describeFallback(operation, cluster)]);
    return { ...entry, upgraded: { at: now, hasSucceeded: false, message } };
  }
  const { upgradeCheck, ...rest } = entry;
  const { rows, replication } = upgrade;
  const downtime = downtimeOf(upgrade);
  const replaced = entry.aside?.replaced ?? [];
  const dropped = describeReplication(replication, 'past');
  const message = summary([
    `${describeVersions(upgrade)}${rows ? `, ${countOf(rows.count, 'row')} in ${countOf(rows.tables, 'table')}` : ''}${downtime ? `, downtime ${downtime}` : ''}`,
    dropped && `The upgrade ${dropped}`,
    replaced.length > 0 && `The old data is in ${replaced.join(', ')} on ${operation.node}`,
    replaced.length > 0 &&
      offerCommand('To undo the upgrade and all writes since then', SKEP.undoRestore(cluster, service)),
    caveat && `Warning: ${caveat}`,
  ]);
  return { ...rest, upgraded: { at: now, hasSucceeded: true, message } };
}

/**
 * Describes the state in which a failed upgrade has left the database. An upgrade that is being reverted has no `dump`,
 * and its `data` is reversed: `new` then means that the old version's data is back.
 */
function describeFallback({ service, node, data, stopped, upgrade }: RestoreOperation, cluster: string): string {
  if (Object.keys(stopped).length === 0) return 'The database was not stopped';
  if (data === 'unknown')
    return `The state of the data on ${node} is unknown, so the service stays stopped. Run ${SKEP.restore(cluster, service)}`;
  const hasOldData = (data === 'old') === (upgrade?.dump !== undefined);
  if (!hasOldData) return 'skep could not swap the old data back, so the service has the new version and its data';
  const downtime = upgrade && downtimeOf(upgrade);
  return `skep started the old version on its data${downtime ? `, after ${downtime} of downtime` : ''}`;
}

const countOf = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? '' : 's'}`;

const describeVersions = ({ change }: Upgrade): string =>
  change ? `${change.from} to ${change.to}` : 'the change of the major version';

const downtimeOf = ({ stoppedAt, resumedAt }: Upgrade): string | null =>
  stoppedAt === undefined || resumedAt === undefined ? null : `${Math.round((resumedAt - stoppedAt) / 1_000)} s`;

/** The status of the service's running upgrade, or else of its last one. Empty if it has had none. */
export function upgradeStateOf(
  service: string,
  { upgraded }: ServiceBackupRecord,
  operation: Operation | undefined,
): Pick<BackupState, 'upgrade'> {
  if (isUpgrade(operation) && operation.service === service)
    return { upgrade: { state: 'Running', at: operation.startedAt, message: describeVersions(operation.upgrade) } };
  if (!upgraded) return {};
  const { at, hasSucceeded, message } = upgraded;
  return { upgrade: { state: hasSucceeded ? 'Succeeded' : 'Failed', at, message } };
}
