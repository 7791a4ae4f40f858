import type { Hono } from 'hono';
import { changeLine, isReplaced, isStub, losesData, replacementCausesOf } from '../../local-aws/client/changes.ts';
import type { ApiStack, ResourceChange } from '../../local-aws/client/region.ts';
import { isImageTag } from '../../local-aws/template/image-tags.ts';
import { printable } from '../../report/printable.ts';
import { plural } from '../../report/words.ts';
import { Parameters } from '../cloudformation/stack-parts.tsx';
import type { WebEnv } from '../dependencies.ts';
import { Panel } from '../table.tsx';
import type { LocalStacksDependencies } from './dependencies.ts';
import { refilledFormPath } from './earlier-form.ts';
import {
  Alert,
  Form,
  formOf,
  type RequestContext,
  redirect,
  respond,
  reviewPath,
  stackPath,
  TypedName,
  typedNameRefusal,
} from './layout.tsx';
import { isOvertaken, type Review, readReview } from './review.ts';
import { withChangeableStack } from './with-stack.ts';

const PATH = '/stacks/:stack/changes/:name';

const YUM_WARNING =
  'The template uses yum or dnf, but the default instance image is Debian, which has neither. To choose another image, launch it from the command line with --image.';

/** The review of a change set, which executes or discards it. */
export function addReviewPage(app: Hono<WebEnv>, { region, listTemplates }: LocalStacksDependencies): void {
  /** A second click, and a review that is out of date, lead to the stack. */
  const withReview = (handle: (c: RequestContext, stack: ApiStack, review: Review) => Promise<Response>) =>
    withChangeableStack(region, async (c, stack) => {
      try {
        const review = await readReview(stack, c.req.param('name') ?? '', region);
        if (review === 'executed') return redirect(c, stackPath(stack.StackId));
        if (review !== 'outdated') return await handle(c, stack, review);
      } catch (error) {
        if (!isOvertaken(error)) throw error;
      }
      return redirect(c, `${stackPath(stack.StackId)}?review=outdated`);
    });

  async function show(c: RequestContext, stack: ApiStack, review: Review, refusal?: string): Promise<Response> {
    const template = (await listTemplates()).templates.find(({ file }) => file === review.file);
    const needsImage = template?.needsImage && !stack.Tags?.some(isImageTag);
    const title = `Review the ${review.isLaunch ? 'launch' : 'update'} of ${stack.StackName}`;
    return respond(
      c,
      { title, parent: stack, status: refusal ? 400 : 200 },
      <>
        <h1>{title}</h1>
        <Alert lines={[...(refusal ? [refusal] : []), ...(needsImage ? [YUM_WARNING] : [])]} />
        <Changes {...review} />
        <Parameters
          of={review.parameters}
          columns={
            review.isLaunch
              ? [['declared', 'Value']]
              : [
                  ['observed', 'Current'],
                  ['declared', 'New'],
                ]
          }
        />
        {review.enteredSecrets && (
          <p>These secrets get the values that you entered: {printable(review.enteredSecrets)}.</p>
        )}
        <Decision stack={stack} review={review} formKey={c.get('asker').formKey} />
      </>,
    );
  }

  app.get(PATH, withReview(show));

  app.post(
    PATH,
    withReview(async (c, stack, review) => {
      const refusal = review.mayLoseData ? typedNameRefusal(await formOf(c), stack) : null;
      if (refusal !== null) return show(c, stack, review, refusal);
      await region.call('ExecuteChangeSet', {
        ChangeSetName: review.id,
        DisableRollback: String(review.keepOnFailure),
      });
      return redirect(c, stackPath(stack.StackId));
    }),
  );

  app.post(
    `${PATH}/discard`,
    withReview(async (c, { StackId }, { id, isLaunch }) => {
      await region.call('DeleteChangeSet', { ChangeSetName: id });
      if (isLaunch) await region.call('DeleteStack', { StackName: StackId });
      return redirect(c, isLaunch ? './' : stackPath(StackId));
    }),
  );
}

const mayBeReplaced = (change: ResourceChange): boolean => isReplaced(change) || change.Replacement === 'Conditional';
const riskOf = (change: ResourceChange): number => (losesData(change) ? 2 : Number(mayBeReplaced(change)));

function Changes({ file, changes, possibleLosses }: Review) {
  const replacements = changes.filter(isReplaced).length;
  const summary = [file && `from ${printable(file)}`, replacements > 0 && plural(replacements, 'replacement')];
  return (
    <Panel id="changes" title="Changes" summary={summary.filter(Boolean).join(', ')}>
      <ul class="rows">
        {possibleLosses.map((warning) => (
          <li class="bad">{printable(warning)}</li>
        ))}
        {changes
          .toSorted((a, b) => riskOf(b) - riskOf(a))
          .map((change) => (
            <Change {...change} />
          ))}
        {changes.length === 0 && <li>No resource changes.</li>}
      </ul>
      {changes.some(isStub) && (
        <p class="more quiet">A stub has the name and the attributes that AWS would give it, but does nothing here.</p>
      )}
    </Panel>
  );
}

function Change(change: ResourceChange) {
  const causes = replacementCausesOf(change).join(', ');
  return (
    <li class={losesData(change) ? 'bad' : undefined}>
      {printable(changeLine(change).trim())} {isStub(change) && <span class="phase dim">stub</span>}{' '}
      {mayBeReplaced(change) && (
        <>
          <span class="phase warn">{isReplaced(change) ? 'replacement' : 'possible replacement'}</span>{' '}
          {causes && <span class="quiet">caused by {printable(causes)}</span>}
        </>
      )}
    </li>
  );
}

interface DecisionProps {
  readonly stack: ApiStack;
  readonly review: Review;
  readonly formKey: string;
}

function Decision({ stack, review: { name, file, isLaunch, mayLoseData, keepOnFailure }, formKey }: DecisionProps) {
  const path = reviewPath(stack.StackId, name);
  return (
    <Form action={path} formKey={formKey}>
      <p>
        <b>Instances are privileged containers, so run only templates that you would run as root.</b> The programs of
        custom resources run as your user.{' '}
        {keepOnFailure ? 'A failure is not rolled back.' : 'A failure is rolled back.'}
      </p>
      {mayLoseData && <TypedName name={stack.StackName} />}
      <div>
        <button type="submit" class={mayLoseData ? 'final' : 'main'}>
          {isLaunch ? 'Create stack' : 'Update stack'}
        </button>
        {file && (
          <a class="button" href={refilledFormPath(file, stack, name, isLaunch)}>
            Back
          </a>
        )}
        <button type="submit" formaction={`${path}/discard`} formnovalidate>
          Discard
        </button>
      </div>
    </Form>
  );
}
