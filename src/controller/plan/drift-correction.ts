import { describeDuration } from '../../model/cluster-spec/duration.ts';
import { REMEDIATION_COMMANDS } from '../../model/commands.ts';
import type { Desired, DesiredPool } from '../../model/desired.ts';
import { commandStep } from '../../model/diagnosis.ts';
import { formatUtcTime } from '../../model/iso-time.ts';
import type { Machine } from '../../model/observed.ts';
import type { Drift } from '../../model/plan.ts';
import type { ClusterRecord } from '../../model/record.ts';
import type { Step } from '../../model/step.ts';
import { isFenced, LABEL } from '../../model/swarm/labels.ts';
import type { Availability, LiveSwarmOptions, Member, SwarmView } from '../../model/swarm/swarm-view.ts';
import { findStrandingSteps } from './drains/stranded.ts';
import { holdLabelOf, intentOf, isJoining, labelsFor, managedLabels, type Node } from './nodes.ts';
import { setNode } from './set-node.ts';
import { EMPTY_PARTIAL_PLAN, labelHold, type PartialPlan, type Situation } from './situation.ts';

/**
 * Exponential backoff for drift that keeps recurring because another process or person reverts the correction. The
 * first drift is corrected within a second.
 */
const INITIAL_BACKOFF_MS = 1_000;
const MAX_BACKOFF_MS = 5 * 60_000;
/** The backoff resets after this long without the difference recurring. */
const BACKOFF_RESET_MS = 2 * MAX_BACKOFF_MS;

/** The changes that bring swarm options and nodes in line with the spec. */
export interface DriftCorrectionPlan extends PartialPlan {
  readonly drift: readonly Drift[];
  /** The subjects that the steps correct. Persisted on the record. */
  readonly corrected: readonly string[];
}

const NO_CORRECTIONS: DriftCorrectionPlan = { ...EMPTY_PARTIAL_PLAN, drift: [], corrected: [] };

export interface DriftDifference {
  /** What differs, e.g. `node demo-web-x1y2`. */
  readonly subject: string;
  /** How, e.g. `tier is db, declared web`. */
  readonly changes: readonly string[];
  readonly step: Step;
}

/**
 * The earliest time at which a difference may be corrected again: the delay doubles with each correction, up to five
 * minutes. Returns `now` if there was no earlier correction.
 */
export function dueAt(lastCorrection: ClusterRecord['corrections'][string] | undefined, now: number): number {
  // Ignore a future timestamp written by a controller whose clock is ahead.
  if (!lastCorrection || lastCorrection.at > now) return now;
  return lastCorrection.at + Math.min(INITIAL_BACKOFF_MS * 2 ** (lastCorrection.count - 1), MAX_BACKOFF_MS);
}

/**
 * Plans the step that corrects a difference, or a wait if its backoff has not expired. The difference is also reported
 * as drift if the cluster once matched this spec; before that, it is only a change that has yet to be applied.
 */
export function correctWithBackoff(
  difference: DriftDifference,
  { desired, record, now }: Situation,
): DriftCorrectionPlan {
  const { subject, changes, step } = difference;
  const correction = record.corrections[subject];
  const { count = 0 } = correction ?? {};
  const dueTime = dueAt(correction, now);
  const isDue = dueTime <= now;
  const response = isDue ? 'corrected' : `corrected again at ${formatUtcTime(dueTime)}; it has recurred ${count} times`;
  const drift = isApplied(record, desired)
    ? [{ what: subject, difference: changes.join(', '), answer: response, count }]
    : [];
  if (isDue) return { ...NO_CORRECTIONS, steps: [step], drift, corrected: [subject] };
  const wait = { what: `${subject} (${changes.join(', ')}) is ${response}`, recheckMs: Math.max(50, dueTime - now) };
  return { ...NO_CORRECTIONS, waits: [wait], drift };
}

/**
 * Whether the nodes' labels and availability and the swarm's options have all matched this spec at some point. A later
 * difference is then drift, not a pending change.
 */
