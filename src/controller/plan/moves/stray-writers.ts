import { userOf } from '../../../model/data/data-users.ts';
import { isStoppedByMove, type Move, servicesInMove } from '../../../model/data/move.ts';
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
  if (!member) return undefined;
  // The swarm lists the old tasks of a node that is down. After an election, it does not know any node's state.
  const tasks = (member.state === 'down' ? [] : tasksOn(member.id, situation.swarm)).filter(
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
 * Keeps the destination's files if a writer may have run there before the switch. If that is likely, also cancels the move,
 * because another download would replace those writes. Otherwise returns the same object.
 */
export function applyDestinationWriter(move: Move, situation: LiveSituation): Move {
  if (hasSwitched(move, situation)) return move;
  const { service, from, to, phase, rounds } = move;
  const services = situation.swarm.services.filter(({ name }) => servicesInMove(move).includes(name));
  const isFirstUpload = phase === 'copy' && rounds === 0;
  const writer = writerOn(to, move, situation);
  // A stopped service that has lost its pin may have had a task anywhere.
  const isUnpinned = isStoppedByMove(move) && services.some((one) => pinnedNodeFromConstraints(one) === null);
  // The switch may have been applied without being recorded, and undone since.
  const mayHaveSwitched =
    phase === 'start' && !services.some(({ name, replicas }) => name === service && replicas === 0);
  if (!writer && !isUnpinned && !mayHaveSwitched) return move;
  const { isFresh, ...rest } = move;
  const keeping = isFresh ? rest : move;
  // The first download sets those files aside anyway, and a move that ended now would leave the service unpinned.
  if (isFirstUpload || hasNoWayBack(move, situation) || !(writer || (isUnpinned && mayHaveSwitched))) return keeping;
  const why = writer
    ? `${writer.name} has run on ${to} before the switch, and its writes there are not on ${from}`
    : `${service} has lost its pin, and may have run on ${to}`;
  return cancelMove(keeping, situation.now, why);
}
