import { SKEP } from '../../../model/commands.ts';
import { formatUtcTime } from '../../../model/iso-time.ts';
import type { JobRecord, JobState } from '../../../model/jobs/job.ts';
import { MAX_COUNTED_RUNS } from '../schedules/times.ts';
import { type Job, needsRerun } from './note.ts';

const MISSED_REASONS: Readonly<Record<string, string>> = {
  away: 'skep was down, or the swarm was unreachable',
  busy: 'the previous run was still in progress',
  refused: 'the swarm did not start the run',
};

/**
 * The user-facing state of a job. Messages contain no time that changes between reconciliations.
 * @param note null if swarm-cronjob starts the job
 */
export function stateOf(note: JobRecord | null, { service, schedule, times, now }: Job): JobState {
  const { name: of, deployment } = service;
  const common = { service: of, schedule: schedule.text, next: times.next(now) };
  const { run: seen } = deployment ?? {};
  if (note === null || (note.byOthers && !note.run)) {
    const isOver = seen !== undefined && seen.open === 0 && seen.endedAt !== null;
    const last = isOver ? { due: seen.madeAt, endedAt: seen.endedAt ?? seen.madeAt } : null;
    const state = isOver ? (seen.why ? 'Failed' : 'Done') : seen ? 'Running' : 'Waiting';
    const who = `${note === null ? 'swarm-cronjob' : 'an external scheduler'} starts it`;
    return { ...common, last, state, because: seen?.why ?? who };
  }
  const { run, missed } = note;
  const last = note.last ? { due: note.last.due, endedAt: note.last.endedAt } : null;
  const again = `${SKEP.retry('NAME')} runs it now`;
  const left = missed
    ? `${countOf(missed.count)} skipped, most recently at ${formatUtcTime(missed.due)}: ${MISSED_REASONS[missed.why] ?? missed.why}`
    : '';
  if (run) return { ...common, last, state: 'Running', because: left };
  if (note.last?.why !== undefined) return { ...common, last, state: 'Failed', because: `${note.last.why}; ${again}` };
  if (needsRerun(note)) return { ...common, last, state: 'Missed', because: `${left}; ${again}`, skipped: left };
  const ours = schedule.isCronjobs ? 'skep starts it, because no swarm-cronjob runs in this swarm' : '';
  return {
    ...common,
    last,
    state: last ? 'Done' : 'Waiting',
    because: [left, ours].filter((text) => text !== '').join('; '),
  };
}

const countOf = (count: number): string =>
  count === 1 ? 'a run was' : `${count < MAX_COUNTED_RUNS ? count : `${count} or more`} runs were`;
