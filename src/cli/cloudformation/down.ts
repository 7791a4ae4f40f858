import { SKEP } from '../../model/commands.ts';
import { printable } from '../../report/printable.ts';
import { nameList } from '../../report/words.ts';
import { say } from '../command.ts';
import type { CliContext } from '../context.ts';
import { EXIT, Refusal } from '../exit.ts';
import { holdsData } from './changes.ts';
import { followStack } from './events.ts';
import { requireStack, resourcesOf } from './find-stack.ts';
import type { Region } from './region.ts';

/**
 * Deletes a stack and prints its events. Returns the exit code.
 *
 * @param kept logical IDs of the resources to retain
 */
export async function runStackDown(
  name: string,
  isAgreed: boolean,
  kept: readonly string[],
  region: Region,
  context: CliContext,
): Promise<number> {
  const { StackId } = await requireStack(name, region);
  if (!isAgreed) await confirmStackDeletion(name, region, context);
  const begin = () => region.ask('DeleteStack', { StackName: StackId, RetainResources: kept });
  const { status, cause, retained } = await followStack(StackId, region, context, begin);
  if (retained.length > 0) say(context, printable(`These resources were retained: ${retained.join(', ')}`));
  if (status === 'DELETE_COMPLETE') return EXIT.asWanted;
  const left = (await resourcesOf(StackId, region)).filter(
    ({ ResourceStatus }) => ResourceStatus !== 'DELETE_COMPLETE',
  );
  const names = left.map(({ LogicalResourceId }) => LogicalResourceId);
  say(context, printable(`${name} was not fully deleted. Remaining resources: ${nameList(names)}. ${cause}`));
  say(context, `To try again: ${SKEP.removeStack(name)}`);
  for (const line of await retainResourcesHint(name, StackId, region)) say(context, line);
  return EXIT.trouble;
}

/** The command that retains the resources that failed to delete. Empty if none failed. */
export async function retainResourcesHint(name: string, stackId: string, region: Region): Promise<readonly string[]> {
  const stuck = (await resourcesOf(stackId, region)).filter(({ ResourceStatus }) => ResourceStatus === 'DELETE_FAILED');
  const names = stuck.map(({ LogicalResourceId }) => LogicalResourceId);
  return names.length === 0 ? [] : [`To skip the resources that cannot be deleted: ${SKEP.letGo(name, names)}`];
}

/** Rejects if the operator declines. Does not prompt when stdin is not a terminal. */
async function confirmStackDeletion(name: string, region: Region, context: CliContext): Promise<void> {
  const lost = (await resourcesOf(name, region)).filter(({ ResourceType }) => holdsData(ResourceType));
  if (lost.length === 0) return;
  const names = nameList(lost.map(({ LogicalResourceId }) => LogicalResourceId));
  say(context, printable(`${name} contains ${names}. Their data will be lost, unless the template retains them.`));
  const answer = await context.ask(`Delete ${name}? Type yes to continue: `);
  if (answer !== null && answer.trim() !== 'yes') throw new Refusal('You did not answer yes. Nothing was done.');
}
