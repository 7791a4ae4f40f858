import { dirname, resolve } from 'node:path';
import type { Clock } from '../../base/clock.ts';
import { describeError, type EventSink } from '../../base/events.ts';
import { createHints } from '../../base/hints.ts';
import { fail, ok, type Result } from '../../base/result.ts';
import { canonicalJson } from '../../model/hash.ts';
import type { ClusterName, MachineId } from '../../model/ids.ts';
import { type Maintenance, windowAt } from '../../model/policy/maintenance.ts';
import type { RetryIntent } from '../../model/retry.ts';
import {
  isSameRoute,
  PROXY_KIND,
  PROXY_PORTS,
  PROXY_SERVICE,
  pendingStatusOf,
  type Route,
  type RouteStatus,
  routeNameOf,
  routesOf,
  statusAmong,
} from '../../model/sites/route.ts';
import type { ObservedStack } from '../../model/stack.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { SwarmView } from '../../model/swarm/swarm-view.ts';
import type { Provider } from '../../providers/provider.ts';
import type { ClusterRef } from '../../providers/refs.ts';
import { type BackupStoresOptions, readBackupEnv } from '../backup-stores.ts';
import { createAcmeLoader } from './acme-worker.ts';
import type { Topology } from './proxy-service.ts';
import { downSinceOf, exitsAtStart, interruptedServicesOf, proxyFailureOf, proxyNodesOf } from './swarm-facts.ts';
import type { PassTimes, SyncDeps } from './sync-routes.ts';

/**
 * Maintains the proxy and the certificates in the background, because an order can take minutes. Only a reconciliation
 * starts a pass, so a paused or held cluster is left alone.
 */
export interface Routes {
  /**
   * A removed route stays Pending until the proxy no longer serves it, and has left its network.
   * @param previous the routes in the last status, which hold until a new controller has finished a pass
   * @param swarm null if it could not be observed
   */
  observe(ref: RoutesRef, previous: readonly RouteStatus[], swarm: SwarmView | null): readonly RouteStatus[];
  /** Starts a pass, unless one is running or there is nothing to do yet. */
  sync(request: SyncRequest, signal: AbortSignal): void;
  /** Calls `onHint` when a route has changed, or a pass is due. */
  hints(onHint: (cluster: ClusterName) => void, signal: AbortSignal): void;
  close(): Promise<void>;
}

type RoutesRef = Pick<ClusterRef, 'cluster' | 'spec' | 'path'>;

interface SyncRequest {
  readonly ref: RoutesRef;
  readonly provider: Pick<Provider, 'dial' | 'reach'>;
  /** The machines that run the proxy. */
  readonly machines?: readonly MachineId[];
  /** The other machines that should run it. */
  readonly waitingMachines?: readonly MachineId[];
  readonly swarm: SwarmView;
  readonly intents: readonly RetryIntent[];
  readonly stacks: readonly ObservedStack[];
  /** The versions to which services are withdrawn, and whose routes `ref` has. */
  readonly withdrawn?: readonly { readonly service: string; readonly hash: string | undefined }[];
  /** The names of the stacks that are being deployed. */
  readonly deploying?: readonly string[];
  /** False while skep 0.12 may lead again. */
  readonly mayAddLoader: boolean;
  readonly topology: Topology;
  readonly maintenance: Maintenance;
  readonly sink: EventSink;
  /** Whether this controller still holds the lease. */
  readonly mayWrite: () => boolean;
}

type PassInputs = Pick<
  SyncDeps,
  'runsEverywhere' | 'isProxyUp' | 'proxyFailure' | 'exitsAtStart' | 'interruptedServices' | 'previous'
> &
  PassTimes;

interface ClusterRoutes {
  statuses: readonly RouteStatus[];
  /** See `RouteSyncResult`. */
  served?: readonly string[] | undefined;
  times?: PassTimes | undefined;
  /** The routes of the spec in that pass. */
  declared?: string;
  /** See `downSinceOf`. */
  downSince: ReadonlyMap<string, number>;
  /** `spec.https` in that pass. */
  settings?: string;
  /** When each running task of the proxy was first seen, in ms of the monotonic clock. */
  seenAt: ReadonlyMap<string, number>;
  /** What the last pass was started for. */
  inputs: string;
  /** In ms since the epoch. */
  nextAt: number;
  isRunning: boolean;
  /** True: the inputs changed during the pass. */
  isOutdated: boolean;
  failures: number;
  timer: AbortController;
}

