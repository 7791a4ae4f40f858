import type { Hono } from 'hono';
import { listStacks, uuidOf } from '../../local-aws/client/find-stack.ts';
import type { ApiStack } from '../../local-aws/client/region.ts';
import { changedAtOf, readStackHistory } from '../../local-aws/client/stack-details.ts';
import { hasFailed, type ResourceState } from '../../model/cloudformation/stack-details.ts';
import { StackState, Text, urgencyOf } from '../cloudformation/stack-parts.tsx';
import type { WebEnv } from '../dependencies.ts';
import { Panel, Table } from '../table.tsx';
import { Relative } from '../time.tsx';
import type { LocalStacksDependencies } from './dependencies.ts';
import { respond, stackPath } from './layout.tsx';
import { TemplateList } from './template-list.tsx';

interface StackRow extends ApiStack {
  readonly failure: ResourceState | null;
}

/** The list of stacks and templates. Nested stacks are on their parent's page. */
export function addHomePage(
  app: Hono<WebEnv>,
  { region, regionName, clock, listTemplates }: LocalStacksDependencies,
): void {
  const rowOf = async (stack: ApiStack): Promise<StackRow> => ({
    ...stack,
    failure: hasFailed(stack.StackStatus) ? (await readStackHistory(stack, region)).failure : null,
  });

  app.get('/', async (c) => {
    const [stacks, listing] = await Promise.all([listStacks(region), listTemplates()]);
    const rows = await Promise.all(stacks.filter(({ ParentId }) => ParentId === undefined).map(rowOf));
    const title = 'Local CloudFormation';
    return respond(
      c,
      { title, live: true },
      <>
        <div class="title">
          <h1>{title}</h1>
          <span class="quiet">
            Emulated region {regionName}, access key <code>{region.accessKey}</code>. Other keys have other stacks.
          </span>
          <a class="acts quiet" href="token">
            Your token
          </a>
        </div>
        <Panel id="stacks" title="Stacks" summary={rows.length}>
          {rows.length > 0 ? (
            <StackTable rows={rows} now={clock.now()} />
          ) : (
            <p class="quiet">There are no stacks. Launch a template to create one.</p>
          )}
        </Panel>
        <TemplateList {...listing} stack={null} />
      </>,
    );
  });
}

const StackTable = ({ rows, now }: { readonly rows: readonly StackRow[]; readonly now: number }) => (
  <Table
    label="Stacks"
    rows={rows.toSorted((a, b) => urgencyOf(a.StackStatus) - urgencyOf(b.StackStatus))}
    idOf={({ StackId }) => `stack-${uuidOf(StackId)}`}
    noteOf={({ failure }) => failure && <Text of={`${failure.name}: ${failure.reason}`} max={300} />}
    columns={[
      { title: 'Name', kind: 'name', cell: ({ StackId, StackName }) => <a href={stackPath(StackId)}>{StackName}</a> },
      { title: 'Status', cell: ({ StackStatus }) => <StackState status={StackStatus} /> },
      { title: 'Changed', kind: 'wide', cell: (stack) => <Relative at={changedAtOf(stack)} now={now} /> },
    ]}
  />
);
