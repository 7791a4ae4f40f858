import type { Keep } from '../../../model/cluster-spec/backups-schema.ts';
import type { Snapshot } from '../../../model/data/snapshot.ts';
import { isoTime } from '../../../model/iso-time.ts';

const DAY_MS = 86_400_000;
/** 1 January 1970 was a Thursday. */
const MONDAY = 3;

/** The day, week or month of a backup, by UTC: enough to spread those that are kept. */
const SPANS: Readonly<Record<keyof Exclude<Keep, 'All'>, (at: number) => string>> = {
  daily: (at) => isoTime(at).slice(0, 10),
  weekly: (at) => String(Math.floor((at / DAY_MS + MONDAY) / 7)),
  monthly: (at) => isoTime(at).slice(0, 7),
};

/**
 * The backups that are no longer kept. Call it only when the newest one is good (safety.md S28).
 * @param backups all of one service
 * @param good the id of the last good one, which always stays
 */
export function expired(backups: readonly Snapshot[], keep: Keep, good: string): readonly string[] {
  if (keep === 'All') return [];
  const whole = backups.filter(({ bytes }) => bytes > 0).sort((one, other) => other.at - one.at);
  const kept = new Set([good]);
  for (const span of ['daily', 'weekly', 'monthly'] as const) {
    const newest = new Map<string, string>();
    for (const { id, at } of whole) if (!newest.has(SPANS[span](at))) newest.set(SPANS[span](at), id);
    for (const id of [...newest.values()].slice(0, keep[span])) kept.add(id);
  }
  return backups.flatMap(({ id }) => (kept.has(id) ? [] : [id]));
}
