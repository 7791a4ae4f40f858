import type { Desired, DesiredPool } from '../../model/desired.ts';
import { type Hold, isSwarmWideHold } from '../../model/hold.ts';
import type { InfrastructureView, Machine, SharedInfrastructure } from '../../model/observed.ts';
import type { Drift, Plan, Wait } from '../../model/plan.ts';
import type { Sample } from '../../model/policy/durations.ts';
import type { PoolSizes } from '../../model/policy/pool-size.ts';
import type { ClusterRecord } from '../../model/record.ts';
import type { Step } from '../../model/step.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import { listingSteps } from './backups/awaiting.ts';
import { planBackups } from './backups/backups.ts';
import { planLeftDisks } from './drains/local-data.ts';
import { planStarts, triage } from './healing/heal.ts';
import { planJobs } from './jobs/jobs.ts';
import { planTerminatingNodes } from './leavers.ts';
import { planImagePruning } from './members/full-disks.ts';
import { planMembers } from './members/members.ts';
import { networkOutagesOf } from './network/outages.ts';
import { planNetworkRepair } from './network/repair.ts';
import { faultRecheckMs } from './network-faults.ts';
import {
  describeUnreachableEngine,
  holdLabelOf,
  intentOf,
  isAdmitted,
  isJoining,
  isManagedMember,
  memberRemovalReason,
  type Node,
} from './nodes.ts';
import { planMachines } from './pools/machines.ts';
import { planSizes } from './pools/sizes.ts';
import { nextRecord, recordStep, recordWriteReason } from './record.ts';
import { planForgotten, withoutForgotten } from './recovery/forgotten.ts';
import { planTurnover } from './rollout/rollout.ts';
import { planPorts } from './services/ports.ts';
import { planSpreading } from './services/rebalance.ts';
import { isEmpty, isLive, labelHold, merge, recheckAfter, type Situation, SLOW_RECHECK_MS } from './situation.ts';
import { planStacks } from './stacks/stacks.ts';
import { volumeLocations } from './stacks/volume-locations.ts';
import { isApplied } from './upkeep.ts';

/** Decides which nodes leave (unhealthy, outdated or surplus) and which stay. */
function decideNodes(at: Situation) {
  const { nodes } = at;
  const sick = triage(at);
  const condemned = new Set(sick.condemned.map((c) => c.node));
  const announced = sick.announced.filter((n) => !condemned.has(n));
  const others = nodes.filter((n) => !condemned.has(n) && !announced.includes(n));
  const turnover = isLive(at) ? planTurnover(at, others, sick.checked) : null;
  const leavers = [...(turnover?.leavers ?? []), ...sick.condemned, ...planTerminatingNodes(announced, at)];
  const leaving = new Set(leavers.map((l) => l.node));
  const replaced = new Set(leavers.flatMap((l) => (l.replaced ? [l.node] : [])));
  return {
    sick,
    turnover,
    leavers,
    staying: nodes.filter((n) => !leaving.has(n)),
    counted: nodes.filter((n) => !replaced.has(n)),
  };
}

/**
 * The fallback wait when no other part reports what is missing. Rechecked at about the rate of a failed observation.
 */
const INCOMPLETE_WAIT: Wait = {
  what: 'the machines do not match the spec, or not all have joined the swarm',
  recheckMs: 1_000,
};

/**
 * Plans a cluster in normal operation: its infrastructure, machines, swarm and nodes, including the removal of surplus
 * nodes.
 */
