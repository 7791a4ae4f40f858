import { countReadyNodes } from '../../model/status/count-ready-nodes.ts';
import type { NodeStatus } from '../../model/status/node-status.ts';
import type { ClusterStatus, StatusFile } from '../../model/status/status.ts';
import { bySeverity, plural, styleOfNode } from '../../report/words.ts';
import { capitalizeSentence } from '../hold-card.tsx';
import { matchFilter } from '../search.ts';
import { Panel, State, Table } from '../table.tsx';
import { Time, Timed } from '../time.tsx';
import { NodeLosses } from './node-loss.tsx';

/** With more nodes than this, the healthy ones are only named. */
const MAX_LISTED_NODES = 60;

const toneOf = (node: NodeStatus) => styleOfNode(node).tone;

export const Nodes = ({
  file: { metadata, status },
  filter,
}: {
  readonly file: StatusFile;
  readonly filter: string;
}) => {
  const { pools, managers, staleSince } = status;
  if (status.nodes.length === 0) return null;
  const nodes = status.nodes
    .filter((node) => matchesFilter(node, status, filter))
    .sort((a, b) => bySeverity(toneOf(a), toneOf(b)) || a.role.localeCompare(b.role));
  const collapsed = nodes.length > MAX_LISTED_NODES ? nodes.filter((node) => toneOf(node) === 'good') : [];
  const listed = nodes.filter((node) => !collapsed.includes(node));
  return (
    <Panel id="nodes" title="Nodes" summary={pools.map(describePool).join(' · ')}>
      {staleSince && (
        <p class="warn">
          {managers
            ? 'skep cannot currently observe the nodes.'
            : 'The state of workers is unknown until a manager is leader.'}{' '}
          They are shown as they were at <Time at={staleSince} />.
        </p>
      )}
      {managers && managers.margin < 0 && (
        <p class="bad">
          Quorum lost: {managers.reachable} reachable, {managers.quorum} required
        </p>
      )}
      {filter !== '' && (
        <p>
          {nodes.length === 0 ? 'No node matches' : `${plural(nodes.length, 'node')} with`} “{filter}”.{' '}
          <a href={`clusters/${metadata.name}`}>Show all</a>
        </p>
      )}
      {pools.map(({ name, scaling }) => scaling && <p class="quiet">{`${name}: ${scaling}`}</p>)}
      {listed.length > 0 && (
        <NodeTable
          cluster={metadata.name}
          nodes={listed}
          isZoned={new Set(status.nodes.map(({ zone }) => zone)).size > 1}
        />
      )}
      {collapsed.length > 0 && (
        <details class="more">
          <summary>{collapsed.length} ready</summary>
          <p>{collapsed.map(({ name }) => name).join(', ')}</p>
        </details>
      )}
      {filter === '' && <NodeLosses of={status.nodeLoss} />}
    </Panel>
  );
};

function describePool(pool: ClusterStatus['pools'][number]): string {
  const { name, declared, machines } = pool;
  return `${name} ${countReadyNodes([pool])}/${declared}${machines === declared ? '' : ` (${plural(machines, 'machine')})`}`;
}

interface NodeTableProps {
  readonly cluster: string;
  readonly nodes: readonly NodeStatus[];
  /** True if the cluster has several zones. */
  readonly isZoned: boolean;
}

const NodeTable = ({ cluster, nodes, isZoned }: NodeTableProps) => (
  <Table
    label="Nodes"
    rows={nodes}
    idOf={({ name }) => `node-${name}`}
    columns={[
      { title: 'Status', kind: 'status', cell: (node) => <State {...styleOfNode(node)} label={node.state} /> },
      {
        title: 'Node',
        kind: 'name',
        cell: ({ name, outdated }) => (
          <>
            <a href={`clusters/${cluster}?q=${encodeURIComponent(`node:${name}`)}`}>{name}</a>
            {outdated && <span class="quiet"> outdated</span>}
          </>
        ),
      },
      { title: 'Tasks', kind: 'number', cell: ({ tasks }) => tasks },
      { title: 'Pool', kind: 'wide', cell: ({ pool }) => pool },
      isZoned && { title: 'Zone', kind: 'wide', cell: ({ zone }) => zone },
      { title: 'Address', kind: 'wide', cell: ({ address }) => address },
      { title: 'Docker', kind: 'wide', cell: ({ engine }) => engine },
      {
        title: 'Unreserved',
        kind: 'wide number',
        cell: ({ free }) => free && `${free.cpus} CPUs, ${Math.round(free.memoryMiB / 102.4) / 10} GiB`,
      },
    ]}
    noteOf={({ message }) => message && <Timed text={capitalizeSentence(message)} />}
  />
);

/** Whether every word of the filter matches the node's name, location or services. */
function matchesFilter(node: NodeStatus, { services = [] }: ClusterStatus, filter: string): boolean {
  if (filter === '') return true;
  const nodeServices = services.filter(({ name }) => node.services?.[name]);
  const fields = [node.name, node.pool, node.state, node.zone, node.address, node.engine, node.outdated && 'outdated'];
  return (
    matchFilter(filter, fields.filter(Boolean).join(' '), [
      { kind: 'node', text: node.name },
      ...nodeServices.flatMap(({ name, image = '' }) => [
        { kind: 'service' as const, text: name },
        { kind: 'image' as const, text: image },
      ]),
    ]) !== null
  );
}
