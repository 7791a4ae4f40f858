import { describeDuration } from '../../../model/cluster-spec/duration.ts';
import { ON_CONTROLLER_HOST, SKEP, UNMANAGE_AUTHOR } from '../../../model/commands.ts';
import type { Declared } from '../../../model/declared.ts';
import { type Desired, expand, withSizes } from '../../../model/desired.ts';
import { clearedBy, commandStep, prefixed } from '../../../model/diagnosis.ts';
import type { Hold } from '../../../model/hold.ts';
import { MANAGERS } from '../../../model/ids.ts';
import { formatUtcTime } from '../../../model/iso-time.ts';
import { isOutdated } from '../../../model/machine-hash.ts';
import type { InfrastructureView, Observed } from '../../../model/observed.ts';
import type { Difference } from '../../../model/plan.ts';
import { traitsOf } from '../../../model/provider-traits.ts';
import type { ClusterRecord } from '../../../model/record.ts';
import { isSameJson } from '../../../model/same-json.ts';
import { describeEngineBug } from '../../../model/swarm/engine-bugs.ts';
import { formatValidationError, type SpecValidationError } from '../../../model/validation-error.ts';
import { isSettled, nodeChanges, optionChanges } from '../drift-correction.ts';
import { jobTakeoverDifferences } from '../schedules/job-takeover.ts';
import { isLive, type LiveSituation, type PlanFacts, type Situation } from '../situation.ts';
import { firstDeploymentWarnings } from '../stacks/checks/checks.ts';
import { serviceDifferences } from '../stacks/diff/differences.ts';
import { routeDifferences } from '../stacks/diff/route-differences.ts';
import { driftDifferences } from '../stacks/drift/drift.ts';
import { activePauses } from './deletion-due.ts';
import { evaluateDeletion } from './may-be-deleted.ts';

/** The `what` of a hold that pauses the whole cluster, as opposed to a single node. */
export const ALL_CHANGES = 'all changes';

/**
 * Chooses the spec that skep applies: the declared one from the files, or else the last valid one from the record. A
 * hold explains the fallback if the declared spec is invalid or duplicated, comes from an outdated checkout, changes an
 * immutable field or names a harmful Docker version. A missing spec falls back without a hold.
 */
export function effectiveSpec(declared: Declared, record: ClusterRecord): { desired: Desired; holds: readonly Hold[] } {
  const lastValid = () => expand(record.spec, record.source, record.sizes);
  switch (declared.kind) {
    case 'document': {
      if (declared.behind)
        return { desired: lastValid(), holds: [sourceBehindHold(declared.behind, record.source.commit ?? 'HEAD')] };
      const refused = immutableDifferences(declared.desired, record);
      const harmful = harmfulEngineHold(declared.desired, record);
      if (refused.length === 0 && harmful !== null) return { desired: lastValid(), holds: [harmful] };
      if (refused.length === 0) return { desired: withSizes(declared.desired, record.sizes), holds: [] };
      const why = refused.map((d) => `${d.subject}: ${d.change}`).join('; ');
      return {
        desired: lastValid(),
        holds: [invalidSpecHold(why, 'restore the previous value, or delete and recreate the cluster')],
      };
    }
    case 'broken':
      return { desired: lastValid(), holds: [specErrorsHold(declared.errors)] };
    case 'conflict':
      return { desired: lastValid(), holds: [conflictHold(declared.places.map((p) => `${p.path}:${p.line}`))] };
    case 'absent':
      return { desired: lastValid(), holds: [] };
  }
}

const invalidSpecHold = (why: string, release: string): Hold => ({
  reason: 'SpecInvalid',
  what: 'apply the spec',
  why,
  ...clearedBy(release),
});

/**
 * The hold for a spec that would install a Docker version that is known to harm the swarm. A version already in the
 * last valid spec stays allowed, because the swarm may need more machines. Null if the version has no known problem or
 * skep does not install it.
 */
export function harmfulEngineHold({ spec }: Desired, record: ClusterRecord | null): Hold | null {
  const { version } = spec.spec.engine;
  if (version === null || version === record?.spec.spec.engine.version || traitsOf(spec).engineOf(spec) !== null)
    return null;
  const why = describeEngineBug(version);
  return why === null ? null : invalidSpecHold(`spec.engine.version: ${why}`, 'correct the file');
}

/**
 * The hold for a git checkout that is older than the commit that skep has already applied.
 * @param accepted the applied commit
 */
