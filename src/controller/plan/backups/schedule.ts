import type { BackupsSpec } from '../../../model/cluster-spec/backups-schema.ts';
import { startsOf } from '../../../model/cluster-spec/cron.ts';
import { DURATION_PATTERN, durationMs } from '../../../model/cluster-spec/duration.ts';
import type { ServiceBackupRecord } from '../../../model/data/backups.ts';
import { hasFailedAside, type Move, servicesInMove } from '../../../model/data/move.ts';
import type { RecordedAction } from '../../../model/data/recorded-work.ts';
import { copiesOfSources } from '../../../model/data/volumes.ts';
import { isDestroyed } from '../../../model/problems/lost-data-node.ts';
import { STACK_LABEL } from '../../../model/stack.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import type { LiveSituation } from '../situation.ts';
import { startBackup } from './backup.ts';
import { runningNode } from './data-nodes.ts';
import { backupMethodOf, reasonCannotStop } from './method.ts';
import { planRemovals } from './retention.ts';
import type { Transition } from './transition.ts';

/** When backups, pruning and restore tests are due. */

const MINUTE_MS = 60_000;
/** The image of a new database may still be running its init scripts. */
const FIRST_BACKUP_DELAY_MS = 2 * MINUTE_MS;
/** A backup follows each restore and move, once the server has had time to start. Also the first pause if that backup fails. */
const AFTER_RESTORE_MS = 30_000;
/** The pause after a failure doubles up to the maximum. */
const BACKOFF_MS = { first: 10 * MINUTE_MS, max: 360 * MINUTE_MS };
const MIN_INTERVAL_MS = 5 * MINUTE_MS;
/** Frequent backups take at most a tenth of the time. */
const INTERVAL_PER_DURATION = 10;
/** With `skep.backup.every`, backups are overdue after this many intervals, and never sooner than the minimum. */
const OVERDUE = { intervals: 3, minMs: 30 * MINUTE_MS };
/** Lets the weekly test follow the nightly backup, although that ends at a slightly different time each week. */
const TEST_SLACK_MS = 720 * MINUTE_MS;

/** The two most recent times of `spec.backups.at`, and the next one. */
interface Schedule {
  readonly previous: number | null;
  readonly last: number | null;
  readonly next: number | null;
}

/** Evaluating a cron expression takes milliseconds, and the result holds until its next time. */
const schedules = new Map<string, Schedule>();

/** The scheduled backup times around now, in the time zone of `spec.maintenance`. */
function scheduleOf({ at }: BackupsSpec, { desired, now }: LiveSituation): Schedule {
  const { timeZone } = desired.spec.spec.maintenance;
  const key = `${timeZone} ${at}`;
  const cached = schedules.get(key);
  if (cached && (cached.last ?? now + 1) <= now && now < (cached.next ?? 0)) return cached;
  const starts = startsOf(at, timeZone);
  const last = starts.last(now);
  const schedule = { previous: last === null ? null : starts.last(last - MINUTE_MS), last, next: starts.next(now) };
  schedules.set(key, schedule);
  return schedule;
}

/** The label `skep.backup.every` in ms. Null if it is missing, invalid, or set on a service that stops for its backups. */
export function declaredInterval(service: ServiceView): number | null {
  const label = service.labels[LABEL.backupEvery] ?? '';
  return DURATION_PATTERN.test(label) && backupMethodOf(service)?.mode !== 'stop' ? durationMs(label) : null;
}

/**
 * The time between additional backups, in ms: the declared interval, raised if it is too short for the duration of a
 * backup. Null if there are none.
 */
export function intervalOf(service: ServiceView, { tookMs = 0 }: ServiceBackupRecord): number | null {
  const declared = declaredInterval(service);
  const needed = Math.round((tookMs * INTERVAL_PER_DURATION) / MINUTE_MS) * MINUTE_MS;
  return declared === null ? null : Math.max(declared, MIN_INTERVAL_MS, needed);
}

/**
 * Whether any running database is still within the delay before its first dump. The first backups of files wait for it,
 * so that they have every upload that the dump refers to.
 */
const awaitsFirstDump = (entries: Readonly<Record<string, ServiceBackupRecord>>, situation: LiveSituation): boolean =>
  situation.swarm.services.some((service) => {
    const entry = entries[service.name];
    if (!entry || entry.scheduledAt !== undefined || (backupMethodOf(service)?.way ?? 'files') === 'files')
      return false;
    return situation.now < entry.since + FIRST_BACKUP_DELAY_MS && runningNode(service, entry, situation) !== null;
  });

