import { intervalOf } from '../../../model/cluster-spec/cron-syntax.ts';
import { isCronjobImage, type Schedule } from '../../../model/jobs/schedule.ts';
import type { Difference } from '../../../model/plan.ts';
import type { DesiredService } from '../../../model/stack.ts';
import type { ServiceView, SwarmView } from '../../../model/swarm/swarm-view.ts';
import type { LiveSituation } from '../situation.ts';
import { keptTimes } from './times.ts';

/** Who starts jobs whose files were written for swarm-cronjob: never both. */

/** The swarm-cronjob service. If it runs in this swarm, it starts its jobs itself. */
export const cronjobService = ({ services }: Pick<SwarmView, 'services'>): ServiceView | undefined =>
  services.find(({ image = '', replicas }) => isCronjobImage(image) && replicas !== 0);

const hasCronjob = (swarm: Pick<SwarmView, 'services'>): boolean => cronjobService(swarm) !== undefined;

/** When swarm-cronjob starts a job next. Null: its time zone is unknown, or it counts an interval from its own start. */
export function nextCronjobRun(schedule: Schedule, { timeZone }: ServiceView, now: number): number | null {
  const zone = schedule.timeZone ?? timeZone;
  return zone === undefined || intervalOf(schedule.text) !== null ? null : keptTimes(schedule, zone).next(now);
}

const OURS = 'skep starts it, since no swarm-cronjob runs in this swarm';

/** For a service that is new: when it runs. Empty: always. */
export const timesInWords = ({ job }: DesiredService, swarm: SwarmView | null): string =>
  job ? `, runs at ${job.text}${job.isCronjobs && !(swarm && hasCronjob(swarm)) ? `: ${OURS}` : ''}` : '';

/** Jobs that run in the swarm already, and that skep starts from now on. */
export const takenJobs = ({ stacks, swarm, record }: LiveSituation): readonly Difference[] =>
  hasCronjob(swarm)
    ? []
    : stacks.flatMap(({ desired }) =>
        (desired?.ok ? desired.value.services : []).flatMap(({ name, job }) =>
          job?.isCronjobs && !record.jobs?.[name] && swarm.services.some((service) => service.name === name)
            ? [{ sign: '~' as const, subject: `service ${name}`, change: `runs at ${job.text}: ${OURS}` }]
            : [],
        ),
      );
