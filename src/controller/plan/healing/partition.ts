import type { Member } from '../../../model/swarm/swarm-view.ts';
import type { Node } from '../nodes.ts';

/*
 * Messages for a node that skep can reach but its swarm cannot. The usual cause is the network. However, a node that
 * returns just as its old heartbeat expires stays Down until Docker is restarted on it (swarmkit,
 * `Dispatcher.register`; reproduced in 1 of 97 targeted restarts). The swarm distinguishes the two cases only for
 * managers.
 */
const RESTART_ADVICE = 'restart Docker on the node';

/** Whether the swarm lists a manager as Down although the other managers reach it, so Docker missed its return. */
const isRejoinMissed = (member: Member | null): boolean =>
  member?.state === 'down' && member.manager?.reachability === 'reachable';

/**
 * Describes a partitioned node, whose own engine reports only that there is no leader. Null if the node has a different
 * problem.
 */
export function describePartition({ machine: { engine }, member, stage }: Node): string | null {
  if ((stage !== 'down' && stage !== 'unreachable') || engine?.swarm !== 'active') return null;
  if (isRejoinMissed(member))
    return `its engine is running, and the other managers can reach it: if the node stays Down, ${RESTART_ADVICE}`;
  const partitioned =
    'its engine is running, and the other managers cannot reach it: check the network between them (TCP 2377 and 7946, UDP 7946 and 4789)';
  return member?.manager ? partitioned : `${partitioned}; if those ports are open, ${RESTART_ADVICE}`;
}

/**
 * Tells the operator how to reconnect a node that skep can reach but its swarm cannot: restart Docker, or make a
 * manager's address reachable again.
 */
export function reconnectRemedy({ machine: { id }, member }: Node, members: readonly Member[]): string {
  if (isRejoinMissed(member)) return `${id} reconnects to the swarm: ${RESTART_ADVICE}`;
  const managers = member?.manager ? [member] : members.filter(({ manager }) => manager !== null);
  const addresses = managers.flatMap(({ address }) => (address === null ? [] : `${address}:2377`)).join(', ');
  const fix = 'restore the previous IP address if it changed, or open the port';
  return member?.manager
    ? `the other managers reach ${id} at ${addresses}: ${fix}`
    : `${id} reaches a manager at ${addresses}: ${fix}, or else ${RESTART_ADVICE}`;
}