/** Also notices a changed certificate file, and a proxy that was changed manually. */
const MAX_IDLE_MS = 50_000;
const RETRY_MS = 10_000;
/** A pass can fail because of a race with Docker, or a change of the Raft leader. */
const FAILURES_UNTIL_REPORTED = 3;
/** Docker shows a task that crashes at its start as running for a moment. */
const MIN_UPTIME_MS = 3_000;
const ENGINE_TIMEOUT_MS = 60_000;
const REMOVING = 'it was removed, and the proxy is still being updated';

const settingsOf = ({ spec }: RoutesRef['spec']): string => canonicalJson(spec.https ?? null);

const versionOf = (spec: RoutesRef['spec']) => ({
  settings: settingsOf(spec),
  declared: canonicalJson(routesOf(spec)),
});

/** The code of a pass is loaded lazily, because most clusters have no routes. */
export async function loadPassModules() {
  const [{ managerEngineOf }, { nodeEngineOf }, { createProxyStore }, { syncRoutes }, { selfCheck }] =
    await Promise.all([
      import('../stacks/manager-client.ts'),
      import('../node-engine.ts'),
      import('./proxy-store.ts'),
      import('./sync-routes.ts'),
      import('./self-check.ts'),
    ]);
  return { managerEngineOf, nodeEngineOf, createProxyStore, syncRoutes, selfCheck };
}

