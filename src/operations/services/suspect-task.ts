import { type Cause, diagnoseOomKill } from '../../model/service/diagnosis.ts';
import { newestFirst, type TaskDetail } from '../../model/service/inspection.ts';
import { clusterOf, type ServiceAccess } from './access.ts';
import { blamedTaskOf, type ServiceDetails } from './details.ts';
import { hasLog } from './logs.ts';

/** The task whose log explains why a release of the service failed. It may still run, as php-fpm does after a fatal error. */
export function suspectTaskOf(details: ServiceDetails): TaskDetail | undefined {
  const current = newestFirst(details.tasks).filter((task) => task.isCurrentSpec && hasLog(task));
  return blamedTaskOf(details) ?? current.find(({ state }) => state === 'failed') ?? current[0];
}

/**
 * Asks the node whether the kernel has killed a process of that task. Docker reports nothing if the main process survives.
 * Null if it has not, the node does not respond, or the service's cause already explains its failure.
 */
export async function readOomKill(
  access: ServiceAccess,
  details: ServiceDetails,
  signal: AbortSignal,
): Promise<Cause | null> {
  const task = suspectTaskOf(details);
  if (details.failingTask || !task?.node || !task.containerId) return null;
  const state = await access.services.containerState(
    clusterOf(access),
    { node: task.node, containerId: task.containerId },
    signal,
  );
  return state.ok && state.value.oomKilled ? diagnoseOomKill(task) : null;
}
