import type { TimedCaller } from '../../base/caller.ts';
import type { Problem } from '../../model/problem.ts';
import type { NodeStatus } from '../../model/status/node-status.ts';
import type { OpenCluster } from './open-cluster.ts';
import {
  listContainers,
  nodesFor,
  serviceOf,
  type TaskContainer,
  type TaskSelector,
  taskNotFound,
} from './task-containers.ts';

export interface LogsSelector extends TaskSelector {
  /** Only tasks that have exited. */
  readonly previous: boolean;
  /** Also find the containers that each replica had before. */
  readonly withHistory: boolean;
}

export interface ReplicaLogs {
  readonly task: TaskContainer;
  /** The replica's other containers, oldest first. Empty without `withHistory`. */
  readonly earlier: readonly TaskContainer[];
}

export interface FoundLogs {
  /** One for each replica, in the order of their slots. Never empty. */
  readonly replicas: readonly ReplicaLogs[];
  /** Nodes that could not be queried and may have a matching task. */
  readonly unreachable: readonly Problem[];
  /** With `withHistory`, the other nodes that could not be queried. They may have earlier containers. */
  readonly unsearched: readonly Problem[];
  /** Every matching container that has started, including those that `replicas` omits. */
  readonly containers: readonly TaskContainer[];
}

/** Finds the running task of each replica, or else its last task that exited. */
export async function findLogs(
  selector: LogsSelector,
  connection: OpenCluster,
  context: TimedCaller,
): Promise<FoundLogs> {
  const service = serviceOf(selector);
  const isService = selector.task === service;
  const status = connection.file.status.services?.find(({ name }) => name === service);
  const expected = isService ? Math.max(status?.declared ?? Number.POSITIVE_INFINITY, 1) : 1;
  const containers: TaskContainer[] = [];
  const failed: { readonly node: NodeStatus; readonly problem: Problem }[] = [];

  async function search(nodes: readonly NodeStatus[]): Promise<void> {
    const lists = await Promise.all(
      nodes.map(async (node) => ({ node, listed: await listContainers(selector, node, connection, context) })),
    );
    for (const { node, listed } of lists)
      if (listed.ok) containers.push(...listed.value.filter(({ state }) => state !== 'other'));
      else failed.push({ node, problem: listed.problem });
  }

  const nodes = nodesFor(selector, connection.file);
  const down = nodes.filter(({ state }) => state === 'down');
  const current = (): readonly TaskContainer[] =>
    bestOfEachSlot(selector.previous ? containers.filter(({ state }) => state === 'exited') : containers, down);
  const isComplete = (): boolean => current().filter(({ state }) => state === 'running').length >= expected;
  await search(nodes.filter((node) => !down.includes(node)));
  if (selector.withHistory || !isComplete()) await search(down);

  const tasks = current();
  if (tasks.length === 0) {
    const problems = failed.map(({ problem }) => problem);
    throw taskNotFound(selector, selector.previous ? 'exited' : 'running or exited', connection.file, problems);
  }
  const mayHaveTask = ({ services }: NodeStatus): boolean =>
    tasks.length < expected || ((isService || !isComplete()) && (services?.[service] ?? 0) > 0);
  // A node lists its newest container first, which decides between those of one second.
  const history = selector.withHistory ? containers.toReversed().toSorted((a, b) => a.created - b.created) : [];
  return {
    containers,
    replicas: tasks.map((task) => ({
      task,
      earlier: history.filter((other) => other !== task && slotOf(other) === slotOf(task)),
    })),
    unreachable: failed.flatMap(({ node, problem }) => (mayHaveTask(node) ? problem : [])),
    unsearched: failed.flatMap(({ node, problem }) => (selector.withHistory && !mayHaveTask(node) ? problem : [])),
  };
}

const slotOf = ({ container }: TaskContainer): string | undefined => container.split('.')[1];

/** A running task comes before one that exited. A task on a node that is down may have been replaced, so other nodes come first. */
function bestOfEachSlot(containers: readonly TaskContainer[], down: readonly NodeStatus[]): readonly TaskContainer[] {
  const rank = ({ state, machine }: TaskContainer): number =>
    state !== 'running' ? 0 : down.some(({ name }) => name === machine) ? 1 : 2;
  const ascending = containers.toReversed().toSorted((a, b) => rank(a) - rank(b) || a.created - b.created);
  const best = new Map(ascending.map((task) => [slotOf(task), task]));
  return [...best.values()].sort((a, b) => a.container.localeCompare(b.container, 'en', { numeric: true }));
}
