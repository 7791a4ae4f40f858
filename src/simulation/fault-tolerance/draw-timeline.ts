import type { Timeline } from '../../model/status/simulation-report.ts';
import type { Trace } from '../trace.ts';
import type { WorldSample } from './samples.ts';

/** Time buckets per timeline. With the row labels, they fit in 80 columns. */
const SLICES = 60;

/** Summarizes a schedule as the minimum value in each time bucket, plus all events. */
export function timelineOf(seed: number, trace: Trace, samples: readonly WorldSample[]): Timeline {
  const endAt = samples.at(-1)?.at ?? 0;
  const everyMs = Math.max(1_000, Math.ceil((endAt + 1) / SLICES / 1_000) * 1_000);
  const slices: WorldSample[][] = Array.from({ length: Math.ceil((endAt + 1) / everyMs) }, () => []);
  for (const sample of samples) slices[Math.floor(sample.at / everyMs)]?.push(sample);
  const toRow = (
    name: string,
    of: Timeline['rows'][number]['of'],
    read: (sample: WorldSample) => number | null | undefined,
  ) => ({
    name,
    of,
    values: slices.map((bucket) => lowest(bucket.map(read))),
  });
  const names = (read: (sample: WorldSample) => ReadonlyMap<string, unknown>): string[] => [
    ...new Set(samples.flatMap((sample) => [...read(sample).keys()])),
  ];
  return {
    seed,
    everyMs,
    rows: [
      toRow('margin', 'margin', ({ margin }) => margin),
      ...names(({ nodes }) => nodes).map((pool) => toRow(pool, 'pool', ({ nodes }) => nodes.get(pool))),
      ...names(({ services }) => services).map((name) =>
        toRow(name, 'service', ({ services }) => services.get(name)?.running),
      ),
    ],
    happenings: trace.entries.flatMap((entry) => {
      if (entry.kind === 'act') return [{ at: entry.at, what: entry.what }];
      return entry.kind === 'life' ? [{ at: entry.at, what: `${entry.by} ${entry.what}` }] : [];
    }),
  };
}

function lowest(values: readonly (number | null | undefined)[]): number | null {
  const defined = values.filter((value) => value !== null && value !== undefined);
  return defined.length > 0 ? Math.min(...defined) : null;
}
