import type { Move, MoveOrder } from '../../../model/data/move.ts';
import { pinnedNodeFromConstraints } from '../../../model/policy/pinned-node.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import { isDiscarded } from '../../../model/swarm/local-data-item.ts';
import { nodeNamed } from '../data/users.ts';
import { hasNoWayBack } from '../moves/failed-source.ts';
import { runningJob } from '../moves/observe-move.ts';
import type { Node } from '../nodes.ts';
import { isAborted, maintenanceWindowHold } from '../rollout/pace.ts';
import { type LiveSituation, operatorHold } from '../situation.ts';
import { isOutdatedNode } from './advice.ts';
import { judgeNode, servicesOfGroups } from './judge.ts';
import { healthProblemsOf, urgentWork } from './readiness.ts';

/** Decides whether a move that the rollout has started may continue. Undefined if it may. */
export function superviseMove(move: Move, situation: LiveSituation): MoveOrder | undefined {
  const { record, swarm, mayShrink } = situation;
  const source = nodeNamed(move.from, situation);
  const destination = nodeNamed(move.to, situation);
  const cancel = (why: string): MoveOrder => ({ kind: 'cancel', why });
  // Only `skep move` cancels such a move, because its prompt warns of the outage.
  if (hasNoWayBack(move, situation)) return undefined;
  const abort = isAborted(record);
  if (abort) return { kind: 'abort', why: `the rollout was aborted by ${abort.by}` };
  // The switch is observed one reconciliation before the next phase is recorded.
  const service = swarm.services.find(({ name }) => name === move.service);
  if (move.isWhole && service && pinnedNodeFromConstraints(service) === move.to) return undefined;
  if (!source || hasFailed(source)) return cancel(`${move.from} has failed or is being terminated`);
  if (!destination?.member || hasFailed(destination)) return cancel(`${move.to} has failed or is being removed`);
  if (isDiscarded(destination.member.labels)) return cancel(`${move.to} has the label ${LABEL.data}=discard`);
  if (!source.pool?.rollout.moveData) return cancel('rollout.moveData was turned off');
  if (isOutdatedNode(destination, situation) || !isOutdatedNode(source, situation))
    return cancel('the machine spec has changed');
  if (move.phase !== 'copy' && move.phase !== 'bring') return undefined;

  const services = servicesOfGroups([move], swarm);
  const urgent = maintenanceWindowHold(situation, '')
    ? 'the maintenance window has closed'
    : (operatorHold(record.cluster, source, 'replace')?.why ?? urgentWork(services, situation));
  if (urgent !== null) return { kind: 'postpone', why: urgent };
  if (swarm.members.some(({ state }) => state === 'unknown')) return { kind: 'wait' };
  const why =
    runningJob(move, swarm) ??
    judgeNode(source, situation, destination.member).obstacles[0] ??
    healthProblemsOf(source, services, situation)[0] ??
    (mayShrink ? undefined : 'the spec is missing, or the infrastructure is changing');
  return why === undefined ? undefined : { kind: 'postpone-stop', why };
}

const hasFailed = ({ machine, member }: Node): boolean =>
  machine.state === 'stopped' || machine.leaving !== undefined || member?.state === 'down';