export const isApplied = ({ applied }: ClusterRecord, { specHash }: Desired): boolean => applied.specHash === specHash;

export function mergeCorrections(parts: readonly DriftCorrectionPlan[]): DriftCorrectionPlan {
  return {
    steps: parts.flatMap((part) => part.steps),
    holds: parts.flatMap((part) => part.holds),
    waits: parts.flatMap((part) => part.waits),
    drift: parts.flatMap((part) => part.drift),
    corrected: parts.flatMap((part) => part.corrected),
  };
}

/** Returns the correction counters with these corrections added and expired entries dropped. */
export function correctionsAfter(
  previous: ClusterRecord['corrections'],
  corrected: readonly string[],
  now: number,
): ClusterRecord['corrections'] {
  const recent = Object.entries(previous).filter(([, { at }]) => now - at < BACKOFF_RESET_MS);
  const incremented = corrected.map(
    (subject) => [subject, { count: (previous[subject]?.count ?? 0) + 1, at: now }] as const,
  );
  return Object.fromEntries([...recent, ...incremented]);
}

export interface OptionChange {
  /** The name of the option in the spec. */
  readonly name: string;
  readonly from: string;
  readonly to: string;
}

/** Swarm options that differ from the spec. */
export function optionChanges({ swarmOptions }: Desired, { options }: SwarmView): readonly OptionChange[] {
  const definitions: readonly (readonly [string, keyof LiveSwarmOptions, (value: number) => string])[] = [
    ['taskHistoryLimit', 'taskHistoryLimit', String],
    ['dispatcherHeartbeat', 'dispatcherHeartbeatMs', describeDuration],
    ['certExpiry', 'certExpiryMs', describeDuration],
  ];
  return definitions.flatMap(([name, key, format]) =>
    options[key] === swarmOptions[key] ? [] : [{ name, from: format(options[key]), to: format(swarmOptions[key]) }],
  );
}

/** Plans one update that returns the swarm's options to the spec, subject to the backoff. Empty if they match. */
export function planOptions(situation: Situation, swarm: SwarmView): DriftCorrectionPlan {
  const { desired } = situation;
  const changes = optionChanges(desired, swarm).map(({ name, from, to }) => `${name} is ${from}, declared ${to}`);
  if (changes.length === 0) return NO_CORRECTIONS;
  const step = {
    kind: 'set-swarm',
    version: swarm.version,
    options: desired.swarmOptions,
    why: changes.join(', '),
  } as const;
  return correctWithBackoff({ subject: 'swarm options', changes, step }, situation);
}

/**
 * Plans the updates that return the labels and availability of admitted nodes to the spec, regardless of who changed
 * them. An update that would leave a running service without an eligible node or without its data is held instead.
 */
export function planNodeCorrections(situation: Situation, staying: readonly Node[]): DriftCorrectionPlan {
  const parts = staying.map(({ machine, member, pool, isReassigned }) =>
    pool && member && !isReassigned && isSettled(pool, member)
      ? planNodeCorrection(pool, machine, member, situation)
      : NO_CORRECTIONS,
  );
  const { held, holds } = findStrandingSteps(
    situation.record.cluster,
    parts.flatMap(({ steps }) => steps),
    situation.swarm,
    staying,
  );
  if (holds.length === 0) return mergeCorrections(parts);
  const unblocked = parts.filter(({ steps }) => !steps.some((step) => held.has(step)));
  return mergeCorrections([...unblocked, { ...NO_CORRECTIONS, holds }]);
}

/**
 * Corrects one node's labels and availability, unless it has the label `skep.hold`. Also reports a manual drain or
 * pause.
 */
