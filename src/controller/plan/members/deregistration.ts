import type { Hold } from '../../../model/hold.ts';
import type { Machine } from '../../../model/observed.ts';
import type { Wait } from '../../../model/plan.ts';
import type { Step } from '../../../model/step.ts';
import type { Member, SwarmView } from '../../../model/swarm/swarm-view.ts';
import { tasksOn } from '../drains/placement.ts';
import { isLeaving } from '../nodes.ts';

/** A deregistration takes about a minute. */
const RECHECK_MS = 2_000;

/** The wait while the load balancer may still open connections to a machine that is being removed, or null. */
export const deregistrationWait = ({ id, balancer }: Machine): Wait | null =>
  balancer === 'deregistering' ? { what: `the load balancer deregisters ${id}`, recheckMs: RECHECK_MS } : null;

/**
 * Takes a node out of the load balancer before `step` drains it, because a drain closes the ports that its tasks
 * publish in host mode. Returns the action that replaces `step`: first a pause, so that no task brings new data after
 * the last data check, then the machine's removal, then a wait. Only a removal deregisters a machine, and the provider
 * retains the machine until it has left the swarm. Null if `step` can run as it is.
 * @param remove the removal, or the hold that protects the node's data
 */
export function planDeregistration(
  step: Step,
  { machine, member, swarm }: { readonly machine: Machine; readonly member: Member; readonly swarm: SwarmView },
  remove: () => Step | Hold | Wait,
): Step | Hold | Wait | null {
  if (!machine.balancer || step.kind !== 'set-node' || step.availability !== 'drain') return null;
  // Without its agent, the node's inventory of data is stale, and no heartbeat keeps the instance alive for the drain.
  if (machine.engine === null) return null;
  const inHostMode = new Set(swarm.services.flatMap(({ id, hostPorts }) => (hostPorts.length > 0 ? id : [])));
  if (!tasksOn(member.id, swarm).some(({ serviceId, state }) => state === 'running' && inHostMode.has(serviceId)))
    return null;
  const isPaused = member.availability === 'pause' && isLeaving({ member });
  return deregistrationWait(machine) ?? (isPaused ? remove() : { ...step, availability: 'pause' });
}
