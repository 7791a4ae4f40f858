import { describeDuration } from '../../model/cluster-spec/duration.ts';
import { REMEDIATION_COMMANDS } from '../../model/commands.ts';
import type { Desired, DesiredPool } from '../../model/desired.ts';
import { formatUtcTime } from '../../model/iso-time.ts';
import type { Machine } from '../../model/observed.ts';
import type { Drift } from '../../model/plan.ts';
import type { ClusterRecord } from '../../model/record.ts';
import type { Step } from '../../model/step.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { Availability, LiveSwarmOptions, Member, SwarmView } from '../../model/swarm/swarm-view.ts';
import { stranding } from './drains/stranded.ts';
import { holdLabelOf, intentOf, isJoining, labelsFor, type Node, ownLabels } from './nodes.ts';
import { setNode } from './set-node.ts';
import { labelHold, NOTHING, type Part, type Situation } from './situation.ts';

/**
 * Exponential backoff for drift that keeps recurring because another process or person reverts the correction. The
 * first drift is corrected within a second.
 */
const INITIAL_BACKOFF_MS = 1_000;
const MAX_BACKOFF_MS = 5 * 60_000;
/** The backoff resets after this long without the difference recurring. */
const BACKOFF_RESET_MS = 2 * MAX_BACKOFF_MS;

/** The changes that bring swarm options and nodes in line with the spec. */
export interface Upkeep extends Part {
  readonly drift: readonly Drift[];
  /** The subjects that the steps correct. Persisted on the record. */
  readonly corrected: readonly string[];
}

const NO_UPKEEP: Upkeep = { ...NOTHING, drift: [], corrected: [] };

export interface Difference {
  /** What differs, e.g. `node demo-web-x1y2`. */
  readonly subject: string;
  /** How, e.g. `tier is db, declared web`. */
  readonly changes: readonly string[];
  readonly step: Step;
}

/** When the backoff after the last correction expires. */
export function dueAt(last: ClusterRecord['corrections'][string] | undefined, now: number): number {
  // Ignore a future timestamp written by a controller whose clock is ahead.
  if (!last || last.at > now) return now;
  return last.at + Math.min(INITIAL_BACKOFF_MS * 2 ** (last.count - 1), MAX_BACKOFF_MS);
}

/**
 * Corrects a difference now, or when its backoff expires. The difference counts as drift if this spec was once fully
 * applied.
 */
export function correctWithBackoff(difference: Difference, { desired, record, now }: Situation): Upkeep {
  const { subject, changes, step } = difference;
  const correction = record.corrections[subject];
  const { count = 0 } = correction ?? {};
  const due = dueAt(correction, now);
  const isDue = due <= now;
  const answer = isDue ? 'corrected' : `corrected again at ${formatUtcTime(due)}; it has recurred ${count} times`;
  const drift = isApplied(record, desired) ? [{ what: subject, difference: changes.join(', '), answer, count }] : [];
  if (isDue) return { ...NO_UPKEEP, steps: [step], drift, corrected: [subject] };
  const wait = { what: `${subject} (${changes.join(', ')}) is ${answer}`, recheckMs: Math.max(50, due - now) };
  return { ...NO_UPKEEP, waits: [wait], drift };
}

/** Whether labels, availability and options have all matched this spec at some point. */
export const isApplied = ({ applied }: ClusterRecord, { specHash }: Desired): boolean => applied.specHash === specHash;

export function mergeUpkeep(parts: readonly Upkeep[]): Upkeep {
  return {
    steps: parts.flatMap((p) => p.steps),
    holds: parts.flatMap((p) => p.holds),
    waits: parts.flatMap((p) => p.waits),
    drift: parts.flatMap((p) => p.drift),
    corrected: parts.flatMap((p) => p.corrected),
  };
}

/** Returns the correction counters with these corrections added and expired entries dropped. */
export function correctionsAfter(
  before: ClusterRecord['corrections'],
  corrected: readonly string[],
  now: number,
): ClusterRecord['corrections'] {
  const recent = Object.entries(before).filter(([, { at }]) => now - at < BACKOFF_RESET_MS);
  const counted = corrected.map((subject) => [subject, { count: (before[subject]?.count ?? 0) + 1, at: now }] as const);
  return Object.fromEntries([...recent, ...counted]);
}

export interface OptionChange {
  /** The name of the option in the spec. */
  readonly name: string;
  readonly from: string;
  readonly to: string;
}

/** Swarm options that differ from the spec. */
export function optionChanges({ swarmOptions }: Desired, { options }: SwarmView): readonly OptionChange[] {
  const all: readonly (readonly [string, keyof LiveSwarmOptions, (value: number) => string])[] = [
    ['taskHistoryLimit', 'taskHistoryLimit', String],
    ['dispatcherHeartbeat', 'dispatcherHeartbeatMs', describeDuration],
    ['certExpiry', 'certExpiryMs', describeDuration],
  ];
  return all.flatMap(([name, key, say]) =>
    options[key] === swarmOptions[key] ? [] : [{ name, from: say(options[key]), to: say(swarmOptions[key]) }],
  );
}

