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
import type { ClusterRef } from '../provider.ts';
import type { ApiNode } from '../swarm/api.ts';
import { engineViewOf, type Info } from '../swarm/engine-view.ts';
import { orLeaderless } from '../swarm/leaderless.ts';
import { readLocalThings } from '../swarm/local-things.ts';
import type { SwarmEvents } from '../swarm/swarm-events.ts';
import type { Images } from './care/images.ts';
import type { Networks } from './care/networks.ts';
import type { Restarts } from './care/restarts.ts';
import type { Signs } from './care/signs.ts';
import type { Connections } from './connections.ts';
import type { Staleness } from './engine/staleness.ts';
import type { SwarmStates } from './engine/swarm-state.ts';
import type { Inventory } from './inventory.ts';
import type { LostHosts } from './lost.ts';
import type { UnreachableHostPoller } from './poll-unreachable.ts';
import { readRecordOwner } from './record-config.ts';
import type { Refusals } from './refusals.ts';
import { sshTargetOf } from './ssh/ssh-args.ts';
import type { Tunnels } from './ssh/tunnels.ts';

/** Timeout per engine. A frozen host blocks all requests on its SSH connection until ssh times out. */
const ENGINE_TIMEOUT_MS = 5_000;
/** Delay before a hedged request goes to the next manager: ten times the usual response time. */
const HEDGE_DELAY_MS = 500;

