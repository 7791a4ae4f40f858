import { isoTime } from '../../../model/iso-time.ts';
import type { JobRecord, JobState } from '../../../model/jobs/job.ts';
import { isScheduled, scheduleOf } from '../../../model/jobs/schedule.ts';
import { retriedAt } from '../../../model/retry.ts';
import { STACK_LABEL } from '../../../model/stack.ts';
import type { Step } from '../../../model/step.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { mustJobWait } from '../data/jobs-on-data.ts';
import { cronjobService, nextCronjobRun } from '../schedules/job-takeover.ts';
import { cachedStartTimes } from '../schedules/times.ts';
import { isLive, type LiveSituation, type Situation } from '../situation.ts';
import type { StacksPlan } from '../stacks/stacks.ts';
import { hasRunStarted, nextJobRecord, type ScheduledJob } from './job-state.ts';
import { stateOf } from './state.ts';
import { withheldStateOf } from './withheld.ts';

/** The steps and states of scheduled jobs. */
export interface JobsPlan {
  readonly steps: readonly Step[];
  /** The state to persist, by service. */
  readonly records: Readonly<Record<string, JobRecord>>;
  readonly states: readonly JobState[];
  /** Delay until the next reconciliation. Null if nothing will be due. */
  readonly requeueAfterMs: number | null;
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
 * Starts the scheduled jobs that are due, and reports the state of each. Returns null if the swarm is unreachable, and
 * in forecasts. Each run is persisted before it starts, and a service label records that it has started, so a crash, a
 * lost response or a second controller never starts a run twice.
 * @param stacks a job waits until its stack's deployment has finished
 */
export function planJobs(
  situation: Situation,
  { steps: deployments, records: stackRecords }: Pick<StacksPlan, 'steps' | 'records'>,
): JobsPlan | null {
  if (!isLive(situation) || situation.facts.isForecast) return null;
  const scheduler = cronjobService(situation.swarm);
  const isStackDeploying = (stack: string | undefined): boolean =>
    deployments.some((step) => step.stack === stack) ||
    situation.stacks.some(({ name, inProgress }) => name === stack && inProgress);
  const records: Record<string, JobRecord> = {};
  const states: JobState[] = [];
  const steps: Step[] = [];
  const recheckDelays: number[] = [];
  for (const service of jobsIn(situation)) {
    const { loginAt = 0 } = stackRecords[service.labels[STACK_LABEL] ?? ''] ?? {};
    const hasNewCredentials = situation.now - loginAt < LOGIN_GRACE_MS;
    if (hasNewCredentials) recheckDelays.push(LOGIN_GRACE_MS);
    const job = jobOf(
      service,
      situation,
      hasNewCredentials ? 0 : retriedAt(situation.record.intents, `job/${service.name}`),
    );
    if (!job) continue;
    if (job.schedule.isCronjobs && scheduler) {
      states.push({
        ...stateOf(situation.record.cluster, null, job),
        next: nextCronjobRun(job.schedule, scheduler, job.now),
      });
      continue;
    }
    const { schedule, times, now } = job;
    const scheduleKey = [schedule.text, schedule.timeZone ?? situation.desired.spec.spec.maintenance.timeZone].join(
      ' ',
    );
    const previous = situation.record.jobs?.[service.name] ?? { schedule: scheduleKey, until: now };
    const jobRecord = nextJobRecord(
      previous.schedule === scheduleKey ? previous : { ...previous, schedule: scheduleKey, until: now },
      job,
    );
    records[service.name] = jobRecord;
    const state = stateOf(situation.record.cluster, jobRecord, job);
    states.push({ ...state, ...withheldStateOf(service, jobRecord, situation) });
    const next = times.next(now);
    if (next !== null) recheckDelays.push(next - now);
    if ((times.last(now) ?? 0) > jobRecord.until) recheckDelays.push(EXTERNAL_START_RECHECK_MS);
    const { run } = jobRecord;
    if (!run) continue;
    const shouldStart =
      !hasRunStarted(jobRecord, service) &&
      !isStackDeploying(service.labels[STACK_LABEL]) &&
      !mustJobWait(service, situation);
    recheckDelays.push(
      shouldStart ? REQUEUE_MS : Math.min(Math.max((now - run.at) / 10, RECHECK_MS.atFirst), RECHECK_MS.atLast),
    );
    // Start the run only once it is persisted.
    if (!shouldStart || previous.run?.due !== run.due) continue;
    const { id, name, version } = service;
    const why = `a scheduled run is due: ${schedule.text}`;
    const { replicas } = schedule;
    steps.push({ kind: 'run-job', service: id, name, version, due: isoTime(run.due), replicas, why });
  }
  const soonest = Math.min(...recheckDelays, MAX_RECHECK_MS);
  return { steps, records, states, requeueAfterMs: recheckDelays.length > 0 ? soonest : null };
}

/**
 * The scheduled services of stacks that skep deployed, except those removed from the compose files. While the files are
 * invalid, all jobs keep running.
 */
const jobsIn = ({ swarm, stacks, record }: LiveSituation): readonly ServiceView[] =>
  swarm.services.filter(({ name, labels }) => {
    const { desired = null, rollback } = stacks.find((stack) => stack.name === labels[STACK_LABEL]) ?? {};
    // A rollback of some services leaves the others as the files declare them.
    const isPartial = record.deployments?.[labels[STACK_LABEL] ?? '']?.rollback?.services !== undefined;
    const others = (isPartial && rollback?.files?.services) || [];
    const isDeclared =
      desired !== null &&
      (!desired.ok || [...desired.value.services, ...others].some((service) => service.name === name));
    return isDeclared && isScheduled(labels) && labels[LABEL.deployed] !== undefined;
  });

/**
 * The service as a scheduled job. Null if its schedule cannot be parsed. The clock of a swarm-cronjob job runs late by
 * `CRONJOB_GRACE_MS`.
 */
function jobOf(service: ServiceView, situation: LiveSituation, retryRequestedAt: number): ScheduledJob | null {
  const schedule = scheduleOf(service.labels);
  if (schedule === null) return null;
  const times = cachedStartTimes(schedule, situation.desired.spec.spec.maintenance.timeZone);
  return {
    service,
    schedule,
    times,
    now: situation.now - (schedule.isCronjobs ? CRONJOB_GRACE_MS : 0),
    retryRequestedAt,
  };
}
