import { describeDuration } from '../../model/cluster-spec/duration.ts';
import { isServing, type TaskDetail } from '../../model/service/inspection.ts';
import type { DeployPlan } from '../../operations/deploy/deploy-plan.ts';
import type { CliContext } from '../context.ts';
import { withService } from '../services/with-service.ts';
import type { ServiceResult } from './service-results.ts';

/**
 * A supplied start period is one interval long, so a task that outlasts it gets its next probe about one period later.
 * A task that took less than this many periods was probed in time, or its image took long to arrive.
 */
const LATE_PERIODS = 1.9;

/** Explains a task that waited for a regular probe, because it started more slowly than the supplied period allows. Pure. */
export function describeSlowStart(key: string, periodMs: number, tasks: readonly TaskDetail[]): readonly string[] {
  const durations = tasks
    .filter((task) => task.isCurrentSpec && isServing(task))
    .map((task) => task.changedAt - task.createdAt);
  const longest = Math.max(0, ...durations);
  if (longest < LATE_PERIODS * periodMs) return [];
  const seconds = Math.ceil(longest / 1_000);
  const period = describeDuration(periodMs);
  return [
    `A new task of ${key} became healthy after ${seconds}s. After the start period of ${period} that skep supplies, Docker probes it only every ${period}. If it needs longer to start, set start_period: ${2 * seconds}s in its healthcheck.`,
  ];
}

/** For the result of a release. Inspects a service only if the wait was long enough, and omits what cannot be read. */
export async function readSlowStarts(
  { request, paths, rendered }: DeployPlan,
  services: readonly ServiceResult[],
  waitedMs: number,
  context: CliContext,
): Promise<readonly string[]> {
  const lines: string[] = [];
  for (const { name, key, version } of services) {
    const periodMs = rendered.startProbes?.[key]?.periodMs;
    if (version !== 'new' || !periodMs || waitedMs < LATE_PERIODS * periodMs) continue;
    await withService({ cluster: request.cluster, service: name, paths }, context, async ({ tasks }) =>
      lines.push(...describeSlowStart(key, periodMs, tasks)),
    ).catch(() => {});
  }
  return lines;
}
