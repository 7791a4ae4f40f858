import type { Hono } from 'hono';
import { resourcesWithData } from '../../local-aws/client/changes.ts';
import type { ApiStack, ApiStackResource, RegionClient } from '../../local-aws/client/region.ts';
import { printable } from '../../report/printable.ts';
import type { WebEnv } from '../dependencies.ts';
import { Panel } from '../table.tsx';
import type { LocalStacksDependencies } from './dependencies.ts';
import { Alert, Form, formOf, redirect, respond, stackPath, TypedName, typedNameRefusal } from './layout.tsx';
import { withChangeableStack } from './with-stack.ts';

/** The confirmation that deletes a stack. */
export function addDeletePage(app: Hono<WebEnv>, { region }: LocalStacksDependencies): void {
  app.on(
    ['GET', 'POST'],
    '/stacks/:stack/delete',
    withChangeableStack(region, async (c, stack) => {
      const { StackId, StackName } = stack;
      const form = c.req.method === 'POST' ? await formOf(c) : null;
      const refusal = form && typedNameRefusal(form, stack);
      const retained = form?.getAll('retain') ?? [];
      if (form && refusal === null) {
        await region.call('DeleteStack', { StackName: StackId, RetainResources: retained });
        return redirect(c, stackPath(StackId));
      }
      const [stateful, stuck] = await Promise.all([
        resourcesWithData(StackId, region),
        retainableResourcesOf(stack, region),
      ]);
      const title = `Delete ${StackName}`;
      return respond(
        c,
        { title, parent: stack, status: refusal ? 400 : 200 },
        <>
          <h1>{title}</h1>
          {refusal && <Alert lines={[refusal]} />}
          <DataAtRisk resources={stateful} />
          <Form action={`${stackPath(StackId)}/delete`} formKey={c.get('asker').formKey}>
            {stuck.map((name) => (
              <label class="check">
                <input type="checkbox" name="retain" value={name} checked={retained.includes(name)} />
                Retain {name}, which could not be deleted
              </label>
            ))}
            <TypedName name={StackName} />
            <div>
              <button type="submit" class="final">
                Delete stack
              </button>
              <a class="button" href={stackPath(StackId)}>
                Cancel
              </a>
            </div>
          </Form>
        </>,
      );
    }),
  );
}

/** CloudFormation retains resources only after a failed deletion, and none that belong to a nested stack. */
async function retainableResourcesOf(
  { StackId, StackStatus }: ApiStack,
  { call }: RegionClient,
): Promise<readonly string[]> {
  if (StackStatus !== 'DELETE_FAILED') return [];
  const { StackResources } = await call('DescribeStackResources', { StackName: StackId });
  return StackResources.filter(({ ResourceStatus }) => ResourceStatus === 'DELETE_FAILED').map(
    ({ LogicalResourceId }) => LogicalResourceId,
  );
}

const DataAtRisk = ({ resources }: { readonly resources: readonly ApiStackResource[] }) =>
  resources.length === 0 ? (
    <p>No resource of this stack holds data.</p>
  ) : (
    <Panel id="data" title="The data of these resources will be lost" summary="unless the template retains them">
      <ul class="rows">
        {resources.map(({ LogicalResourceId, ResourceType }) => (
          <li>{printable(`${LogicalResourceId} (${ResourceType})`)}</li>
        ))}
      </ul>
    </Panel>
  );
