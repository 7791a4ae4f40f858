import { SKEP } from '../../../model/commands.ts';
import type { Desired, DesiredPool } from '../../../model/desired.ts';
import { clearedBy, commandStep, losingData, stepsOrText } from '../../../model/diagnosis.ts';
import { sha256 } from '../../../model/hash.ts';
import type { Hold } from '../../../model/hold.ts';
import { type ClusterName, MANAGERS, type MachineId } from '../../../model/ids.ts';
import type { Blocker, HeldChange, Machine, SharedInfrastructure } from '../../../model/observed.ts';
import { traitsOf, usesExistingMachines } from '../../../model/provider-traits.ts';
import type { ClusterRecord } from '../../../model/record.ts';
import type { MachineRequest, Step } from '../../../model/step.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import { raftOf } from '../../../model/swarm/quorum.ts';
import type { Member, SwarmView } from '../../../model/swarm/swarm-view.ts';
import { leavesBeforeReplacement } from '../healing/dead-instances.ts';
import { isAdmitted, type Node } from '../nodes.ts';
import { isInfrastructureSettled, type PartialPlan, type Situation } from '../situation.ts';
import { hostsNeeded } from './hosts-needed.ts';

const ALPHABET = 'abcdefghijklmnopqrstuvwxyz0123456789';

/**
 * Names for new machines, `<cluster>-<pool>-<4 chars>`. Names are deterministic for a cluster, pool and salt, which
 * makes creation idempotent after a lost response. The salt (the record's revision) increases with every change, so a
 * dead machine's name is not reused.
 */
export function generateMachineNames(
  seed: { readonly cluster: ClusterName; readonly pool: string; readonly salt: number },
  taken: ReadonlySet<string>,
  count: number,
): readonly MachineId[] {
  const names: MachineId[] = [];
  for (let i = 0; names.length < count; i++) {
    const digest = sha256(`${seed.cluster}/${seed.pool}/${seed.salt}/${i}`);
    const suffix = [0, 1, 2, 3].map((k) => ALPHABET[parseInt(digest.slice(k * 4, k * 4 + 4), 16) % 36]).join('');
    const name = `${seed.cluster}-${seed.pool}-${suffix}` as MachineId;
    if (!taken.has(name) && !names.includes(name)) names.push(name);
  }
  return names;
}

export interface GrowthRequest {
  readonly desired: Pick<Desired, 'cluster' | 'namedBy'>;
  /** The pools that may grow. */
  readonly pools: readonly DesiredPool[];
  readonly machines: readonly Machine[];
  /** Machines that still exist but no longer count toward their pool's size. They are replaced while they leave. */
  readonly departing: readonly Machine[];
  /** The salt for new names: the record's revision. */
  readonly salt: number;
  readonly taken: ReadonlySet<string>;
  /** The number of machines wanted above the declared count, by pool. */
  readonly surge: ReadonlyMap<string, number>;
  /** The name reserved on the record for the first manager. Null once the swarm exists. */
  readonly founder: MachineId | null;
}

/**
 * One `grow-pool` step for each pool that has fewer machines than its declared count plus its surge. It requests all
 * missing machines at once. Those that skep names go to the zones with the fewest machines of their pool. A pool of
 * listed hosts gets only as many as are free.
 */
export function planGrowth(request: GrowthRequest): readonly Step[] {
  /** Includes machines claimed in this batch, because a standby host can serve only one pool. */
  const taken = new Set(request.taken);
  return request.pools.flatMap((pool): readonly Step[] => {
    const existing = request.machines.filter((machine) => machine.pool === pool.name);
    const surge = request.surge.get(pool.name) ?? 0;
    const missing = pool.count + surge - existing.length;
    if (missing <= 0) return [];
    const reason = `${pool.name}: ${pool.count} declared, ${existing.length} present${surge > 0 ? `, ${surge} more to replace outdated ones` : ''}`;
    // A provider that manages machines by count stops counting one as soon as it starts terminating it.
    const departing = request.departing.filter(
      (machine) => machine.pool === pool.name && machine.leaving?.cause !== 'terminating',
    );
    const count = pool.count + surge + departing.length;
    const buildRequests = { skep: generatedNameRequests, provider: placeholderRequests, document: listedHostRequests }[
      request.desired.namedBy
    ];
    const machines = buildRequests({ ...request, taken }, pool, missing, existing);
    for (const { id } of machines) taken.add(id);
    if (machines.length === 0) return [];
    return [{ kind: 'grow-pool', pool: pool.name, count, machines, why: reason }];
  });
}

