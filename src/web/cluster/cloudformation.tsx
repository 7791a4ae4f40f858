import type { StatusFile } from '../../model/status/status.ts';
import { cloudFormationRowsOf } from '../../report/cloudformation.ts';
import { Panel, State, Table } from '../table.tsx';
import { Relative } from '../time.tsx';

/** The CloudFormation stacks of a cluster on AWS. */
export function CloudFormationStacks({ file, now }: { readonly file: StatusFile; readonly now: number }) {
  const { metadata, status } = file;
  const rows = cloudFormationRowsOf(status);
  if (rows.length === 0) return null;
  return (
    <div class="cloudformation">
      <Panel
        id="cloudformation"
        title="CloudFormation"
        summary={status.infrastructure.state === 'unknown' && 'last known state'}
      >
        <Table
          label="CloudFormation stacks"
          rows={rows}
          idOf={({ name }) => `cloudformation-${name}`}
          noteOf={({ note }) => note}
          columns={[
            {
              title: 'Stack',
              kind: 'name',
              cell: ({ name }) => <a href={`clusters/${metadata.name}/cloudformation/${name}`}>{name}</a>,
            },
            { title: 'Status', cell: (row) => <State sign={row.sign} tone={row.tone} label={row.status} /> },
            { title: 'Changed', kind: 'wide', cell: ({ changedAt }) => <Relative at={changedAt} now={now} /> },
          ]}
        />
      </Panel>
    </div>
  );
}
