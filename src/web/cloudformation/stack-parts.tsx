import type { Child } from 'hono/jsx';
import {
  hasFailed,
  MAX_SHOWN_EVENTS,
  type ResourceState,
  type StackDetails,
  type StackParameter,
} from '../../model/cloudformation/stack-details.ts';
import { cloudFormationSignOf } from '../../report/cloudformation.ts';
import { printable } from '../../report/printable.ts';
import { Panel, State, Table } from '../table.tsx';
import { Relative, Time } from '../time.tsx';

/** The sections of a CloudFormation stack's page, for a cluster's stacks and for local ones. */

/** With the events, this keeps a page below 100 kB. */
const MAX_SHOWN_RESOURCES = 100;
/** A reason may end with a boot log, which only the first failure shows in full. */
const MAX_NOTE_LENGTH = 300;

/** Text from a template or from AWS. Unlike a `Sentence`, it offers no command to copy. */
export const Text = ({ of, max = Number.POSITIVE_INFINITY }: { readonly of: string; readonly max?: number }) => (
  <>{(of.length > max ? `${of.slice(0, max)}…` : of).trimEnd().split(/\r?\n/).map(printable).join('\n')}</>
);

export const StackState = ({ status }: { readonly status: string }) => (
  <State {...cloudFormationSignOf(status)} label={status === 'REVIEW_IN_PROGRESS' ? 'Not launched' : status} />
);

interface TitleProps {
  readonly name: string;
  readonly status: string;
  readonly changedAt: number | string;
  readonly now: number;
  readonly children?: Child;
}

export const StackTitle = ({ name, status, changedAt, now, children }: TitleProps) => (
  <div class="title" id="stack-title">
    <h1>{name}</h1>
    <StackState status={status} />
    <span class="quiet">
      changed <Relative at={changedAt} now={now} />
    </span>
    {children}
  </div>
);

/** A failure before `UPDATE_COMPLETE` is one of its cleanup. */
const OUTCOMES: Readonly<Record<string, string>> = {
  CREATE_FAILED: 'The stack could not be created',
  ROLLBACK_IN_PROGRESS: 'The stack could not be created, and is being rolled back',
  ROLLBACK_COMPLETE: 'The stack could not be created, and was rolled back',
  ROLLBACK_FAILED: 'The stack could not be created',
  UPDATE_FAILED: 'The update failed, and was not rolled back',
  UPDATE_ROLLBACK_IN_PROGRESS: 'The update failed, and is being rolled back',
  UPDATE_ROLLBACK_COMPLETE: 'The update failed, and was rolled back',
  UPDATE_ROLLBACK_FAILED: 'The update failed',
  UPDATE_COMPLETE: 'The update succeeded, but could not delete an old resource',
  DELETE_FAILED: 'The stack could not be deleted',
};

interface DetailsProps {
  readonly details: StackDetails;
  /** The path of a nested stack's page. Null for any other resource. */
  readonly linkOf?: ((resource: ResourceState) => string | null) | undefined;
}

const nameOf = (resource: ResourceState, linkOf: DetailsProps['linkOf']): Child => {
  const link = linkOf?.(resource);
  return link ? <a href={link}>{resource.name}</a> : resource.name;
};

/** The first failure of the last operation, if there is one. The children are the remedy. */
export function StackFailure({ details, linkOf, children }: DetailsProps & { readonly children?: Child }) {
  const { status, failure, rollbackFailure } = details;
  const describe = (heading: string, state: ResourceState) => (
    <>
      <h2>{heading}</h2>
      <p>
        <b>{nameOf(state, linkOf)}</b> (<Text of={state.type} />) failed first:
      </p>
      <p class="reason">
        <Text of={state.reason || 'CloudFormation gave no reason.'} />
      </p>
    </>
  );
  return (
    failure && (
      <section id="failure" class={`diagnosis is-${cloudFormationSignOf(status).tone === 'bad' ? 'bad' : 'warn'}`}>
        {describe(OUTCOMES[status] ?? 'A resource failed', failure)}
        {rollbackFailure && describe('The rollback failed too', rollbackFailure)}
        {children}
      </section>
    )
  );
}

