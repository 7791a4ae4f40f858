import type { CronTimes } from '../../../model/cluster-spec/cron.ts';
import { isoTime } from '../../../model/iso-time.ts';
import type { JobRecord } from '../../../model/jobs/job.ts';
import type { Schedule } from '../../../model/jobs/schedule.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { countBetween } from '../schedules/times.ts';

/** A run that is delayed by more than this is skipped, so that a nightly job does not run at noon. */
const STARTING_DEADLINE_MS = 3_600_000;
/** A started run with no visible task after this long is considered lost. */
const LOST_RUN_TIMEOUT_MS = 60_000;
/** How long the tasks started by another scheduler may take to appear. */
const EXTERNAL_START_TIMEOUT_MS = 30_000;
/** Tolerated clock skew within a cluster. */
const SKEW_MS = 2_000;

/** A scheduled service. All times are in ms since the epoch. */
export interface ScheduledJob {
  readonly service: ServiceView;
  readonly schedule: Schedule;
  readonly times: CronTimes;
  readonly now: number;
  /** When an operator last requested a retry, or 0. */
  readonly retryRequestedAt: number;
}

/**
 * Returns the job's next persisted state: the progress of its run, and whether to start another. A run starts when the
 * schedule is due, or when an operator requests a retry after a failed or missed run.
 */
export function nextJobRecord(previous: JobRecord, job: ScheduledJob): JobRecord {
  const record = scheduleNextRun(updateCurrentRun(previous, job), job);
  const isRetryRequested = job.retryRequestedAt > Math.max(record.last?.endedAt ?? 0, record.missed?.due ?? 0);
  if (isBusy(record, job.service) || !needsRerun(record) || !isRetryRequested) return record;
  return { ...record, run: { due: job.retryRequestedAt, at: job.now } };
}

/** Whether a run is in progress, regardless of who started it. Another start would interrupt it. */
const isBusy = ({ run }: JobRecord, { deployment }: ServiceView): boolean =>
  run !== undefined || (deployment?.run?.open ?? 0) > 0;

/** Whether the last run failed, or none has finished since a run was missed for a reason other than overlap. */
export const needsRerun = ({ last, missed }: JobRecord): boolean =>
  last?.why !== undefined || (missed !== undefined && missed.why !== 'busy' && missed.due > (last?.due ?? 0));

/** Whether the swarm has confirmed that this run started. It is then never started again. */
export const hasRunStarted = ({ run }: JobRecord, { labels }: ServiceView): boolean =>
  run !== undefined && (run.hasBegun === true || labels[LABEL.run] === isoTime(run.due));

/**
 * Updates the record with what the swarm shows about the current run: it has started, has ended, or missed its starting
 * deadline. A failed run is reopened if Docker has restarted its task.
 */
function updateCurrentRun(record: JobRecord, { service, now }: ScheduledJob): JobRecord {
  const { run, last, ...rest } = record;
  const observedRun = service.deployment?.run;
  if (!run) {
    // When nodes get new registry credentials, they restart a task that lacked its image.
    const isRestarted =
      last?.why !== undefined && service.labels[LABEL.run] === isoTime(last.due) && observedRun && !observedRun.why;
    return isRestarted ? { ...rest, run: { due: last.due, at: now, hasBegun: true } } : record;
  }
  const withoutRun = { ...rest, ...(last && { last }) };
  if (!hasRunStarted(record, service))
    return now - run.at > STARTING_DEADLINE_MS
      ? { ...withoutRun, missed: { count: 1, due: run.due, why: 'refused' } }
      : record;
  const result = runResultOf(service, now - run.at);
  if (result === null) return run.hasBegun ? record : { ...record, run: { ...run, hasBegun: true } };
  const { endedAt, why } = result;
  return { ...rest, last: { due: run.due, endedAt: Math.min(endedAt ?? now, now), ...(why && { why }) } };
}

/**
 * When and how the service's run ended. Null while it is in progress. A run that shows no tasks for too long counts as
 * failed.
 */
function runResultOf({ deployment, replicas }: ServiceView, elapsedMs: number) {
  const { run } = deployment ?? {};
  if (!run)
    return elapsedMs > LOST_RUN_TIMEOUT_MS ? { endedAt: null, why: 'the swarm lists no tasks for this run' } : null;
  return run.open > 0 || run.ended < (replicas ?? 1) ? null : run;
}

/**
 * Whether another scheduler seems to be starting the job right now. Every start recreates the tasks. With several
 * tasks, swarm-cronjob stops the old ones first.
 */
const isStarting = ({ deployment, replicas, labels }: ServiceView): boolean =>
  deployment?.run === undefined && (replicas !== 0 || labels['swarm.cronjob.scaledown'] === 'true');

/**
 * Handles the most recent scheduled time, once: records a run for it, records it as missed, or notes that another
 * scheduler has started it. A run is missed if the previous one is still in progress and may not be replaced, or if it
 * is over an hour late. The record's `until` is the time up to which the schedule has been handled.
 */
function scheduleNextRun(previous: JobRecord, { service, schedule, times, now }: ScheduledJob): JobRecord {
  // Discard a timestamp that was written by a clock far ahead.
  const record = previous.until - now > STARTING_DEADLINE_MS ? { ...previous, until: now } : previous;
  const due = times.last(now);
  if (due === null || due <= record.until) return record;
  if (schedule.isCronjobs && !record.run && isStarting(service) && now - due < EXTERNAL_START_TIMEOUT_MS) return record;
  const { missed, byOthers: _, ...decided } = { ...record, until: due };
  const createdAt = service.deployment?.run?.madeAt ?? 0;
  if (schedule.isCronjobs && createdAt >= due - SKEW_MS)
    return record.run ? { ...record, until: due } : { ...decided, byOthers: true };
  // A pending run covers both scheduled times.
  if (record.run && !hasRunStarted(record, service)) return { ...record, until: due };
  const dueCount = countBetween(times, record.until, due);
  if (isBusy(record, service) && !schedule.replaces) {
    const previouslyMissed = missed?.why === 'busy' ? missed.count : 0;
    return { ...decided, missed: { count: dueCount + previouslyMissed, due, why: 'busy' } };
  }
  if (now - due > STARTING_DEADLINE_MS) return { ...decided, missed: { count: dueCount, due, why: 'away' } };
  const previousDue = dueCount > 1 ? times.last(due - 1) : null;
  return {
    ...decided,
    run: { due, at: now },
    ...(previousDue !== null && { missed: { count: dueCount - 1, due: previousDue, why: 'away' } }),
  };
}