export function planActiveCluster(all: Situation): Omit<Plan, 'differences'> {
  const at = withoutForgotten(all);
  const { desired, record, infrastructure } = at;
  const { sick, turnover, leavers, staying, counted } = decideNodes(at);
  const healed = planStarts(sick, staying, at);
  const built = planMachines(at, { counted, surge: turnover?.surge ?? NO_SURGE });
  const joined = planMembers(at, leavers, turnover);
  const { upkeep } = joined;
  const work = merge(
    { steps: healed.steps },
    planForgotten(all),
    built,
    joined,
    { holds: sick.holds },
    { ...turnover, steps: [] },
    { holds: labelHoldsOf(staying), waits: [...sick.waits, ...healed.waits, ...progressOf(at)] },
  );
  const rollout = turnover ? turnover.rollout : record.rollout;
  const sized = planSizes(at, counted, rollout !== null);
  const isWhole =
    record.swarmId !== null &&
    staying.every(isAdmitted) &&
    hasDesiredMachineCount(desired, infrastructure) &&
    !isResized(desired, sized.sizes);
  const isCalm = isWhole && at.mayShrink && isEmpty(work);
  const spread = planSpreading(at, rollout, isCalm);
  const mending = planNetworkRepair(at, isCalm && isEmpty(spread));
  const { steps, holds, waits } = merge({ ...work, holds: unique(work.holds) }, spread, {
    steps: isCalm ? planLeftDisks(at) : [],
  });
  const isQuiet = isEmpty({ steps, holds, waits });
  const ready = isQuiet && isWhole;
  const { shared } = infrastructure;
  const drift = [...(isApplied(record, desired) ? infrastructureDrift(shared) : []), ...(upkeep?.drift ?? [])];
  const backups = planBackups(all);
  const stacks = planStacks(all, ready || record.firstReadyAt !== null, backups?.steps);
  const jobs = planJobs(all, stacks);
  const next = nextRecord(at, {
    ready,
    // Until the cluster is first Ready, this is persisted together with readiness, in one write.
    applied: ready || (record.firstReadyAt !== null && upkeep !== null && isEmpty(upkeep) && shared.state === 'ready'),
    corrected: [...(upkeep?.corrected ?? []), ...mending.corrected, ...stacks.corrected],
    health: healed.notes,
    rollout,
    rebalance: spread.next,
    ...(all.stacks.length > 0 && { stacks: stacks.notes }),
    volumes: volumeLocations(all),
    ...(backups && { backups: backups.note }),
    ...(jobs && { jobs: jobs.notes }),
    isSpread: spread.isOver,
    ...(turnover?.restarts && { restarts: turnover.restarts }),
    renewals: mending.renewals,
    samples: durationSamplesOf(at, steps),
    sizes: sized.sizes,
  });
  const ports = planPorts(at);
  const lost = networkOutagesOf(at);
  return {
    batch: withRecordWriteFirst(
      [
        ...steps,
        ...ports.steps,
        ...stacks.steps,
        ...(jobs?.steps ?? []),
        ...(backups?.steps ?? []),
        ...(isLive(all) ? listingSteps(stacks.needsListing, all) : []),
        ...mending.steps,
        ...planImagePruning(at),
      ],
      at,
      next,
    ),
    holds: [...holds.filter(isSwarmWideHold), ...holds.filter((hold) => !isSwarmWideHold(hold))],
    waits: [...(isQuiet && !isWhole ? [INCOMPLETE_WAIT] : waits), ...ports.waits],
    asDeclared: ready,
    drift: [...drift, ...stacks.drift],
    stacks: stacks.states,
    ...(jobs && { jobs: jobs.states }),
    ...(backups && { backups: backups.states }),
    ...(lost.length > 0 && { unreached: lost }),
    sizes: sized.says,
    ...soonest(
      sized.lookAgainMs,
      backups?.lookAgainMs ?? null,
      jobs?.lookAgainMs ?? null,
      mending.lookAgainMs,
      faultRecheckMs(at, lost),
    ),
  };
}

function soonest(...times: readonly (number | null)[]): Pick<Plan, 'lookAgainMs'> {
  const known = times.filter((ms) => ms !== null);
  return known.length > 0 ? { lookAgainMs: Math.min(...known) } : {};
}

/**
 * Whether the number of machines matches the spec. Comparing totals is enough, because a missing machine is either
 * being created or already reported.
 */
const hasDesiredMachineCount = ({ pools }: Desired, { machines }: InfrastructureView): boolean =>
  machines.length === pools.reduce((sum, p) => sum + p.count, 0);

/**
 * Puts the record write first. A changed spec or pool size is persisted alone, before any step that depends on it.
 * Machine creation is deferred too, because machine names contain the record revision under which they were planned.
 */
function withRecordWriteFirst(
  steps: readonly Step[],
  { record, desired }: Situation,
  next: ClusterRecord | null,
): readonly Step[] {
  if (next === null) return steps;
  const isAlone =
    record.specHash !== next.specHash || record.founder !== next.founder || isResized(desired, next.sizes);
  const rest = isAlone ? [] : steps.filter((s) => s.kind !== 'grow-pool');
  return [recordStep(next, recordWriteReason(record, next)), ...rest];
}

/** Whether any pool's size is changing. */
const isResized = ({ pools }: Desired, sizes: PoolSizes = {}): boolean =>
  pools.some(({ name, count }) => (sizes[name]?.count ?? count) !== count);

const NO_SURGE: ReadonlyMap<string, number> = new Map();

/**
 * safety.md 5: a node labelled `skep.hold` is never changed. This includes a node that joins with the label, and one
 * whose drain has been cancelled.
 */
const labelHoldsOf = (staying: readonly Node[]): readonly Hold[] =>
  staying.flatMap(({ machine, member }) => {
    const kept = member && (isJoining(member) || intentOf(member) !== null) ? holdLabelOf(member) : null;
    return kept === null ? [] : [labelHold(`change ${machine.id}`, machine.id, kept)];
  });

const unique = (holds: readonly Hold[]): Hold[] => [
  ...new Map(holds.map((hold) => [`${hold.reason} ${hold.what}`, hold])).values(),
];

