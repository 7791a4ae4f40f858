import type { DesiredPool } from '../../model/desired.ts';
import { MANAGERS } from '../../model/ids.ts';
import { excludesManagers } from '../../model/swarm/constraints.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { Member, SwarmView } from '../../model/swarm/swarm-view.ts';

/**
 * Whether the entry of a working worker has moved to the manager pool, and the node can be promoted with its tasks. Its
 * pool label tells it from a demoted manager, so that label changes only after the promotion.
 *
 * False if one of its tasks must run on a worker. Docker would stop that task at once, so the node is drained with the usual
 * checks, and joins again.
 */
export function isReassignedWorker(member: Member, pool: DesiredPool, { services, tasks }: SwarmView): boolean {
  if (pool.role !== 'manager' || pool.listed.length === 0 || member.role !== 'worker' || member.manager) return false;
  if ((member.labels[LABEL.pool] ?? MANAGERS) === MANAGERS || LABEL.intent in member.labels) return false;
  const running = new Set(
    tasks.flatMap(({ nodeId, desired, serviceId }) => (nodeId === member.id && desired === 'running' ? serviceId : [])),
  );
  return !services.some(({ id, constraints }) => running.has(id) && excludesManagers(constraints));
}
