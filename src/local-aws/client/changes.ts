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
  return `  ${loss && '! '}${name} is ${verb}${loss}`;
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

const isReplaced = ({ Replacement }: ResourceChange): boolean => Replacement === 'True';
