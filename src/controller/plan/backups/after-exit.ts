import { pinnedNodeFromConstraints } from '../../../model/policy/pinned-node.ts';
import type { Step } from '../../../model/step.ts';
import { isMoveInProgress } from '../moves/moves.ts';
import type { LiveSituation } from '../situation.ts';

/**
 * Makes each step that starts a stopped service on its data wait for the old container there. skep does not list a task
 * that is shutting down, so a move or backup that ends early would otherwise run two databases on one volume. A node
 * that is down is fenced instead.
 */
export const afterOldContainers = (steps: readonly Step[], situation: LiveSituation): readonly Step[] =>
  steps.map((step) => {
    if (step.kind !== 'place-service' || !step.to.replicas) return step;
    const service = situation.swarm.services.find(({ id }) => id === step.service);
    if (service?.replicas !== 0) return step;
    const hostname = step.to.home ?? pinnedNodeFromConstraints(service);
    const node = situation.nodes.find(({ member }) => member?.hostname === hostname && member.state !== 'down');
    if (!node) return step;
    const stoppedAt = stoppedAtIn(situation);
    return { ...step, afterExitOn: node.machine.id, ...(stoppedAt !== undefined && { stoppedAt }) };
  });

/** A restore does not record its stop, which came before its current phase. */
function stoppedAtIn({ record }: LiveSituation): number | undefined {
  const { operation, move } = record.backups ?? {};
  if (operation) return operation.kind === 'backup' ? operation.stoppedAt : operation.since;
  return isMoveInProgress(move) ? move?.stoppedAt : undefined;
}