const sourceBehindHold = (why: string, accepted: string): Hold => ({
  reason: 'SourceBehind',
  what: 'apply the spec',
  why,
  ...clearedBy(
    commandStep('update the checkout: ', ON_CONTROLLER_HOST.pullCommits()),
    commandStep('or ', ON_CONTROLLER_HOST.checkOut(accepted)),
    commandStep('or roll back deliberately with a commit: ', ON_CONTROLLER_HOST.commitRevert(accepted)),
  ),
});

export function specErrorsHold(errors: readonly SpecValidationError[]): Hold {
  const first = errors[0] ? `, first at ${formatValidationError(errors[0])}` : '';
  return invalidSpecHold(`the spec file has errors (${errors.length})${first}`, 'correct the file');
}

export function conflictHold(locations: readonly string[]): Hold {
  return {
    reason: 'NameConflict',
    what: 'apply either spec',
    why: `${locations.length} cluster specs have this name: ${locations.join(', ')}`,
    ...clearedBy('remove or rename all but one'),
  };
}

/**
 * The hold for a paused cluster, or null if it is not paused. If the cluster spec is missing too and `deletionPolicy`
 * is not Retain, the hold reports that, and warns if ending the pause would start the deletion.
 */
export function pauseHold(
  declared: Declared,
  effective: Desired,
  record: ClusterRecord,
  { facts, now }: { readonly facts: PlanFacts; readonly now: number },
): Hold | null {
  const hold = pauseOf(declared, effective, record, now);
  if (hold === null || declared.kind !== 'absent' || record.spec.spec.deletionPolicy === 'Retain') return hold;
  const missing = { ...hold, ...clearedBy(...prefixed('restore the cluster spec, then ', hold.nextSteps)) };
  const deletion = evaluateDeletion(record, declared.absence, facts, now);
  const wouldBeDeleted =
    deletion.kind === 'allowed' || (deletion.kind === 'wait' && deletion.wait.deletesAt !== undefined);
  if (!wouldBeDeleted || hold.ask !== 'resume')
    return { ...missing, why: `${hold.why}; and the cluster spec is missing` };
  const grace = describeDuration(facts.announced?.graceMs ?? 0);
  const why = `${hold.why}; the cluster spec is missing, so skep deletes the cluster ${grace} after the pause ends, unless the spec is restored by then`;
  return { ...missing, why, beginsDeletion: true };
}

/**
 * The hold for `spec.paused`, or else for an operator's pause. Null if the cluster is not paused. `spec.paused` counts
 * in either spec, so a file that `effectiveSpec` rejects can pause the cluster but cannot resume it.
 * @param declared the cluster spec as it is in the files now
 * @param effective the spec that skep applies: the declared one, or else the last valid one
 */
function pauseOf(declared: Declared, effective: Desired, record: ClusterRecord, now: number): Hold | null {
  if (effective.spec.spec.paused) return specPause(effective);
  if (declared.kind === 'document' && declared.desired.spec.spec.paused) return specPause(declared.desired);
  const [pause] = activePauses(record, now);
  if (!pause) return null;
  const untilText = pause.until === null ? '' : ` until ${formatUtcTime(pause.until)}`;
  const why = `paused by ${pause.by}${untilText}${pause.reason ? `: ${pause.reason}` : ''}`;
  return {
    reason: 'Paused',
    what: ALL_CHANGES,
    why,
    ...clearedBy(commandStep('', SKEP.resume(record.cluster))),
    ask: 'resume',
    ...(pause.by === UNMANAGE_AUTHOR && { isReleasing: true }),
  };
}

export const specPause = (desired: Desired): Hold => ({
  reason: 'Paused',
  what: ALL_CHANGES,
  why: `spec.paused is true in ${desired.source.path}`,
  ...clearedBy('set spec.paused to false in that file'),
});

/**
 * The differences between the spec and the actual cluster, for the user-facing diff.
 * @param situation null if the cluster does not exist yet
 * @param stacks the contents of its compose files
 */
export function differencesOf(
  desired: Desired,
  infrastructure: InfrastructureView,
  situation: Situation | null,
  stacks: Observed['stacks'] = [],
): readonly Difference[] {
  const record = situation?.record ?? null;
  const differences: Difference[] = [];
  if (record === null)
    differences.push({ sign: '+', subject: `cluster ${desired.cluster}`, change: desired.spec.spec.provider });
  const names = new Set([...desired.pools.map((p) => p.name), ...infrastructure.machines.map((m) => m.pool)]);
  for (const name of names) differences.push(...poolDifferences(name, desired, infrastructure, record));
  for (const text of infrastructure.shared.differences)
    differences.push({ sign: '~', subject: 'infrastructure', change: text });
  if (situation && isLive(situation)) differences.push(...liveDifferences(situation));
  // No services exist before the cluster is first Ready. After that, an unreachable swarm leaves their state unknown.
  else if (!record?.firstReadyAt) differences.push(...serviceDifferences(stacks, null));
  const routes = routeDifferences(desired.spec, record?.spec, situation?.swarm?.services);
  return [...differences, ...routes, ...immutableDifferences(desired, record)];
}

