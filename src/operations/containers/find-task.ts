import type { TimedCaller } from '../../base/caller.ts';
import { hedge } from '../../base/hedge.ts';
import { fail, ok, type Result } from '../../base/result.ts';
import type { Problem } from '../../model/problem.ts';
import type { NodeStatus } from '../../model/status/node-status.ts';
import { likelyNodes } from './likely-nodes.ts';
import type { OpenCluster } from './open-cluster.ts';
import {
  listContainers,
  nodesFor,
  serviceOf,
  type TaskContainer,
  type TaskSelector,
  taskNotFound,
} from './task-containers.ts';

/** After this time, the next node with a task of the service is queried too. */
const HEDGE_DELAY_MS = 2_000;

export type FoundTask = Pick<TaskContainer, 'machine' | 'container'>;

/** Finds one running task. The status determines which nodes are queried first. */
export async function findTask(
  selector: TaskSelector,
  connection: OpenCluster,
  { clock, signal }: TimedCaller,
): Promise<FoundTask> {
  const unreachable: Problem[] = [];

  async function search(node: NodeStatus, inner: AbortSignal): Promise<Result<FoundTask, null>> {
    const listed = await listContainers(selector, node, connection, { clock, signal: inner });
    if (!listed.ok) unreachable.push(listed.problem);
    const running = listed.ok && listed.value.find(({ state }) => state === 'running');
    return running ? ok(running) : fail(null);
  }

  const nodes = nodesFor(selector, connection.file);
  const candidates = likelyNodes(nodes, serviceOf(selector));
  const likely = await hedge(clock, candidates, HEDGE_DELAY_MS, search, signal);
  if (likely.ok) return likely.value;
  const others = await Promise.all(
    nodes.filter((node) => !candidates.includes(node)).map((node) => search(node, signal)),
  );
  for (const other of others) if (other.ok) return other.value;
  throw taskNotFound(selector, 'running', connection.file, unreachable);
}
