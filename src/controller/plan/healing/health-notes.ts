import type { HealthMarker } from '../../../model/health-note.ts';
import type { Machine } from '../../../model/observed.ts';
import type { ClusterRecord } from '../../../model/record.ts';
import { isAdmitted, type Node } from '../nodes.ts';
import type { Situation } from '../situation.ts';
import type { CheckedNode } from './circuit-breaker.ts';
import { START_WINDOW_MS } from './symptoms.ts';

/** When the node became unhealthy. Defaults to now if that is not persisted yet. */
export const unhealthySince = ({ id }: Machine, notes: readonly HealthMarker[], now: number): number =>
  notes.find((n) => n.kind === 'bad' && n.machine === id)?.at ?? now;

/** A machine is briefly down after a start (1–2 s, measured), which does not justify a record write. */
const JUST_STARTED_MS = 30_000;
/** Limits the size of the record. With this many unhealthy nodes, the circuit breaker is open anyway. */
const MAX_NOTES = 200;

interface Findings {
  readonly nodes: readonly Node[];
  /** Unhealthy nodes that are in their grace period. */
  readonly bad: readonly Node[];
  readonly started: readonly Node[];
  /** Nodes that are being replaced because they never joined. */
  readonly givenUp: readonly Node[];
  /** Nodes whose grace period restarts. */
  readonly eased: readonly Node[];
  readonly at: Situation;
}

/**
 * Returns the updated health notes. If the only change would be dropping old notes, returns the same list to save a
 * write.
 */
export function nextHealthNotes(notes: readonly HealthMarker[], findings: Findings): readonly HealthMarker[] {
  const { nodes, bad, started, givenUp, eased, at } = findings;
  const { now } = at;
  const has = (kind: HealthMarker['kind'], { id }: Machine, since = 0): boolean =>
    notes.some((n) => n.kind === kind && n.machine === id && n.at >= since);
  const note = (kind: HealthMarker['kind'], { machine }: Node): HealthMarker => ({
    kind,
    machine: machine.id,
    pool: machine.pool,
    at: now,
  });
  const begun = bad.filter((n) => !has('bad', n.machine) && !has('start', n.machine, now - JUST_STARTED_MS));
  const failed = givenUp.filter((n) => !has('startup', n.machine, n.machine.createdAt));
  const added = [
    ...begun.map((n) => note('bad', n)),
    ...started.map((n) => note('start', n)),
    ...failed.map((n) => note('startup', n)),
  ];
  const well = new Set<string>(nodes.filter((n) => !bad.includes(n) && isStateKnown(n, at)).map((n) => n.machine.id));
  const isOver = (n: HealthMarker): boolean => n.kind === 'bad' && well.has(n.machine);
  if (added.length === 0 && eased.length === 0 && !notes.some(isOver)) return notes;
  const anew = new Set<string>(eased.map((n) => n.machine.id));
  const there = new Set<string>(nodes.map((n) => n.machine.id));
  const isOld = (n: HealthMarker): boolean =>
    n.kind !== 'startup' && (!there.has(n.machine) || (n.kind === 'start' && now - n.at >= START_WINDOW_MS));
  const kept = notes.filter((n) => !isOver(n) && !isOld(n));
  const renewed = kept.map((n) => (n.kind === 'bad' && anew.has(n.machine) ? { ...n, at: now } : n));
  return [...renewed, ...added].slice(-MAX_NOTES);
}

/** False if the node's state is unknown or the swarm is unreachable. Its grace period then keeps running. */
const isStateKnown = ({ machine, member }: Node, { swarm, record }: Situation): boolean =>
  machine.state !== 'unknown' && member?.state !== 'unknown' && (swarm !== null || record.swarmId === null);

/**
 * Counts consecutive failed startups in the pool before this one, since the last admitted node and the last `skep
 * retry`.
 */
export function failedStartups(
  { machine }: Node,
  all: readonly CheckedNode[],
  { health, intents }: ClusterRecord,
): number {
  const successes = all.filter((c) => c.node.machine.pool === machine.pool && isAdmitted(c.node));
  const lastSuccess = Math.max(0, ...successes.map((c) => c.node.machine.createdAt));
  const lastRetry = Math.max(0, ...intents.filter((i) => i.kind === 'retry').map((i) => i.at));
  const failed = health.filter((n) => n.kind === 'startup' && n.pool === machine.pool && n.machine !== machine.id);
  return failed.filter((n) => n.at > lastSuccess && n.at >= lastRetry).length;
}
