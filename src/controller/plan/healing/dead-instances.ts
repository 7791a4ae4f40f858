import { pendingRequests } from '../../../model/data/requests.ts';
import { isCurrent } from '../../../model/data/volumes.ts';
import { MANAGERS } from '../../../model/ids.ts';
import { isDiscarded } from '../../../model/swarm/local-data-item.ts';
import { majority } from '../../../model/swarm/quorum.ts';
import { hasGuardedData } from '../drains/local-data.ts';
import type { Node } from '../nodes.ts';
import { operatorHold, type Situation } from '../situation.ts';

/**
 * Whether an operator has given up a stopped EC2 instance, by discarding its data or by restoring all of it elsewhere. It
 * would return with outdated data.
 */
export function isGivenUp({ machine, member }: Node, situation: Situation): boolean {
  const { copies, record } = situation;
  // Without a quorum, no restore or replacement can proceed, and the manager's disk has the swarm state.
  if (!machine.instance || (machine.pool === MANAGERS && lacksManagers(situation))) return false;
  if (isDiscarded(member?.labels)) return true;
  const onNode = copies.filter(({ disk }) => disk?.node === machine.id);
  const { operation } = record.backups ?? {};
  const restoring = [
    ...(operation?.kind === 'restore' && operation.node !== machine.id ? [operation.service] : []),
    ...pendingRequests(record).flatMap(({ ref, service, intent }) =>
      ref.kind === 'Restore' && intent.to !== machine.id ? [service] : [],
    ),
  ];
  const current = onNode.filter(isCurrent);
  if (current.some(({ users }) => users.some((user) => restoring.includes(user)))) return true;
  // A node that also has the only copy of other data is still needed.
  return current.length === 0 && onNode.some(({ isLeftBehind }) => isLeftBehind);
}

/** Whether the swarm is unreachable, and too few managers respond to elect a leader. */
const lacksManagers = ({ swarm, nodes, desired }: Situation): boolean =>
  swarm === null && nodes.filter(({ machine }) => machine.engine?.isManager).length < majority(desired.pools[0].count);

/**
 * Whether a manager is terminated before its replacement is launched. Auto Scaling launches into the zone with the fewest
 * instances, and would count the dead one. That is safe only if EC2 confirms that it is dead: Auto Scaling's mark
 * may be from an earlier failure.
 */
export function leavesBeforeReplacement(node: Node, situation: Situation): boolean {
  const { machine, member } = node;
  if (machine.pool !== MANAGERS || !machine.instance || machine.engine !== null || !situation.mayShrink) return false;
  const { state } = machine.instance;
  const isOff = machine.state === 'stopped' || state === 'terminated';
  const isDead = isOff || (state !== 'unknown' && machine.unhealthy === true && member?.state === 'down');
  return isDead && !hasGuardedData(node, situation) && operatorHold(situation.record.cluster, node, 'remove') === null;
}
