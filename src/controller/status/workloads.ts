import { HANGING } from '../../model/service/blocked.ts';
import { diagnose } from '../../model/service/diagnosis.ts';
import { notRestartedCause } from '../../model/service/idle-cause.ts';
import { STACK_LABEL } from '../../model/stack.ts';
import type { NodeStatus } from '../../model/status/node-status.ts';
import type { ServiceStatus } from '../../model/status/service-status.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import type { ServiceView, SwarmView } from '../../model/swarm/swarm-view.ts';
import { capacitiesOf } from '../plan/drains/placement.ts';

/** A node's running tasks and free resources. */
export type NodeWorkload = Pick<NodeStatus, 'tasks' | 'services' | 'free'>;

/** By node id. */
export function workloadsByNode(swarm: SwarmView): ReadonlyMap<string, NodeWorkload> {
  const names = new Map(swarm.services.map(({ id, name }) => [id, name]));
  const services = new Map<string, Record<string, number>>();
  for (const { nodeId, serviceId, state } of swarm.tasks) {
    if (state !== 'running' || nodeId === null) continue;
    const counts = services.get(nodeId) ?? {};
    const name = names.get(serviceId) ?? serviceId;
    counts[name] = (counts[name] ?? 0) + 1;
    services.set(nodeId, counts);
  }
  return new Map(
    capacitiesOf(swarm.members, swarm).map(({ member, free }) => {
      const counts = services.get(member.id);
      const tasks = Object.values(counts ?? {}).reduce((sum, count) => sum + count, 0);
      const available = free && {
        cpus: Math.round(free.nanoCpus / 1e7) / 100,
        memoryMiB: Math.floor(free.memoryBytes / 2 ** 20),
      };
      return [member.id, { tasks, ...(counts && { services: counts }), ...(available && { free: available }) }];
    }),
  );
}

/** Ignores tasks on nodes that are down, although Docker still reports them as running. */
export function servicesOf({ members, services, tasks }: SwarmView): NonNullable<ClusterStatus['services']> {
  const running = new Map<string, number>();
  const liveNodes = new Set(members.flatMap(({ id, state }) => (state === 'down' ? [] : [id])));
  for (const { serviceId, state, nodeId } of tasks)
    if (state === 'running' && nodeId !== null && liveNodes.has(nodeId))
      running.set(serviceId, (running.get(serviceId) ?? 0) + 1);
  /** Completed tasks do not count as desired. */
  const desiredCountOf = ({ id, mode, replicas, deployment }: ServiceView): number | null => {
    if (replicas === null) return null;
    if (mode !== 'replicated-job') return Math.max(0, replicas - (deployment?.done ?? 0));
    return tasks.filter(({ serviceId, desired }) => serviceId === id && desired !== 'shutdown').length;
  };
  return services
    .map((service) => ({
      name: service.name,
      ...(service.image && { image: service.image }),
      ...(service.runningImages && { runningImages: [...service.runningImages] }),
      running: running.get(service.id) ?? 0,
      declared: desiredCountOf(service),
      ...stateOf(service, members),
    }))
    .sort((a, b) => a.name.localeCompare(b.name));
}

function stateOf(service: ServiceView, members: SwarmView['members']): Partial<ServiceStatus> {
  const { labels, mode, updating, deployment, failure, restart, isHanging } = service;
  const stack = labels[STACK_LABEL];
  const job = mode.endsWith('-job');
  const isRolledBack = deployment?.stopped === 'rolled back' && !deployment.isManualRollback;
  const halted = deployment?.stopped === 'paused' ? 'paused' : isRolledBack && 'rolled-back';
  const update = halted || (updating && 'updating');
  // With this condition, Docker restarts every task that fails.
  const hasExitedCleanly =
    (deployment ?? service).givenUp && restart === 'on-failure' && !service.restartMaxAttempts && !update;
  const withoutFailure = isHanging ? HANGING : hasExitedCleanly && notRestartedCause(restart);
  const cause = failure ? diagnose(failure, members) : withoutFailure;
  return {
    ...(stack && { stack }),
    ...(job && { job }),
    ...(service.deployment?.job?.state === 'complete' && { isCompleted: true }),
    ...(update && !job && { update }),
    ...(cause && { cause }),
    ...(isHanging && { isHanging }),
  };
}
