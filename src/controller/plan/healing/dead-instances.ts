import { pendingRequests } from '../../../model/data/requests.ts';
import { isCurrent } from '../../../model/data/volumes.ts';
import { MANAGERS } from '../../../model/ids.ts';
import { isDiscarded } from '../../../model/swarm/local-data-item.ts';
import { majority } from '../../../model/swarm/quorum.ts';
import { hasGuardedData } from '../drains/local-data.ts';
import type { Node } from '../nodes.ts';
import { operatorHold, type Situation } from '../situation.ts';

/**
 * Whether an operator has given up a stopped EC2 instance, so that skep must not start it: it would return with
 * outdated data. It is given up if its node is labelled `skep.data=discard`, if a restore to another node is replacing
 * some of its data, or if all of its data has been superseded elsewhere. A manager is never given up while the quorum
 * is lost.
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
 * Whether a dead EC2 manager is terminated before its replacement is launched. Auto Scaling launches into the zone with
 * the fewest instances, and would count the dead one. Auto Scaling's unhealthy mark may be from an earlier failure, so
 * it counts only if EC2 reports the instance's state and the swarm lists the node as Down. A stopped or terminated
 * instance needs no mark. False if it has protected data, an operator holds it, or no removal may start.
 */
export function leavesBeforeReplacement(node: Node, situation: Situation): boolean {
  const { machine, member } = node;
  if (machine.pool !== MANAGERS || !machine.instance || machine.engine !== null || !situation.mayShrink) return false;
  const { state } = machine.instance;
  const isOff = machine.state === 'stopped' || state === 'terminated';
  const isDead = isOff || (state !== 'unknown' && machine.unhealthy === true && member?.state === 'down');
  return isDead && !hasGuardedData(node, situation) && operatorHold(situation.record.cluster, node, 'remove') === null;
}