/** The provider request for a machine of this pool. Every pool field that affects machines passes through here. */
export const requestFor = (pool: DesiredPool, id: MachineId, zone: string): MachineRequest => ({
  id,
  pool: pool.name,
  zone,
  hash: pool.machineHash,
});

/**
 * The name of a new cluster's first manager. Null if the provider assigns names, or the spec should list the hosts but
 * has no manager.
 */
export function founderName(desired: Desired, salt: number, taken: ReadonlySet<string>): MachineRequest['id'] | null {
  if (desired.namedBy === 'document') return desired.pools[0].listed[0]?.id ?? null;
  if (desired.namedBy !== 'skep') return null;
  return generateMachineNames({ cluster: desired.cluster, pool: MANAGERS, salt }, taken, 1)[0] ?? null;
}

/** Requests for machines that the provider will name, with placeholder names based on the pool. */
function placeholderRequests({ taken }: GrowthRequest, pool: DesiredPool, missing: number): readonly MachineRequest[] {
  const names = Array.from({ length: missing + taken.size }, (_, i) => `new ${pool.name} ${i + 1}` as MachineId);
  const availableNames = names.filter((name) => !taken.has(name)).slice(0, missing);
  return availableNames.map((id) => requestFor(pool, id, ''));
}

/** The next free hosts, in spec order. If there are none, the pool does not grow until one is free. */
function listedHostRequests({ taken }: GrowthRequest, pool: DesiredPool, missing: number): readonly MachineRequest[] {
  const freeHosts = pool.listed.filter(({ id }) => !taken.has(id)).slice(0, missing);
  return freeHosts.map(({ id, zone }) => requestFor(pool, id, zone));
}

/** Requests for machines that skep names itself. The first manager gets the founder's name that the record reserved. */
function generatedNameRequests(
  request: GrowthRequest,
  pool: DesiredPool,
  missing: number,
  existing: readonly Machine[],
): readonly MachineRequest[] {
  const { desired, salt, taken, founder } = request;
  const founderNames = pool.role === 'manager' && founder !== null && !taken.has(founder) ? [founder] : [];
  const generatedNames = generateMachineNames(
    { cluster: desired.cluster, pool: pool.name, salt },
    new Set([...taken, ...founderNames]),
    missing,
  );
  const zones = nextZones(pool, existing, missing);
  return [...founderNames, ...generatedNames].slice(0, missing).map((id, i) => requestFor(pool, id, zones[i] ?? ''));
}

/** The zones for a pool's next machines, choosing the zone with the fewest each time. */
export function nextZones(pool: DesiredPool, existing: readonly Machine[], count: number): readonly string[] {
  // If the provider has no zones, all machines are in one unnamed zone.
  const zones = pool.zones.length > 0 ? pool.zones : [''];
  const perZone = new Map(zones.map((zone) => [zone, existing.filter((machine) => machine.zone === zone).length]));
  return Array.from({ length: count }, () => {
    const zone = [...perZone].reduce((smallest, entry) => (entry[1] < smallest[1] ? entry : smallest))[0];
    perZone.set(zone, (perZone.get(zone) ?? 0) + 1);
    return zone;
  });
}

/**
 * Digests of the held infrastructure changes that an operator has confirmed. Each change needs its own confirmation.
 */
function confirmedDigests({ held = [] }: SharedInfrastructure, { intents }: ClusterRecord): readonly string[] {
  const confirmations = new Set(intents.flatMap(({ kind, change }) => (kind === 'confirm-change' ? [change] : [])));
  return held.flatMap(({ digest }) => (confirmations.has(digest) ? [digest] : []));
}

function unconfirmedChanges(shared: SharedInfrastructure, record: ClusterRecord): readonly HeldChange[] {
  const confirmed = confirmedDigests(shared, record);
  return (shared.held ?? []).filter(({ digest }) => !confirmed.includes(digest));
}