const infrastructureDrift = ({ differences }: SharedInfrastructure): readonly Drift[] =>
  differences.map((difference) => ({ what: 'infrastructure', difference, answer: 'corrected', count: 0 }));

/** Polling interval for a booting machine. Hints provide low latency, and polling provides reliability. */
const BOOT_RECHECK_MS = 400;

/** Waits for changes that complete on their own. Anything that needs an operator is a hold instead. */
export function progressOf(at: Situation): readonly Wait[] {
  const waits = at.nodes.flatMap((node) => [...machineWaits(node, at.now), ...memberWaits(node, at)]);
  const left = at.left.filter(
    (m) => m.manager === null && isManagedMember(m, at.record.spec) && (m.state !== 'down' || holdLabelOf(m) === null),
  );
  const gone = left.map(({ hostname, state }) => ({
    what: `${hostname} is removed from the node list: ${memberRemovalReason(at.record.spec)}, but the swarm still reports it as ${state}`,
    recheckMs: SLOW_RECHECK_MS,
  }));
  return [...waits, ...gone];
}

function machineWaits({ machine }: Node, now: number): readonly Wait[] {
  const { id, state, engine, detail } = machine;
  const recheckMs = recheckAfter(now - machine.createdAt);
  if (state === 'booting')
    return [
      { what: detail ? `${id}: ${detail}` : `${id} is booting`, recheckMs: Math.max(BOOT_RECHECK_MS, recheckMs) },
    ];
  if (state === 'unknown')
    return [{ what: `${id} could not be observed${detail ? `: ${detail}` : ''}`, recheckMs: SLOW_RECHECK_MS }];
  if (state === 'running' && engine === null)
    return [{ what: describeUnreachableEngine(machine), recheckMs: SLOW_RECHECK_MS }];
  return engine?.swarm === 'pending' ? [{ what: `${id} is joining`, recheckMs }] : [];
}

function memberWaits({ machine, member, pool }: Node, { record, now }: Situation): readonly Wait[] {
  if (!pool || !member || machine.state !== 'running' || machine.engine === null) return [];
  const { id } = machine;
  const { rollout } = record;
  const isNew = isJoining(member) || record.firstReadyAt === null;
  const inHandMs = rollout?.state === 'moving' ? recheckAfter(now - rollout.since) : SLOW_RECHECK_MS;
  const recheckMs = isNew ? recheckAfter(now - machine.createdAt) : inHandMs;
  if (member.state === 'unknown') return [{ what: `the swarm has no heartbeat from ${id} yet`, recheckMs }];
  if (member.state !== 'ready') return [];
  if (member.role === 'manager' && member.manager?.reachability !== 'reachable')
    return [{ what: `${id} is becoming a reachable manager`, recheckMs }];
  if (member.role === 'worker' && member.manager !== null) return [{ what: `${id} is being demoted`, recheckMs }];
  if (pool.role === 'manager' && member.role === 'worker' && isJoining(member))
    return [{ what: `${id} is awaiting promotion`, recheckMs: SLOW_RECHECK_MS }];
  return [];
}

/**
 * Duration samples that complete in this reconciliation: startups of nodes being admitted or promoted, and drains of
 * machines being removed. Zero durations are dropped because forecasts produce them. Startups beyond the timeout are
 * dropped because that node was relabelled, not created.
 *
 * Nothing is sampled during cluster creation, when machines boot together and wait for each other.
 */
function durationSamplesOf({ nodes, record, now }: Situation, steps: readonly Step[]): readonly Sample[] {
  if (record.firstReadyAt === null) return [];
  const samples = nodes.flatMap((node): readonly Sample[] => {
    const { machine, member, pool } = node;
    const isAdmittedNow =
      member !== null &&
      isJoining(member) &&
      member.role === 'worker' &&
      steps.some((s) => (s.kind === 'set-node' || s.kind === 'promote') && s.node === member.id);
    const startup = now - machine.createdAt;
    if (isAdmittedNow) {
      return pool && startup <= pool.health.startupTimeoutMs && !wasAdmissionDelayed(machine, pool, record)
        ? [{ kind: 'startup', ms: startup }]
        : [];
    }
    const isRemovedNow = steps.some((s) => s.kind === 'remove-machine' && s.machine === machine.id);
    const since = Number(member?.labels[LABEL.since] || Number.NaN);
    return isRemovedNow && member?.availability === 'drain' && Number.isFinite(since)
      ? [{ kind: 'drain', ms: now - since }]
      : [];
  });
  return samples.filter(({ ms }) => ms > 0);
}

/**
 * Whether the machine was created during the rollout's settle time. Its admission was delayed, which inflates its
 * startup duration.
 */
const wasAdmissionDelayed = ({ createdAt }: Machine, pool: DesiredPool, { rollout }: ClusterRecord): boolean =>
  rollout?.state === 'well' && createdAt < rollout.since + pool.rollout.settleMs;
