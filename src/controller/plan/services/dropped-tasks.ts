import { STACK_LABEL } from '../../../model/stack.ts';
import type { Step } from '../../../model/step.ts';
import { isUpdatePaused, nodesFor } from '../drains/placement.ts';
import { isLive, type Situation } from '../situation.ts';

/**
 * The steps that restart the replicated services of declared stacks whose pending task Docker no longer schedules, once
 * a node can run it and no update or deployment is in progress. A pinned service that is updated while its node is down
 * can stay pending after the node is back. A restart creates tasks that Docker schedules. It interrupts nothing,
 * because only a service without any placed task gets one.
 */
export function planDroppedTasks(situation: Situation): readonly Step[] {
  if (!isLive(situation)) return [];
  const { swarm, stacks } = situation;
  const dropped = new Set(swarm.tasks.flatMap(({ serviceId, isDropped }) => (isDropped ? serviceId : [])));
  return swarm.services.flatMap((service): readonly Step[] => {
    const { id, name, version, mode, labels, updating } = service;
    if (!dropped.has(id) || mode !== 'replicated' || updating || isUpdatePaused(service, swarm)) return [];
    const stack = stacks.find((candidate) => candidate.name === labels[STACK_LABEL]);
    const isPlaced = swarm.tasks.some(({ serviceId, nodeId }) => serviceId === id && nodeId !== null);
    if (!stack || stack.inProgress?.kind === 'deploy' || isPlaced || nodesFor(service, swarm).length === 0) return [];
    const why = 'a node can run it again, but Docker no longer schedules its pending task';
    return [{ kind: 'restart-service', service: id, name, version, why }];
  });
}
