import type { Duplex } from 'node:stream';
import type { Clock } from '../../base/clock.ts';
import { noFailpoint } from '../../base/failpoint.ts';
import { createGate } from '../../base/gate.ts';
import { withTimeout } from '../../base/limit.ts';
import { fail, ok } from '../../base/result.ts';
import { createEngine, type Engine, segment } from '../../docker/engine.ts';
import { createLogParser } from '../../docker/log-stream.ts';
import { oneLine, tryEngineCall } from '../../docker/problems.ts';
import type { ClusterName, MachineId } from '../../model/ids.ts';
import { splitImage } from '../../model/image-reference.ts';
import { type AsyncResult, detailOf } from '../../model/problem.ts';
import { SIGKILL_EXIT_CODE } from '../../model/service/failure.ts';
import type { LogEntry, ServiceInspection, TaskUsage } from '../../model/service/inspection.ts';
import { PROXY_SERVICE } from '../../model/sites/route.ts';
import type { Provider } from '../provider.ts';
import type { ContainerRef, Services } from '../services.ts';
import type { ApiContainer, ApiNode, ApiService, ApiTask } from './api.ts';
import { healthCheckResultOf } from './exit-health.ts';
import { readConfirmedFiles, withProxyFiles } from './proxy-files.ts';
import { updateService, withRestartUpdate } from './service-updates.ts';
import { parseService } from './service-view.ts';
import { exitedReplicasOf, monitorMsOf } from './stack-facts.ts';
import { parseMember } from './swarm-view.ts';
import { parseTaskDetails, updateStateOf } from './task-details.ts';

/** Time limit for an ssh login and one request. */
const REQUEST_TIMEOUT_MS = 20_000;
/**
 * Limits for each node. Where sshd forbids socket forwarding, each connection is one of the ten sessions that it allows
 * by default, and reconciliation needs some of those.
 */
const CONNECTIONS_PER_ENGINE = 3;
const MAX_FOLLOWED_LOGS = 2;
const MAX_LOG_READS = 2;
/** Connections to more engines than this are closed, least recently used first. */
const MAX_OPEN_ENGINES = 64;

/**
 * Implements `Services` over a provider's connections to the engines. It has its own connections, so that a slow
 * request or a flood of logs never occupies one that reconciliation waits for.
 */
export function createEngineServices(
  provider: Pick<Provider, 'dial' | 'reach'>,
  clock: Clock,
): Services & { close(): void } {
  const engines = new Map<string, Engine>();
  const logLimits = new WeakMap<Engine, { followed: number; readonly gate: ReturnType<typeof createGate> }>();

  function engineFor(key: string, open: (signal: AbortSignal) => AsyncResult<Duplex>): Engine {
    async function connect(signal: AbortSignal): Promise<Duplex> {
      const stream = await open(signal);
      if (stream.ok) return stream.value;
      throw new Error(detailOf(stream.problem));
    }
    const engine =
      engines.get(key) ??
      createEngine({ clock, connect, poolSize: CONNECTIONS_PER_ENGINE, limitMs: REQUEST_TIMEOUT_MS });
    engines.delete(key);
    engines.set(key, engine);
    for (const oldest of [...engines.keys()].slice(0, -MAX_OPEN_ENGINES)) closeEngine(oldest);
    return engine;
  }

  function closeEngine(key: string): void {
    engines.get(key)?.close();
    engines.delete(key);
  }

  /** After a failure the manager may have been demoted or partitioned, so the next call chooses one again. */
  async function onManager<T>(cluster: ClusterName, call: (engine: Engine) => AsyncResult<T>): AsyncResult<T> {
    const engine = engineFor(cluster, (signal) => provider.dial(cluster, signal));
    const result = await call(engine);
    const isLost = !result.ok && ['unreachable', 'no-leader'].includes(result.problem.kind);
    if (isLost && engines.get(cluster) === engine) closeEngine(cluster);
    return result;
  }

  function onNode<T>(
    cluster: ClusterName,
    { node, containerId }: ContainerRef,
    signal: AbortSignal,
    call: (engine: Engine, path: string) => Promise<T>,
  ): AsyncResult<T> {
    const engine = engineFor(`${cluster}/${node}`, (inner) => provider.reach(cluster, node as MachineId, null, inner));
    return tryEngineCall(node, signal, () => call(engine, `/containers/${segment(containerId)}`)).then((result) =>
      !result.ok && result.problem.kind === 'gone' ? fail({ kind: 'gone', what: `its container on ${node}` }) : result,
    );
  }

  const logs: Services['logs'] = (cluster, container, { tail, follow }, onEntries, signal) =>
    onNode(cluster, container, signal, async (engine, path) => {
      const limits = logLimits.get(engine) ?? { followed: 0, gate: createGate(MAX_LOG_READS) };
      logLimits.set(engine, limits);
      const { Config } = await engine.call<ApiContainer>({ method: 'GET', path: `${path}/json` }, signal);
      async function read(isFollowed: boolean, consume: typeof onEntries, inner: AbortSignal): Promise<void> {
        const query = { stdout: true, stderr: true, timestamps: true, tail, follow: isFollowed };
        const response = await engine.stream({ method: 'GET', path: `${path}/logs`, query }, inner);
        const parser = createLogParser(Config?.Tty === true);
        for await (const chunk of response) await consume(parser.push(chunk));
        await consume(parser.flush());
      }
      if (follow && limits.followed < MAX_FOLLOWED_LOGS) {
        limits.followed += 1;
        return read(true, onEntries, signal).finally(() => {
          limits.followed -= 1;
        });
      }
      // Collected first, so that a slow reader does not hold the gate.
      const entries: LogEntry[] = [];
      const collect = (inner: AbortSignal) => read(false, (more) => void entries.push(...more), inner);
      await limits.gate(() => withTimeout(clock, REQUEST_TIMEOUT_MS, signal, collect), signal);
      await onEntries(entries);
    });

  return {
    inspect: (cluster, name, signal) =>
      onManager(cluster, async (engine) => {
        const found = await tryEngineCall(`a manager of ${cluster}`, signal, () => inspect(engine, name, signal));
        if (!found.ok && found.problem.kind !== 'gone') return found;
        return found.ok && found.value ? ok(found.value) : fail({ kind: 'gone', what: `service ${name}` });
      }),
    containerState: (cluster, container, signal) =>
      onNode(cluster, container, signal, async (engine, path) => {
        const inspected = await engine.call<ApiContainer>({ method: 'GET', path: `${path}/json` }, signal);
        const { State } = inspected;
        const failures = State.Health?.Log?.filter(({ ExitCode }) => ExitCode !== 0) ?? [];
        // A check that is running when its container stops is killed, and says nothing about the cause.
        const failed = failures.findLast(({ ExitCode }) => ExitCode !== SIGKILL_EXIT_CODE) ?? failures.at(-1);
        return {
          oomKilled: State.OOMKilled === true,
          unhealthy: healthCheckResultOf(inspected) === 'unhealthy',
          ...(healthCheckResultOf(inspected) === 'healthy' && { isHealthy: true as const }),
          healthCheckOutput: failed ? oneLine(failed.Output) || `no output, exit code ${failed.ExitCode}` : null,
        };
      }),
    usage: (cluster, container, signal) =>
      onNode(cluster, container, signal, async (engine, path) => {
        const call = { method: 'GET', path: `${path}/stats`, query: { stream: false } } as const;
        return parseUsage(await engine.call<ApiStats>(call, signal));
      }),
    logs,
    update: (cluster, service, update, signal) =>
      onManager(cluster, async (engine) => {
        const restartsProxy = update.force && service.name === PROXY_SERVICE;
        const files = restartsProxy
          ? await tryEngineCall(service.name, signal, () => readConfirmedFiles(engine, signal))
          : ok(null);
        if (!files.ok) return files;
        return updateService(
          { engine, failpoint: noFailpoint, kind: 'restart-service', limitMs: REQUEST_TIMEOUT_MS },
          service,
          (spec) => withRestartUpdate(withProxyFiles(spec, files.value), update),
          signal,
        );
      }),
    close() {
      for (const key of [...engines.keys()]) closeEngine(key);
    },
  };
}