function planNodeCorrection(
  pool: DesiredPool,
  machine: Machine,
  member: Member,
  situation: Situation,
): DriftCorrectionPlan {
  const { record } = situation;
  const changes = nodeChanges(pool, machine, member, record);
  const availability = availabilityFor(pool, member);
  const manualDrift = manualAvailabilityDrift(record.cluster, pool, member, availability);
  if (changes.length === 0) return manualDrift;
  const holdLabel = holdLabelOf(member);
  if (holdLabel !== null)
    return mergeCorrections([
      manualDrift,
      { ...NO_CORRECTIONS, holds: [labelHold(record.cluster, `change ${machine.id}`, machine.id, holdLabel)] },
    ]);
  const labels = labelsFor(pool, machine, member, retiredLabelKeys(pool, record));
  const step = setNode(member, { availability, labels, why: changes.join(', ') });
  return mergeCorrections([
    manualDrift,
    correctWithBackoff({ subject: `node ${member.hostname}`, changes, step }, situation),
  ]);
}

/** User-facing descriptions of how a node differs from the spec. */
export function nodeChanges(
  pool: DesiredPool,
  machine: Machine,
  member: Member,
  record: ClusterRecord,
): readonly string[] {
  const desiredLabels = managedLabels(pool, machine, member);
  const obsoleteKeys = [...retiredLabelKeys(pool, record), LABEL.availability].filter(
    (key) => desiredLabels[key] === undefined,
  );
  const differingKeys = [...Object.keys(desiredLabels), ...obsoleteKeys].filter(
    (key) => member.labels[key] !== desiredLabels[key],
  );
  const labels = differingKeys.sort().map((key) => {
    const declared = desiredLabels[key] === undefined ? 'not declared' : `declared ${desiredLabels[key] || 'empty'}`;
    return `${key} is ${member.labels[key] ?? 'missing'}, ${declared}`;
  });
  const availability = availabilityFor(pool, member);
  if (availability === member.availability) return labels;
  return [...labels, `availability is ${member.availability}, declared ${availability}`];
}

/**
 * Whether drift correction may change the node: it is Ready and admitted, has no intent label from a drain or rollout,
 * and is not fenced (paused after an outage until its old containers have exited).
 */
export function isSettled(pool: DesiredPool, member: Member): boolean {
  if (member.state !== 'ready' || intentOf(member) !== null || isFenced(member)) return false;
  const hasPoolLabel = !isJoining(member);
  if (hasPoolLabel) return true;
  // The node is either new, or was admitted and has lost the label. It counts as new while it is paused or awaits its
  // promotion to manager.
  return member.availability !== 'pause' && (pool.role !== 'manager' || member.role === 'manager');
}

/**
 * The availability that the node should have: `drain` if its pool declares that, and otherwise `active`. A drain or
 * pause that an operator set by hand is preserved, unless the pool has `health.undoManualDrain`.
 */
function availabilityFor(pool: DesiredPool, member: Member): Availability {
  if (pool.availability === 'drain') return 'drain';
  const isSetBySkep = member.labels[LABEL.availability] !== undefined;
  return isSetBySkep || pool.health.undoManualDrain ? 'active' : member.availability;
}

/**
 * Label keys that skep set on this pool's nodes and that have been removed from the spec. Excludes manually set labels.
 */
export function retiredLabelKeys(pool: DesiredPool, { applied }: ClusterRecord): readonly string[] {
  return (applied.labels[pool.name] ?? []).filter((key) => !Object.hasOwn(pool.nodeLabels, key));
}

/**
 * Reports as drift that an operator has drained or paused the node, and that skep leaves it so. Empty if the pool
 * declares `drain`, or the node is or will be active.
 */
function manualAvailabilityDrift(
  cluster: string,
  pool: DesiredPool,
  member: Member,
  desiredAvailability: Availability,
): DriftCorrectionPlan {
  if (pool.availability === 'drain' || desiredAvailability === 'active') return NO_CORRECTIONS;
  const { hostname, availability } = member;
  const undo = commandStep(
    'skep leaves this unchanged; to undo it: ',
    REMEDIATION_COMMANDS.activate(cluster, hostname),
    ', or health.undoManualDrain: true',
  );
  const difference = `availability was manually set to ${availability}`;
  return {
    ...NO_CORRECTIONS,
    drift: [{ what: `node ${hostname}`, difference, answer: undo.text, nextSteps: [undo], count: 0 }],
  };
}