export interface ObserveOptions {
  readonly inventory: Inventory;
  readonly owner: string;
  readonly places: SshMachines;
  readonly connections: Connections;
  readonly swarmEvents: SwarmEvents;
  readonly returns: UnreachableHostPoller;
  /** Null if outdated machines are replaced instead of upgraded in place. */
  readonly staleness: Staleness | null;
  readonly signs: Signs;
  readonly networks: Pick<Networks, 'of'>;
  readonly images: Images;
  /** Null if skep does not reboot these machines. */
  readonly restarts: Restarts | null;
  readonly lostHosts: LostHosts;
  /** Whether skep stopped the host's engine. */
  readonly isOff: Tunnels['isOff'];
  readonly lack: Tunnels['lack'];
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

type Things = readonly LocalDataItem[] | null;

/** Queries each host directly, then reads the member list from one manager of the record's swarm. */
export function createObserve(options: ObserveOptions) {
  const {
    owner,
    places,
    connections,
    swarmEvents,
    inventory,
    returns,
    staleness,
    signs,
    networks,
    images,
    restarts,
    refusals,
    lostHosts,
    isOff,
    lack,
    managed,
    clock,
  } = options;

  async function visit(
    cluster: ClusterName,
    place: SshMachine,
    signal: AbortSignal,
    patienceMs: number | undefined,
  ): Promise<ObservedHost> {
    const id = place.line.name as MachineId;
    const none = { place, id, engine: null, swarm: null, hostname: null, managers: [] };
    if (patienceMs === 0) return { ...none, detail: 'it is unreachable' };
    const engine = connections.to(cluster, id);
    let info: Info | null = null;
    const ask = async (inner: AbortSignal): Promise<EngineView> => {
      info = await engine.call<Info>({ method: 'GET', path: '/info', limitMs: patienceMs ?? ENGINE_TIMEOUT_MS }, inner);
      return engineViewOf(info);
    };
    if (patienceMs === undefined) await connections.tried(cluster, id, signal);
    const view = await tryEngineCall(id, signal, () => orLeaderless(ask, engine, clock, signal));
    if (!view.ok) {
      if (patienceMs !== undefined) return { ...none, detail: detailOf(view.problem) };
      const missing = await lack(sshTargetOf(place), signal);
      if (missing?.engine === 'bare') return { ...none, detail: missing.message, isBare: true };
      const off = await tryEngineCall(id, signal, () => isOff(sshTargetOf(place), signal));
      if (off.ok && off.value) return { ...none, detail: 'skep stopped its engine', isOff: true };
      // The greeting arrived, so the SSH connection works.
      if (off.ok) return { ...none, detail: detailOf(view.problem), silence: { kind: 'docker-silent' } };
      // The engine request may time out before ssh reports the cause.
      const said = [view.problem, off.problem].find((each) => each.kind === 'unreachable' && each.silence);
      const silence = said?.kind === 'unreachable' ? said.silence : undefined;
      return { ...none, detail: detailOf(said ?? view.problem), ...(silence && { silence }) };
    }
    const { Name = null, Swarm, ContainersRunning = 0 } = (info as Info | null) ?? {};
    return {
      place,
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
    seen: readonly ObservedHost[],
    signal: AbortSignal,
  ): Promise<readonly ListedMember[] | null> {
    const managers = swarm === null ? [] : seen.filter((each) => each.swarm === swarm);
    const ask = ({ id }: ObservedHost, inner: AbortSignal) =>
      tryEngineCall(id, inner, () =>
        connections.to(cluster, id).call<readonly ApiNode[]>({ method: 'GET', path: '/nodes' }, inner),
      );
    const found = await hedge(clock, managers, HEDGE_DELAY_MS, ask, signal);
    return found.ok ? found.value.map(toListedMember) : null;
  }

  /**
   * Checks the disk of a manager that is not in a swarm. While no manager responds, that disk may hold the last copy of
   * the swarm state.
   */
  async function withDisk(cluster: ClusterName, host: ObservedHost, signal: AbortSignal): Promise<ObservedHost> {
    const { engine, place, id } = host;
    if (engine?.swarm !== 'inactive' || place.line.pool !== MANAGERS) return host;
    const holdsSwarm = await managed(id, signal, cluster);
    return holdsSwarm ? { ...host, engine: { ...engine, holdsSwarm } } : host;
  }

  /** Reads the record owners of other swarms, keyed by the node ID of the reporting manager. */
  async function keepersOf(
    cluster: ClusterName,
    swarm: SwarmId | null,
    hosts: readonly ObservedHost[],
    signal: AbortSignal,
  ): Promise<ReadonlyMap<string, ClusterOwnership | null>> {
    const others = hosts.filter((host) => host.swarm !== null && host.swarm !== swarm);
    const told = await Promise.all(
      others.map(async ({ id, engine }) => {
        const said = await tryEngineCall(id, signal, () => readRecordOwner(connections.to(cluster, id), signal));
        return said.ok && engine?.nodeId ? [[engine.nodeId, said.value] as const] : [];
      }),
    );
    return new Map(told.flat());
  }

  async function thingsOn(cluster: ClusterName, { id, engine }: ObservedHost, signal: AbortSignal): Promise<Things> {
    if (engine === null) return null;
    const read = () => readLocalThings(connections.to(cluster, id), ENGINE_TIMEOUT_MS, signal);
    const things = await tryEngineCall(`the local data on ${id}`, signal, read);
    return things.ok ? things.value : null;
  }

  async function look(ref: ClusterRef, signal: AbortSignal, patience: HostTimeouts): Promise<InfrastructureView> {
    const { cluster, spec, swarm = null, lost = [] } = ref;
    inventory.declare(ref);
    const isLost = (name: string): boolean => lost.some(({ machine }) => machine === name);
    const there = places.of(cluster).filter(({ line }) => !isLost(line.name));
    const visited = await Promise.all(
      there.map((place) => visit(cluster, place, signal, patience.get(place.line.name))),
    );
    const listed = await membersOf(cluster, swarm, visited, signal);
    const mayHold = swarm !== null && listed === null;
    const read = mayHold ? await Promise.all(visited.map((host) => withDisk(cluster, host, signal))) : visited;
    const hosts = withRecordOwners(read, await keepersOf(cluster, swarm, read, signal));
    const known = hosts.flatMap(({ engine }) => engine?.nodeId ?? []);
    const back = await lostHosts.back(ref, { members: listed, known, isNone: swarm === null }, signal);
    const members = listed === null ? null : listed.filter(({ hostname }) => !isLost(hostname));
    const claims = await inventory.claims(cluster, { hosts, members, swarm }, signal);
    const seen = { hosts, members, claims, swarm, owner, cluster, spec, words: places.words };
    const whose = classifyHosts(seen);
    const more = await Promise.all(
      whose.ours.map(async ({ host }) => {
        const [things, stale, restart] = await Promise.all([
          thingsOn(cluster, host, signal),
          staleness?.(cluster, host, memberOf(host, members), spec, signal),
          restarts?.stateOf(host, memberOf(host, members), signal),
        ]);
        const onSigns = images.looking(cluster, host.id, spec);
        const seen =
          host.engine === null ? [] : signs.of(cluster, sshTargetOf(host.place), places.pardonedAt(cluster), onSigns);
        const skippedChecks = host.engine === null ? [] : signs.skipped(cluster, sshTargetOf(host.place));
        const disk = host.engine === null ? undefined : images.diskOf(cluster, host.id);
        const shown = {
          ...(stale && { stale }),
          ...(restart && { restart }),
          ...(seen.length > 0 && { signs: seen }),
          ...(skippedChecks.length > 0 && { skippedChecks }),
          ...(disk && { disk }),
        };
        return [host.id, { things, ...shown }] as const;
      }),
    );
    const view = withReturned(viewHosts(seen, whose, new Map(more)), ref, back);
    places.meet(cluster, view.machines);
    swarmEvents.follow(cluster, view.machines);
    const heard = new Set(back.returned.map(({ id }) => id));
    const away = lost.flatMap(({ machine: id }) =>
      heard.has(id) ? [] : [{ id, engine: null, isLost: true as const }],
    );
    returns.await(cluster, [...hosts, ...away]);
    const { machines, refused = [] } = view;
    const told = new Set<string>([...machines, ...refused].map(({ id }) => id));
    const tried = refusals.of(cluster).filter(({ id }) => !told.has(id) && places.find(cluster, id)?.isDeclared);
    const network = spec.spec.care?.network === 'Off' ? undefined : networks.of(cluster, machines);
    return {
      ...view,
      ...(tried.length > 0 && { refused: [...refused, ...tried] }),
      ...(network && { network }),
    };
  }

  return (
    ref: ClusterRef,
    signal: AbortSignal,
    patience: HostTimeouts = new Map(),
  ): Promise<Result<InfrastructureView, Problem>> =>
    tryEngineCall(`the hosts of ${ref.cluster}`, signal, () => look(ref, signal, patience));
}

const toListedMember = ({ ID, Description, Spec, ManagerStatus, Status }: ApiNode): ListedMember => ({
  id: ID as NodeId,
  hostname: Description.Hostname ?? '',
  labels: Spec.Labels ?? {},
  manager: ManagerStatus ? { reachability: ManagerStatus.Reachability ?? '' } : null,
  address: ManagerStatus?.Addr.replace(/:\d+$/, '') ?? Status.Addr ?? null,
});
