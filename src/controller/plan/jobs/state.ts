import { SKEP } from '../../../model/commands.ts';
import { commandStep, diagnosed, storedDiagnosis } from '../../../model/diagnosis.ts';
import { formatUtcTime } from '../../../model/iso-time.ts';
import type { JobRecord, JobState } from '../../../model/jobs/job.ts';
import { MAX_COUNTED_RUNS } from '../schedules/times.ts';
import { needsRerun, type ScheduledJob } from './job-state.ts';

const MISSED_REASONS: Readonly<Record<string, string>> = {
  away: 'skep was down, or the swarm was unreachable',
  busy: 'the previous run was still in progress',
  refused: 'the swarm did not start the run',
};

/**
 * The user-facing state of a job. Messages contain no time that changes between reconciliations.
 * @param record null if swarm-cronjob starts the job
 */
export function stateOf(
  cluster: string,
  record: JobRecord | null,
  { service, schedule, times, now }: ScheduledJob,
): JobState {
  const { name: serviceName, deployment } = service;
  const common = { service: serviceName, schedule: schedule.text, next: times.next(now) };
  const { run: observedRun } = deployment ?? {};
  if (record === null || (record.byOthers && !record.run)) {
    const hasFinished = observedRun !== undefined && observedRun.open === 0 && observedRun.endedAt !== null;
    const last = hasFinished ? { due: observedRun.madeAt, endedAt: observedRun.endedAt ?? observedRun.madeAt } : null;
    const state = hasFinished ? (observedRun.why ? 'Failed' : 'Done') : observedRun ? 'Running' : 'Waiting';
    const startedBy = `${record === null ? 'swarm-cronjob' : 'an external scheduler'} starts it`;
    return { ...common, last, state, because: observedRun?.why ?? startedBy };
  }
  const { run, missed } = record;
  const last = record.last ? { due: record.last.due, endedAt: record.last.endedAt } : null;
  const withRetry = (cause: string) =>
    storedDiagnosis(diagnosed(cause, commandStep('', SKEP.retry(cluster, `job/${serviceName}`), ' runs it now')));
  const skippedText = missed
    ? `${describeRunCount(missed.count)} skipped, most recently at ${formatUtcTime(missed.due)}: ${MISSED_REASONS[missed.why] ?? missed.why}`
    : '';
  if (run) return { ...common, last, state: 'Running', because: skippedText };
  if (record.last?.why !== undefined) return { ...common, last, state: 'Failed', ...withRetry(record.last.why) };
  if (needsRerun(record)) return { ...common, last, state: 'Missed', ...withRetry(skippedText), skipped: skippedText };
  const startedBySkep = schedule.isCronjobs ? 'skep starts it, because no swarm-cronjob runs in this swarm' : '';
  return {
    ...common,
    last,
    state: last ? 'Done' : 'Waiting',
    because: [skippedText, startedBySkep].filter((text) => text !== '').join('; '),
  };
}

const describeRunCount = (count: number): string =>
  count === 1 ? 'a run was' : `${count < MAX_COUNTED_RUNS ? count : `${count} or more`} runs were`;
