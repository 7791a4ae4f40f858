import type { Starts } from '../../../model/cluster-spec/cron.ts';
import { isoTime } from '../../../model/iso-time.ts';
import type { JobNote } from '../../../model/jobs/job.ts';
import type { Schedule } from '../../../model/jobs/schedule.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { countBetween } from './times.ts';

/** A run that could not begin for longer than this is left out. Our choice: who plans for the night does not want it at noon. */
const LATE_MS = 3_600_000;
/** A run that has begun, and of which no task is seen for so long, left no trace. */
const TRACELESS_MS = 60_000;
/** So long it may take until the tasks are there that something else has started. */
const STARTING_MS = 30_000;
/** How far the clocks of a cluster may differ. Our choice. */
const SKEW_MS = 2_000;

/** A service that runs at set times. All times are in ms since the epoch. */
export interface Job {
  readonly service: ServiceView;
  readonly schedule: Schedule;
  readonly times: Starts;
  readonly now: number;
  /** When a person last asked to try again. 0: never. */
  readonly askedAt: number;
}

/** What the record is to say of a job: how its run fares, and whether another one is to begin. */
export function noteAfter(before: JobNote, job: Job): JobNote {
  const note = nextIn(endIn(before, job), job);
  const isAsked = job.askedAt > Math.max(note.last?.endedAt ?? 0, note.missed?.due ?? 0);
  if (isBusy(note, job.service) || !isOwed(note) || !isAsked) return note;
  return { ...note, run: { due: job.askedAt, at: job.now } };
}

/** Whether a run goes on, whoever began it. Another start would end it half way. */
const isBusy = ({ run }: JobNote, { deployment }: ServiceView): boolean =>
  run !== undefined || (deployment?.run?.open ?? 0) > 0;

/** Whether the last run failed, or none has ended since one was left out that did not have to be. */
export const isOwed = ({ last, missed }: JobNote): boolean =>
  last?.why !== undefined || (missed !== undefined && missed.why !== 'busy' && missed.due > (last?.due ?? 0));

/** Whether the swarm said of this run that it has begun. Then it is never begun again. */
export const hasBegun = ({ run }: JobNote, { labels }: ServiceView): boolean =>
  run !== undefined && (run.hasBegun === true || labels[LABEL.run] === isoTime(run.due));

function endIn(note: JobNote, { service, now }: Job): JobNote {
  const { run, last, ...rest } = note;
  const seen = service.deployment?.run;
  if (!run) {
    // Nodes that get another login for the registry start a task again that had no image.
    const isAgain = last?.why !== undefined && service.labels[LABEL.run] === isoTime(last.due) && seen && !seen.why;
    return isAgain ? { ...rest, run: { due: last.due, at: now, hasBegun: true } } : note;
  }
  const before = { ...rest, ...(last && { last }) };
  if (!hasBegun(note, service))
    return now - run.at > LATE_MS ? { ...before, missed: { count: 1, due: run.due, why: 'refused' } } : note;
  const end = endOf(service, now - run.at);
  if (end === null) return run.hasBegun ? note : { ...note, run: { ...run, hasBegun: true } };
  const { endedAt, why } = end;
  return { ...rest, last: { due: run.due, endedAt: Math.min(endedAt ?? now, now), ...(why && { why }) } };
}

/** Null: it goes on. */
function endOf({ deployment, replicas }: ServiceView, lastedMs: number) {
  const { run } = deployment ?? {};
  if (!run) return lastedMs > TRACELESS_MS ? { endedAt: null, why: 'the swarm has no trace of its tasks' } : null;
  return run.open > 0 || run.ended < (replicas ?? 1) ? null : run;
}

/** Each start makes its tasks anew. swarm-cronjob ends the old ones first when there are several. */
const isStarting = ({ deployment, replicas, labels }: ServiceView): boolean =>
  deployment?.run === undefined && (replicas !== 0 || labels['swarm.cronjob.scaledown'] === 'true');

function nextIn(before: JobNote, { service, schedule, times, now }: Job): JobNote {
  // Else the clock was far ahead when that was noted.
  const note = before.until - now > LATE_MS ? { ...before, until: now } : before;
  const due = times.last(now);
  if (due === null || due <= note.until) return note;
  if (schedule.isCronjobs && !note.run && isStarting(service) && now - due < STARTING_MS) return note;
  const { missed, byOthers: _, ...decided } = { ...note, until: due };
  const madeAt = service.deployment?.run?.madeAt ?? 0;
  if (schedule.isCronjobs && madeAt >= due - SKEW_MS)
    return note.run ? { ...note, until: due } : { ...decided, byOthers: true };
  // What is still to begin does for both.
  if (note.run && !hasBegun(note, service)) return { ...note, until: due };
  const count = countBetween(times, note.until, due);
  if (isBusy(note, service) && !schedule.replaces) {
    const more = missed?.why === 'busy' ? missed.count : 0;
    return { ...decided, missed: { count: count + more, due, why: 'busy' } };
  }
  if (now - due > LATE_MS) return { ...decided, missed: { count, due, why: 'away' } };
  const earlier = count > 1 ? times.last(due - 1) : null;
  return {
    ...decided,
    run: { due, at: now },
    ...(earlier !== null && { missed: { count: count - 1, due: earlier, why: 'away' } }),
  };
}