/** Sets all options in one update, at the observed version. */
export function planOptions(at: Situation, swarm: SwarmView): Upkeep {
  const { desired } = at;
  const changes = optionChanges(desired, swarm).map(({ name, from, to }) => `${name} is ${from}, declared ${to}`);
  if (changes.length === 0) return NO_UPKEEP;
  const step = {
    kind: 'set-swarm',
    version: swarm.version,
    options: desired.swarmOptions,
    why: changes.join(', '),
  } as const;
  return correctWithBackoff({ subject: 'swarm options', changes, step }, at);
}

/** Reconciles the labels and availability of admitted nodes, regardless of who changed them. */
export function planNodeUpkeep(at: Situation, staying: readonly Node[]): Upkeep {
  const parts = staying.map(({ machine, member, pool }) =>
    pool && member && isSettled(pool, member) ? upkeepOf(pool, machine, member, at) : NO_UPKEEP,
  );
  const { held, holds } = stranding(
    parts.flatMap(({ steps }) => steps),
    at.swarm,
    staying,
  );
  if (holds.length === 0) return mergeUpkeep(parts);
  const free = parts.filter(({ steps }) => !steps.some((step) => held.has(step)));
  return mergeUpkeep([...free, { ...NO_UPKEEP, holds }]);
}

function upkeepOf(pool: DesiredPool, machine: Machine, member: Member, at: Situation): Upkeep {
  const { record } = at;
  const changes = nodeChanges(pool, machine, member, record);
  const availability = availabilityFor(pool, member);
  const shown = manualAvailabilityDrift(pool, member, availability);
  if (changes.length === 0) return shown;
  const kept = holdLabelOf(member);
  if (kept !== null)
    return mergeUpkeep([shown, { ...NO_UPKEEP, holds: [labelHold(`change ${machine.id}`, machine.id, kept)] }]);
  const labels = labelsFor(pool, machine, member, retiredLabelKeys(pool, record));
  const step = setNode(member, { availability, labels, why: changes.join(', ') });
  return mergeUpkeep([shown, correctWithBackoff({ subject: `node ${member.hostname}`, changes, step }, at)]);
}

/** User-facing descriptions of how a node differs from the spec. */
export function nodeChanges(
  pool: DesiredPool,
  machine: Machine,
  member: Member,
  record: ClusterRecord,
): readonly string[] {
  const wanted = ownLabels(pool, machine, member);
  const gone = [...retiredLabelKeys(pool, record), LABEL.availability].filter((key) => wanted[key] === undefined);
  const different = [...Object.keys(wanted), ...gone].filter((key) => member.labels[key] !== wanted[key]);
  const labels = different.sort().map((key) => {
    const declared = wanted[key] === undefined ? 'not declared' : `declared ${wanted[key] || 'empty'}`;
    return `${key} is ${member.labels[key] ?? 'missing'}, ${declared}`;
  });
  const availability = availabilityFor(pool, member);
  if (availability === member.availability) return labels;
  return [...labels, `availability is ${member.availability}, declared ${availability}`];
}

/**
 * Whether the node is Ready, admitted and not leaving. An unpaused node that lost its pool label counts as admitted,
 * but in a manager pool only while it has the manager role.
 */
export function isSettled(pool: DesiredPool, member: Member): boolean {
  if (member.state !== 'ready' || intentOf(member) !== null) return false;
  if (!isJoining(member)) return true;
  return member.availability !== 'pause' && (pool.role !== 'manager' || member.role === 'manager');
}

/**
 * An availability that neither the spec nor skep set is an operator's decision, and is preserved unless the spec says
 * otherwise.
 */
function availabilityFor(pool: DesiredPool, member: Member): Availability {
  if (pool.availability === 'drain') return 'drain';
  const isOurs = member.labels[LABEL.availability] !== undefined;
  return isOurs || pool.health.undoManualDrain ? 'active' : member.availability;
}

/**
 * Label keys that skep set on this pool's nodes and that have been removed from the spec. Excludes manually set labels.
 */
export function retiredLabelKeys(pool: DesiredPool, { applied }: ClusterRecord): readonly string[] {
  return (applied.labels[pool.name] ?? []).filter((key) => !Object.hasOwn(pool.nodeLabels, key));
}

/** Reports a manual drain or pause that skep preserves. */
function manualAvailabilityDrift(pool: DesiredPool, member: Member, wanted: Availability): Upkeep {
  if (pool.availability === 'drain' || wanted === 'active') return NO_UPKEEP;
  const { hostname, availability } = member;
  const answer = `skep leaves this unchanged; to undo it: ${REMEDIATION_COMMANDS.activate(hostname)}, or health.undoManualDrain: true`;
  const difference = `availability was manually set to ${availability}`;
  return { ...NO_UPKEEP, drift: [{ what: `node ${hostname}`, difference, answer, count: 0 }] };
}
