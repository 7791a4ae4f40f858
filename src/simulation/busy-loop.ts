import type { ClusterName } from '../model/ids.ts';
import type { TraceEntry } from './trace.ts';

/**
 * The number of trace entries within `WITHIN_MS` of virtual time that indicates a busy loop, plus an allowance per
 * machine. Schedules that terminate use at most a third of this. A new machine produces seven entries, such as its
 * start, join and labels.
 */
const MAX_ENTRIES = 1_500;
const EXTRA_ENTRIES_PER_MACHINE = 20;
const WITHIN_MS = 5_000;

/**
 * Whether the simulation is in a busy loop, in which hardly any time passes. S12 reports the cause, and continuing
 * would reveal nothing more.
 */
export function isBusyLooping(entries: readonly TraceEntry[], now: number): boolean {
  const areWithin = (count: number): boolean => now - (entries.at(-count)?.at ?? Number.NEGATIVE_INFINITY) < WITHIN_MS;
  return areWithin(MAX_ENTRIES) && areWithin(MAX_ENTRIES + EXTRA_ENTRIES_PER_MACHINE * machinesIn(entries));
}

/** The total number of machines, as of each cluster's last change. */
function machinesIn(entries: readonly TraceEntry[]): number {
  const counts = new Map<ClusterName, number>();
  for (const entry of entries)
    if (entry.kind === 'change') counts.set(entry.cluster, entry.after?.machines.length ?? 0);
  return [...counts.values()].reduce((sum, count) => sum + count, 0);
}