/**
 * Whether the files of this service wait for a dump of their stack that is due, or about to be after a restore. Each
 * database delays them once, so frequent or failing dumps cannot starve them.
 */
function awaitsDueDump(
  files: ServiceView,
  entries: Readonly<Record<string, ServiceBackupRecord>>,
  lastScheduledAt: number,
  situation: LiveSituation,
): boolean {
  const own = entries[files.name];
  return situation.swarm.services.some((service) => {
    const entry = entries[service.name];
    if (!own || !entry || service.labels[STACK_LABEL] !== files.labels[STACK_LABEL]) return false;
    if ((backupMethodOf(service)?.way ?? 'files') === 'files' || !runningNode(service, entry, situation)) return false;
    const isDue = backupDueAt(service, entry, lastScheduledAt, situation) <= situation.now + AFTER_RESTORE_MS;
    return isDue && (entry.triedAt ?? 0) < backupDueAt(files, own, lastScheduledAt, situation);
  });
}

/**
 * Starts the routine operation that is most urgent: pruning, then backups, then restore tests. Null if none is due.
 * Dumps precede the copies of files, so that every uploaded file that a restored row refers to is in the
 * backup too.
 */
export function nextRoutine(
  entries: Readonly<Record<string, ServiceBackupRecord>>,
  declared: BackupsSpec,
  situation: LiveSituation,
): Transition | null {
  const { now, swarm } = situation;
  const lastScheduledAt = scheduleOf(declared, situation).last ?? 0;
  const candidates = swarm.services.flatMap((service) => {
    const entry = entries[service.name];
    const method = backupMethodOf(service);
    const dataNode = entry && runningNode(service, entry, situation);
    if (!entry || !method || !dataNode || (method.mode === 'stop' && reasonCannotStop(service, swarm) !== null))
      return [];
    const isDue = backupDueAt(service, entry, lastScheduledAt, situation) <= now;
    return { service, entry, method, dataNode, isDue, isScheduled: (entry.scheduledAt ?? -1) < lastScheduledAt };
  });
  const removalOf = planRemovals(
    Object.values(entries),
    candidates.some(({ isDue, isScheduled }) => isDue && isScheduled),
    now,
  );
  const due = candidates.flatMap(
    ({
      service,
      entry,
      method,
      dataNode,
      isDue,
      isScheduled,
    }): readonly { rank: number; triedAt?: number; transition: Transition }[] => {
      const run = (kind: 'prune' | 'verify', work: RecordedAction): Transition => ({
        next: { kind, phase: 'run', service: service.name, ...dataNode, startedAt: now, since: now },
        work,
      });
      const removal = removalOf(entry);
      // Expired snapshots go first, so that the day's prune frees their data too.
      if (removal) return [{ rank: entry.expired ? -1 : 0, transition: run('prune', removal) }];
      if (isDue) {
        const isDump = method.way !== 'files';
        if (!isDump && entry.scheduledAt === undefined && awaitsFirstDump(entries, situation)) return [];
        if (!isDump && awaitsDueDump(service, entries, lastScheduledAt, situation)) return [];
        const transition = startBackup({ service, method, dataNode, entry, isScheduled }, situation);
        return [{ rank: isDump && isScheduled ? 1 : 2, triedAt: entry.triedAt ?? 0, transition }];
      }
      if (!entry.good || !isTestDue(service, entry, declared, now)) return [];
      const test = run('verify', { kind: 'prove', way: entry.good.way ?? method.way, backup: entry.good.id });
      return [{ rank: 3, transition: test }];
    },
  );
  return due.sort((a, b) => a.rank - b.rank || (a.triedAt ?? 0) - (b.triedAt ?? 0))[0]?.transition ?? null;
}

/**
 * The time until the next backup is due, in ms, ignoring those that are due already. Null if no service is backed up,
 * or no later time is known.
 */
export function msUntilDue(
  entries: Readonly<Record<string, ServiceBackupRecord>>,
  declared: BackupsSpec,
  situation: LiveSituation,
): number | null {
  const { now, swarm } = situation;
  const schedule = scheduleOf(declared, situation);
  const times = swarm.services.flatMap((service) => {
    const entry = entries[service.name];
    return entry ? [backupDueAt(service, entry, schedule.last ?? 0, situation)] : [];
  });
  const next = Math.min(schedule.next ?? Number.POSITIVE_INFINITY, ...times.filter((time) => time > now));
  return Number.isFinite(next) && times.length > 0 ? next - now : null;
}