function shownValue(value: string | null | undefined): Child {
  if (value) return <Text of={value} />;
  return <i class="quiet">{value === null ? 'hidden' : value === '' ? 'empty' : 'not set'}</i>;
}

interface ParametersProps {
  readonly of: readonly StackParameter[];
  /** The columns to show, with their titles. */
  readonly columns: readonly (readonly ['declared' | 'observed', string])[];
  readonly children?: Child;
}

/** Differences come first. */
export const Parameters = ({ of, columns, children }: ParametersProps) =>
  of.length === 0 && !children ? null : (
    <Panel id="parameters" title="Parameters">
      <Table
        label="Parameters"
        rows={of.toSorted((a, b) => Number(b.differs === true) - Number(a.differs === true))}
        idOf={({ name }) => `parameter-${name}`}
        columns={[
          {
            title: 'Name',
            kind: 'name',
            cell: ({ name, differs }) => (
              <>
                {name} {differs && <span class="phase warn">differs</span>}
              </>
            ),
          },
          ...columns.map(([key, title]) => ({ title, cell: (row: StackParameter) => shownValue(row[key]) })),
        ]}
      />
      {children}
    </Panel>
  );

export const Outputs = ({ details: { outputs } }: DetailsProps) =>
  outputs.length === 0 ? null : (
    <Panel id="outputs" title="Outputs">
      <Table
        label="Outputs"
        rows={outputs}
        idOf={({ name }) => `output-${name}`}
        noteOf={({ description, exportName }) =>
          (description || exportName) && (
            <Text of={[description, exportName && `(exported as ${exportName})`].filter(Boolean).join(' ')} />
          )
        }
        columns={[
          { title: 'Name', kind: 'name', cell: ({ name }) => name },
          { title: 'Value', cell: ({ value }) => shownValue(value) },
        ]}
      />
    </Panel>
  );

const reasonOf = ({ reason }: ResourceState): Child => reason && <Text of={reason} max={MAX_NOTE_LENGTH} />;

/** Sorts failures first, and then what is in progress. */
export const urgencyOf = (status: string): number => (hasFailed(status) ? 0 : status.endsWith('_IN_PROGRESS') ? 1 : 2);

interface ResourcesProps extends DetailsProps {
  /** The page that lists all resources. If omitted, this one does. */
  readonly allPath?: string | undefined;
  readonly children?: Child;
}

export function Resources({ details: { resources }, linkOf, allPath, children }: ResourcesProps) {
  const sorted = resources.toSorted((a, b) => urgencyOf(a.status) - urgencyOf(b.status) || (a.name < b.name ? -1 : 1));
  const rows = allPath ? sorted.slice(0, MAX_SHOWN_RESOURCES) : sorted;
  return rows.length === 0 ? null : (
    <Panel id="resources" title="Resources" summary={resources.length}>
      <Table
        label="Resources"
        rows={rows}
        idOf={({ key }) => `resource-${key}`}
        noteOf={reasonOf}
        columns={[
          { title: 'Name', kind: 'name', cell: (resource) => nameOf(resource, linkOf) },
          { title: 'Status', cell: ({ status }) => <StackState status={status} /> },
          { title: 'Type', kind: 'wide', cell: ({ type }) => printable(type) },
          { title: 'Physical ID', kind: 'wide', cell: ({ physicalId }) => printable(physicalId) },
        ]}
      />
      {rows.length < resources.length && (
        <p class="more">
          <a href={allPath}>Show all {resources.length} resources</a>
        </p>
      )}
      {children}
    </Panel>
  );
}

export const Events = ({ details: { events } }: DetailsProps) => (
  <Panel
    id="events"
    title="Events"
    summary={events.length < MAX_SHOWN_EVENTS ? 'newest first' : `the newest ${events.length}`}
  >
    <Table
      label="Events"
      rows={events}
      idOf={({ key }) => `event-${key}`}
      noteOf={reasonOf}
      columns={[
        { title: 'Resource', kind: 'name', cell: ({ name }) => name },
        { title: 'Status', cell: ({ status }) => <State {...cloudFormationSignOf(status)} label={status} /> },
        { title: 'Time', kind: 'wide', cell: ({ at }) => at && <Time at={at} /> },
      ]}
    />
  </Panel>
);
