import { lastGoodOf, type RecordedSnapshot, type ServiceBackupRecord } from '../../../model/data/backups.ts';
import { isReturn, type RestoreOperation } from '../../../model/data/operation.ts';
import { filledSourcesOf, replacedSourcesOf, without } from '../../../model/data/sources.ts';
import { AWAITING_RESTORE } from '../../../model/policy/pinned-node.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import type { LiveSituation } from '../situation.ts';
import { lastDataNodeOf } from './data-nodes.ts';
import { serviceNamed } from './transition.ts';

/** What the swap of a restore changes in the backup records of the services whose data it replaces. */

/**
 * The service's entry after a successful swap. What is known about the replaced data moves to `aside`, for an undo, and
 * the backups of the incoming data become the baseline.
 * @param replaced the volumes and directories that an undo may swap back
 */
export function afterSwap(
  previous: ServiceBackupRecord,
  operation: RestoreOperation,
  replaced: readonly string[],
  now: number,
): ServiceBackupRecord {
  const { notRestored } = previous;
  const { from, node, mark } = operation;
  const location = operation.swap.kind === 'swap' && { node, replaced };
  const replacedBackup = lastGoodOf(previous);
  const incoming = incomingBackupsOf(previous, operation);
  return {
    ...withOtherData(previous, now),
    ...(isReturn(operation.swap) && newLocationOf(operation.service, previous, operation)),
    aside: {
      mark,
      from,
      at: now,
      ...location,
      ...(replacedBackup && { good: replacedBackup }),
      ...(notRestored && { notRestored }),
      ...(operation.upgrade && { setup: operation.upgrade.before }),
    },
    ...(incoming?.good && { swappedIn: { ...incoming.good, node } }),
    ...(incoming?.notRestored && { notRestored: incoming.notRestored }),
    ...(incoming?.shrunk && { shrunk: incoming.shrunk }),
  };
}

/**
 * Whether an undo would give each service all the data that it had. An undo swaps every volume of the operation back, also
 * one that was empty, but stops only the users of its own service's volumes, and then starts them all.
 * - A return qualifies only if it is like a restore in place: all its services were on the node, and it has no other volumes.
 * - A restore does unless its service was waiting for some of its volumes, while another service had the rest on the node.
 */
export function mayBeUndone(
  { service: name, node, swap, sources, stopped }: RestoreOperation,
  { record, swarm }: LiveSituation,
): boolean {
  const entries = record.backups?.services ?? {};
  if (isReturn(swap)) {
    const service = entries[name] && serviceNamed(name, swarm);
    const ownSources = service ? replacedSourcesOf(service, swarm.services) : [];
    const wereAllHere = Object.values(stopped).every(({ home }) => (home ?? node) === node);
    return wereAllHere && without(sources, ownSources).length === 0;
  }
  const wasWaiting = (one: string): boolean => stopped[one]?.home === AWAITING_RESTORE;
  const wasHere = (one: string): boolean =>
    (wasWaiting(one) ? lastDataNodeOf(entries[one]) : stopped[one]?.home) === node;
  return sources.length === 1 || !wasWaiting(name) || wasHere(name) || !Object.keys(stopped).some(wasHere);
}

/**
 * The backups that describe the data which is being swapped in, and against which later backups are compared. For a
 * restore, that is the restored snapshot. An upgrade retains those of the current data. An undo gets those that were
 * set aside with the replaced data, or undefined if there are none, as for the files of a move.
 */
function incomingBackupsOf(
  previous: ServiceBackupRecord,
  { stage, swap, from, upgrade }: RestoreOperation,
): Partial<Record<'good' | 'notRestored' | 'shrunk', RecordedSnapshot | undefined>> | undefined {
  if (isReturn(swap)) return undefined;
  if (stage?.kind !== 'stage') return previous.aside;
  // An upgrade converts the current data. Confirming it does not accept a loss.
  if (upgrade?.dump) return { good: lastGoodOf(previous), notRestored: previous.notRestored, shrunk: previous.shrunk };
  return { good: { id: stage.backup, at: from, bytes: stage.bytes, way: stage.way } };
}

/** The entry without what it says about the data that a swap has replaced, including the undo of an earlier one. */
function withOtherData(previous: ServiceBackupRecord, now: number): ServiceBackupRecord {
  const { failed, shrunk, halfSwappedOn, notRestored, displacedFrom, displacedGood, ...rest } = previous;
  const { rowsLost, swappedIn, aside, ...entry } = rest;
  return {
    ...entry,
    // Older data may well have fewer rows, so the next restore test starts a new comparison.
    ...(entry.proof && { proof: { at: entry.proof.at, of: entry.proof.of, count: entry.proof.count } }),
    ...(!entry.good && { since: now }),
    swappedAt: now,
  };
}

/**
 * Updates the entry of a service whose data was swapped by an operation that names another service. A return counts as
 * a restore of each of its services, and any restore ends an interrupted one of the same data.
 */
export function withSharedSwap(
  service: ServiceView,
  entry: ServiceBackupRecord,
  { record, swarm }: LiveSituation,
): ServiceBackupRecord {
  const { operation, services = {} } = record.backups ?? {};
  if (operation?.kind !== 'restore' || operation.phase !== 'start' || operation.service === service.name) return entry;
  const { data, node, since, sources, stopped, swap } = operation;
  const next = stopped[service.name]?.next;
  if (next === undefined || !filledSourcesOf(service, swarm.services).some((source) => sources.includes(source)))
    return entry;
  // The service that a return names may have no entry in which to record the mixed data.
  if (data === 'unknown' && !services[operation.service]) return { ...entry, halfSwappedOn: node };
  const isRestored = isReturn(swap) || entry.halfSwappedOn !== undefined;
  if (data !== 'new' || next === AWAITING_RESTORE) return entry;
  return { ...(isRestored ? withOtherData(entry, since) : entry), ...newLocationOf(service.name, entry, operation) };
}

/** Records the node on which the operation starts the service, if its backups name another. See `lastDataNodeOf`. */
function newLocationOf(
  service: string,
  { good, movedTo }: ServiceBackupRecord,
  { node, stopped }: RestoreOperation,
): Pick<ServiceBackupRecord, 'movedTo'> {
  return stopped[service]?.next === node && (movedTo ?? good?.node ?? node) !== node ? { movedTo: node } : {};
}
