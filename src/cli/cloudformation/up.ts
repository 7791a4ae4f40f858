import { pathToFileURL } from 'node:url';
import { confirm } from '../../base/confirm.ts';
import { badInput, CliError } from '../../base/exit.ts';
import { changeLine, losesData, possibleLossesOf } from '../../local-aws/client/changes.ts';
import { findStack } from '../../local-aws/client/find-stack.ts';
import { needsOtherImage, nextOperationOf } from '../../local-aws/client/launch-rules.ts';
import { locateRefusal } from '../../local-aws/client/nested-template-errors.ts';
import { chooseParameters } from '../../local-aws/client/parameters.ts';
import { proposeChangeSet } from '../../local-aws/client/propose.ts';
import type { ApiStack, RegionClient } from '../../local-aws/client/region.ts';
import { imageTag } from '../../local-aws/template/image-tags.ts';
import { SKEP } from '../../model/commands.ts';
import { printable } from '../../report/printable.ts';
import { printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { retainResourcesHint } from './down.ts';
import { followStack, type OperationOutcome } from './events.ts';

export interface UpOptions {
  readonly name: string;
  /** Absolute path of the template. */
  readonly path: string;
  /** The path as the user typed it. */
  readonly shown: string;
  readonly text: string;
  readonly parameters: ReadonlyMap<string, string>;
  /** Container images for its instances, as `IMAGE` or `AMI=IMAGE`. */
  readonly images: readonly string[];
  /** Disable rollback, so that the user can inspect a failure. */
  readonly keepOnFailure: boolean;
  readonly isConfirmed: boolean;
}

const YUM_WARNING =
  'Warning: the template uses yum or dnf, but the default instance image is Debian, which has neither. Choose another with --image IMAGE: see docs/guides/cloudformation.md#instance-images';

const existingInstancesWarning = (stack: string): string =>
  `Warning: existing instances keep their image. To replace them, first delete the stack with its data: ${SKEP.removeStack(stack)}`;

/** Creates or updates a stack from its template. Returns null if there was nothing to change. */
export async function runStackUp(
  options: UpOptions,
  region: RegionClient,
  context: CliContext,
): Promise<OperationOutcome | null> {
  const { name: StackName, parameters, keepOnFailure } = options;
  const TemplateURL = pathToFileURL(options.path).href;
  const { Parameters: declared, ResourceTypes } = await withErrorLocations(
    options,
    region.call('GetTemplateSummary', { TemplateURL }),
  );
  const existing = await waitForSettledStack(StackName, region, context);
  const next = nextOperationOf(existing);
  const current = next === 'create' || next === 'delete' ? null : existing;
  const Parameters = chooseParameters(declared, parameters, current?.Parameters ?? [], ResourceTypes);
  if (existing && next === 'delete') await deleteFailedStack(existing, options, region, context);

  const imageTags = options.images.map(imageTag);
  const otherTags = current?.Tags?.filter(({ Key }) => !imageTags.some((tag) => tag.Key === Key)) ?? [];
  const tags = imageTags.length > 0 ? { Tags: [...otherTags, ...imageTags] } : {};
  const change = { StackName, ChangeSetType: current ? 'UPDATE' : 'CREATE', TemplateURL, Parameters, ...tags } as const;
  const proposal = await withErrorLocations(options, proposeChangeSet(change, region, context));
  if (proposal === null) return null;
  if (needsOtherImage(options.text, [...otherTags, ...imageTags])) printStderr(context, YUM_WARNING);
  const { id: ChangeSetName, stackId, changes } = proposal;
  if (current) {
    const hasNewImage = imageTags.some(
      ({ Key, Value }) => current.Tags?.find((tag) => tag.Key === Key)?.Value !== Value,
    );
    if (hasNewImage) printStderr(context, existingInstancesWarning(StackName));
    for (const change of changes) printStderr(context, printable(changeLine(change)));
    const possibleLosses = await possibleLossesOf(changes, region);
    for (const warning of possibleLosses) printStderr(context, printable(`  ${warning}`));
    const isLossCertain = changes.some(losesData);
    if (isLossCertain || possibleLosses.length > 0)
      await confirmStackChange(options, context, isLossCertain).catch(async (refusal) => {
        await region.call('DeleteChangeSet', { ChangeSetName });
        throw refusal;
      });
  }
  const executeInput = { ChangeSetName, DisableRollback: String(keepOnFailure) };
  return followStack(stackId, region, context, () => region.call('ExecuteChangeSet', executeInput));
}

/**
 * Returns the stack once any operation in progress or failed rollback has completed. CloudFormation allows one
 * operation at a time.
 */
async function waitForSettledStack(name: string, region: RegionClient, context: CliContext): Promise<ApiStack | null> {
  const stack = await findStack(name, region);
  if (!stack) return null;
  const { StackId, StackStatus } = stack;
  const next = nextOperationOf(stack);
  const isRollbackFailed = next === 'continue-rollback';
  if (!isRollbackFailed && next !== 'wait') return stack;
  printStderr(context, `${name} is ${StackStatus}. Finishing that operation first.`);
  const start = isRollbackFailed ? () => region.call('ContinueUpdateRollback', { StackName: StackId }) : undefined;
  const { status, cause } = await followStack(StackId, region, context, start);
  if (status === 'UPDATE_ROLLBACK_FAILED')
    throw new CliError(
      `The last change of ${name} cannot be rolled back: ${cause}\nTo retry, run the same command again`,
    );
  return findStack(name, region);
}

async function deleteFailedStack(
  { StackId, StackStatus }: ApiStack,
  options: UpOptions,
  region: RegionClient,
  context: CliContext,
): Promise<void> {
  if (StackStatus !== 'ROLLBACK_COMPLETE') {
    printStderr(context, `  ! Resources left by the last attempt will be deleted first (${StackStatus})`);
    await confirmStackChange(options, context);
  }
  const start = () => region.call('DeleteStack', { StackName: StackId });
  const { status, cause } = await followStack(StackId, region, context, start);
  if (status === 'DELETE_COMPLETE') return;
  const message = `Cannot delete the resources left by the last attempt on ${options.name}: ${cause}`;
  throw new CliError([message, ...(await retainResourcesHint(options.name, StackId, region))].join('\n'));
}

/** Rejects unless the operator confirms at the terminal or with `--yes`. Only a certain loss stops a script. */
async function confirmStackChange(
  { name, isConfirmed }: UpOptions,
  context: CliContext,
  isLossCertain = true,
): Promise<void> {
  if (isConfirmed) return;
  const answer = await confirm(context, `Apply these changes to ${name}? Type yes to continue`, 'yes');
  if (answer === 'confirmed' || (answer === 'no-terminal' && !isLossCertain)) return;
  throw new CliError(
    `You did not answer yes. Nothing was done.${answer === 'no-terminal' ? ' In a script, pass --yes.' : ''}`,
  );
}

/** Adds file positions to template validation errors. */
async function withErrorLocations<T>(options: UpOptions, request: Promise<T>): Promise<T> {
  try {
    return await request;
  } catch (error) {
    throw badInput((await locateRefusal(error, options)).join('\n'));
  }
}