/** Null if the name is only the prefix of another service's ID, which Docker also accepts. */
async function inspect(engine: Engine, name: string, signal: AbortSignal): Promise<ServiceInspection | null> {
  const get = <T>(path: string, query = {}): Promise<T> => engine.call({ method: 'GET', path, query }, signal);
  const service = await get<ApiService>(`/services/${encodeURIComponent(name)}`);
  if (service.Spec?.Name !== name) return null;
  const [tasks, nodes] = await Promise.all([
    get<readonly ApiTask[]>('/tasks', { filters: { service: [service.ID] } }),
    get<readonly ApiNode[]>('/nodes'),
  ]);
  const { Image = '', Mounts } = service.Spec.TaskTemplate?.ContainerSpec ?? {};
  const ports = service.Endpoint?.Ports ?? service.Spec.EndpointSpec?.Ports ?? [];
  const exited = exitedReplicasOf(service, tasks, new Set(nodes.map(({ ID }) => ID)));
  return {
    service: { ...parseService(service), ...exited },
    digest: splitImage(Image).digest ?? null,
    update: updateStateOf(service),
    monitorMs: monitorMsOf(service.Spec),
    ports: ports.flatMap(({ PublishedPort: published, TargetPort: target = 0, Protocol = 'tcp', PublishMode }) =>
      published ? [{ published, target, protocol: Protocol, mode: PublishMode === 'host' ? 'host' : 'ingress' }] : [],
    ),
    mounts: (Mounts ?? []).map(({ Type, Source, Target, ReadOnly = false }) => {
      return { type: Type, source: Source || null, target: Target, isReadOnly: ReadOnly };
    }),
    tasks: parseTaskDetails(service, tasks, nodes),
    nodes: nodes.map(parseMember),
  };
}

interface ApiCpuStats {
  readonly cpu_usage?: { readonly total_usage?: number };
  readonly system_cpu_usage?: number;
  readonly online_cpus?: number;
}

interface ApiStats {
  readonly cpu_stats?: ApiCpuStats;
  readonly precpu_stats?: ApiCpuStats;
  readonly memory_stats?: { readonly usage?: number; readonly stats?: Readonly<Record<string, number>> };
}

/** The formulas of the Engine API reference, for cgroup v1 and v2. */
function parseUsage({ cpu_stats: now = {}, precpu_stats: before = {}, memory_stats: memory }: ApiStats): TaskUsage {
  if (memory?.usage === undefined) throw new Error('Docker reports no usage for the container');
  const used = (now.cpu_usage?.total_usage ?? 0) - (before.cpu_usage?.total_usage ?? 0);
  const elapsed = (now.system_cpu_usage ?? 0) - (before.system_cpu_usage ?? 0);
  const cache = memory.stats?.total_inactive_file ?? memory.stats?.inactive_file ?? 0;
  return {
    cpuPercent: used > 0 && elapsed > 0 ? (used / elapsed) * (now.online_cpus ?? 1) * 100 : 0,
    memoryBytes: cache < memory.usage ? memory.usage - cache : memory.usage,
  };
}
