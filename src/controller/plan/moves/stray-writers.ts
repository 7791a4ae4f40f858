import { userOf } from '../../../model/data/data-users.ts';
import { type Move, servicesInMove } from '../../../model/data/move.ts';
import { pinnedNodeFromConstraints } from '../../../model/policy/pinned-node.ts';
import { meetsConstraints } from '../../../model/swarm/constraints.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { occupiesNode, tasksOn } from '../drains/placement.ts';
import type { LiveSituation } from '../situation.ts';
import { hasNoWayBack, memberNamed } from './failed-source.ts';
import { cancelMove } from './move.ts';

/**
 * A move treats the volumes on one of its nodes as disposable: on the destination before the switch, and on the source
 * after it. That ends once a writer starts there, for example because a manual `docker stack deploy` has removed its pin.
 * Both copies then stay.
 */

/** A service or job that writes to these volumes on the node now, or may have done so since their services were stopped. */
export function writerOn(
  hostname: string,
  { sources, stoppedAt = Number.POSITIVE_INFINITY }: Pick<Move, 'sources' | 'stoppedAt'>,
  situation: LiveSituation,
): ServiceView | undefined {
  const member = memberNamed(hostname, situation)?.member;
  // The swarm lists the old tasks of a node that is down. After an election, it does not know any node's state.
  if (!member || member.state === 'down') return undefined;
  const tasks = tasksOn(member.id, situation.swarm).filter(
    (task) => task.desired !== 'shutdown' && task.desired !== 'remove' && occupiesNode(task),
  );
  // swarm-cronjob does not wait until its job has followed the data, and a run may end between two observations.
  const mayHaveRun = ({ labels, constraints, deployment }: ServiceView): boolean =>
    LABEL.cronjob in labels && (deployment?.run?.madeAt ?? 0) > stoppedAt && meetsConstraints(constraints, member);
  return situation.swarm.services.find((service) => {
    const { isGlobal, writes } = userOf(service);
    // A global service runs on both nodes, and its volume holds them anyway.
    if (isGlobal || !writes.some((source) => sources.includes(source))) return false;
    return tasks.some(({ serviceId }) => serviceId === service.id) || mayHaveRun(service);
  });
}

/** Whether the destination has the data that the services use. The swarm shows that before the phase `aside` is recorded. */
export const hasSwitched = (move: Move, { swarm }: LiveSituation): boolean =>
  move.phase === 'aside' ||
  (move.isWhole === true &&
    swarm.services.some(
      (one) => servicesInMove(move).includes(one.name) && pinnedNodeFromConstraints(one) === move.to,
    ));

/** The move that cannot be verified, if a writer has run on its source since the switch. Otherwise the same object. */
export const withSourceWriter = (move: Move, situation: LiveSituation): Move =>
  move.dataOn !== '' && hasSwitched(move, situation) && writerOn(move.from, move, situation)
    ? { ...move, dataOn: '' }
    : move;

/**
 * Cancels the move if a writer has run on its destination before the switch, because another download would replace those
 * writes. The cleanup then keeps that node's files. Otherwise returns the same object.
 */
export function applyDestinationWriter(move: Move, situation: LiveSituation): Move {
  if (hasSwitched(move, situation)) return move;
  const { isFresh, ...rest } = move;
  const keeping = isFresh ? rest : move;
  const writer = writerOn(move.to, move, situation);
  if (!writer) {
    // The switch may have been applied without being recorded, and undone by hand since.
    const view = situation.swarm.services.find(({ name }) => name === move.service);
    if (move.phase !== 'start' || view?.replicas === 0) return move;
    const isUnpinned = view !== undefined && pinnedNodeFromConstraints(view) === null;
    const why = `${move.service} has lost its pin, and may have run on ${move.to}`;
    return isUnpinned ? cancelMove(keeping, situation.now, why) : keeping;
  }
  const why = `${writer.name} has run on ${move.to} before the switch, and its writes there are not on ${move.from}`;
  // The first download sets those files aside anyway, and a move that ended now would leave the service unpinned.
  const mayContinue = (move.phase === 'copy' && move.rounds === 0) || hasNoWayBack(move, situation);
  return mayContinue ? keeping : cancelMove(keeping, situation.now, why);
}