export function createRoutes(options: BackupStoresOptions, clock: Clock, load = loadPassModules): Routes {
  const hints = createHints<ClusterName>();
  const clusters = new Map<ClusterName, ClusterRoutes>();
  /** The routes in each cluster's last status, until this controller has finished a pass. */
  const inherited = new Map<ClusterName, readonly RouteStatus[]>();
  const passes = new Set<Promise<void>>();
  const closed = new AbortController();
  const loadAcme = createAcmeLoader();

  async function readFile({ path }: RoutesRef, name: string, signal: AbortSignal): Promise<Result<string, string>> {
    const bytes = await readBackupEnv(options, path, name, signal);
    if (!bytes.ok) return fail(bytes.problem.message);
    const outdated = await options.checkFile?.(resolve(options.specs, dirname(path), name));
    return outdated ? fail(outdated) : ok(bytes.value.toString());
  }

  async function pass(request: SyncRequest, inputs: PassInputs, signal: AbortSignal) {
    const { ref, provider, machines = [], waitingMachines = [], intents, mayWrite, topology, sink } = request;
    const { managerEngineOf, nodeEngineOf, createProxyStore, syncRoutes, selfCheck } = await load();
    const { image, acme, trustedProxies = [] } = ref.spec.spec.https ?? {};
    const engine = managerEngineOf(ref.cluster, provider, ENGINE_TIMEOUT_MS);
    const enginesOf = (ids: readonly MachineId[]) =>
      topology === 'oneNode' ? [] : ids.map((id) => nodeEngineOf(ref.cluster, id, provider, clock));
    const nodes = enginesOf(machines);
    const waitingNodes = enginesOf(waitingMachines);
    return syncRoutes(
      {
        cluster: ref.cluster,
        routes: routesToSync(request),
        image,
        acme,
        intents,
        clock,
        sink,
        ...inputs,
        members: request.swarm.members,
        mayAddLoader: request.mayAddLoader,
        topology,
        trustedProxies,
        isWindowOpen: windowAt(request.maintenance, clock.now()).open,
        stacks: (ref.spec.spec.stacks ?? []).map(({ name }) => name),
        store: createProxyStore(engine, mayWrite, signal),
        nodes: nodes.map((node) => createProxyStore(node, mayWrite, signal)),
        waitingNodes: waitingNodes.map((node) => createProxyStore(node, mayWrite, signal)),
        readFile: (name) => readFile(ref, name, signal),
        selfCheck: (host, thumbprint) => selfCheck(host, { thumbprint, nameserver: acme?.nameserver, clock }, signal),
        loadAcme,
      },
      signal,
    ).finally(() => {
      for (const each of [engine, ...nodes, ...waitingNodes]) each.close();
    });
  }

  async function run(request: SyncRequest, state: ClusterRoutes, inputs: PassInputs, signal: AbortSignal) {
    const { cluster, spec } = request.ref;
    const { statuses: before, served: servedBefore } = state;
    try {
      const { routes, served, times, nextAt, postponed = [] } = await pass(request, inputs, signal);
      const lasting = before.filter(
        ({ host, problem }) => postponed.includes(host) && problem && problem !== 'RouteRefused',
      );
      const statuses = routes.map((route) => lasting.find((other) => isSameRoute(other, route)) ?? route);
      Object.assign(state, { statuses, served, times, ...versionOf(spec), nextAt, failures: 0 });
      inherited.delete(cluster);
    } catch (error) {
      state.nextAt = clock.now() + RETRY_MS;
      state.failures += 1;
      const failure = {
        problem: 'RouteRefused',
        because: `skep cannot update the proxy: ${describeError(error)}`,
        cause: undefined,
        nextSteps: undefined,
      } as const;
      if (state.failures >= FAILURES_UNTIL_REPORTED) {
        state.statuses = routesOf(spec).map((route) => ({ ...statusIn(before, route), state: 'Failed', ...failure }));
        Object.assign(state, versionOf(spec));
      }
    }
    state.isRunning = false;
    if (signal.aborted) return void clusters.delete(cluster);
    const hasChanged =
      canonicalJson([before, servedBefore ?? null]) !== canonicalJson([state.statuses, state.served ?? null]);
    if (state.isOutdated || hasChanged) hints.notify(cluster);
    const waitMs = state.nextAt - clock.now();
    state.nextAt = Math.min(state.nextAt, clock.now() + MAX_IDLE_MS);
    if (!Number.isFinite(waitMs)) return;
    clock.sleep(Math.max(0, waitMs), AbortSignal.any([signal, state.timer.signal])).then(
      () => {
        state.nextAt = 0;
        hints.notify(cluster);
      },
      () => {}, // another pass has started
    );
  }

  return {
    observe({ cluster, spec }, previous, swarm) {
      const version = versionOf(spec);
      const { statuses = [], served, ...last } = { ...version, ...clusters.get(cluster) };
      if (!clusters.has(cluster) && previous.length > 0) inherited.set(cluster, previous);
      const declared = routesOf(spec).map((route): RouteStatus => {
        const status = statusIn([...statuses, ...previous], route);
        const hasNewSettings = last.settings !== version.settings;
        // The edit may repair the proxy, so its failure must not fail the command that brings the edit.
        if (status.problem === 'RouteRefused' && (hasNewSettings || last.declared !== version.declared))
          return statusIn([], route);
        return status.state === 'Configured' && hasNewSettings ? { ...status, isUpdating: true } : status;
      });
      if (swarm && !swarm.services.some(({ name }) => name === PROXY_SERVICE)) return declared;
      const removed = previous
        .filter(
          (old) => !declared.some((route) => isSameRoute(route, old)) && (served?.includes(routeNameOf(old)) ?? true),
        )
        .map(
          ({ stack, host, path, service }): RouteStatus => ({
            stack,
            host,
            ...(path && { path }),
            service,
            state: 'Pending',
            because: REMOVING,
          }),
        );
      return [...declared, ...removed];
    },
    sync(request, outer) {
      const { ref, swarm, intents } = request;
      const routes = routesToSync(request);
      const [proxy, loader] = [PROXY_KIND.service, PROXY_KIND.loader].map((kind) =>
        swarm.services.find(({ labels }) => labels[LABEL.kind] === kind),
      );
      const known = clusters.get(ref.cluster);
      if (routes.length === 0 && !proxy && !loader) {
        inherited.delete(ref.cluster);
        return void (known?.isRunning || clusters.delete(ref.cluster));
      }
      const eligible = swarm.members.filter(
        ({ state, availability }) => state === 'ready' && availability === 'active',
      );
      const now = clock.monotonic();
      const tasks = swarm.tasks.filter(({ serviceId, state }) => serviceId === proxy?.id && state === 'running');
      // A new controller trusts the tasks that it finds, so that a failure on one node does not look like an outage.
      const seenAt = new Map(tasks.map(({ id }) => [id, known ? (known.seenAt.get(id) ?? now) : now - MIN_UPTIME_MS]));
      const health = {
        runsEverywhere: proxyNodesOf(swarm).length >= eligible.length,
        isProxyUp: [...seenAt.values()].some((at) => now - at >= MIN_UPTIME_MS),
        proxyFailure: proxyFailureOf(swarm),
        exitsAtStart: exitsAtStart(swarm),
      };
      const downSince = downSinceOf(routes, swarm, known?.downSince, now);
      if (known) Object.assign(known, { seenAt, downSince });
      const loaders = swarm.tasks.filter(({ serviceId, state }) => serviceId === loader?.id && state === 'running');
      const versions = swarm.services.flatMap(({ name, version, ports = [] }) =>
        ports.some((port) => PROXY_PORTS.includes(port)) || routes.some(({ service }) => service === name)
          ? version
          : [],
      );
      const inputs = canonicalJson([
        routes,
        settingsOf(ref.spec),
        request.topology,
        versions,
        [loader?.version ?? 0, ...loaders.map(({ id }) => id).sort()],
        eligible.map(({ id }) => id).sort(),
        health,
        intents.at(-1)?.at ?? 0,
      ]);
      if (known?.isRunning) known.isOutdated ||= known.inputs !== inputs;
      if (known && (known.isRunning || (known.inputs === inputs && clock.now() < known.nextAt))) return;
      known?.timer.abort();
      const started = {
        inputs,
        seenAt,
        downSince,
        nextAt: 0,
        isRunning: true,
        isOutdated: false,
        timer: new AbortController(),
      };
      const state: ClusterRoutes = { statuses: [], failures: 0, ...known, ...started };
      clusters.set(ref.cluster, state);
      const signal = AbortSignal.any([outer, closed.signal]);
      const previous = state.statuses.length > 0 ? state.statuses : (inherited.get(ref.cluster) ?? []);
      const interruptedServices = interruptedServicesOf(routes, request.deploying ?? [], downSince, now);
      const running = run(request, state, { ...health, ...state.times, previous, interruptedServices }, signal).finally(
        () => passes.delete(running),
      );
      passes.add(running);
    },
    hints: hints.subscribe,
    async close() {
      closed.abort();
      await Promise.all(passes);
    },
  };
}

