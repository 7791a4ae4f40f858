import { SKEP } from '../../model/commands.ts';
import { expand } from '../../model/desired.ts';
import { canonicalJson } from '../../model/hash.ts';
import { HOLDS, type HoldReason, holdKind } from '../../model/hold.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { World, WorldMachine } from '../../providers/simulated/world.ts';
import { swarmsIn } from '../snapshot.ts';
import { changesOf, type EndState, type Invariant, reconcileEntriesOf, type Trace, type Violation } from '../trace.ts';
import { isDestructive } from './observations.ts';

/** L1: after the faults stop, every cluster converges or settles in a listed hold. None waits forever. */
export const L1: Invariant = ({ end }) => {
  if (!end) return [];
  const names = new Set([...end.declared.keys(), ...end.worlds.filter((w) => w.record).map((w) => w.cluster)]);
  return [...names].flatMap((name) => {
    const why = reasonNotSettled(name, end);
    return why === null ? [] : [{ invariant: 'L1', at: end.at, why: `${name}: ${why}` }];
  });
};

const isListed = (reason: string): reason is HoldReason => Object.hasOwn(HOLDS, reason);

function reasonNotSettled(name: ClusterName, end: EndState): string | null {
  const file = end.statuses.get(name);
  if (!file) return 'it has no status';
  const { phase, holds, because, conditions, observedSpecHash } = file.status;
  if (holds.some((hold) => !isListed(hold.reason) || !hold.why || !hold.release))
    return 'a hold lacks a reason or a remediation';
  if (conditions.some(({ type }) => type === 'Reconciling')) return `it is still reconciling: ${because}`;
  if (phase === 'Ready' && end.declared.get(name) && observedSpecHash !== end.declared.get(name))
    return 'Ready, but it does not match its spec';
  // An orphaned cluster, retained without a spec, is no longer managed.
  const isManaged =
    phase !== 'Orphaned' && holds.every(({ reason }) => isListed(reason) && holdKind(reason).blocksOnlyReplacement);
  const idle = isManaged ? idleOutdated(name, end) : undefined;
  if (idle) return `${idle} is outdated and unused, and only self-healing mentions it: ${because}`;
  const empty = findNeedlessDataHold(name, end, holds);
  if (empty) return `${empty} is held for local data, but has none`;
  const isHeldForData = holds.every(({ reason }) =>
    ['LocalDataHeld', 'ReplacementHeld', 'OutsideWindow'].includes(reason),
  );
  const extra = isHeldForData && findUnneededSurge(name, end);
  if (extra) return `${extra} was launched for data that does not move, and remains`;
  const isStable = phase === 'Ready' || phase === 'Orphaned' || phase === 'Deleted' || holds.length > 0;
  return isStable || conditions.some(({ type }) => type === 'Stalled') ? null : `${phase} without a hold: ${because}`;
}

/**
 * Finds a machine that is held for local data, although its disk is empty and it has no task that could write there.
 * Stopped machines are excluded because they cannot be inspected. A cloned machine has the same node ID, and so the
 * same tasks.
 */
function findNeedlessDataHold(
  name: ClusterName,
  { worlds }: EndState,
  holds: readonly { readonly reason: string; readonly machine?: string | undefined }[],
): string | undefined {
  const heldMachines = holds.flatMap(({ reason, machine }) => (reason === 'LocalDataHeld' ? [machine] : []));
  const world = worlds.find(({ cluster }) => cluster === name);
  const writers = (world?.swarms ?? []).flatMap(({ services, tasks }) => {
    const statefulServices = new Set(services.filter(({ localData = [] }) => localData.length > 0).map(({ id }) => id));
    return tasks.flatMap((task) => (statefulServices.has(task.service) ? (task.node ?? []) : []));
  });
  return world?.machines.find(({ id, state, things = [], membership }) => {
    const isWritten = membership !== null && writers.includes(membership.node);
    return heldMachines.includes(id) && state === 'running' && things.length === 0 && !isWritten;
  })?.id;
}

/** Finds the empty node that a rollout launched for a source's data, in a swarm whose nodes are all ready and active. */
function findUnneededSurge(name: ClusterName, { worlds, statuses }: EndState): string | undefined {
  const { record, machines = [], swarms = [] } = worlds.find(({ cluster }) => cluster === name) ?? {};
  const source = machines.find(({ id }) => id === record?.rollout?.surgeFor);
  const members = swarms.flatMap((swarm) => swarm.members);
  if (!record || !source || members.some(({ state, availability }) => state !== 'ready' || availability !== 'active'))
    return undefined;
  const pool = expand(record.spec, record.source, record.sizes).pools.find((one) => one.name === source.pool);
  const inPool = machines.filter((machine) => machine.pool === source.pool).sort((a, b) => b.createdAt - a.createdAt);
  const [newest] = inPool;
  // A canceled move leaves only an empty volume, and a disposable copy that has no writes.
  const hasData = newest?.things?.some(
    ({ kind, hasUntil, wroteAt }) => wroteAt !== undefined || (kind !== 'free' && hasUntil !== 0),
  );
  // Data that has arrived and moved on leaves such a copy too. S41 keeps that node, and a hold must offer its files.
  const steps = statuses.get(name)?.status.holds.flatMap(({ nextSteps = [] }) => nextSteps) ?? [];
  const isSource = ({ id, things = [] }: WorldMachine): boolean =>
    things.some(
      ({ replaced }) =>
        replaced && steps.some(({ command }) => command === SKEP.returnToSource(name, replaced.service, id)),
    );
  if (newest && isSource(newest)) return undefined;
  // If the data has gone to another node unverified, a restore may need the extra one. One hold stands for all such moves.
  if (source.things?.some(({ replaced }) => replaced) && machines.some(isSource)) return undefined;
  return pool && inPool.length > pool.count && newest?.hash === pool.machineHash && !hasData ? newest.id : undefined;
}

