import type { StatusFile } from '../../model/status/status.ts';
import type { VolumeStatus } from '../../model/status/volume-status.ts';
import { describeUsers } from '../../report/volumes.ts';
import { bySeverity, styleOfBackup } from '../../report/words.ts';
import { Panel, ServiceLink, State, type StateProps, Table } from '../table.tsx';
import { Relative } from '../time.tsx';

const STYLES: Readonly<Record<VolumeStatus['state'], Omit<StateProps, 'label'>>> = {
  Bound: styleOfBackup('Good'),
  Released: styleOfBackup('None'),
  Superseded: styleOfBackup('None'),
  Moving: styleOfBackup('Running'),
  Unreachable: styleOfBackup('AwaitingRestore'),
  Lost: styleOfBackup('AwaitingRestore'),
  Displaced: styleOfBackup('AwaitingRestore'),
};

export const Volumes = ({ file: { metadata, status }, now }: { readonly file: StatusFile; readonly now: number }) =>
  status.volumes ? (
    <Panel id="volumes" title="Volumes" summary={status.volumes.length}>
      <Table
        label="Volumes"
        rows={status.volumes.toSorted((a, b) => bySeverity(STYLES[a.state].tone, STYLES[b.state].tone))}
        idOf={({ name, node }) => `volume-${encodeURIComponent(`${name} ${node}`)}`}
        columns={[
          { title: 'Status', kind: 'status', cell: ({ state }) => <State {...STYLES[state]} label={state} /> },
          { title: 'Volume', kind: 'name', cell: ({ name }) => name },
          { title: 'Node', kind: 'wide', cell: ({ node }) => node ?? 'network storage' },
          {
            title: 'Services',
            kind: 'wide',
            cell: (volume) =>
              volume.users.length === 0 ? (
                <span class="quiet">{describeUsers(volume)}</span>
              ) : (
                volume.users.map((name, i) => (
                  <>
                    {i > 0 && ', '}
                    <ServiceLink cluster={metadata.name} name={name} />
                  </>
                ))
              ),
          },
          { title: 'Contents', kind: 'wide', cell: ({ contents }) => contents },
          {
            title: 'Last backup',
            kind: 'number',
            cell: ({ lastBackupAt }) => (lastBackupAt ? <Relative at={lastBackupAt} now={now} /> : 'none'),
          },
        ]}
      />
    </Panel>
  ) : null;
