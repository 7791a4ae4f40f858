import type { Member } from '../../../model/swarm/swarm-view.ts';
import type { Node } from '../nodes.ts';

/*
 * What people read about a node that answers skep, and that its swarm does not hear. Mostly the network is at fault. But a
 * node that returns just as its old heartbeat runs out stays Down until Docker restarts there (swarmkit,
 * `Dispatcher.register`; 1 of 97 restarts that aimed at it). Only of a manager does the swarm say which of the two it is.
 */
const RESTART = 'restart Docker there';

const isMissed = (member: Member | null): boolean =>
  member?.state === 'down' && member.manager?.reachability === 'reachable';

/** Its own engine only says that there is no leader where it is. Null: something else is the matter. */
export function describeCut({ machine: { engine }, member, stage }: Node): string | null {
  if ((stage !== 'down' && stage !== 'unreachable') || engine?.swarm !== 'active') return null;
  if (isMissed(member)) return `its engine runs, and the other managers reach it: if it stays down, ${RESTART}`;
  const cut =
    'its engine runs, and the other managers do not reach it: look at the network between them (TCP 2377 and 7946, UDP 7946 and 4789)';
  return member?.manager ? cut : `${cut}; if that is open, ${RESTART}`;
}

/** What brings it back into a swarm of these members. */
export function reconnecting({ machine: { id }, member }: Node, members: readonly Member[]): string {
  if (isMissed(member)) return `the swarm hears of ${id} again: ${RESTART}`;
  const managers = member?.manager ? [member] : members.filter(({ manager }) => manager !== null);
  const where = managers.flatMap(({ address }) => (address === null ? [] : `${address}:2377`)).join(', ');
  const mend = 'give back an address that changed, or open the port';
  return member?.manager
    ? `the other managers reach ${id} at ${where}: ${mend}`
    : `${id} reaches a manager at ${where}: ${mend}, or else ${RESTART}`;
}