/** How a pool differs from the spec: in its size, and in the number of outdated nodes. */
function poolDifferences(
  name: string,
  desired: Desired,
  infrastructure: InfrastructureView,
  record: ClusterRecord | null,
): readonly Difference[] {
  const subject = `pool ${name}`;
  const pool = desired.pools.find((p) => p.name === name);
  const machines = infrastructure.machines.filter((m) => m.pool === name);
  const to = pool?.count ?? 0;
  const outdated = pool ? machines.filter((m) => isOutdated(m, pool, record)).length : 0;
  // A surge node is an up-to-date machine beyond the pool's size, next to the outdated one that it replaces.
  const excess = machines.length - Math.max(to, acceptedCountOf(name, record));
  const surge = Math.max(0, Math.min(excess, outdated, machines.length - outdated));
  const from = machines.length - surge;
  const differences: Difference[] = [];
  if (from !== to)
    differences.push({ sign: from === 0 ? '+' : to === 0 ? '-' : '~', subject, change: `${from} → ${to} nodes` });
  if (outdated > 0) {
    const surgeText = surge > 0 ? `, and ${surge} more added to replace them` : '';
    differences.push({
      sign: '~',
      subject,
      change: `${outdated} of ${from} nodes created from another machine spec${surgeText}`,
    });
  }
  return differences;
}

/** The fixed size of a pool in the last accepted spec. 0 if the pool is autoscaled or not in that spec. */
function acceptedCountOf(pool: string, record: ClusterRecord | null): number {
  const { managers, workers = [] } = record?.spec.spec ?? {};
  const { count } = (pool === MANAGERS ? managers : workers.find(({ name }) => name === pool)) ?? {};
  return typeof count === 'number' ? count : 0;
}

/**
 * The differences that only a reachable swarm shows: in its options, in the settings of its nodes, and in the services
 * of the stacks. Includes warnings about first deployments.
 */
function liveDifferences(situation: LiveSituation): readonly Difference[] {
  const { desired, record, swarm, nodes } = situation;
  const options = optionChanges(desired, swarm).map(
    ({ name, from, to }): Difference => ({ sign: '~', subject: `spec.swarm.${name}`, change: `${from} → ${to}` }),
  );
  const changed = nodes.flatMap(({ machine, member, pool }): readonly Difference[] => {
    if (!pool || !member || !isSettled(pool, member)) return [];
    const changes = nodeChanges(pool, machine, member, record);
    return changes.map((change) => ({ sign: '~', subject: `node ${machine.id}`, change }));
  });
  return [
    ...options,
    ...changed,
    ...serviceDifferences(situation.stacks, swarm, situation.desired.spec.spec.deletionPolicy === 'Retain'),
    ...driftDifferences(situation),
    ...firstDeploymentWarnings(situation),
    ...jobTakeoverDifferences(situation),
  ];
}

/** Changes to fields that are immutable on a running cluster, each with the reason for rejecting it. */
export function immutableDifferences(desired: Desired, record: ClusterRecord | null): readonly Difference[] {
  if (record === null) return [];
  const differences: Difference[] = [];
  const refuse = (subject: string, from: unknown, to: unknown): void => {
    if (JSON.stringify(from) !== JSON.stringify(to)) {
      differences.push({
        sign: '!',
        subject,
        change: `${JSON.stringify(from)} → ${JSON.stringify(to)} cannot be changed on a running cluster`,
      });
    }
  };
  const previous = record.spec.spec;
  const next = desired.spec.spec;
  refuse('spec.provider', previous.provider, next.provider);
  if (record.swarmId !== null) {
    for (const key of ['addressPools', 'subnetSize', 'dataPathPort'] as const) {
      refuse(`spec.swarm.${key}`, previous.swarm[key], next.swarm[key]);
    }
  }
  const { immutableFields } = traitsOf(desired.spec);
  const previousFields = new Map(immutableFields(record.spec).map((entry) => [entry.field, entry]));
  for (const { field, value, counts = value } of immutableFields(desired.spec)) {
    // `counts` is what is compared, and `value` is what is shown. A field without a previous entry is unchanged.
    const { value: from, counts: previousCounts = from } = previousFields.get(field) ?? { value, counts };
    if (!isSameJson(previousCounts, counts)) refuse(field, from, value);
  }
  return differences;
}
