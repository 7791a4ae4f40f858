import type { HealthMarker } from '../../../model/health-marker.ts';
import type { Machine } from '../../../model/observed.ts';
import type { ClusterRecord } from '../../../model/record.ts';
import { retriedAt } from '../../../model/retry.ts';
import { isAdmitted, type Node } from '../nodes.ts';
import type { Situation } from '../situation.ts';
import type { CheckedNode } from './circuit-breaker.ts';
import { START_WINDOW_MS } from './symptoms.ts';

/**
 * Health markers are timestamps on the cluster record that let healing span reconciliations. `bad`: a node became
 * unhealthy, which started its grace period. `start`: skep started a stopped machine. `startup`: a machine was replaced
 * because it never joined.
 */

/** When the node became unhealthy. Defaults to now if that is not persisted yet. */
export const unhealthySince = ({ id }: Machine, markers: readonly HealthMarker[], now: number): number =>
  markers.find((n) => n.kind === 'bad' && n.machine === id)?.at ?? now;

/** A machine is briefly down after a start (1–2 s, measured), which does not justify a record write. */
const JUST_STARTED_MS = 30_000;
/** Limits the size of the record. With this many unhealthy nodes, the circuit breaker is open anyway. */
const MAX_MARKERS = 200;

interface HealthFindings {
  readonly nodes: readonly Node[];
  /** Unhealthy nodes that are in their grace period. */
  readonly unhealthy: readonly Node[];
  readonly started: readonly Node[];
  /** Nodes that are being replaced because they never joined. */
  readonly neverJoined: readonly Node[];
  /** Nodes whose grace period restarts. */
  readonly breakerReset: readonly Node[];
  readonly situation: Situation;
}

/**
 * Returns the markers to persist: adds those for new failures and starts, restarts the grace periods in `breakerReset`,
 * and drops those of recovered nodes and obsolete ones. If the only change would be dropping obsolete markers, returns
 * the same list to save a write.
 */
export function nextHealthMarkers(markers: readonly HealthMarker[], findings: HealthFindings): readonly HealthMarker[] {
  const { nodes, unhealthy, started, neverJoined, breakerReset, situation } = findings;
  const { now } = situation;
  const hasMarker = (kind: HealthMarker['kind'], { id }: Machine, since = 0): boolean =>
    markers.some((n) => n.kind === kind && n.machine === id && n.at >= since);
  const marker = (kind: HealthMarker['kind'], { machine }: Node): HealthMarker => ({
    kind,
    machine: machine.id,
    pool: machine.pool,
    at: now,
  });
  const newlyUnhealthy = unhealthy.filter(
    (n) => !hasMarker('bad', n.machine) && !hasMarker('start', n.machine, now - JUST_STARTED_MS),
  );
  const failed = neverJoined.filter((n) => !hasMarker('startup', n.machine, n.machine.createdAt));
  const added = [
    ...newlyUnhealthy.map((n) => marker('bad', n)),
    ...started.map((n) => marker('start', n)),
    ...failed.map((n) => marker('startup', n)),
  ];
  const healthy = new Set<string>(
    nodes.filter((n) => !unhealthy.includes(n) && isStateKnown(n, situation)).map((n) => n.machine.id),
  );
  const isRecovered = (n: HealthMarker): boolean => n.kind === 'bad' && healthy.has(n.machine);
  if (added.length === 0 && breakerReset.length === 0 && !markers.some(isRecovered)) return markers;
  const resetIds = new Set<string>(breakerReset.map((n) => n.machine.id));
  const existingIds = new Set<string>(nodes.map((n) => n.machine.id));
  const isObsolete = (n: HealthMarker): boolean =>
    n.kind !== 'startup' && (!existingIds.has(n.machine) || (n.kind === 'start' && now - n.at >= START_WINDOW_MS));
  const retained = markers.filter((n) => !isRecovered(n) && !isObsolete(n));
  const renewed = retained.map((n) => (n.kind === 'bad' && resetIds.has(n.machine) ? { ...n, at: now } : n));
  return [...renewed, ...added].slice(-MAX_MARKERS);
}

/**
 * Whether skep can tell that a node without symptoms has recovered. False if the node's state is unknown or the swarm
 * is unreachable. Its grace period then keeps running.
 */
const isStateKnown = ({ machine, member }: Node, { swarm, record }: Situation): boolean =>
  machine.state !== 'unknown' && member?.state !== 'unknown' && (swarm !== null || record.swarmId === null);

/**
 * Counts the other machines of this node's pool that failed to join since its newest admitted node was created and
 * since the last `skep retry`. Healing stops replacing them once this reaches `health.startupRetries`.
 */
export function failedStartups(
  { machine }: Node,
  nodes: readonly CheckedNode[],
  { health, intents }: ClusterRecord,
): number {
  const successes = nodes.filter((c) => c.node.machine.pool === machine.pool && isAdmitted(c.node));
  const lastSuccess = Math.max(0, ...successes.map((c) => c.node.machine.createdAt));
  const lastRetry = retriedAt(intents, 'nodes');
  const failed = health.filter((n) => n.kind === 'startup' && n.pool === machine.pool && n.machine !== machine.id);
  return failed.filter((n) => n.at > lastSuccess && n.at >= lastRetry).length;
}
