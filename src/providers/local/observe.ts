import type { Clock } from '../../base/clock.ts';
import type { Hints } from '../../base/hints.ts';
import type { Result } from '../../base/result.ts';
import type { Engine } from '../../docker/engine.ts';
import type { LabelledVolume } from '../../docker/label-volume.ts';
import { tryEngineCall } from '../../docker/problems.ts';
import { REMEDIATION_COMMANDS } from '../../model/commands.ts';
import { type ClusterName, MANAGERS, type MachineId } from '../../model/ids.ts';
import type { EngineView, InfrastructureView, LeftDisk, Machine } from '../../model/observed.ts';
import type { Problem } from '../../model/problem.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { LocalDataItem } from '../../model/swarm/local-data-item.ts';
import type { ClusterRef } from '../refs.ts';
import { readEngineView } from '../swarm/engine-view.ts';
import { readViewOrLeaderless } from '../swarm/leaderless.ts';
import { listLocalData } from '../swarm/list-local-data.ts';
import type { SwarmEvents } from '../swarm/swarm-events.ts';
import type { LocalConnections } from './connections.ts';
import type { FollowedPorts } from './followed-ports.ts';
import type { Forwarder } from './forwarder.ts';
import type { MachineImages } from './images.ts';
import { asMachineId, belongsToCluster, labelsOf, networkName, poolInName } from './names.ts';
import type { Readiness } from './readiness.ts';
import {
  type ContainerRow,
  listByNamePrefix,
  listContainers,
  listNetworks,
  listOnNetwork,
  listVolumes,
  nameOf,
} from './resources.ts';
import { sharedInfrastructure } from './shared-infrastructure.ts';
import { unmanagedResourcesOf } from './unmanaged-resources.ts';

/** How long an unresponsive new machine is reported as booting. An engine starts in 0.5–2 s. */
const MAX_BOOT_MS = 120_000;
/** Timeout per machine. Up to forty other connections may be opened before its own (3–4 s on two cores). */
const ENGINE_TIMEOUT_MS = 8_000;

export interface LocalObserveOptions {
  readonly host: Engine;
  readonly owner: string;
  readonly clock: Clock;
  readonly images: MachineImages;
  readonly forwarder: Forwarder;
  readonly followedPorts: Pick<FollowedPorts, 'view'>;
  readonly connections: LocalConnections;
  readonly readiness: Readiness;
  readonly hints: Hints<ClusterName>;
  readonly swarmEvents: SwarmEvents;
  /** See `SwarmOptions`. */
  readonly managed: (machine: MachineId, signal: AbortSignal) => Promise<boolean>;
}

type Observe = (ref: ClusterRef, signal: AbortSignal) => Promise<Result<InfrastructureView, Problem>>;

/**
 * Observes in two rounds: lists the resources on the host's engine, then queries all the machines' engines in parallel.
 */