/**
 * When the service's next backup is due, if that is in the future and not at a time of `spec.backups.at`. Otherwise
 * undefined.
 */
export function extraBackupAt(
  service: ServiceView,
  entry: ServiceBackupRecord,
  declared: BackupsSpec,
  situation: LiveSituation,
): number | undefined {
  const dueAt = backupDueAt(service, entry, scheduleOf(declared, situation).last ?? 0, situation);
  return dueAt > situation.now && Number.isFinite(dueAt) ? dueAt : undefined;
}

/** Whether two scheduled times in a row, or three intervals, have passed without a good backup. */
export function isOverdue(
  service: ServiceView,
  entry: ServiceBackupRecord,
  declared: BackupsSpec,
  situation: LiveSituation,
): boolean {
  const lastGood = entry.good?.at ?? entry.since + FIRST_BACKUP_DELAY_MS;
  const interval = intervalOf(service, entry);
  if (interval !== null && situation.now - lastGood > Math.max(interval * OVERDUE.intervals, OVERDUE.minMs))
    return true;
  const { previous } = scheduleOf(declared, situation);
  return previous !== null && lastGood < previous;
}

/**
 * When the service's next backup is due: after a failure, after a restore or a move, for the first time, by the schedule or by
 * its interval. Infinity if none is due before the next scheduled time.
 * @param lastScheduledAt the most recent time of `spec.backups.at`
 */
function backupDueAt(
  service: ServiceView,
  entry: ServiceBackupRecord,
  lastScheduledAt: number,
  situation: LiveSituation,
): number {
  const { copies, record } = situation;
  const { since, triedAt = 0, scheduledAt, failed, shrunk, swappedAt, movedTo } = entry;
  const last = record.backups?.move;
  const isWithoutSource = last && servicesInMove(last).includes(service.name) && hasLostSource(last, situation);
  const move =
    movedTo === undefined
      ? undefined
      : (copiesOfSources(copies, service.localData).find((copy) => copy.unverified)?.unverified ??
        (isWithoutSource ? { at: last.since } : undefined));
  // The verification of a move waits for this backup. If its source has failed, the destination has the only copy.
  if (move && (triedAt < move.at || !(failed || shrunk))) return Math.max(move.at, triedAt) + AFTER_RESTORE_MS;
  const interval = intervalOf(service, entry) ?? Number.POSITIVE_INFINITY;
  const firstPauseMs = swappedAt === undefined && !move ? BACKOFF_MS.first : AFTER_RESTORE_MS;
  if (failed) return failed.at + Math.min(firstPauseMs * 2 ** (failed.count - 1), BACKOFF_MS.max, interval);
  if (swappedAt !== undefined && !shrunk) return swappedAt + AFTER_RESTORE_MS;
  if (scheduledAt === undefined) return since + FIRST_BACKUP_DELAY_MS;
  return scheduledAt < lastScheduledAt ? lastScheduledAt : triedAt + interval;
}

const hasLostSource = (move: Move, { infrastructure, record }: LiveSituation): boolean =>
  hasFailedAside(move) || (move.finalVersion !== undefined && isDestroyed(move.from, infrastructure, record.spec));

/**
 * Whether the service's last good backup is due for a restore test. Normally it is if it is newer than the last test,
 * and about `spec.backups.prove` has passed. After a failed test, it is due at `retryAt` or after the next backup, not
 * counting those of `skep.backup.every`. An empty or inherited backup is not tested, nor is any while the last attempt
 * has failed or shrunk, or no good backup has followed a restore.
 */
function isTestDue(service: ServiceView, entry: ServiceBackupRecord, { prove }: BackupsSpec, now: number): boolean {
  const { good, proof, unproved, shrunk, failed, scheduledAt = 0 } = entry;
  if (!good?.bytes || good.of || shrunk || failed || entry.swappedAt) return false;
  if (unproved?.retryAt !== undefined && unproved.retryAt <= now) return true;
  if (good.at <= Math.max(proof?.at ?? 0, unproved?.at ?? 0)) return false;
  if (unproved) return intervalOf(service, entry) === null || scheduledAt > unproved.at;
  return now - (proof?.at ?? 0) > durationMs(prove) - TEST_SLACK_MS;
}
