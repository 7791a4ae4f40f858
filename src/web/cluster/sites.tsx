import { routeUrlOf } from '../../model/sites/route.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { shownSitesOf } from '../../report/sites.ts';
import { bySeverity } from '../../report/words.ts';
import { capitalizeSentence } from '../hold-card.tsx';
import { Panel, State, servicePath, stackPath, Table } from '../table.tsx';
import { Timed } from '../time.tsx';

/** Anything but an HTTP URL stays text. */
export const SiteLink = ({ url }: { readonly url: string }) =>
  /^https?:\/\//.test(url) ? (
    <a href={url} rel="noreferrer">
      {url}
    </a>
  ) : (
    <span>{url}</span>
  );

export const Sites = ({ cluster, status }: { readonly cluster: string; readonly status: ClusterStatus }) => {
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
          { title: 'URL', kind: 'name', cell: ({ url }) => <SiteLink url={url} /> },
          status.routes !== undefined && {
            title: 'Service',
            kind: 'wide',
            cell({ url }) {
              const route = status.routes?.find((one) => routeUrlOf(one) === url);
              return route && <a href={servicePath(cluster, route.service)}>{route.service}</a>;
            },
          },
          { title: 'Stack', kind: 'wide', cell: ({ stack }) => <a href={stackPath(cluster, stack)}>{stack}</a> },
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
        noteOf={({ tone, because }) => tone !== 'good' && <Timed text={capitalizeSentence(because)} />}
      />
    </Panel>
  );
};
