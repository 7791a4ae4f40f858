import type { Clock } from '../../base/clock.ts';
import { ok, type Result } from '../../base/result.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { Problem } from '../../model/problem.ts';
import type { InspectedPort, TaskDetail } from '../../model/service/inspection.ts';
import type { ContainerRef, Services } from '../services.ts';
import { swarmWithLeader } from './control-api.ts';
import type { SimulatedOptions } from './infrastructure.ts';
import { gone, leaderless } from './problems.ts';
import { isEngineUp } from './reach.ts';
import { applyRestartUpdate } from './service-updates.ts';
import { taskDetailsOf, updateStateOf } from './task-details.ts';
import { LOG_INTERVAL_MS, simulatedLog, simulatedUsage } from './task-output.ts';
import { MONITOR_MS } from './times.ts';
import { viewMember, viewService } from './view.ts';
import type { WorldService } from './workload.ts';
import { neverReadyPortsOf } from './workload.ts';
import type { World, WorldSwarm } from './world.ts';

export function createServices({ owner, worlds }: SimulatedOptions, clock: Clock): Services {
  function swarmIn(world: World | null): Result<WorldSwarm, Problem> {
    if (world?.owner !== owner) return leaderless();
    const views = world.machines.filter(isEngineUp).map((machine) => swarmWithLeader(world, machine));
    return views.find((view) => view.ok) ?? leaderless();
  }

  function findTask(cluster: ClusterName, { node, containerId }: ContainerRef): Result<TaskDetail, Problem> {
    const swarm = swarmIn(worlds.read(cluster));
    if (!swarm.ok) return swarm;
    const tasks = swarm.value.services.flatMap((service) => taskDetailsOf(swarm.value, service));
    const task = tasks.find((other) => other.containerId === containerId);
    return task ? ok(task) : gone(`its container on ${node}`);
  }

  return {
    async inspect(cluster, name) {
      const world = worlds.read(cluster);
      const found = swarmIn(world);
      if (!world || !found.ok) return leaderless();
      const swarm = found.value;
      const stored = swarm.services.find((other) => other.name === name);
      if (!stored) return gone(`service ${name}`);
      const service = viewService(world, swarm, stored);
      return ok({
        service,
        digest: null,
        update: updateStateOf(stored),
        monitorMs: MONITOR_MS,
        ports: [...portsOf(service.ports ?? [], 'ingress'), ...portsOf(service.hostPorts, 'host')],
        mounts: mountsOf(stored),
        tasks: taskDetailsOf(swarm, stored),
        nodes: swarm.members.map((member) => viewMember(swarm, member)),
      });
    },
    async containerState(cluster, container) {
      const task = findTask(cluster, container);
      if (!task.ok) return task;
      const { oomKilled = false, unhealthy = false } = task.value;
      const healthCheckOutput =
        unhealthy || neverReadyPortsOf(task.value)
          ? 'wget: server returned error: HTTP/1.1 503 Service Unavailable'
          : null;
      return ok({ oomKilled, unhealthy, healthCheckOutput });
    },
    async usage(cluster, container) {
      const task = findTask(cluster, container);
      return task.ok ? ok(simulatedUsage(task.value, clock.now())) : task;
    },
    async logs(cluster, container, { tail, follow }, onEntries, signal) {
      let task = findTask(cluster, container);
      if (!task.ok) return task;
      let since = clock.now();
      await onEntries(simulatedLog(task.value, Number.NEGATIVE_INFINITY, since, tail));
      while (follow && task.ok && task.value.state === 'running') {
        await clock.sleep(LOG_INTERVAL_MS, signal);
        const now = clock.now();
        await onEntries(simulatedLog(task.value, since, now, Math.ceil((now - since) / LOG_INTERVAL_MS)));
        since = now;
        task = findTask(cluster, container);
      }
      return ok(undefined);
    },
    update: (cluster, service, update, signal) =>
      worlds.change(cluster, null, signal, ({ world }) => {
        const swarm = swarmIn(world);
        return swarm.ok ? applyRestartUpdate(swarm.value, service, update) : swarm;
      }),
  };
}

/** A service outside a stack has only the sources of its mounts. */
const mountsOf = ({ container, localData }: WorldService) =>
  container?.Mounts.map(({ Type, Source = '', Target, ReadOnly = false }) => ({
    type: Type,
    source: Source,
    target: Target,
    isReadOnly: ReadOnly,
  })) ??
  localData.map((source) => ({
    type: source.startsWith('/') ? 'bind' : 'volume',
    source,
    target: '/data',
    isReadOnly: false,
  }));

/** A world stores only the published port, as in `8080/tcp`. */
const portsOf = (ports: readonly string[], mode: InspectedPort['mode']): readonly InspectedPort[] =>
  ports.map((port) => {
    const published = Number.parseInt(port, 10);
    return { published, target: published, protocol: port.split('/')[1] ?? 'tcp', mode };
  });
