import type { TimedCaller } from '../../base/caller.ts';
import type { Clock } from '../../base/clock.ts';
import { badInput, CliError } from '../../base/exit.ts';
import { ok, type Result } from '../../base/result.ts';
import { createEngine, type Engine } from '../../docker/engine.ts';
import { tryEngineCall } from '../../docker/problems.ts';
import { nearest } from '../../model/cluster-spec/suggest.ts';
import { SKEP } from '../../model/commands.ts';
import type { ClusterName, MachineId } from '../../model/ids.ts';
import { describeProblem, detailOf, type Problem } from '../../model/problem.ts';
import type { NodeStatus } from '../../model/status/node-status.ts';
import type { StatusFile } from '../../model/status/status.ts';
import type { NodeConnector } from '../../providers/provider.ts';
import type { OpenCluster } from './open-cluster.ts';

/** Time limit for an ssh login and one request. A node that takes longer counts as unreachable. */
export const NODE_TIMEOUT_MS = 20_000;

export interface TaskSelector {
  /** A service, a replica (`shop_web.2`), or a task's full name. */
  readonly task: string;
  /** Only tasks on this node. */
  readonly node?: string | undefined;
  /** Also read when each container exited, which takes one request for each. */
  readonly withHistory?: boolean;
}

export interface TaskContainer {
  readonly machine: MachineId;
  /** The name that `docker ps` shows: the service, the slot (or a global service's node ID) and the task ID, joined by dots. */
  readonly container: string;
  /** `other`: the container has not started, or is being removed. It has no logs. */
  readonly state: 'running' | 'exited' | 'other';
  /** Seconds since the epoch. */
  readonly created: number;
  /** Seconds since the epoch. Only with `withHistory`, and if the container could be inspected. */
  readonly exited?: number;
}

const STATES: Readonly<Record<string, TaskContainer['state']>> = {
  running: 'running',
  paused: 'running',
  exited: 'exited',
};

export const serviceOf = ({ task }: TaskSelector): string => task.split('.')[0] ?? '';

/** The nodes on which the wanted task may be. */
export function nodesFor({ node }: TaskSelector, { metadata, status: { nodes } }: StatusFile): readonly NodeStatus[] {
  const matching = node === undefined ? nodes : nodes.filter(({ name }) => name === node);
  if (matching.length > 0) return matching;
  if (node === undefined) throw new CliError(`${metadata.name} has no nodes.`);
  throw badInput(`${metadata.name} has no node ${node}: ${nodes.map(({ name }) => name).join(', ')}`);
}

/**
 * Lists the matching containers of one node, newest first. Asks the node's own engine and no manager, so this works while the swarm
 * has no leader and on a node that the swarm reports as down.
 */
export async function listContainers(
  selector: TaskSelector,
  { name }: NodeStatus,
  { provider, file }: OpenCluster,
  { clock, signal }: TimedCaller,
): Promise<Result<readonly TaskContainer[], Problem>> {
  const machine = name as MachineId;
  const engine = engineOf(provider, file.metadata.name as ClusterName, machine, clock);
  const query = { all: true, filters: { label: [`com.docker.swarm.service.name=${serviceOf(selector)}`] } };
  const list = () =>
    engine.call<readonly { Names: readonly string[]; State: string; Created: number }[]>(
      { method: 'GET', path: '/containers/json', query },
      signal,
    );
  async function withExitTime(task: TaskContainer): Promise<TaskContainer> {
    if (!selector.withHistory || task.state !== 'exited') return task;
    const request = { method: 'GET', path: `/containers/${task.container}/json` } as const;
    const read = await tryEngineCall(name, signal, () =>
      engine.call<{ State: { FinishedAt: string } }>(request, signal),
    );
    const exited = read.ok ? Date.parse(read.value.State.FinishedAt) / 1_000 : Number.NaN;
    return exited >= task.created ? { ...task, exited } : task;
  }
  try {
    const rows = await tryEngineCall(name, signal, list);
    if (!rows.ok) return rows;
    const containers = rows.value.map(({ Names: [first = ''], State, Created: created }) => {
      return { machine, container: first.replace(/^\//, ''), state: STATES[State] ?? 'other', created };
    });
    const selected = containers.filter(({ container }) => `${container}.`.startsWith(`${selector.task}.`));
    return ok(await Promise.all(selected.map(withExitTime)));
  } finally {
    engine.close();
  }
}

/** The engine of one machine. The caller closes it. */
export const engineOf = (provider: NodeConnector, cluster: ClusterName, machine: MachineId, clock: Clock): Engine =>
  createEngine({
    clock,
    poolSize: 1,
    limitMs: NODE_TIMEOUT_MS,
    async connect(signal) {
      const stream = await provider.reach(cluster, machine, null, signal);
      if (stream.ok) return stream.value;
      throw new Error(detailOf(stream.problem));
    },
  });

/**
 * The error for a search without a result. It claims that there is no such task only if every node responded.
 * @param kind of the task that was looked for, such as `running`
 */
export function taskNotFound(
  selector: TaskSelector,
  kind: string,
  { metadata, status }: StatusFile,
  unreachable: readonly Problem[],
): CliError {
  const service = serviceOf(selector);
  const serviceNames = (status.services ?? []).map(({ name }) => name);
  const problems = unreachable.map((problem) => `\n${describeProblem(problem)}`).join('');
  // The status lists no services while no manager responds.
  if (!serviceNames.includes(service) && (serviceNames.length > 0 || unreachable.length === 0)) {
    const suggestion = nearest(service, serviceNames);
    const hint = suggestion ? `did you mean ${suggestion}?` : `the services are ${serviceNames.join(', ') || 'none'}.`;
    return badInput(`${metadata.name} has no service ${service}: ${hint}${problems}`);
  }
  if (unreachable.length > 0) {
    const nodes = unreachable.length === 1 ? '1 node' : `${unreachable.length} nodes`;
    return new CliError(`Cannot determine where ${selector.task} runs: ${nodes} could not be queried.${problems}`);
  }
  const nodeSuffix = selector.node === undefined ? '' : ` on ${selector.node}`;
  const command = SKEP.explain(metadata.name, service);
  return new CliError(`${selector.task} has no ${kind} task${nodeSuffix}. To see why, run: ${command}`);
}
