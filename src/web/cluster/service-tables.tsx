import { sentenceOf } from '../../model/diagnosis.ts';
import { type ImageLabels, withImageLabels } from '../../model/image-names.ts';
import { withoutRegistry } from '../../model/image-reference.ts';
import { isUnhealthy } from '../../model/service/health.ts';
import type { ClusterStatus, StatusFile } from '../../model/status/status.ts';
import { withdrawnServicesOf } from '../../model/status/withdrawn-services.ts';
import { canRollBack } from '../../report/releases.ts';
import { isSameImage, type ServiceRow, serviceCellsOf } from '../../report/services.ts';
import { type ShownStack, shownStacksOf, stateLabelOf } from '../../report/stacks.ts';
import { bySeverity } from '../../report/words.ts';
import { capitalizeSentence } from '../hold-card.tsx';
import { matchFilter } from '../search.ts';
import { Panel, ServiceLink, State, type StateProps, stackPath, Table } from '../table.tsx';
import { Relative, Time, Timed } from '../time.tsx';
import { RollbackLink } from './deployments.tsx';
import type { FailedRelease } from './findings.ts';

/** A longer list would push the nodes and backups out of reach. Unhealthy services are always listed. */
const MAX_LISTED_SERVICES = 20;

interface ServicesProps {
  readonly file: StatusFile;
  /** Worst first. */
  readonly rows: readonly ServiceRow[];
  readonly filter: string;
  readonly showsAll: boolean;
  readonly now: number;
}

export const Services = ({ file: { metadata, status }, rows, filter, showsAll, now }: ServicesProps) => {
  if (rows.length === 0) return null;
  const cluster = metadata.name;
  const matching = rows.filter((row) => matchesFilter(row, status, filter));
  const listed = matching.filter(
    ({ health }, index) => showsAll || filter !== '' || index < MAX_LISTED_SERVICES || isUnhealthy(health),
  );
  const restarts = new Map(status.taskHistory?.restarts.map((entry) => [entry.service, entry]));
  return (
    <Panel
      id="services"
      title="Services"
      summary={filter === '' ? rows.length : `${matching.length} of ${rows.length}`}
    >
      {status.staleSince && (
        <p class="warn">
          Last observed at <Time at={status.staleSince} />, excluding tasks on nodes that have since disappeared.
        </p>
      )}
      {listed.length === 0 ? (
        <p>No service matches “{filter}”.</p>
      ) : (
        <Table
          label="Services"
          rows={listed}
          idOf={({ name }) => `service-${name}`}
          columns={[
            {
              title: 'Status',
              kind: 'status',
              cell: (row) => <State {...serviceCellsOf(row)} />,
            },
            { title: 'Service', kind: 'name', cell: ({ name }) => <ServiceLink cluster={cluster} name={name} /> },
            { title: 'Tasks', kind: 'number', cell: (row) => serviceCellsOf(row).tasks },
            {
              title: 'Restarts',
              kind: 'wide number',
              // Restarts from before the last change, and those of a stopped service, are history.
              cell({ name, change, health }) {
                const { count = 0, lastAt = '' } = restarts.get(name) ?? {};
                return (
                  <span class={lastAt > (change?.at ?? '') && health !== 'Stopped' ? 'warn' : 'quiet'}>{count}</span>
                );
              },
            },
            { title: 'Image', kind: 'wide', cell: (row) => <Image row={row} labels={status.imageLabels} /> },
            {
              title: 'Changed',
              kind: 'wide number',
              cell: ({ change }) => change && <Relative at={change.at} now={now} />,
            },
          ]}
        />
      )}
      {listed.length < matching.length && (
        <p class="more">
          <a href={`clusters/${cluster}?services=all#services`}>Show all {rows.length} services</a>
        </p>
      )}
    </Panel>
  );
};

/** Omits the registry, which most rows share, unless two images have to be compared. */
const Image = ({
  row: { image, declaredImage },
  labels,
}: {
  readonly row: ServiceRow;
  readonly labels: ImageLabels | undefined;
}) => {
  if (image && declaredImage && !isSameImage(image, declaredImage))
    return (
      <>
        <span class="image">{withImageLabels(image, labels)}</span>
        <span class="image warn">declared: {withImageLabels(declaredImage, labels)}</span>
      </>
    );
  const full = image ?? declaredImage ?? '';
  return (
    <span class="image" title={full}>
      {withoutRegistry(withImageLabels(full, labels))}
    </span>
  );
};

function matchesFilter({ name, stack, health, image }: ServiceRow, { nodes }: ClusterStatus, filter: string): boolean {
  if (filter === '') return true;
  const hits = matchFilter(filter, `${name} ${stack ?? ''} ${health}`, [
    { kind: 'service', text: name },
    { kind: 'image', text: image ?? '' },
    ...nodes.filter(({ services }) => services?.[name]).map((node) => ({ kind: 'node' as const, text: node.name })),
  ]);
  return hits !== null;
}

/** A withdrawal has the state `RolledBack` too, but its other services can still be rolled back. */
export function stackStateOf(stack: ShownStack): StateProps {
  const { sign, tone, state } = stack;
  const isWithdrawn = state === 'RolledBack' && withdrawnServicesOf(stack).length > 0;
  return { sign, tone, label: sign === '?' ? 'Unknown' : isWithdrawn ? 'ReleaseFailed' : stateLabelOf(stack) };
}

interface StacksProps {
  readonly file: StatusFile;
  /** The releases that have a card on this page, which gives their cause. */
  readonly explained: readonly FailedRelease[];
  readonly now: number;
}

export const Stacks = ({ file: { metadata, status }, explained, now }: StacksProps) => {
  const stacks = shownStacksOf(status).map((stack) => ({ ...stack, shown: stackStateOf(stack) }));
  if (stacks.length === 0) return null;
  return (
    <Panel id="stacks" title="Stacks" summary={stacks.length}>
      <Table
        label="Stacks"
        rows={stacks.sort((a, b) => bySeverity(a.shown.tone, b.shown.tone))}
        idOf={({ name }) => `stack-${name}`}
        columns={[
          { title: 'Status', kind: 'status', cell: ({ shown }) => <State {...shown} /> },
          {
            title: 'Stack',
            kind: 'name',
            cell: ({ name }) => <a href={stackPath(metadata.name, name)}>{name}</a>,
          },
          { title: 'Tasks', kind: 'number', cell: ({ running, declared }) => `${running}/${declared}` },
          { title: 'Services', kind: 'wide number', cell: ({ services }) => services?.length },
          stacks.some(({ commit }) => commit) && {
            title: 'Commit',
            kind: 'wide',
            cell: ({ commit }) => commit && <code>{commit.slice(0, 8)}</code>,
          },
          { title: 'Since', kind: 'wide number', cell: ({ since }) => <Relative at={since} now={now} /> },
          stacks.some(canRollBack) && {
            title: 'Action',
            kind: 'wide',
            cell: (stack) => <RollbackLink cluster={metadata.name} stack={stack} />,
          },
        ]}
        noteOf={({ name, state, because, cause = because, details }) =>
          state !== 'Healthy' &&
          !explained.some(({ stack }) => stack.name === name) && (
            <Timed text={capitalizeSentence(sentenceOf({ cause, details }))} />
          )
        }
      />
    </Panel>
  );
};
