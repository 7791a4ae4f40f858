import { formatByteSize } from '../../model/bytes.ts';
import type { ClusterStatus, StatusFile } from '../../model/status/status.ts';
import { bySeverity, styleOfBackup, styleOfJob } from '../../report/words.ts';
import { formatDuration, Sparkline } from '../backup-charts.tsx';
import { capitalizeSentence } from '../hold-card.tsx';
import { Panel, ServiceLink, State, type StateProps, Table } from '../table.tsx';
import { Relative, Timed } from '../time.tsx';

type Backup = NonNullable<ClusterStatus['backups']>[number];

interface TableProps {
  readonly file: StatusFile;
  readonly now: number;
}

const BACKUP_LABELS: Partial<Record<Backup['state'], string>> = {
  Old: 'Overdue',
  Unproved: 'Test failed',
  AwaitingRestore: 'No data',
};

export function backupStateOf({ state, restoreTestFailed }: Backup): StateProps {
  const shown = state === 'Good' && restoreTestFailed !== undefined ? 'Unproved' : state;
  return { ...styleOfBackup(shown), label: BACKUP_LABELS[shown] ?? shown };
}

export const RestoreTest = ({ backup: { restore }, now }: { readonly backup: Backup; readonly now: number }) =>
  restore ? (
    <>
      {restore.count.toLocaleString('en')} {restore.count === 1 ? restore.of.slice(0, -1) : restore.of},{' '}
      <Relative at={restore.at} now={now} />
    </>
  ) : (
    <span class="quiet">never</span>
  );

export const Backups = ({ file: { metadata, status }, now }: TableProps) => {
  const { backups = [], backupHistory = [] } = status;
  if (backups.length === 0) return null;
  const runsOf = ({ service }: Backup) => backupHistory.filter((run) => run.service === service);
  const durationsOf = (backup: Backup) => runsOf(backup).flatMap(({ durationMs }) => durationMs ?? []);
  const trend = (label: string, values: readonly number[], format: (value: number) => string, last = values.at(-1)) =>
    last !== undefined && (
      <>
        <Sparkline values={values} label={`${label}: ${values.slice(-3).map(format).join(', ')}`} />{' '}
        <span class="figure">{format(last)}</span>
      </>
    );
  return (
    <Panel id="backups" title="Backups" summary={backups.length}>
      <Table
        label="Backups"
        rows={backups.toSorted((a, b) => bySeverity(backupStateOf(a).tone, backupStateOf(b).tone))}
        idOf={({ service }) => `backup-${service}`}
        columns={[
          { title: 'Status', kind: 'status', cell: (backup) => <State {...backupStateOf(backup)} /> },
          {
            title: 'Service',
            kind: 'name',
            cell: ({ service }) => <ServiceLink cluster={metadata.name} name={service} />,
          },
          {
            title: 'Last good',
            kind: 'number',
            cell: ({ lastGoodAt }) => (lastGoodAt ? <Relative at={lastGoodAt} now={now} /> : 'none'),
          },
          {
            title: 'Size',
            kind: 'wide number',
            cell(backup) {
              const sizes = runsOf(backup).map(({ bytes }) => bytes);
              return trend('Last sizes', sizes, formatByteSize, sizes.at(-1) ?? backup.bytes ?? undefined);
            },
          },
          {
            title: 'Duration',
            kind: 'wide number',
            cell: (backup) => trend('Last durations', durationsOf(backup), formatDuration),
          },
          { title: 'Restore test', kind: 'wide number', cell: (backup) => <RestoreTest backup={backup} now={now} /> },
        ]}
        noteOf={({ because, cause = because, restoreTestFailed = '' }) =>
          (cause || restoreTestFailed) && <Timed text={capitalizeSentence(cause || restoreTestFailed)} />
        }
      />
    </Panel>
  );
};

export const Jobs = ({ file: { metadata, status }, now }: TableProps) =>
  status.jobs ? (
    <Panel id="jobs" title="Jobs" summary={status.jobs.length}>
      <Table
        label="Jobs"
        rows={status.jobs.toSorted((a, b) => bySeverity(styleOfJob(a.state).tone, styleOfJob(b.state).tone))}
        idOf={({ service }) => `job-${service}`}
        columns={[
          { title: 'Status', kind: 'status', cell: ({ state }) => <State {...styleOfJob(state)} label={state} /> },
          { title: 'Job', kind: 'name', cell: ({ service }) => <ServiceLink cluster={metadata.name} name={service} /> },
          { title: 'Schedule', kind: 'wide', cell: ({ schedule }) => <code>{schedule}</code> },
          {
            title: 'Last run',
            kind: 'number',
            cell: ({ last }) => (last ? <Relative at={last.endedAt} now={now} /> : 'none'),
          },
          {
            title: 'Next run',
            kind: 'wide number',
            cell: ({ nextAt }) => nextAt && <Relative at={nextAt} now={now} />,
          },
        ]}
        noteOf={({ because, cause = because }) => cause && <Timed text={capitalizeSentence(cause)} />}
      />
    </Panel>
  ) : null;
