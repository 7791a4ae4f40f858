import { firstFailureIn } from '../../model/cloudformation/first-failure.ts';
import { isSecretParameter, maskSecrets, secretsIn } from '../../model/cloudformation/secret-parameters.ts';
import {
  hasFailed,
  type ResourceState,
  resourceStateOf,
  type StackDetails,
  stackHistoryOf,
} from '../../model/cloudformation/stack-details.ts';
import { withoutUrlSecrets } from '../../model/spec-changes.ts';
import { findStackByUuid, uuidOf } from './find-stack.ts';
import type { ApiStack, ApiStackEvent, RegionClient } from './region.ts';

type Parameterized = Pick<ApiStack, 'Parameters' | 'Tags'>;

export const parameterValuesOf = ({ Parameters = [] }: Parameterized): ReadonlyMap<string, string> =>
  new Map(Parameters.map(({ ParameterKey, ParameterValue }) => [ParameterKey, ParameterValue]));

const tagKeysOf = ({ Tags = [] }: Parameterized): readonly string[] => Tags.map(({ Key }) => Key);

/** The parameters of a stack or a change set, as a page may show them. A secret is null. */
export const shownParametersOf = (source: Parameterized): ReadonlyMap<string, string | null> =>
  new Map(
    [...parameterValuesOf(source)].map(([name, value]) => [
      name,
      isSecretParameter(name, value, tagKeysOf(source)) ? null : withoutUrlSecrets(value),
    ]),
  );

export const changedAtOf = ({ DeletionTime, LastUpdatedTime, CreationTime }: ApiStack): number =>
  new Date(DeletionTime ?? LastUpdatedTime ?? CreationTime).getTime();

/** The region has already masked `NoEcho` values in reasons, because only it knows them. */
function redactorOf(stack: ApiStack): (state: ResourceState) => ResourceState {
  const secrets = secretsIn(Object.fromEntries(parameterValuesOf(stack)), tagKeysOf(stack));
  return (state) => ({ ...state, reason: withoutUrlSecrets(maskSecrets(state.reason, secrets)) });
}

export async function readStackHistory(
  stack: ApiStack,
  { call }: RegionClient,
): Promise<ReturnType<typeof stackHistoryOf>> {
  const { StackId: id, StackStatus: status } = stack;
  let page = await call('DescribeStackEvents', { StackName: id });
  const events: ApiStackEvent[] = [...page.StackEvents];
  while (page.NextToken && hasFailed(status) && !firstFailureIn(events, id).isFinal) {
    page = await call('DescribeStackEvents', { StackName: id, NextToken: page.NextToken });
    events.push(...page.StackEvents);
  }
  return stackHistoryOf({ id, status }, events, redactorOf(stack));
}

export async function readStackDetails(stack: ApiStack, region: RegionClient): Promise<StackDetails> {
  const { StackId, StackStatus, Outputs = [] } = stack;
  const [history, { StackResources }, isHidden] = await Promise.all([
    readStackHistory(stack, region),
    region.call('DescribeStackResources', { StackName: StackId }),
    mayInheritSecrets(stack, region),
  ]);
  return {
    ...history,
    status: StackStatus,
    changedAt: changedAtOf(stack),
    parameters: [...shownParametersOf(stack)].map(([name, value]) => ({ name, observed: isHidden ? null : value })),
    outputs: Outputs.map(
      ({ OutputKey: name, OutputValue: value, Description: description, ExportName: exportName }) => ({
        name,
        value,
        description,
        exportName,
      }),
    ),
    resources: StackResources.map(resourceStateOf).map(redactorOf(stack)),
  };
}

/** A parent may pass its secret to a parameter that has no `NoEcho`. */
async function mayInheritSecrets({ ParentId }: ApiStack, region: RegionClient): Promise<boolean> {
  if (ParentId === undefined) return false;
  const parent = await findStackByUuid(uuidOf(ParentId), region);
  return parent === null || [...shownParametersOf(parent).values()].includes(null) || mayInheritSecrets(parent, region);
}
