import { losesData, possibleLossesOf } from '../../local-aws/client/changes.ts';
import { changesOf } from '../../local-aws/client/propose.ts';
import { type ApiStack, isRefusal, type RegionClient, type ResourceChange } from '../../local-aws/client/region.ts';
import { shownParametersOf } from '../../local-aws/client/stack-details.ts';
import type { StackParameter } from '../../model/cloudformation/stack-details.ts';
import { decodeLaunchOptions } from './launch-options.ts';

/** A change set that can be executed. */
export interface Review extends ReturnType<typeof decodeLaunchOptions> {
  /** The change set's ARN. */
  readonly id: string;
  readonly name: string;
  readonly isLaunch: boolean;
  readonly changes: readonly ResourceChange[];
  readonly parameters: readonly StackParameter[];
  readonly possibleLosses: readonly string[];
  readonly mayLoseData: boolean;
}

/** `outdated` means that the change set was discarded, or that another one was executed instead. */
export async function readReview(
  stack: ApiStack,
  name: string,
  region: RegionClient,
): Promise<Review | 'executed' | 'outdated'> {
  const { Summaries } = await region.call('ListChangeSets', { StackName: stack.StackId });
  const summary = Summaries.find(({ ChangeSetName }) => ChangeSetName === name);
  if (summary?.ExecutionStatus !== 'AVAILABLE')
    return summary?.ExecutionStatus.startsWith('EXECUTE_') ? 'executed' : 'outdated';
  const changeSet = await region.call('DescribeChangeSet', { ChangeSetName: summary.ChangeSetId });
  const changes = await changesOf(changeSet, region);
  const possibleLosses = await possibleLossesOf(changes, region);
  const isLaunch = stack.StackStatus === 'REVIEW_IN_PROGRESS';
  const current = shownParametersOf(stack);
  const proposed = shownParametersOf(changeSet);
  const parameters = [...new Set([...proposed.keys(), ...current.keys()])].map((key) => {
    const declared = proposed.get(key);
    // A parameter that becomes a secret may keep its value.
    const observed = declared === null && current.has(key) ? null : current.get(key);
    return { name: key, observed, declared, differs: !isLaunch && observed !== declared };
  });
  return {
    ...decodeLaunchOptions(changeSet.Description),
    id: summary.ChangeSetId,
    name,
    isLaunch,
    changes,
    parameters,
    possibleLosses,
    mayLoseData: changes.some(losesData) || possibleLosses.length > 0,
  };
}

/** Whether another client executed or removed the change set after `readReview` had listed it. */
export const isOvertaken = (error: unknown): boolean =>
  isRefusal(error, 'ChangeSetNotFound') || isRefusal(error, 'InvalidChangeSetStatus');
