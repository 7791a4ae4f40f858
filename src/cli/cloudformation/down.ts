import { confirm } from '../../base/confirm.ts';
import { CliError, EXIT } from '../../base/exit.ts';
import { resourcesWithData } from '../../local-aws/client/changes.ts';
import { requireStack, resourcesOf } from '../../local-aws/client/find-stack.ts';
import type { RegionClient } from '../../local-aws/client/region.ts';
import { SKEP } from '../../model/commands.ts';
import { printable } from '../../report/printable.ts';
import { nameList } from '../../report/words.ts';
import { printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { followStack } from './events.ts';

/**
 * Deletes a stack and prints its events. Returns the exit code.
 *
 * @param retainIds logical IDs of the resources to retain
 */
export async function runStackDown(
  name: string,
  isConfirmed: boolean,
  retainIds: readonly string[],
  region: RegionClient,
  context: CliContext,
): Promise<number> {
  const { StackId } = await requireStack(name, region);
  if (!isConfirmed) await confirmStackDeletion(name, region, context);
  const start = () => region.call('DeleteStack', { StackName: StackId, RetainResources: retainIds });
  const { status, cause, retained } = await followStack(StackId, region, context, start);
  if (retained.length > 0) printStderr(context, printable(`These resources were retained: ${retained.join(', ')}`));
  if (status === 'DELETE_COMPLETE') return EXIT.success;
  const remaining = (await resourcesOf(StackId, region)).filter(
    ({ ResourceStatus }) => ResourceStatus !== 'DELETE_COMPLETE',
  );
  const names = remaining.map(({ LogicalResourceId }) => LogicalResourceId);
  printStderr(context, printable(`${name} was not fully deleted. Remaining resources: ${nameList(names)}. ${cause}`));
  printStderr(context, `To try again: ${SKEP.removeStack(name)}`);
  for (const line of await retainResourcesHint(name, StackId, region)) printStderr(context, line);
  return EXIT.failure;
}

/** The command that retains the resources that failed to delete. Empty if none failed. */
export async function retainResourcesHint(
  name: string,
  stackId: string,
  region: RegionClient,
): Promise<readonly string[]> {
  const stuck = (await resourcesOf(stackId, region)).filter(({ ResourceStatus }) => ResourceStatus === 'DELETE_FAILED');
  const names = stuck.map(({ LogicalResourceId }) => LogicalResourceId);
  return names.length === 0
    ? []
    : [`To skip the resources that cannot be deleted: ${SKEP.removeStackRetaining(name, names)}`];
}

/** Rejects if the operator declines. Does not prompt when stdin is not a terminal. */
async function confirmStackDeletion(name: string, region: RegionClient, context: CliContext): Promise<void> {
  const stateful = await resourcesWithData(name, region);
  if (stateful.length === 0) return;
  const names = nameList(stateful.map(({ LogicalResourceId }) => LogicalResourceId));
  printStderr(
    context,
    printable(`${name} contains ${names}. Their data will be lost, unless the template retains them.`),
  );
  const answer = await confirm(context, `Delete ${name}? Type yes to continue`, 'yes');
  if (answer === 'declined') throw new CliError('You did not answer yes. Nothing was done.');
}
