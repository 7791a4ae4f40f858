import type { DesiredPool } from '../../model/desired.ts';
import { MANAGERS } from '../../model/ids.ts';
import type { Machine } from '../../model/observed.ts';
import { excludesManagers } from '../../model/swarm/constraints.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { Member, SwarmView } from '../../model/swarm/swarm-view.ts';

/**
 * Whether the entry of a worker has moved to the manager pool, and the node can be promoted with its tasks. Its
 * pool label tells it from a demoted manager, so that label changes only after the promotion.
 *
 * False if one of its tasks must run on a worker. Docker would stop that task at once, so the node is drained with the usual
 * checks, and joins again. A drained node may have had such a task. An unreachable one, which may be rebooting, is judged
 * when it returns.
 */
export function isReassignedWorker(
  { engine }: Machine,
  member: Member,
  pool: DesiredPool,
  { services, tasks }: SwarmView,
): boolean {
  if (pool.role !== 'manager' || pool.listed.length === 0 || member.role !== 'worker' || member.manager) return false;
  if ((member.labels[LABEL.pool] ?? MANAGERS) === MANAGERS) return false;
  if (engine === null) return true;
  const isDrained = LABEL.intent in member.labels;
  const running = new Set(
    tasks.flatMap(({ nodeId, desired, serviceId }) => (nodeId === member.id && desired === 'running' ? serviceId : [])),
  );
  return !services.some(({ id, constraints }) => (isDrained || running.has(id)) && excludesManagers(constraints));
}
