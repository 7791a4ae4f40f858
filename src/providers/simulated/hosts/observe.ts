import type { ClusterSpec } from '../../../model/cluster-spec/schema.ts';
import type { DiskUse } from '../../../model/hosts/disk-use.ts';
import { classifyHosts, needsClaim, withRecordOwners } from '../../../model/hosts/host-ownership.ts';
import { type HostDetails, viewHosts } from '../../../model/hosts/host-view.ts';
import { SPEC_INVENTORY_MESSAGES } from '../../../model/hosts/inventory.ts';
import { type Claim, type ListedMember, memberOf, type ObservedHost } from '../../../model/hosts/observed-host.ts';
import type { SshMachine } from '../../../model/hosts/ssh-machines.ts';
import { isDrainedForUpgrade, staleEngine } from '../../../model/hosts/stale-engine.ts';
import type { MachineId, SwarmId } from '../../../model/ids.ts';
import type { InfrastructureView } from '../../../model/observed.ts';
import type { LostManager } from '../../../model/record.ts';
import { withReturned } from '../../../model/returned-hosts.ts';
import { listLocalData } from '../containers.ts';
import { isReached, machineOf, seesLeader, swarmOf } from '../reach.ts';
import { viewEngine, viewSwarm } from '../view.ts';
import type { World, WorldMachine } from '../world.ts';
import { observeLostManagers } from './lost.ts';

export interface SimulatedHostsQuery {
  readonly owner: string;
  readonly sshMachines: readonly SshMachine[];
  readonly spec: ClusterSpec;
  /** The swarm that the record names. */
  readonly swarm: SwarmId | null;
  /** The managers that were declared lost. */
  readonly lost: readonly LostManager[];
}

/**
 * Observes a cluster's hosts as the real hosts provider does: first each engine's state, then the swarm's node list.
 */
export function observeSimulatedHosts(
  world: World,
  { owner, sshMachines, spec, swarm, lost }: SimulatedHostsQuery,
): InfrastructureView {
  const { cluster } = world;
  const isLost = (name: string): boolean => lost.some(({ machine }) => machine === name);
  const observedHosts = sshMachines
    .filter(({ line }) => !isLost(line.name))
    .map((sshMachine) => observeHost(world, sshMachine));
  const hosts = withRecordOwners(observedHosts, recordOwnersOf(world, observedHosts, swarm));
  const listed = swarm === null ? null : membersOf(world, swarm, isLost);
  const respondingIds = hosts.flatMap(({ engine }) => engine?.nodeId ?? []);
  const lostStates = observeLostManagers(world, lost, { members: listed, respondingIds, isNone: swarm === null });
  const members = listed?.filter(({ hostname }) => !isLost(hostname)) ?? null;
  const needingClaim = hosts.filter((host) => needsClaim(host, { members, swarm }));
  const claims = new Map(needingClaim.map(({ id }) => [id, claimOn(world, id)]));
  const observed = { hosts, members, claims, swarm, owner, cluster, spec, messages: SPEC_INVENTORY_MESSAGES };
  const ownership = classifyHosts(observed);
  const details = new Map(
    ownership.owned.map(({ host }) => [host.id, hostDetailsOf(world, host, memberOf(host, members), spec)]),
  );
  return withReturned(viewHosts(observed, ownership, details), { cluster, swarm, lost }, lostStates);
}

/** The owner and cluster in another swarm's record, as reported by its managers. */
function recordOwnersOf({ record, owner, cluster }: World, hosts: readonly ObservedHost[], swarm: SwarmId | null) {
  const others = hosts.filter((host) => host.swarm !== null && host.swarm !== swarm && host.swarm === record?.swarmId);
  return new Map(
    others.flatMap(({ engine }) => (engine?.nodeId ? [[engine.nodeId, { owner, cluster }] as const] : [])),
  );
}

const POWERED_OFF = { silence: { kind: 'no-answer' }, said: 'no response' } as const;

function observeHost(world: World, sshMachine: SshMachine): ObservedHost {
  const id = sshMachine.line.name as MachineId;
  const machine = machineOf(world, id);
  if (!machine || !isReached(machine)) {
    const { silence, said } = machine?.host?.closed ?? POWERED_OFF;
    return { sshMachine, id, engine: null, detail: said, silence, swarm: null, hostname: null, managers: [] };
  }
  const swarm = swarmOf(world, machine);
  const isListed = swarm?.members.some((member) => member.id === machine.membership?.node) ?? true;
  const reported = viewEngine(world, machine);
  // On real engines this state persists forever, and no error is reported.
  const engine = isListed || reported.swarm !== 'active' ? reported : ({ ...reported, swarm: 'pending' } as const);
  const managers = swarm?.peers.map(({ node }) => node) ?? [];
  const reportsSwarm = swarm !== undefined && engine.isManager && seesLeader(world, swarm, machine);
  const containers = (machine.things ?? []).filter(({ kind }) => kind === 'container').length;
  return {
    sshMachine,
    id,
    engine,
    detail: null,
    swarm: reportsSwarm ? swarm.id : null,
    hostname: id,
    managers,
    containers,
  };
}

/** Null if no manager of this swarm is reachable. */
function membersOf(world: World, id: SwarmId, isLost: (name: string) => boolean): readonly ListedMember[] | null {
  const swarm = world.swarms.find((candidate) => candidate.id === id);
  const manager = world.machines.find(
    (machine) =>
      !isLost(machine.id) &&
      swarm?.peers.some(({ node }) => node === machine.membership?.node) &&
      isReached(machine) &&
      seesLeader(world, swarm, machine),
  );
  return swarm && manager ? viewSwarm(world, swarm, manager).members : null;
}

const claimOn = (world: World, id: MachineId): Claim | null => machineOf(world, id)?.host?.claim ?? null;

function hostDetailsOf(
  world: World,
  { id, engine }: ObservedHost,
  member: ListedMember | null,
  { spec }: ClusterSpec,
): HostDetails {
  const machine = machineOf(world, id);
  // During an upgrade only the engine is down, and SSH still works.
  if (!machine || (engine === null && machine.host?.upgrade === undefined)) return { localData: null };
  const localData = engine && listLocalData(world, machine);
  const { version } = spec.engine;
  const difference = version === null ? null : staleEngine(engine, member, version);
  const { needsRestart, restart, images } = machine.host ?? {};
  return {
    localData,
    ...(difference && { stale: { what: difference, hindrance: upgradeBlockerOf(machine) } }),
    ...(needsRestart && { signs: [{ sign: 'RebootNeeded', what: needsRestart.what, since: needsRestart.since }] }),
    ...(restart && isDrainedForUpgrade(member) && { restart }),
    ...(engine && images && spec.care?.images && { disk: diskOf(images, world.at) }),
  };
}

/** Each image takes a tenth of the disk. */
function diskOf(images: Readonly<Record<string, number>>, now: number): DiskUse {
  const unused = Object.entries(images).map(([id, since]) => ({ id, digests: [id], size: 1, unusedMs: now - since }));
  return { total: 10, free: 10 - unused.length, images: unused, volumes: [] };
}

const upgradeBlockerOf = ({ host }: WorldMachine): string | null => host?.hindrance ?? null;
