import { isoTime } from '../../../model/iso-time.ts';
import type { JobRecord, JobState } from '../../../model/jobs/job.ts';
import { isScheduled, scheduleOf } from '../../../model/jobs/schedule.ts';
import { STACK_LABEL } from '../../../model/stack.ts';
import type { Step } from '../../../model/step.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { cachedStartTimes } from '../schedules/times.ts';
import { cronjobService, nextCronjobRun } from '../schedules/who-starts.ts';
import { isLive, type LiveSituation, type Situation } from '../situation.ts';
import type { StacksPlan } from '../stacks/stacks.ts';
import { askedAt } from '../stacks/verdict.ts';
import { hasRunStarted, type Job, nextJobNote } from './note.ts';
import { stateOf } from './state.ts';

/** The steps and states of scheduled jobs. */
export interface JobsPlan {
  readonly steps: readonly Step[];
  /** The state to persist, by service. */
  readonly notes: Readonly<Record<string, JobRecord>>;
  readonly states: readonly JobState[];
  /** Delay until the next reconciliation. Null if nothing will be due. */
  readonly lookAgainMs: number | null;
}

/**
 * swarm-cronjob may run outside the swarm, as a host process that skep cannot see. skep therefore starts its jobs this
 * much later, and only if nothing else has.
 */
const CRONJOB_GRACE_MS = 10_000;
/**
 * For this long after the nodes get new registry credentials, Docker may itself restart runs that lacked their image.
 */
const LOGIN_GRACE_MS = 10_000;
/** Polling interval while another scheduler appears to be starting a job. */
const EXTERNAL_START_RECHECK_MS = 1_000;
/** Requeue delay after a run is persisted. */
const REQUEUE_MS = 50;
/** The end of a run produces no hint. Polling detects it late by at most a tenth of its duration. */
const RECHECK_MS = { atFirst: 500, atLast: 30_000 } as const;
/** Timers cannot wait longer than 24 days. */
const MAX_RECHECK_MS = 3_600_000;

/**
 * Each run is persisted before it starts, and a service label records that it has started. A crash, a lost response or
 * a second controller therefore never starts a run twice. Returns null if the swarm is unreachable, and in forecasts.
 * @param stacks a job waits until its stack's deployment has finished
 */
export function planJobs(
  at: Situation,
  { steps: deployments, notes: deployed }: Pick<StacksPlan, 'steps' | 'notes'>,
): JobsPlan | null {
  if (!isLive(at) || at.facts.isForecast) return null;
  const scheduler = cronjobService(at.swarm);
  const isBusy = (stack: string | undefined): boolean =>
    deployments.some((step) => step.stack === stack) || at.stacks.some(({ name, doing }) => name === stack && doing);
  const notes: Record<string, JobRecord> = {};
  const states: JobState[] = [];
  const steps: Step[] = [];
  const lookAgain: number[] = [];
  for (const service of jobsIn(at)) {
    const { loginAt = 0 } = deployed[service.labels[STACK_LABEL] ?? ''] ?? {};
    const isRenewed = at.now - loginAt < LOGIN_GRACE_MS;
    if (isRenewed) lookAgain.push(LOGIN_GRACE_MS);
    const job = jobOf(service, at, isRenewed ? 0 : askedAt(at));
    if (!job) continue;
    if (job.schedule.isCronjobs && scheduler) {
      states.push({ ...stateOf(null, job), next: nextCronjobRun(job.schedule, scheduler, job.now) });
      continue;
    }
    const { schedule, times, now } = job;
    const text = [schedule.text, schedule.timeZone ?? at.desired.spec.spec.maintenance.timeZone].join(' ');
    const known = at.record.jobs?.[service.name] ?? { schedule: text, until: now };
    const note = nextJobNote(known.schedule === text ? known : { ...known, schedule: text, until: now }, job);
    notes[service.name] = note;
    states.push(stateOf(note, job));
    const next = times.next(now);
    if (next !== null) lookAgain.push(next - now);
    if ((times.last(now) ?? 0) > note.until) lookAgain.push(EXTERNAL_START_RECHECK_MS);
    const { run } = note;
    if (!run) continue;
    const isToBegin = !hasRunStarted(note, service) && !isBusy(service.labels[STACK_LABEL]);
    lookAgain.push(
      isToBegin ? REQUEUE_MS : Math.min(Math.max((now - run.at) / 10, RECHECK_MS.atFirst), RECHECK_MS.atLast),
    );
    // Start the run only once it is persisted.
    if (!isToBegin || known.run?.due !== run.due) continue;
    const { id, name, version } = service;
    const why = `a scheduled run is due: ${schedule.text}`;
    const { replicas } = schedule;
    steps.push({ kind: 'run-job', service: id, name, version, due: isoTime(run.due), replicas, why });
  }
  const soonest = Math.min(...lookAgain, MAX_RECHECK_MS);
  return { steps, notes, states, lookAgainMs: lookAgain.length > 0 ? soonest : null };
}

/**
 * The scheduled services of stacks that skep deployed, except those removed from the compose files. While the files are
 * invalid, all jobs keep running.
 */
const jobsIn = ({ swarm, stacks }: LiveSituation): readonly ServiceView[] =>
  swarm.services.filter(({ name, labels }) => {
    const { desired = null } = stacks.find((stack) => stack.name === labels[STACK_LABEL]) ?? {};
    const isDeclared = desired !== null && (!desired.ok || desired.value.services.some((one) => one.name === name));
    return isDeclared && isScheduled(labels) && labels[LABEL.deployed] !== undefined;
  });

/** Null if the schedule cannot be parsed. */
function jobOf(service: ServiceView, at: LiveSituation, askedAt: number): Job | null {
  const schedule = scheduleOf(service.labels);
  if (schedule === null) return null;
  const times = cachedStartTimes(schedule, at.desired.spec.spec.maintenance.timeZone);
  return { service, schedule, times, now: at.now - (schedule.isCronjobs ? CRONJOB_GRACE_MS : 0), askedAt };
}