/**
 * Whether the shared infrastructure differs from the spec only by changes that await an operator's confirmation, so
 * that nothing can be applied now. False if there is no such change.
 */
function isOnlyHeld(
  { differences }: Pick<SharedInfrastructure, 'differences'>,
  pendingChanges: readonly HeldChange[],
): boolean {
  const heldDifferences = new Set(pendingChanges.flatMap((change) => change.differences));
  return pendingChanges.length > 0 && differences.every((difference) => heldDifferences.has(difference));
}

const holdForChange = ({ digest, what, why: reason }: HeldChange, { cluster }: ClusterRecord): Hold => ({
  reason: 'ReplacementHeld',
  what,
  why: reason,
  ...clearedBy(
    'revert the change',
    losingData(commandStep('or accept the loss of what it replaces or deletes: ', SKEP.confirm(cluster, digest))),
  ),
  change: digest,
  ask: 'confirm-change',
});

const holdForBlocker = (what: string, blocker: Blocker): Hold => ({
  reason: 'StackNeedsHuman',
  what,
  ...blocker,
  nextSteps: stepsOrText(blocker.nextSteps, blocker.release),
});

/** Machine counts decided by other parts of the planner. */
export interface MachineCounts {
  /** The nodes that count toward their pool's size and need no replacement. */
  readonly counted: readonly Node[];
  /** The number of temporary machines above the declared count, by pool. */
  readonly surge: ReadonlyMap<string, number>;
}

/** Polling interval for a change in progress. A CloudFormation stack takes 30 s or more. */
const IN_PROGRESS_RECHECK_MS = 3_000;

/**
 * Plans the shared infrastructure and the missing machines. If the provider creates machines from that infrastructure,
 * creation waits until it matches the spec, because they would otherwise get the previous configuration. If only an
 * operator can make it match, pools grow anyway, and the other stacks are still corrected.
 */
export function planMachines(situation: Situation, counts: MachineCounts): PartialPlan {
  const { shared } = situation.infrastructure;
  const { underWay, stuck, alsoStuck = {}, correctable } = shared;
  const pendingChanges = unconfirmedChanges(shared, situation.record);
  const isBlocked = stuck !== undefined || isOnlyHeld(shared, pendingChanges);
  const mayCorrect = !isBlocked || (correctable !== undefined && !isOnlyHeld(correctable, pendingChanges));
  const mayGrow = isInfrastructureSettled(situation.desired, situation.infrastructure) || isBlocked;
  const unobserved = unobservedServers(situation);
  const growSteps = mayGrow ? planMissingMachines(situation, counts, unobserved) : [];
  return {
    steps: [...(underWay || !mayCorrect ? [] : planInfrastructure(situation)), ...growSteps],
    holds: [
      ...hostsNeeded(situation, counts.counted, growSteps),
      ...(stuck ? [holdForBlocker('changes to the shared infrastructure', stuck)] : []),
      ...Object.entries(alsoStuck).map(([stack, blocker]) => holdForBlocker(`change the stack ${stack}`, blocker)),
      ...pendingChanges.map((change) => holdForChange(change, situation.record)),
    ],
    waits: [
      ...(underWay ? [{ what: underWay, recheckMs: IN_PROGRESS_RECHECK_MS }] : []),
      ...unobserved.map(({ hostname }) => ({
        what: `${hostname} responds, or the managers report that it is in service`,
        recheckMs: IN_PROGRESS_RECHECK_MS,
      })),
    ],
  };
}

/**
 * The step that creates or corrects the shared infrastructure and its port forwarding. Empty if both are up to date.
 */
