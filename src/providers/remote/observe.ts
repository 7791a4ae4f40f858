import type { Clock } from '../../base/clock.ts';
import { hedge } from '../../base/hedge.ts';
import type { Result } from '../../base/result.ts';
import { tryEngineCall } from '../../docker/problems.ts';
import type { ClusterOwnership } from '../../model/another-owner.ts';
import { classifyHosts, withRecordOwners } from '../../model/hosts/host-ownership.ts';
import { viewHosts } from '../../model/hosts/host-view.ts';
import { type ListedMember, memberOf, type ObservedHost } from '../../model/hosts/observed-host.ts';
import type { SshMachine, SshMachines } from '../../model/hosts/ssh-machines.ts';
import { type ClusterName, MANAGERS, type MachineId, type NodeId, type SwarmId } from '../../model/ids.ts';
import type { EngineView, InfrastructureView } from '../../model/observed.ts';
import { detailOf, type Problem } from '../../model/problem.ts';
import { withReturned } from '../../model/returned-hosts.ts';
import type { LocalDataItem } from '../../model/swarm/local-data-item.ts';
import type { ClusterRef } from '../refs.ts';
import type { ApiNode } from '../swarm/api.ts';
import { engineViewOf, type Info } from '../swarm/engine-view.ts';
import { readViewOrLeaderless } from '../swarm/leaderless.ts';
import { listLocalData } from '../swarm/list-local-data.ts';
import type { SwarmEvents } from '../swarm/swarm-events.ts';
import type { RemoteConnections } from './connections.ts';
import { diagnoseHost } from './diagnose-host.ts';
import type { Staleness } from './engine/staleness.ts';
import type { SwarmStates } from './engine/swarm-state.ts';
import type { Inventory } from './inventory.ts';
import type { LostHosts } from './lost.ts';
import type { HostConditionMonitor } from './maintenance/host-conditions.ts';
import type { ImageCleanup } from './maintenance/images.ts';
import type { Networks } from './maintenance/networks.ts';
import type { HostReboots } from './maintenance/restarts.ts';
import type { UnreachableHostPoller } from './poll-unreachable.ts';
import { readRecordOwner } from './record-config.ts';
import type { Refusals } from './refusals.ts';
import { sshTargetOf } from './ssh/ssh-args.ts';
import type { Tunnels } from './ssh/tunnels.ts';

/** Timeout per engine. A frozen host blocks all requests on its SSH connection until ssh times out. */
const ENGINE_TIMEOUT_MS = 5_000;
/** Delay before a hedged request goes to the next manager: ten times the usual response time. */
const HEDGE_DELAY_MS = 500;

export interface RemoteObserveOptions {
  readonly inventory: Inventory;
  readonly owner: string;
  readonly sshMachines: SshMachines;
  readonly connections: RemoteConnections;
  readonly swarmEvents: SwarmEvents;
  readonly unreachablePoller: UnreachableHostPoller;
  /** Null if outdated machines are replaced instead of upgraded in place. */
  readonly staleness: Staleness | null;
  readonly conditions: HostConditionMonitor;
  readonly networks: Pick<Networks, 'of' | 'stop'>;
  readonly images: ImageCleanup;
  /** Null if skep does not reboot these machines. */
  readonly restarts: HostReboots | null;
  readonly lostHosts: LostHosts;
  /** Whether skep stopped the host's engine. */
  readonly isOff: Tunnels['isOff'];
  readonly lack: Tunnels['engineProblem'];
  /** See `SwarmOptions`. */
  readonly managed: SwarmStates['managed'];
  readonly refusals: Refusals;
  readonly clock: Clock;
}

/**
 * Timeouts in ms, by host name, for hosts that another source reports as powered off. 0 skips the host. Unlisted hosts
 * get the normal timeout.
 */
export type HostTimeouts = ReadonlyMap<string, number>;

type LocalData = readonly LocalDataItem[] | null;

