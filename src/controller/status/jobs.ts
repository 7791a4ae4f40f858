import { SKEP } from '../../model/commands.ts';
import { commandStep, remediedBy } from '../../model/diagnosis.ts';
import { isoTime } from '../../model/iso-time.ts';
import { serviceSubject } from '../../model/problems/subject.ts';
import { legacySkippedRuns } from '../../model/status/legacy-text.ts';
import type { ClusterStatus, Notice } from '../../model/status/status.ts';
import type { StatusInput } from './status-input.ts';

type Jobs = NonNullable<ClusterStatus['jobs']>;

/** The status of the scheduled jobs. Repeats the previous status if this reconciliation did not evaluate them. */
export function jobsOf({ plan, before }: StatusInput): Jobs {
  if (!plan.jobs) return before?.status.jobs ?? [];
  return plan.jobs.map(({ last, next, ...job }) => ({
    ...job,
    last: last && { at: isoTime(last.due), endedAt: isoTime(last.endedAt) },
    nextAt: next === null ? null : isoTime(next),
  }));
}

/** Reports missed runs, which would otherwise go unnoticed. */
export const jobNotices = (cluster: string, jobs: Jobs): Notice[] =>
  jobs.flatMap(({ service, state, because, skipped, nextSteps }) =>
    state === 'Missed'
      ? [
          {
            kind: 'JobMissed',
            subject: serviceSubject(service),
            what: `job ${service}: ${skipped ?? legacySkippedRuns(because)}`,
            ...remediedBy(...(nextSteps ?? [commandStep('', SKEP.retry(cluster, `job/${service}`), ' runs it now')])),
          },
        ]
      : [],
  );
