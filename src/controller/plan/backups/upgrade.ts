import type { BackupsRecord, ServiceBackupRecord } from '../../../model/data/backups.ts';
import type { Operation } from '../../../model/data/operation.ts';
import type { RecordedWork } from '../../../model/data/recorded-work.ts';
import { sourcesOf } from '../../../model/data/sources.ts';
import { digestOf } from '../../../model/swarm/spec-fields.ts';
import type { LiveSituation } from '../situation.ts';
import { serviceNamed } from './transition.ts';

/** Migrates what skep 0.6 recorded, and what was recorded about an earlier swarm or repository. */

/**
 * Adapts a service's record entry to the swarm with the ID `swarm`, so that skep prunes only that swarm's snapshots. An
 * entry of another swarm loses its lists of snapshots that may be pruned. An entry of skep 0.6, which tagged no
 * snapshots with a swarm, gets its own ones listed in `untagged`.
 */
export function entryForSwarm(entry: ServiceBackupRecord, swarm: string): ServiceBackupRecord {
  if (entry.swarm === swarm) return entry;
  // 0.6 may have marked the backups of a lost swarm as expired, and its own are those of a lost swarm after a recovery.
  const { expired, untagged, ...rest } = entry;
  if (entry.swarm !== undefined) return { ...rest, swarm };
  // 0.6 listed every snapshot in the repository. Those from before this entry existed came from another swarm.
  const ownIds = (entry.kept ?? []).filter(({ at }) => at >= entry.since).map(({ id }) => id);
  const scheduledAt = entry.good || entry.shrunk ? entry.triedAt : undefined;
  return {
    ...rest,
    swarm,
    ...(ownIds.length > 0 && { untagged: ownIds }),
    ...(scheduledAt !== undefined && { scheduledAt }),
  };
}

/**
 * The record entry of a service, for the declared repository. State that belongs to another repository is dropped.
 * `notRestored` stays: the address may be mistyped, and changing it does not accept the new data.
 */
export function entryForRepository(entry: ServiceBackupRecord, address: string, now: number): ServiceBackupRecord {
  const repository = digestOf(address);
  if ((entry.repository ?? repository) === repository) return { ...entry, repository };
  const { good, kept, shrunk, expired, failed, proof, unproved, triedAt, scheduledAt, swappedIn, ...rest } = entry;
  return { ...rest, repository, since: now };
}

/**
 * Converts work that skep 0.6 recorded, which has no operation, into an operation that completes it. Only a restore or
 * undo that may be changing live data continues. Other work is abandoned, and a service that it stopped is started
 * again.
 */
export function adoptWork(
  work: RecordedWork,
  entries: BackupsRecord['services'],
  situation: LiveSituation,
): Pick<BackupsRecord, 'operation' | 'work'> {
  const { service, machine, act, still, isOver } = work;
  const node =
    situation.nodes.find((candidate) => candidate.machine.id === machine)?.member?.hostname ?? still?.home ?? machine;
  const common = { service, machine, node, startedAt: work.at, since: situation.now };
  const restored = entries[service]?.restored;
  const isChangingData = (act.kind === 'restore' && !('isAhead' in act)) || act.kind === 'undo';
  if (isChangingData && restored && !isOver) {
    const liveService = serviceNamed(service, situation.swarm);
    const isSwapping = !still || still.version !== undefined;
    const operation: Operation = {
      ...common,
      kind: 'restore',
      phase: isSwapping ? 'swap' : 'stop',
      request: { id: work.id, kind: act.kind === 'undo' ? 'Undo' : 'Restore', at: restored.asked },
      from: restored.from,
      mark: restored.mark,
      sources: liveService ? sourcesOf(liveService) : [],
      swap: act,
      failures: 0,
      stopped: still ? { [service]: { replicas: still.replicas, home: still.home, next: node } } : {},
      data: 'old',
    };
    return { operation, ...(isSwapping && { work }) };
  }
  if (still?.since === undefined) return { operation: { ...common, kind: 'verify', phase: 'finish' } };
  const stopped = { node: still.home, replicas: still.replicas, stoppedAt: still.since };
  return { operation: { ...common, ...stopped, kind: 'backup', phase: 'start', isScheduled: false, act } };
}

/**
 * Ends one restore that skep 0.6 accepted and that no operation continues, and records it as failed unless it has a
 * result already. Returns the same object if there is none.
 */
export function endAbandonedRestores(backups: BackupsRecord, now: number): BackupsRecord {
  const abandoned = Object.entries(backups.services).find(
    ([, { restored }]) => restored && restored.endedAt === undefined,
  );
  const [service, entry] = abandoned ?? [];
  if (service === undefined || !entry?.restored) return backups;
  const { asked, undoes } = entry.restored;
  const { results = [] } = backups;
  const services = { ...backups.services, [service]: { ...entry, restored: { ...entry.restored, endedAt: now } } };
  if (results.some((result) => result.service === service && result.at === asked)) return { ...backups, services };
  const request = { id: `${asked}-${service}`, kind: undoes === undefined ? 'Restore' : 'Undo', at: asked } as const;
  const message = `skep was upgraded before the restore of ${service} replaced any data. Request it again`;
  return {
    ...backups,
    services,
    results: [...results, { ...request, service, endedAt: now, hasSucceeded: false, message }],
  };
}