/** Queries each host directly, then reads the member list from one manager of the record's swarm. */
export function createObserve(options: RemoteObserveOptions) {
  const {
    owner,
    sshMachines,
    connections,
    swarmEvents,
    inventory,
    unreachablePoller,
    staleness,
    conditions,
    networks,
    images,
    restarts,
    refusals,
    lostHosts,
    managed,
    clock,
  } = options;

  async function observeHost(
    cluster: ClusterName,
    sshMachine: SshMachine,
    signal: AbortSignal,
    timeoutMs: number | undefined,
  ): Promise<ObservedHost> {
    const id = sshMachine.line.name as MachineId;
    const unreachable = { sshMachine, id, engine: null, swarm: null, hostname: null, managers: [] };
    if (timeoutMs === 0) return { ...unreachable, detail: 'it is unreachable' };
    const engine = connections.to(cluster, id);
    let info: Info | null = null;
    const readView = async (innerSignal: AbortSignal): Promise<EngineView> => {
      info = await engine.call<Info>(
        { method: 'GET', path: '/info', limitMs: timeoutMs ?? ENGINE_TIMEOUT_MS },
        innerSignal,
      );
      return engineViewOf(info);
    };
    if (timeoutMs === undefined) await connections.awaitFirstAttempt(cluster, id, signal);
    const view = await tryEngineCall(id, signal, () => readViewOrLeaderless(readView, engine, clock, signal));
    if (!view.ok) {
      if (timeoutMs !== undefined) return { ...unreachable, detail: detailOf(view.problem) };
      const target = sshTargetOf(sshMachine);
      return { ...unreachable, ...(await diagnoseHost(id, target, view.problem, options, signal)) };
    }
    const { Name = null, Swarm, ContainersRunning = 0 } = (info as Info | null) ?? {};
    return {
      sshMachine,
      id,
      engine: view.value,
      detail: null,
      swarm: (Swarm?.Cluster?.ID || null) as SwarmId | null,
      hostname: Name,
      managers: (Swarm?.RemoteManagers ?? []).map(({ NodeID }) => NodeID),
      containers: ContainersRunning,
    };
  }

  /** Returns null if no manager of this swarm responds. */
  async function membersOf(
    cluster: ClusterName,
    swarm: SwarmId | null,
    hosts: readonly ObservedHost[],
    signal: AbortSignal,
  ): Promise<readonly ListedMember[] | null> {
    const managers = swarm === null ? [] : hosts.filter((host) => host.swarm === swarm);
    const listNodes = ({ id }: ObservedHost, innerSignal: AbortSignal) =>
      tryEngineCall(id, innerSignal, () =>
        connections.to(cluster, id).call<readonly ApiNode[]>({ method: 'GET', path: '/nodes' }, innerSignal),
      );
    const nodes = await hedge(clock, managers, HEDGE_DELAY_MS, listNodes, signal);
    return nodes.ok ? nodes.value.map(toListedMember) : null;
  }

  /**
   * Checks the disk of a manager that is not in a swarm. While no manager responds, that disk may hold the last copy of
   * the swarm state.
   */
  async function withDisk(cluster: ClusterName, host: ObservedHost, signal: AbortSignal): Promise<ObservedHost> {
    const { engine, sshMachine, id } = host;
    if (engine?.swarm !== 'inactive' || sshMachine.line.pool !== MANAGERS) return host;
    const holdsSwarm = await managed(id, signal, cluster);
    return holdsSwarm ? { ...host, engine: { ...engine, holdsSwarm } } : host;
  }

  /** Reads the record owners of other swarms, keyed by the node ID of the reporting manager. */
  async function readRecordOwners(
    cluster: ClusterName,
    swarm: SwarmId | null,
    hosts: readonly ObservedHost[],
    signal: AbortSignal,
  ): Promise<ReadonlyMap<string, ClusterOwnership | null>> {
    const others = hosts.filter((host) => host.swarm !== null && host.swarm !== swarm);
    const owners = await Promise.all(
      others.map(async ({ id, engine }) => {
        const result = await tryEngineCall(id, signal, () => readRecordOwner(connections.to(cluster, id), signal));
        return result.ok && engine?.nodeId ? [[engine.nodeId, result.value] as const] : [];
      }),
    );
    return new Map(owners.flat());
  }

  async function readLocalData(
    cluster: ClusterName,
    { id, engine }: ObservedHost,
    signal: AbortSignal,
  ): Promise<LocalData> {
    if (engine === null) return null;
    const read = () => listLocalData(connections.to(cluster, id), ENGINE_TIMEOUT_MS, signal);
    const result = await tryEngineCall(`the local data on ${id}`, signal, read);
    return result.ok ? result.value : null;
  }

  async function observe(ref: ClusterRef, signal: AbortSignal, timeouts: HostTimeouts): Promise<InfrastructureView> {
    const { cluster, spec, swarm = null, lost = [] } = ref;
    inventory.declare(ref);
    const isLost = (name: string): boolean => lost.some(({ machine }) => machine === name);
    const activeMachines = sshMachines.of(cluster).filter(({ line }) => !isLost(line.name));
    const observedHosts = await Promise.all(
      activeMachines.map((sshMachine) => observeHost(cluster, sshMachine, signal, timeouts.get(sshMachine.line.name))),
    );
    const listed = await membersOf(cluster, swarm, observedHosts, signal);
    const shouldCheckDisks = swarm !== null && listed === null;
    const checkedHosts = shouldCheckDisks
      ? await Promise.all(observedHosts.map((host) => withDisk(cluster, host, signal)))
      : observedHosts;
    const hosts = withRecordOwners(checkedHosts, await readRecordOwners(cluster, swarm, checkedHosts, signal));
    const respondingIds = hosts.flatMap(({ engine }) => engine?.nodeId ?? []);
    const lostStates = await lostHosts.findReturned(
      ref,
      { members: listed, respondingIds, isNone: swarm === null },
      signal,
    );
    const members = listed === null ? null : listed.filter(({ hostname }) => !isLost(hostname));
    const claims = await inventory.claims(cluster, { hosts, members, swarm }, signal);
    const observed = { hosts, members, claims, swarm, owner, cluster, spec, messages: sshMachines.messages };
    const ownership = classifyHosts(observed);
    const details = await Promise.all(
      ownership.owned.map(async ({ host }) => {
        const [localData, stale, restart] = await Promise.all([
          readLocalData(cluster, host, signal),
          staleness?.(cluster, host, memberOf(host, members), spec, signal),
          restarts?.stateOf(host, memberOf(host, members), signal),
        ]);
        const onConditionsOutput = images.diskUsageHandler(cluster, host.id, spec);
        const hostConditions =
          host.engine === null
            ? []
            : conditions.of(
                cluster,
                sshTargetOf(host.sshMachine),
                sshMachines.retriedAt(cluster, 'reboot'),
                onConditionsOutput,
              );
        const skippedChecks = host.engine === null ? [] : conditions.skipped(cluster, sshTargetOf(host.sshMachine));
        const disk = host.engine === null ? undefined : images.diskOf(cluster, host.id);
        const optionalFields = {
          ...(stale && { stale }),
          ...(restart && { restart }),
          ...(hostConditions.length > 0 && { signs: hostConditions }),
          ...(skippedChecks.length > 0 && { skippedChecks }),
          ...(disk && { disk }),
        };
        return [host.id, { localData, ...optionalFields }] as const;
      }),
    );
    const view = withReturned(viewHosts(observed, ownership, new Map(details)), ref, lostStates);
    sshMachines.recordNodeIds(cluster, view.machines);
    swarmEvents.follow(cluster, view.machines);
    const returnedIds = new Set(lostStates.returned.map(({ id }) => id));
    const unreachableLost = lost.flatMap(({ machine: id }) =>
      returnedIds.has(id) ? [] : [{ id, engine: null, isLost: true as const }],
    );
    unreachablePoller.track(cluster, [...hosts, ...unreachableLost]);
    const { machines, refused = [] } = view;
    const reportedIds = new Set<string>([...machines, ...refused].map(({ id }) => id));
    const recentRefusals = refusals
      .of(cluster)
      .filter(({ id }) => !reportedIds.has(id) && sshMachines.find(cluster, id)?.isDeclared);
    const isWatched = spec.spec.care?.network !== 'Off';
    if (!isWatched) networks.stop(cluster);
    const network = isWatched ? networks.of(cluster, machines, ref.lastNetwork) : undefined;
    return {
      ...view,
      ...(recentRefusals.length > 0 && { refused: [...refused, ...recentRefusals] }),
      ...(network && { network }),
    };
  }

  return (
    ref: ClusterRef,
    signal: AbortSignal,
    timeouts: HostTimeouts = new Map(),
  ): Promise<Result<InfrastructureView, Problem>> =>
    tryEngineCall(`the hosts of ${ref.cluster}`, signal, () => observe(ref, signal, timeouts));
}

const toListedMember = ({ ID, Description, Spec, ManagerStatus, Status }: ApiNode): ListedMember => ({
  id: ID as NodeId,
  hostname: Description.Hostname ?? '',
  labels: Spec.Labels ?? {},
  manager: ManagerStatus ? { reachability: ManagerStatus.Reachability ?? '' } : null,
  address: ManagerStatus?.Addr.replace(/:\d+$/, '') ?? Status.Addr ?? null,
});