function planInfrastructure({ desired, record, infrastructure, nodes, swarm }: Situation): readonly Step[] {
  const { shared } = infrastructure;
  const forwardTo = swarm === null ? [...(shared.forwardTo ?? [])].sort() : readyAddresses(nodes);
  const confirmed = confirmedDigests(shared, record);
  const ensureStep = (reason: string): Step => ({
    kind: 'ensure-infrastructure',
    forwardTo,
    ...(confirmed.length > 0 && { confirmed }),
    ...(shared.correctable && { heldStacks: shared.correctable.heldStacks }),
    why: reason,
  });
  if (shared.state === 'absent') return [ensureStep('the shared infrastructure does not exist yet')];
  if (shared.state === 'partial')
    return [
      ensureStep((shared.correctable ?? shared).differences.join('; ') || 'part of the infrastructure is missing'),
    ];
  if (traitsOf(desired.spec).publishedPorts(desired.spec).length > 0) {
    const isUpToDate = shared.forwardTo !== null && [...shared.forwardTo].sort().join() === forwardTo.join();
    if (!isUpToDate) return [ensureStep('port forwarding must target the ready nodes')];
  }
  return [];
}

/**
 * Members that serve in a pool but were missing from the provider's observation. For an unreachable server with no pool
 * in the spec, only the managers know that it serves, and none may have responded in time. Replacing it would add a
 * surplus server.
 */
function unobservedServers({ desired, infrastructure, swarm }: Situation): readonly Member[] {
  if (!usesExistingMachines(desired.spec.spec.provider)) return [];
  const { machines, benched = [] } = infrastructure;
  const names = new Set<string>([...machines.map(({ id }) => id), ...benched]);
  const ids = new Set(machines.flatMap(({ engine }) => engine?.nodeId ?? []));
  const isServing = ({ id, hostname, state, labels }: Member): boolean =>
    state === 'ready' && labels[LABEL.pool] !== undefined && !ids.has(id) && !names.has(hostname);
  return (swarm?.members ?? []).filter(isServing);
}

/**
 * The steps that grow pools to their size. Empty while the shared infrastructure does not exist, or a cluster that has
 * been Ready lacks a quorum. A pool waits while its infrastructure is not ready or one of its servers is `unobserved`,
 * and the managers wait while a dead one must leave first.
 */
function planMissingMachines(
  situation: Situation,
  { counted, surge }: MachineCounts,
  unobserved: readonly Member[],
): readonly Step[] {
  const { desired, record, infrastructure, nodes, swarm } = situation;
  const { shared } = infrastructure;
  const mayGrow = record.firstReadyAt === null || hasQuorum(swarm);
  if (shared.state === 'absent' || !mayGrow) return [];
  const founder = record.swarmId === null ? record.founder : null;
  const departing = nodes.filter((node) => !counted.includes(node));
  const mustLeaveFirst = departing.some((node) => !node.machine.leaving && leavesBeforeReplacement(node, situation));
  return planGrowth({
    desired,
    pools: desired.pools
      .filter(({ name }) => name !== MANAGERS || !mustLeaveFirst)
      .filter(({ name }) => shared.growable?.includes(name) ?? true)
      .filter(({ name }) => unobserved.every(({ labels }) => labels[LABEL.pool] !== name)),
    machines: counted.map((node) => node.machine),
    departing: departing.map((node) => node.machine),
    salt: record.revision,
    taken: takenNames(situation),
    surge,
    founder,
  });
}

/** Names that are unavailable for new machines. */
export function takenNames({ infrastructure, swarm }: Situation): ReadonlySet<string> {
  const { machines, benched = [], refused = [] } = infrastructure;
  return new Set([
    ...machines.map((machine) => machine.id),
    ...benched,
    ...refused.map(({ id }) => id),
    ...(swarm?.members ?? []).map((member) => member.hostname),
  ]);
}

/**
 * Whether the swarm responds and a majority of its managers is reachable. A running cluster grows only then: without a
 * quorum no node can join, and the stopped nodes may return.
 */
export const hasQuorum = (swarm: SwarmView | null): boolean => swarm !== null && raftOf(swarm.members).margin >= 0;

/**
 * The sorted addresses to which published ports are forwarded: those of the admitted nodes that are ready and not
 * drained. Empty while the swarm is unreachable. Callers then leave the ports unchanged, because its tasks keep
 * running.
 */
export function readyAddresses(nodes: readonly Node[]): readonly string[] {
  const ready = nodes.filter(
    (node) => isAdmitted(node) && node.member?.state === 'ready' && node.member.availability !== 'drain',
  );
  return ready.flatMap(({ machine }) => (machine.address ? [machine.address] : [])).sort();
}
