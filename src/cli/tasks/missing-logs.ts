import { formatUtcTime } from '../../model/iso-time.ts';
import type { ReplicaLogs } from '../../operations/containers/find-logs.ts';

/** Docker creates a task's replacement within seconds. */
const MIN_GAP_MS = 60_000;
const RETENTION_HINT = 'To retain logs longer, see docs/guides/tasks.md';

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
  return `The oldest container found for ${subject} was created at ${formatUtcTime(completeFrom)}. Any older lines were deleted with their containers. ${RETENTION_HINT}`;
}

/**
 * Warns about the latest period in the requested range that lies between two containers of a replica. Docker deletes the
 * running container of a service that is scaled to zero, as for a restore, but retains the earlier ones.
 */
export function describeLogGap(
  selected: string,
  replicas: readonly ReplicaLogs[],
  { since = '0', until = '0s' }: { readonly since?: string | undefined; readonly until?: string | undefined },
  now: number,
): string | null {
  const gaps = replicas.flatMap(({ task, earlier }) => {
    const containers = [...earlier, task].toSorted((a, b) => a.created - b.created);
    return containers.slice(1).map(({ created }, index) => {
      const exits = containers.slice(0, index + 1).map(({ exited = Number.POSITIVE_INFINITY }) => exited);
      return { from: Math.max(...exits) * 1_000, to: created * 1_000 };
    });
  });
  const [gap] = gaps
    .filter(({ from, to }) => to - from >= MIN_GAP_MS && to > timeOf(since, now) && from < timeOf(until, now))
    .sort((a, b) => b.to - a.to);
  if (!gap) return null;
  const subject = replicas.length > 1 ? `one replica of ${selected}` : selected;
  return `No container was found for ${subject} between ${formatUtcTime(gap.from)} and ${formatUtcTime(gap.to)}. If it ran then, those lines were deleted with their container. ${RETENTION_HINT}`;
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
