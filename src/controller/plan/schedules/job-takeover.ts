import { intervalOf } from '../../../model/cluster-spec/cron-syntax.ts';
import { isCronjobImage, type Schedule } from '../../../model/jobs/schedule.ts';
import type { Difference } from '../../../model/plan.ts';
import type { DesiredService } from '../../../model/stack.ts';
import type { ServiceView, SwarmView } from '../../../model/swarm/swarm-view.ts';
import type { LiveSituation } from '../situation.ts';
import { cachedStartTimes } from './times.ts';

/** Decides whether skep or swarm-cronjob starts the jobs written for swarm-cronjob. They must never both do so. */

/** The swarm-cronjob service. If it runs in this swarm, it starts its jobs itself. */
export const cronjobService = ({ services }: Pick<SwarmView, 'services'>): ServiceView | undefined =>
  services.find(({ image = '', replicas }) => isCronjobImage(image) && replicas !== 0);

const hasCronjob = (swarm: Pick<SwarmView, 'services'>): boolean => cronjobService(swarm) !== undefined;

/**
 * When swarm-cronjob will next start a job. Null if its time zone is unknown, or the schedule is an interval counted
 * from its own start.
 */
export function nextCronjobRun(schedule: Schedule, { timeZone }: ServiceView, now: number): number | null {
  const zone = schedule.timeZone ?? timeZone;
  return zone === undefined || intervalOf(schedule.text) !== null ? null : cachedStartTimes(schedule, zone).next(now);
}

const STARTED_BY_SKEP = 'skep starts it, because no swarm-cronjob runs in this swarm';

/** Describes the schedule of a new service. Empty if the service is not a job. */
export const describeJobSchedule = ({ job }: DesiredService, swarm: SwarmView | null): string =>
  job ? `, runs at ${job.text}${job.isCronjobs && !(swarm && hasCronjob(swarm)) ? `: ${STARTED_BY_SKEP}` : ''}` : '';

/**
 * The lines of the plan that announce which existing swarm-cronjob jobs skep will start from now on. Empty while
 * swarm-cronjob runs in the swarm.
 */
export const jobTakeoverDifferences = ({ stacks, swarm, record }: LiveSituation): readonly Difference[] =>
  hasCronjob(swarm)
    ? []
    : stacks.flatMap(({ desired }) =>
        (desired?.ok ? desired.value.services : []).flatMap(({ name, job }) =>
          job?.isCronjobs && !record.jobs?.[name] && swarm.services.some((service) => service.name === name)
            ? [{ sign: '~' as const, subject: `service ${name}`, change: `runs at ${job.text}: ${STARTED_BY_SKEP}` }]
            : [],
        ),
      );
