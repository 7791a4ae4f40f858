import { isScheduled } from '../../../../model/jobs/schedule.ts';
import { lacksPinConstraint, pinnedNodeFromConstraints } from '../../../../model/policy/pinned-node.ts';
import { changeOf } from '../../data/change.ts';
import { isJobAdrift, isJobLeftBehind, isJobStranded } from '../../data/jobs-on-data.ts';
import { placementOf } from '../../data/placement.ts';
import { isJob } from '../../drains/placement.ts';
import type { StackSituation } from '../stack-plan.ts';
import { isCleanedUp } from './progress.ts';

/**
 * The services to redeploy now in order to pin them to the node with their data:
 * - A running service with `skep.data: home` that lacks its pin constraint. Docker chooses its first node, so the pin
 *   can only be added once it runs. The constraint may also have been removed since.
 * - A service that shares such a volume, but only while a deployment of the stack is unfinished.
 * - Between its runs, a scheduled job that needs a pin for either reason or because its data moves, or whose data has
 *   left its pinned node. A run that only waits for that node does not count.
 */
export function servicesAwaitingPin(stack: StackSituation): readonly string[] {
  const { observed, desired, liveServices, situation } = stack;
  const record = situation.record.deployments?.[observed.name];
  const isDeploying = record !== undefined && !isCleanedUp(record);
  const hasHome = desired.services.some(({ data }) => data?.hasHome);
  const unpinned = desired.services.filter(({ name, data }) => {
    const service = liveServices.find((candidate) => candidate.name === name);
    if (!service) return false;
    const needsPin = data !== undefined && lacksPinConstraint(service) && (data.hasHome || (hasHome && isDeploying));
    // A deployment would interrupt a running job, and run a one-shot job again.
    if (isScheduled(service.labels)) {
      // The swarm lists no run before the first one, or after a release.
      const open = service.deployment?.run?.open;
      if (isJobLeftBehind(service, situation)) return !open || isJobStranded(service, situation);
      return isJobAdrift(service, situation) ? !open : needsPin && open === 0;
    }
    return (
      needsPin &&
      !isJob(service) &&
      situation.swarm.tasks.some(
        (task) => task.serviceId === service.id && task.desired === 'running' && task.state === 'running',
      )
    );
  });
  if (unpinned.length === 0) return [];
  const change = changeOf(stack);
  return unpinned.flatMap((service) => {
    const user = change.declared.find(({ name }) => name === service.name);
    const job = liveServices.find((live) => live.name === service.name && isJobLeftBehind(live, situation));
    const placement = user && placementOf(service, user, change, !job);
    // A job gets no permanent pin from a service that its own constraint keeps on the node.
    if (job && placement?.nodes.length === 1 && placement.nodes[0] !== pinnedNodeFromConstraints(job))
      return service.name;
    // No pin is needed if the engine reports that the volume is not local data.
    const isUndecided = service.data?.hasHome && placement?.findings.some(({ isFinal }) => isFinal);
    return placement?.home !== undefined || isUndecided ? service.name : [];
  });
}
