import type { ClusterStatus } from '../../model/status/status.ts';
import { shownSitesOf } from '../../report/sites.ts';
import { bySeverity } from '../../report/words.ts';
import { capitalizeSentence } from '../hold-card.tsx';
import { Sentence } from '../sentence.tsx';
import { Panel, State, Table } from '../table.tsx';

export const Sites = ({ status }: { readonly status: ClusterStatus }) => {
  const sites = shownSitesOf(status).map((site, index) => ({ ...site, id: `site-${index}` }));
  if (sites.length === 0) return null;
  return (
    <Panel id="sites" title="Sites" summary={sites.length}>
      <Table
        label="Sites"
        rows={sites.sort((a, b) => bySeverity(a.tone, b.tone))}
        idOf={({ id }) => id}
        columns={[
          {
            title: 'Status',
            kind: 'status',
            cell: ({ sign, tone, state }) => <State sign={sign} tone={tone} label={state} />,
          },
          { title: 'URL', kind: 'name', cell: ({ url }) => url },
          { title: 'Stack', kind: 'wide', cell: ({ stack }) => stack },
          {
            title: 'Response',
            kind: 'number',
            cell: ({ responseMs }) => responseMs !== undefined && `${responseMs} ms`,
          },
          sites.some(({ certificateExpiresAt }) => certificateExpiresAt) && {
            title: 'Certificate until',
            kind: 'wide number',
            cell: ({ certificateExpiresAt }) => certificateExpiresAt?.slice(0, 10),
          },
        ]}
        noteOf={({ tone, because }) => tone !== 'good' && <Sentence text={capitalizeSentence(because)} />}
      />
    </Panel>
  );
};
