import { pinnedNodeFromConstraints } from '../../../model/policy/pinned-node.ts';
import type { Step } from '../../../model/step.ts';
import type { LiveSituation } from '../situation.ts';
import { reachableNode } from './data-nodes.ts';

/**
 * Makes each step that starts a stopped service on its data wait for the old container there. The swarm forgets a task
 * before its container has exited, so a move or backup that ends early would otherwise run two databases on one volume.
 */
export const afterOldContainers = (steps: readonly Step[], situation: LiveSituation): readonly Step[] =>
  steps.map((step) => {
    if (step.kind !== 'place-service' || !step.to.replicas) return step;
    const service = situation.swarm.services.find(({ id }) => id === step.service);
    if (service?.replicas !== 0) return step;
    const node = reachableNode(step.to.home ?? pinnedNodeFromConstraints(service) ?? '', situation);
    return node ? { ...step, afterExitOn: node.machine } : step;
  });
