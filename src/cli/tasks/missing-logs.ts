import { formatUtcTime } from '../../model/iso-time.ts';
import type { ReplicaLogs } from '../../operations/containers/find-logs.ts';

const UNIT_MS: Readonly<Record<string, number>> = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000 };

/**
 * Warns if the requested range starts before a replica's oldest container. Docker keeps no record of a container that it
 * has removed, so a new service gets the same warning.
 * @param selected a service, a replica or a task, which has no other containers
 */
export function describeMissingLogs(
  selected: string,
  replicas: readonly ReplicaLogs[],
  since: string | undefined,
  now: number,
): string | null {
  const completeFrom = Math.max(
    ...replicas.map(({ task, earlier: [oldest = task] }) => Math.min(oldest.created, task.created) * 1_000),
  );
  if (selected.split('.').length > 2 || timeOf(since ?? '0', now) >= completeFrom) return null;
  const subject = replicas.length > 1 ? `one replica of ${selected}` : selected;
  return `The oldest container found for ${subject} was created at ${formatUtcTime(completeFrom)}. Any older lines were deleted with their containers. To retain logs longer, see docs/guides/tasks.md`;
}

/** A time as docker reads it: a duration before now, seconds since the epoch, or a local or zoned date. NaN otherwise. */
function timeOf(text: string, now: number): number {
  if (/^[\d.]+$/.test(text)) return Number(text) * 1_000;
  if (!/^([\d.]+(ms|[smh]))+$/.test(text)) return Date.parse(text.includes('T') ? text : `${text}T00:00`);
  return [...text.matchAll(/([\d.]+)(ms|[smh])/g)].reduce(
    (time, [, amount, unit = '']) => time - Number(amount) * (UNIT_MS[unit] ?? 0),
    now,
  );
}
