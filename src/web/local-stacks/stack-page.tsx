import type { Hono } from 'hono';
import { findStackByUuid, uuidOf } from '../../local-aws/client/find-stack.ts';
import { nextOperationOf } from '../../local-aws/client/launch-rules.ts';
import type { ApiStack, RegionClient } from '../../local-aws/client/region.ts';
import { readStackDetails } from '../../local-aws/client/stack-details.ts';
import { NESTED_STACK_TYPE } from '../../local-aws/template/bundle.ts';
import type { ResourceState } from '../../model/cloudformation/stack-details.ts';
import { Events, Outputs, Parameters, Resources, StackFailure, StackTitle } from '../cloudformation/stack-parts.tsx';
import type { WebEnv } from '../dependencies.ts';
import type { LocalStacksDependencies } from './dependencies.ts';
import { lastChangeOf, refilledFormPath } from './earlier-form.ts';
import { Alert, Form, redirect, respond, reviewPath, stackPath } from './layout.tsx';
import { readOnlyReasonOf } from './read-only.ts';
import { isDeleted, withChangeableStack, withStack } from './with-stack.ts';

const REMEDIES: Readonly<Record<string, string>> = {
  CREATE_FAILED: 'The resources were kept for inspection. Delete the stack, and launch the template again.',
  ROLLBACK_COMPLETE: 'Delete the stack, and launch the template again.',
  ROLLBACK_FAILED: 'Delete the stack, and launch the template again.',
  UPDATE_FAILED: 'The resources were kept for inspection. Fix the cause, and update the stack again.',
  UPDATE_ROLLBACK_COMPLETE: 'Fix the cause, and update the stack again.',
  UPDATE_ROLLBACK_FAILED: 'Fix the cause of the failed rollback, and then continue it.',
  DELETE_FAILED: 'Delete the stack again. You can then retain the resources that cannot be deleted.',
};

const OUTDATED_REVIEW = 'Nothing was done: that review was discarded, or the stack has changed since it was created.';

/** The page of a local stack, and its button that continues a rollback. */
export function addStackPage(app: Hono<WebEnv>, { region, clock }: LocalStacksDependencies): void {
  app.get(
    '/stacks/:stack',
    withStack(region, async (c, stack) => {
      const { StackId, StackName: name, ParentId } = stack;
      const [details, parent, review] = await Promise.all([
        readStackDetails(stack, region),
        ParentId ? findStackByUuid(uuidOf(ParentId), region) : null,
        latestReviewOf(stack, region),
      ]);
      const readOnlyReason = readOnlyReasonOf(stack);
      const isChangeable = readOnlyReason === null && !isDeleted(stack);
      const failedLaunch =
        isChangeable && /^(CREATE_FAILED|ROLLBACK_(COMPLETE|FAILED))$/.test(details.status)
          ? await lastChangeOf(stack, region)
          : null;
      const linkOf = ({ type, physicalId }: ResourceState): string | null =>
        type === NESTED_STACK_TYPE && physicalId !== StackId ? stackPath(physicalId) : null;
      const allPath = c.req.query('resources') === 'all' ? undefined : `${stackPath(StackId)}?resources=all`;
      return respond(
        c,
        { title: name, parent, live: true },
        <>
          <StackTitle name={name} status={details.status} changedAt={details.changedAt} now={clock.now()}>
            {isChangeable && <Actions stack={stack} review={review} formKey={c.get('asker').formKey} />}
          </StackTitle>
          {c.req.query('review') === 'outdated' && <Alert lines={[OUTDATED_REVIEW]} />}
          <StackFailure details={details} linkOf={linkOf}>
            {isChangeable && <p>{REMEDIES[details.status]}</p>}
            {failedLaunch?.file && (
              <p>
                <a href={refilledFormPath(failedLaunch.file, stack, failedLaunch.name, true)}>
                  Open the form with these values…
                </a>
              </p>
            )}
          </StackFailure>
          {readOnlyReason && <p class="banner quiet">{readOnlyReason}</p>}
          <Parameters of={details.parameters} columns={[['observed', 'Value']]} />
          <Outputs details={details} />
          <Resources details={details} linkOf={linkOf} allPath={allPath} />
          <Events details={details} />
        </>,
      );
    }),
  );

  app.post(
    '/stacks/:stack/continue-rollback',
    withChangeableStack(region, async (c, stack) => {
      if (nextOperationOf(stack) === 'continue-rollback')
        await region.call('ContinueUpdateRollback', { StackName: stack.StackId });
      return redirect(c, stackPath(stack.StackId));
    }),
  );
}

/** The path of the newest change set that still waits for a decision. */
async function latestReviewOf({ StackId }: ApiStack, { call }: RegionClient): Promise<string | null> {
  const { Summaries } = await call('ListChangeSets', { StackName: StackId });
  const [latest] = Summaries.filter(({ ExecutionStatus }) => ExecutionStatus === 'AVAILABLE').sort(
    (a, b) => Date.parse(b.CreationTime) - Date.parse(a.CreationTime),
  );
  return latest ? reviewPath(StackId, latest.ChangeSetName) : null;
}

interface ActionsProps {
  readonly stack: ApiStack;
  readonly review: string | null;
  readonly formKey: string;
}

function Actions({ stack, review, formKey }: ActionsProps) {
  const path = stackPath(stack.StackId);
  const next = nextOperationOf(stack);
  // Without the IDs, a refresh could turn one link into another under the pointer.
  return (
    <div class="acts">
      {review && (
        <a id="review" class="button main" href={review}>
          Continue review…
        </a>
      )}
      {next === 'continue-rollback' && (
        <Form action={`${path}/continue-rollback`} formKey={formKey}>
          <button type="submit" class="main">
            Continue rollback
          </button>
        </Form>
      )}
      {next === 'update' && (
        <a id="update" class="button" href={`${path}/update`}>
          Update…
        </a>
      )}
      <a id="delete" class="button" href={`${path}/delete`}>
        Delete…
      </a>
    </div>
  );
}
