import { NESTED_STACK_TYPE } from '../template/bundle.ts';
import { FUNCTION } from '../template/resource-type.ts';
import { typeOf } from '../template/types.ts';
import { resourcesOf } from './find-stack.ts';
import type { ApiStackResource, RegionClient, ResourceChange } from './region.ts';

/** Describes one resource change of a change set. */
export function changeLine(change: ResourceChange): string {
  const { Action, LogicalResourceId, PolicyAction, ResourceType } = change;
  const name = `${LogicalResourceId} (${ResourceType})`;
  if (PolicyAction === 'Retain') return `  ${name} is retained, but no longer belongs to the stack`;
  const verb = isReplaced(change) ? 'replaced' : (ACTION_VERBS[Action] ?? 'changed');
  const loss = losesData(change) ? ': its data will be lost' : '';
  return `  ${loss && '! '}${name} is ${verb}${loss || describeProperties(change)}`;
}

function describeProperties(change: ResourceChange): string {
  const names = (change.Details ?? []).map(({ Target }) => Target.Name ?? Target.Attribute);
  if (names.length === 0 || isReplaced(change)) return '';
  const isIgnored = change.ResourceType === 'AWS::EC2::Instance' && names.includes('UserData');
  return `: ${names.join(', ')}${isIgnored ? '. User data does not run again on an existing instance' : ''}`;
}

const ACTION_VERBS: Readonly<Record<string, string>> = { Add: 'created', Remove: 'removed' };

/** Resource types that hold no data. */
const STATELESS_TYPES = /::(VPC|VolumeAttachment|LifecycleHook|Listener|ListenerRule|WaitCondition)$/;

const holdsData = (type: string): boolean => typeOf(type)?.emulation === 'made' && !STATELESS_TYPES.test(type);

/** The resources of a stack and of its nested stacks whose deletion loses data. */
export const resourcesWithData = async (stack: string, region: RegionClient): Promise<readonly ApiStackResource[]> =>
  (await resourcesOf(stack, region)).filter(
    ({ ResourceType, ResourceStatus }) => holdsData(ResourceType) && ResourceStatus !== 'DELETE_COMPLETE',
  );

export const losesData = (change: ResourceChange): boolean =>
  (change.Action === 'Remove' || isReplaced(change)) &&
  holdsData(change.ResourceType) &&
  !change.PolicyAction?.endsWith('Retain');

/** One warning for each loss of data that a change set can neither predict nor rule out. */
export async function possibleLossesOf(
  changes: readonly ResourceChange[],
  region: RegionClient,
): Promise<readonly string[]> {
  const warnings: string[] = [];
  for (const change of changes) {
    const { Action, LogicalResourceId: name, PhysicalResourceId: id, Replacement, ResourceType: type } = change;
    if (Replacement === 'Conditional' && losesData({ ...change, Replacement: 'True' }))
      warnings.push(
        `! ${name} (${type}) may be replaced and lose its data: it uses a value that is known only during the update`,
      );
    if (Action === 'Modify' && type === NESTED_STACK_TYPE && id && (await resourcesWithData(id, region)).length > 0)
      warnings.push(
        `! The nested stack ${name} holds data, which may be lost: a change set does not show the changes inside it`,
      );
  }
  return warnings;
}

export const isReplaced = ({ Replacement }: ResourceChange): boolean => Replacement === 'True';

/** The changed properties that cannot be updated in place. */
export const replacementCausesOf = ({ Details = [] }: ResourceChange): readonly string[] =>
  Details.flatMap(({ Target }) => (Target.RequiresRecreation === 'Always' ? (Target.Name ?? []) : []));

/** Whether the resource gets only a name and attributes. A function may run, if it backs a custom resource. */
export const isStub = ({ ResourceType }: ResourceChange): boolean =>
  ResourceType !== FUNCTION && typeOf(ResourceType)?.emulation === 'named';
