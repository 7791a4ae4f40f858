import { pathToFileURL } from 'node:url';
import { imageTag } from '../../local-aws/template/image-tags.ts';
import { printable } from '../../report/printable.ts';
import { say } from '../command.ts';
import type { CliContext } from '../context.ts';
import { badInput, Refusal } from '../exit.ts';
import { changeLine, losesAnything } from './changes.ts';
import { howToForget } from './down.ts';
import { type End, follow } from './events.ts';
import { findStack } from './find-stack.ts';
import { chooseParameters } from './parameters.ts';
import { propose } from './propose.ts';
import type { Region, Stack } from './region.ts';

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
  readonly keepsFailure: boolean;
  readonly isAgreed: boolean;
}

/** Statuses of a failed stack that CloudFormation cannot update, so it is deleted first. */
const UNMADE = ['CREATE_FAILED', 'DELETE_FAILED', 'ROLLBACK_COMPLETE', 'ROLLBACK_FAILED'];

/** Creates or updates a stack from its template. Returns null if there was nothing to change. */
export async function bringUp(options: UpOptions, region: Region, context: CliContext): Promise<End | null> {
  const { name: StackName, parameters, keepsFailure } = options;
  const TemplateURL = pathToFileURL(options.path).href;
  const { Parameters: declared, ResourceTypes } = await judged(
    options,
    region.ask('GetTemplateSummary', { TemplateURL }),
  );
  const there = await restedStack(StackName, region, context);
  const remains = there && UNMADE.includes(there.StackStatus) ? there : null;
  const before = remains || there?.StackStatus === 'REVIEW_IN_PROGRESS' ? null : there;
  const Parameters = chooseParameters(declared, parameters, before?.Parameters ?? [], ResourceTypes);
  if (remains) await clear(remains, options, region, context);

  const chosen = options.images.map(imageTag);
  const others = before?.Tags?.filter(({ Key }) => !chosen.some((one) => one.Key === Key)) ?? [];
  const tags = chosen.length > 0 ? { Tags: [...others, ...chosen] } : {};
  const change = { StackName, ChangeSetType: before ? 'UPDATE' : 'CREATE', TemplateURL, Parameters, ...tags } as const;
  const proposal = await judged(options, propose(change, region, context));
  if (proposal === null) return null;
  const { id: ChangeSetName, stackId, changes } = proposal;
  if (before) {
    for (const change of changes) say(context, printable(changeLine(change)));
    if (changes.some(losesAnything))
      await agree(options, context).catch(async (refusal) => {
        await region.ask('DeleteChangeSet', { ChangeSetName });
        throw refusal;
      });
  }
  const run = { ChangeSetName, DisableRollback: String(keepsFailure) };
  return follow(stackId, region, context, () => region.ask('ExecuteChangeSet', run));
}

/**
 * Returns the stack once any operation in progress or failed rollback has completed. CloudFormation allows one
 * operation at a time.
 */
async function restedStack(name: string, region: Region, context: CliContext): Promise<Stack | null> {
  const stack = await findStack(name, region);
  if (!stack) return null;
  const { StackId, StackStatus } = stack;
  const isHalfBack = StackStatus === 'UPDATE_ROLLBACK_FAILED';
  if (!isHalfBack && (!StackStatus.endsWith('_IN_PROGRESS') || StackStatus === 'REVIEW_IN_PROGRESS')) return stack;
  say(context, `${name} is ${StackStatus}. That goes on first.`);
  const begin = isHalfBack ? () => region.ask('ContinueUpdateRollback', { StackName: StackId }) : undefined;
  const { status, cause } = await follow(StackId, region, context, begin);
  if (status === 'UPDATE_ROLLBACK_FAILED')
    throw new Refusal(`The last change of ${name} cannot be taken back: ${cause}\nTo try again: the same command`);
  return findStack(name, region);
}

async function clear(
  { StackId, StackStatus }: Stack,
  options: UpOptions,
  region: Region,
  context: CliContext,
): Promise<void> {
  if (StackStatus !== 'ROLLBACK_COMPLETE') {
    say(context, `  ! What is left of the last try is removed first (${StackStatus})`);
    await agree(options, context);
  }
  const begin = () => region.ask('DeleteStack', { StackName: StackId });
  const { status, cause } = await follow(StackId, region, context, begin);
  if (status === 'DELETE_COMPLETE') return;
  const why = `What the last try left of ${options.name} cannot be removed: ${cause}`;
  throw new Refusal([why, ...(await howToForget(options.name, StackId, region))].join('\n'));
}

/** Rejects unless the operator confirms at the terminal or with `--yes`. */
async function agree({ name, isAgreed }: UpOptions, context: CliContext): Promise<void> {
  if (isAgreed) return;
  const answer = await context.ask(`Do this to ${name}? Type yes to continue: `);
  if (answer?.trim() === 'yes') return;
  throw new Refusal(`You did not answer yes. Nothing was done.${answer === null ? ' In a script, give --yes.' : ''}`);
}

/** Adds file positions to template validation errors. */
async function judged<T>(options: UpOptions, asked: Promise<T>): Promise<T> {
  try {
    return await asked;
  } catch (error) {
    if (!(error instanceof Error) || error.name !== 'ValidationError') throw error;
    const { placeInFiles } = await import('./nested-complaints.ts');
    throw badInput((await placeInFiles(error.message.split('\n'), options, options.text)).join('\n'));
  }
}