/** Finds a machine in a declared worker pool that was created from an older spec and never joined the current swarm. */
function idleOutdated(name: ClusterName, { worlds }: EndState): string | undefined {
  const world = worlds.find(({ cluster }) => cluster === name);
  const record = world?.record;
  if (!record || record.deletion || record.intents.length > 0 || world.swarms.length === 0) return undefined;
  const pools = expand(record.spec, record.source, record.sizes).pools.filter((pool) => pool.role === 'worker');
  return world.machines.find(
    (m) =>
      m.membership === null &&
      m.joining === null &&
      pools.some((pool) => pool.name === m.pool && hasDifferentInputs(record.hashInputs[m.hash], pool.hashInputs)),
  )?.id;
}

const hasDifferentInputs = (original: unknown, current: unknown): boolean =>
  original !== undefined && canonicalJson(original) !== canonicalJson(current);

/** If someone else has deleted the record, skep needs a valid spec to rebuild it. Until then, it must report the invalid one. */
const awaitsValidSpec = (trace: Trace, cluster: ClusterName): boolean =>
  (trace.end?.statuses.get(cluster)?.status.holds ?? []).some(({ reason }) => reason === 'SpecInvalid') &&
  !changesOf(trace).some((change) => change.cluster === cluster && change.before?.record && !change.after?.record);

/**
 * L2: nothing is lost, leaked or created twice, no matter when a process crashes. Ready means that the world matches
 * the spec.
 */
export const L2: Invariant = (trace) => {
  const { end } = trace;
  const mismatches = (end?.worlds ?? []).flatMap((world): readonly Violation[] => {
    const file = end?.statuses.get(world.cluster);
    if (!end || file?.status.phase !== 'Ready' || !world.record) return [];
    return differencesFromSpec(world).map((why) => ({
      invariant: 'L2',
      at: end.at,
      why: `${world.cluster} is Ready and ${why}`,
    }));
  });
  const orphans = (end?.worlds ?? []).flatMap(({ cluster, record, machines, owner }): readonly Violation[] =>
    end && record === null && machines.length > 0 && owner === trace.owner && !awaitsValidSpec(trace, cluster)
      ? [
          {
            invariant: 'L2',
            at: end.at,
            why: `${cluster} has no cluster record, but still has ${machines.length} machines`,
          },
        ]
      : [],
  );
  const duplicates = changesOf(trace, 'grow-pool').flatMap(({ at, cluster, after }): readonly Violation[] => {
    const ids = (after?.machines ?? []).map(({ id }) => id);
    return new Set(ids).size < ids.length
      ? [{ invariant: 'L2', at, why: `${cluster}: a machine is created twice` }]
      : [];
  });
  return [...mismatches, ...orphans, ...duplicates];
};

function differencesFromSpec(world: World): readonly string[] {
  const { record } = world;
  const swarms = swarmsIn(world);
  const pools = record ? expand(record.spec, record.source, record.sizes).pools : [];
  const declared = new Map(pools.map(({ name, count }) => [name, count]));
  const managers = declared.get('managers') ?? 0;
  const members = swarms.flatMap((swarm) => swarm.members.filter((m) => !m.outside));
  const counts = [...new Set([...declared.keys(), ...world.machines.map((m) => m.pool)])].flatMap((pool) => {
    const actual = world.machines.filter((m) => m.pool === pool).length;
    return actual === (declared.get(pool) ?? 0) ? [] : [`${pool} has ${actual} of ${declared.get(pool) ?? 0} machines`];
  });
  // A machine that an operator cloned joins under a name that skep never assigns. skep need not remove its leftover
  // member.
  const managedMembers = members.filter(({ hostname }) => !hostname.includes('-copy-'));
  const lost = managedMembers.filter((m) => !world.machines.some(({ membership }) => membership?.node === m.id));
  const peers = swarms.flatMap((swarm) => swarm.peers).length;
  return [
    ...counts,
    ...(swarms.length === 1 ? [] : [`there are ${swarms.length} swarms`]),
    ...lost.map(({ hostname }) => `member ${hostname} has no machine`),
    ...(peers === managers ? [] : [`raft has ${peers} of ${managers} members`]),
  ];
}

/**
 * L3: the next reconciliation accepts a changed spec, even while the old one is being applied. Until then, skep starts
 * no destructive step.
 */
export const L3: Invariant = (trace) =>
  reconcileEntriesOf(trace).flatMap(({ at, cluster, declared, observed, plan }): readonly Violation[] => {
    const record = observed.record.ok ? observed.record.value : null;
    if (!record || record.deletion || declared.kind !== 'document' || declared.behind) return [];
    if (declared.desired.specHash === record.specHash) return [];
    const destructive = plan.batch.filter(isDestructive);
    const isHeld = plan.holds.some(({ reason }) => reason === 'SpecInvalid' || reason === 'NewerWriter');
    const accepts = plan.batch.some((s) => s.kind === 'write-record' && s.next.specHash === declared.desired.specHash);
    const violation = (why: string): Violation => ({ invariant: 'L3', at, why: `${cluster}: ${why}` });
    return [
      ...(destructive.length > 0 && !isHeld
        ? [violation(`${destructive[0]?.kind} continues with the old spec although a new one exists`)]
        : []),
      ...(accepts || isHeld || !observed.infrastructure.ok
        ? []
        : [violation('a changed spec is not accepted by the next reconciliation')]),
    ];
  });