const statusIn = (statuses: readonly RouteStatus[], route: Route): RouteStatus =>
  statusAmong(statuses, route) ?? pendingStatusOf(route, 'waiting for the cluster');

/** Until Docker has completed the update of a service, its old tasks may serve, or a rollback may bring them back. */
function runsCurrentFiles({ stack, service }: Route, { stacks, swarm, withdrawn = [] }: SyncRequest): boolean {
  const { desired, inProgress } = stacks.find(({ name }) => name === stack) ?? {};
  const live = swarm.services.find(({ name }) => name === service);
  if (!desired?.ok || inProgress || !live || live.updating || live.deployment?.runsOnlyOldTasks) return false;
  // Docker reports no update for a service that was just created.
  const hasTask = swarm.tasks.some(({ serviceId, state }) => serviceId === live.id && state === 'running');
  if (!hasTask && live.replicas !== 0) return false;
  if (withdrawn.some((one) => one.service === service && one.hash === live.labels[LABEL.deployed])) return true;
  return desired.value.services.some(({ name, hash }) => name === service && hash === live.labels[LABEL.deployed]);
}

const routesToSync = (request: SyncRequest): readonly Route[] =>
  routesOf(request.ref.spec).map((route) => (runsCurrentFiles(route, request) ? route : { ...route, isFrozen: true }));
