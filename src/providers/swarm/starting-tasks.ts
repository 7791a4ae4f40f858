import { withTimeout } from '../../base/limit.ts';
import { readListeners } from '../../docker/listeners.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { Machine } from '../../model/observed.ts';
import { MIN_PATIENCE_MS } from '../../model/stack.ts';
import { changesEndpoint, isRetainedTask } from '../../model/swarm/stale-endpoint.ts';
import type { StackFacts } from '../../model/swarm/swarm-view.ts';
import type { ApiContainer, ApiService, ApiTask } from './api.ts';
import { comparableTaskSpec } from './job-facts.ts';
import type { SwarmOptions } from './swarm-options.ts';

/** The progress of an update. Docker reports a task as `starting` until its health check has passed. */

/** What only its node knows about a starting task. A field is omitted until the node has reported it. */
interface StartingTask {
  /** The ports on which it listens. */
  ports?: readonly number[];
  /** The kernel has killed one of its processes, although the task has not exited. */
  oomKilled?: true;
}
export type ReadPorts = (task: ApiTask) => Readonly<StartingTask> | undefined;

/** @param tasks the desired tasks */
export function updateFactsOf(
  { ID, Spec, PreviousSpec, UpdateStatus }: ApiService,
  tasks: readonly ApiTask[],
  readPorts: ReadPorts | null,
): Pick<StackFacts, 'starting' | 'runsOnlyOldTasks' | 'hasStalePorts'> {
  const inState = (state: string) => tasks.filter((task) => task.ServiceID === ID && task.Status.State === state);
  if (UpdateStatus?.State !== 'updating' && UpdateStatus?.State !== 'paused') {
    const isStale =
      PreviousSpec &&
      changesEndpoint(PreviousSpec, Spec) &&
      inState('running').some((task) => isRetainedTask(task.Spec, Spec.TaskTemplate));
    return isStale ? { hasStalePorts: true } : {};
  }
  const isNew = (task: ApiTask): boolean => comparableTaskSpec(task.Spec) === comparableTaskSpec(Spec.TaskTemplate);
  const running = inState('running');
  const starting = inState('starting').filter(isNew);
  const since = Math.min(...starting.map(({ Status }) => Date.parse(Status.Timestamp)));
  const reports = starting.map((task) => readPorts?.(task) ?? {});
  const [first, ...others] = reports.map((report) => report.ports ?? []);
  const memoryLimitBytes = starting[0]?.Spec?.Resources?.Limits?.MemoryBytes || null;
  const kill = reports.some(({ oomKilled }) => oomKilled) && { oomKill: { memoryLimitBytes } };
  const ports = first?.filter((port) => others.every((more) => more.includes(port)));
  return {
    ...(ports && { starting: { since, ports, ...kill } }),
    ...(running.length > 0 && !running.some(isNew) && { runsOnlyOldTasks: true }),
  };
}

const PROBE_INTERVAL_MS = 5_000;
const PROBE_TIMEOUT_MS = 10_000;
/** The result is needed once the shortest patience has passed. Most tasks are healthy long before. */
const FIRST_PROBE_MS = MIN_PATIENCE_MS - PROBE_INTERVAL_MS - PROBE_TIMEOUT_MS;
const MAX_CACHED_TASKS = 200;
/** Docker's DNS server listens in every container. */
const RESOLVER_ADDRESS = '127.0.0.11';

/** Probes in the background, because a busy node may need longer to start a process than an observation may take. */
export function createPortsReader({ engineOf, clock }: Pick<SwarmOptions, 'engineOf' | 'clock'>) {
  const probes = new Map<string, StartingTask & { dueAt: number }>();

  return (cluster: ClusterName, machines: readonly Machine[]): ReadPorts =>
    ({ ID, NodeID, Status }) => {
      const machine = machines.find(({ engine }) => engine?.nodeId === NodeID);
      const container = Status.ContainerStatus?.ContainerID;
      if (!machine || !container || clock.now() - Date.parse(Status.Timestamp) < FIRST_PROBE_MS) return undefined;
      const probe = probes.get(ID) ?? { dueAt: 0 };
      probes.set(ID, probe);
      for (const id of [...probes.keys()].slice(0, -MAX_CACHED_TASKS)) probes.delete(id);
      if (clock.monotonic() < probe.dueAt) return probe;
      probe.dueAt = clock.monotonic() + PROBE_INTERVAL_MS;
      withTimeout(clock, PROBE_TIMEOUT_MS, new AbortController().signal, async (signal) => {
        const engine = engineOf(cluster, machine.id);
        // This comes first, because a container without free memory may be unable to run another process.
        const inspected = await engine.call<Partial<ApiContainer>>(
          { method: 'GET', path: `/containers/${container}/json` },
          signal,
        );
        if (inspected.State?.OOMKilled) probe.oomKilled = true;
        const listeners = await readListeners(engine, container, signal);
        if (listeners)
          probe.ports = listeners.flatMap(({ address, port }) => (address === RESOLVER_ADDRESS ? [] : port));
      }).catch(() => {}); // the ports stay unknown
      return probe;
    };
}
