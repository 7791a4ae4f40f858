import { fromIsoTime } from '../../model/iso-time.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import type { PlannedRestore } from './plan-restores.ts';
import { covers } from './select-services.ts';

/** What does not return to the time of the backup, in the stacks of the restored services. Pure. */
export function leftAsIs(planned: readonly PlannedRestore[], status: ClusterStatus) {
  const stacks = planned.flatMap(({ backup }) => stackOf(backup.service, status) ?? []);
  return {
    jobs: jobsAfter(
      planned.map(({ backup, snapshot }) => ({ service: backup.service, at: snapshot.at })),
      status,
    ),
    /** Services with other data. */
    services: (status.backups ?? []).flatMap((other) => {
      const isRestored = planned.some(({ backup }) => backup === other || covers(backup, other, status));
      return stacks.includes(stackOf(other.service, status) ?? '') && !isRestored ? other.service : [];
    }),
  };
}

/**
 * The one-shot jobs whose changes the restored data lacks, because they ran later in the stack of its service.
 * @param restored each service with the time of the data that it gets, in ms since the epoch
 */
export const jobsAfter = (
  restored: readonly { readonly service: string; readonly at: number }[],
  status: ClusterStatus,
): readonly string[] =>
  (status.stacks ?? []).flatMap(({ name: stack, jobs = [] }) =>
    jobs.flatMap(({ name, completedAt }) =>
      completedAt &&
      restored.some(({ service, at }) => stackOf(service, status) === stack && at < fromIsoTime(completedAt))
        ? name
        : [],
    ),
  );

const stackOf = (service: string, { services }: ClusterStatus) => services?.find(({ name }) => name === service)?.stack;