export function createObserve(options: LocalObserveOptions): Observe {
  const { host, owner, clock, images, forwarder, followedPorts, connections, readiness, hints } = options;
  const { swarmEvents, managed } = options;
  const observedClusters = new Set<ClusterName>();

  async function observe(ref: ClusterRef, signal: AbortSignal): Promise<InfrastructureView> {
    const { cluster, spec } = ref;
    const label = { [LABEL.cluster]: cluster };
    const { image, preloadImages } = spec.spec.local;
    const [labelled, nameMatches, onNetwork, networks, volumes, resolved] = await Promise.all([
      listContainers(host, label, signal),
      listByNamePrefix(host, cluster, signal),
      listOnNetwork(host, networkName(cluster), signal),
      listNetworks(host, label, signal),
      listVolumes(host, label, signal),
      images.resolve([image, ...preloadImages], signal),
    ]);
    const machineRows = labelled.filter(
      (row) => belongsToCluster(row.Labels, owner, cluster, 'machine') && row.State !== 'removing',
    );
    connections.retainOnly(
      cluster,
      machineRows.filter(isUp).map((row) => asMachineId(nameOf(row))),
    );
    const portRows = labelled.filter(
      (row) => belongsToCluster(row.Labels, owner, cluster, 'port') && row.State !== 'removing',
    );
    const [machines, forwardTo, ports] = await Promise.all([
      Promise.all(machineRows.map((row) => observeMachine(ref, row, signal))),
      forwarder.targets(ref, labelled, signal),
      followedPorts.view(portRows, signal),
    ]);
    observedClusters.add(cluster);
    swarmEvents.follow(cluster, machines);
    const orphanedDisks = await findOrphanedDisks(cluster, labelled, volumes, signal);
    return {
      machines: machines.sort((a, b) => (a.id < b.id ? -1 : 1)),
      shared: sharedInfrastructure(ref, owner, {
        containers: labelled,
        networks,
        volumes,
        forwardTo,
        images: resolved,
      }),
      unmanaged: unmanagedResourcesOf(ref, owner, {
        containers: [...labelled, ...nameMatches, ...onNetwork],
        networks,
        volumes,
      }),
      ...(orphanedDisks.length > 0 && { leftDisks: orphanedDisks }),
      ports,
    };
  }

  /**
   * Finds disks that `docker rm` left behind. To save time, unused volumes are listed only if a disk has no machine.
   */
  async function findOrphanedDisks(
    cluster: ClusterName,
    containers: readonly ContainerRow[],
    volumes: readonly LabelledVolume[],
    signal: AbortSignal,
  ): Promise<readonly LeftDisk[]> {
    const existing = new Set(containers.filter((row) => row.State !== 'removing').map(nameOf));
    const orphaned = volumes.filter(
      ({ Labels }) => belongsToCluster(Labels, owner, cluster, 'disk') && !existing.has(Labels?.[LABEL.machine] ?? ''),
    );
    if (orphaned.length === 0) return [];
    const unused = new Set(
      (await listVolumes(host, labelsOf(owner, cluster, 'disk'), signal, true)).map(({ Name }) => Name),
    );
    return orphaned.map(({ Name, Labels }) => {
      const machine = asMachineId(Labels?.[LABEL.machine] ?? '');
      const facts = { machine, pool: poolInName(machine, cluster), volume: Name, localData: null };
      return unused.has(Name) ? facts : { ...facts, isUsed: true };
    });
  }

  async function observeMachine(ref: ClusterRef, row: ContainerRow, signal: AbortSignal): Promise<Machine> {
    const id = asMachineId(nameOf(row));
    const labels = row.Labels ?? {};
    const createdAt = Number(labels[LABEL.created]);
    const facts = {
      id,
      pool: labels[LABEL.pool] ?? '',
      zone: labels[LABEL.zone] ?? '',
      address: labels[LABEL.address] ?? null,
      hash: labels[LABEL.hash] ?? '',
      createdAt,
      neverStarted: row.State === 'created',
      localData: null,
    };
    const stopDetail = facts.neverStarted ? 'never started' : row.Status || row.State;
    if (!isUp(row)) return { ...facts, state: 'stopped', engine: null, detail: stopDetail };
    if (row.State === 'paused') {
      const detail = `it is paused: run ${REMEDIATION_COMMANDS.unpause(id)} to resume it`;
      return { ...facts, state: 'running', engine: null, detail, isPaused: true };
    }
    const engine = await observeEngine(ref, row, signal);
    const state = engine.ok || clock.now() - createdAt > MAX_BOOT_MS ? 'running' : 'booting';
    if (engine.ok) {
      // On a manager, GET /volumes also queries the swarm (moby, volume_routes.go, getVolumesList), and blocks while
      // there is no leader.
      const [localData, holdsSwarm] = await Promise.all([
        engine.value.seemsLeaderless ? null : readLocalData(ref, id, signal),
        facts.pool === MANAGERS && engine.value.swarm === 'inactive' && managed(id, signal).catch(() => false),
      ]);
      const view = holdsSwarm ? { ...engine.value, holdsSwarm } : engine.value;
      return { ...facts, state, engine: view, detail: null, localData };
    }
    const detail = engine.problem.kind === 'unreachable' ? engine.problem.detail : row.Status;
    return { ...facts, state, engine: null, detail };
  }

  /**
   * Reads the view of a machine's engine. A newly started engine is not queried until it logs that it is listening,
   * because each attempt costs 0.1 s of CPU.
   */
  async function observeEngine(
    ref: ClusterRef,
    row: ContainerRow,
    signal: AbortSignal,
  ): Promise<Result<EngineView, Problem>> {
    const id = asMachineId(nameOf(row));
    const subject = `${id}'s engine`;
    // A one-shot command and a controller's first observation always query the engine. They have not watched it start,
    // and would report a new but healthy cluster as unreachable.
    const isWatching = hints.hasSubscribers() && observedClusters.has(ref.cluster);
    if (isWatching && !connections.isResponsive(id) && !readiness.shouldQuery(ref.cluster, row)) {
      return { ok: false, problem: { kind: 'unreachable', what: subject, detail: 'it is starting' } };
    }
    const engine = connections.to(ref.cluster, id);
    const view = await tryEngineCall(subject, signal, () =>
      readViewOrLeaderless(
        (innerSignal) => readEngineView(engine, ref.spec.spec.local.preloadImages, ENGINE_TIMEOUT_MS, innerSignal),
        engine,
        clock,
        signal,
      ),
    );
    connections.setResponsive(id, view.ok);
    if (!view.ok) readiness.watch(ref.cluster, row);
    return view;
  }

  async function readLocalData(
    { cluster }: ClusterRef,
    id: MachineId,
    signal: AbortSignal,
  ): Promise<readonly LocalDataItem[] | null> {
    const read = () => listLocalData(connections.to(cluster, id), ENGINE_TIMEOUT_MS, signal);
    const result = await tryEngineCall(`the local data on ${id}`, signal, read);
    return result.ok ? result.value : null;
  }

  return async (ref, signal) => tryEngineCall("the host's Docker engine", signal, () => observe(ref, signal));
}

const isUp = (row: ContainerRow): boolean => ['running', 'paused', 'restarting'].includes(row.State);
