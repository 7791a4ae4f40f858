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
export interface Job {
  readonly service: ServiceView;
  readonly schedule: Schedule;
  readonly times: CronTimes;
  readonly now: number;
  /** When an operator last requested a retry, or 0. */
  readonly askedAt: number;
}

/** Returns the job's next persisted state: the progress of its run, and whether to start another. */
export function nextJobNote(before: JobRecord, job: Job): JobRecord {
  const note = scheduleNextRun(updateCurrentRun(before, job), job);
  const isAsked = job.askedAt > Math.max(note.last?.endedAt ?? 0, note.missed?.due ?? 0);
  if (isBusy(note, job.service) || !needsRerun(note) || !isAsked) return note;
  return { ...note, run: { due: job.askedAt, at: job.now } };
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

function updateCurrentRun(note: JobRecord, { service, now }: Job): JobRecord {
  const { run, last, ...rest } = note;
  const seen = service.deployment?.run;
  if (!run) {
    // When nodes get new registry credentials, they restart a task that lacked its image.
    const isAgain = last?.why !== undefined && service.labels[LABEL.run] === isoTime(last.due) && seen && !seen.why;
    return isAgain ? { ...rest, run: { due: last.due, at: now, hasBegun: true } } : note;
  }
  const before = { ...rest, ...(last && { last }) };
  if (!hasRunStarted(note, service))
    return now - run.at > STARTING_DEADLINE_MS
      ? { ...before, missed: { count: 1, due: run.due, why: 'refused' } }
      : note;
  const end = runResultOf(service, now - run.at);
  if (end === null) return run.hasBegun ? note : { ...note, run: { ...run, hasBegun: true } };
  const { endedAt, why } = end;
  return { ...rest, last: { due: run.due, endedAt: Math.min(endedAt ?? now, now), ...(why && { why }) } };
}

/** Null while the run is in progress. */
function runResultOf({ deployment, replicas }: ServiceView, lastedMs: number) {
  const { run } = deployment ?? {};
  if (!run)
    return lastedMs > LOST_RUN_TIMEOUT_MS ? { endedAt: null, why: 'the swarm lists no tasks for this run' } : null;
  return run.open > 0 || run.ended < (replicas ?? 1) ? null : run;
}

/** Every start recreates the tasks. With several tasks, swarm-cronjob stops the old ones first. */
const isStarting = ({ deployment, replicas, labels }: ServiceView): boolean =>
  deployment?.run === undefined && (replicas !== 0 || labels['swarm.cronjob.scaledown'] === 'true');

function scheduleNextRun(before: JobRecord, { service, schedule, times, now }: Job): JobRecord {
  // Discard a timestamp that was written by a clock far ahead.
  const note = before.until - now > STARTING_DEADLINE_MS ? { ...before, until: now } : before;
  const due = times.last(now);
  if (due === null || due <= note.until) return note;
  if (schedule.isCronjobs && !note.run && isStarting(service) && now - due < EXTERNAL_START_TIMEOUT_MS) return note;
  const { missed, byOthers: _, ...decided } = { ...note, until: due };
  const madeAt = service.deployment?.run?.madeAt ?? 0;
  if (schedule.isCronjobs && madeAt >= due - SKEW_MS)
    return note.run ? { ...note, until: due } : { ...decided, byOthers: true };
  // A pending run covers both scheduled times.
  if (note.run && !hasRunStarted(note, service)) return { ...note, until: due };
  const count = countBetween(times, note.until, due);
  if (isBusy(note, service) && !schedule.replaces) {
    const more = missed?.why === 'busy' ? missed.count : 0;
    return { ...decided, missed: { count: count + more, due, why: 'busy' } };
  }
  if (now - due > STARTING_DEADLINE_MS) return { ...decided, missed: { count, due, why: 'away' } };
  const earlier = count > 1 ? times.last(due - 1) : null;
  return {
    ...decided,
    run: { due, at: now },
    ...(earlier !== null && { missed: { count: count - 1, due: earlier, why: 'away' } }),
  };
}
