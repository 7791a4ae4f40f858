import { formatByteSize } from '../model/bytes.ts';
import { formatUtcTime } from '../model/iso-time.ts';
import { type BackupRun, MAX_BACKUPS_PER_SERVICE } from '../model/status/trends.ts';
import { span } from '../report/time.ts';
import { plural } from '../report/words.ts';
import { Chart } from './chart.tsx';
import { Relative } from './time.tsx';

export const formatDuration = (ms: number): string =>
  ms < 1_000 ? '<1s' : span(0, Math.round(ms / 1_000) * 1_000).replace(/(?<=[a-z])(?=\d)/, ' ');

const MEASURES = [
  { title: 'Backup size', valueOf: (run: BackupRun) => run.bytes, format: formatByteSize },
  { title: 'Backup duration', valueOf: (run: BackupRun) => run.durationMs, format: formatDuration },
] as const;

/** @param runs of one service, oldest first */
export const BackupCharts = ({ runs, now }: { readonly runs: readonly BackupRun[]; readonly now: number }) => {
  const first = runs[0];
  const last = runs.at(-1);
  if (!first || !last) return null;
  return (
    <div class="charts">
      {MEASURES.map(({ title, valueOf: measure, format }) => {
        const textOf = (run: BackupRun): string => {
          const value = measure(run);
          return value === undefined ? 'unknown' : format(value);
        };
        return (
          <Chart
            title={title}
            headline={textOf(last)}
            description={`${title} of ${plural(runs.length, 'backup')} of ${last.service}, from ${textOf(first)} to ${textOf(last)}`}
            bars={runs.map((run) => ({
              parts: [{ value: measure(run) ?? 0, kind: 'neutral' }],
              tooltip: `${formatUtcTime(Date.parse(run.at))}: ${textOf(run)}`,
              isUnknown: measure(run) === undefined,
            }))}
            minBars={MAX_BACKUPS_PER_SERVICE}
            formatValue={format}
            from={plural(runs.length, 'backup')}
            to={<Relative at={last.at} now={now} />}
          />
        );
      })}
    </div>
  );
};

const SPARK_BARS = 14;

/** The trend of the last backups, for a table cell. */
export const Sparkline = ({ values, label }: { readonly values: readonly number[]; readonly label: string }) => {
  const recent = values.slice(-SPARK_BARS);
  const max = Math.max(1, ...recent);
  if (recent.length === 0) return null;
  return (
    <svg class="spark" viewBox={`0 0 ${SPARK_BARS * 4} 16`} role="img" aria-label={label}>
      {recent.map((value, index) => {
        const height = Math.max(1, Math.round((value / max) * 16));
        return <rect x={(SPARK_BARS - recent.length + index) * 4} y={16 - height} width="3" height={height} />;
      })}
    </svg>
  );
};
