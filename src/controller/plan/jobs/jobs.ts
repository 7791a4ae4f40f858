import { isoTime } from '../../../model/iso-time.ts';
import type { JobNote, JobState } from '../../../model/jobs/job.ts';
import { isScheduled, scheduleOf } from '../../../model/jobs/schedule.ts';
import { STACK_LABEL } from '../../../model/stack.ts';
import type { Step } from '../../../model/step.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { isLive, type LiveSituation, type Situation } from '../situation.ts';
import type { StacksPlan } from '../stacks/stacks.ts';
import { askedAt } from '../stacks/verdict.ts';
import { hasBegun, type Job, noteAfter } from './note.ts';
import { stateOf } from './state.ts';
import { keptTimes } from './times.ts';
import { cronjobService, nextCronjobRun } from './who-starts.ts';

/** What is to be done about services that run at set times, and how each fares. */
export interface JobsPlan {
  readonly steps: readonly Step[];
  /** As the record should have them, by service. */
  readonly notes: Readonly<Record<string, JobNote>>;
  readonly states: readonly JobState[];
  /** When skep looks again without a hint, in ms. Null: nothing will be due. */
  readonly lookAgainMs: number | null;
}

/**
 * swarm-cronjob may run where skep does not see it: as a program on a server. So skep begins its jobs this much later, if
 * nobody else has. Our choice.
 */
const GRACE_MS = 10_000;
/** So long after nodes got another login for the registry, Docker may start runs again by itself that had no image. */
const LOGIN_MS = 10_000;
/** While something else seems to start a job. */
const UNDECIDED_MS = 1_000;
/** After a run was noted. */
const SOON_MS = 50;
/** The end of a run gives no hint. It is noticed late by at most a tenth of its duration. */
const RECHECK_MS = { atFirst: 500, atLast: 30_000 } as const;
/** Timers cannot wait for more than 24 days. */
const LONGEST_MS = 3_600_000;

/**
 * Each run is noted on the record before it begins, and the service itself says in a label that it has. So a crash, a lost answer
 * and a second controller begin none twice. Null: nothing can be told now.
 * @param stacks a job of a stack that is being deployed begins after that
 */
export function planJobs(
  at: Situation,
  { steps: deployments, notes: deployed }: Pick<StacksPlan, 'steps' | 'notes'>,
): JobsPlan | null {
  if (!isLive(at) || at.facts.isForecast) return null;
  const scheduler = cronjobService(at.swarm);
  const isBusy = (stack: string | undefined): boolean =>
    deployments.some((step) => step.stack === stack) || at.stacks.some(({ name, doing }) => name === stack && doing);
  const notes: Record<string, JobNote> = {};
  const states: JobState[] = [];
  const steps: Step[] = [];
  const lookAgain: number[] = [];
  for (const service of jobsIn(at)) {
    const { loginAt = 0 } = deployed[service.labels[STACK_LABEL] ?? ''] ?? {};
    const isRenewed = at.now - loginAt < LOGIN_MS;
    if (isRenewed) lookAgain.push(LOGIN_MS);
    const job = jobOf(service, at, isRenewed ? 0 : askedAt(at));
    if (!job) continue;
    if (job.schedule.isCronjobs && scheduler) {
      states.push({ ...stateOf(null, job), next: nextCronjobRun(job.schedule, scheduler, job.now) });
      continue;
    }
    const { schedule, times, now } = job;
    const text = [schedule.text, schedule.timeZone ?? at.desired.spec.spec.maintenance.timeZone].join(' ');
    const known = at.record.jobs?.[service.name] ?? { schedule: text, until: now };
    const note = noteAfter(known.schedule === text ? known : { ...known, schedule: text, until: now }, job);
    notes[service.name] = note;
    states.push(stateOf(note, job));
    const next = times.next(now);
    if (next !== null) lookAgain.push(next - now);
    if ((times.last(now) ?? 0) > note.until) lookAgain.push(UNDECIDED_MS);
    const { run } = note;
    if (!run) continue;
    const isToBegin = !hasBegun(note, service) && !isBusy(service.labels[STACK_LABEL]);
    lookAgain.push(
      isToBegin ? SOON_MS : Math.min(Math.max((now - run.at) / 10, RECHECK_MS.atFirst), RECHECK_MS.atLast),
    );
    // It begins when the record has it.
    if (!isToBegin || known.run?.due !== run.due) continue;
    const { id, name, version } = service;
    const why = `its time has come: ${schedule.text}`;
    const { replicas } = schedule;
    steps.push({ kind: 'run-job', service: id, name, version, due: isoTime(run.due), replicas, why });
  }
  const soonest = Math.min(...lookAgain, LONGEST_MS);
  return { steps, notes, states, lookAgainMs: lookAgain.length > 0 ? soonest : null };
}

/** Those of stacks that skep deployed, without what their files no longer have. While files are wrong, all go on. */
const jobsIn = ({ swarm, stacks }: LiveSituation): readonly ServiceView[] =>
  swarm.services.filter(({ name, labels }) => {
    const { desired = null } = stacks.find((stack) => stack.name === labels[STACK_LABEL]) ?? {};
    const isDeclared = desired !== null && (!desired.ok || desired.value.services.some((one) => one.name === name));
    return isDeclared && isScheduled(labels) && labels[LABEL.deployed] !== undefined;
  });

/** Null: its schedule cannot be read. */
function jobOf(service: ServiceView, at: LiveSituation, askedAt: number): Job | null {
  const schedule = scheduleOf(service.labels);
  if (schedule === null) return null;
  const times = keptTimes(schedule, at.desired.spec.spec.maintenance.timeZone);
  return { service, schedule, times, now: at.now - (schedule.isCronjobs ? GRACE_MS : 0), askedAt };
}
