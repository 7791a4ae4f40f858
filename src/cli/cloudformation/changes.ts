import { typeOf } from '../../local-aws/template/types.ts';
import type { ResourceChange } from './region.ts';

/** Describes one resource change of a change set. */
export function changeLine(change: ResourceChange): string {
  const { Action, LogicalResourceId, PolicyAction, ResourceType } = change;
  const name = `${LogicalResourceId} (${ResourceType})`;
  if (PolicyAction === 'Retain') return `  ${name} stays, but no longer belongs to the stack`;
  const what = isReplaced(change) ? 'replaced' : (WORDS[Action] ?? 'changed');
  const loss = losesAnything(change) ? ': what is in it is lost' : '';
  return `  ${loss && '! '}${name} is ${what}${loss}`;
}

const WORDS: Readonly<Record<string, string>> = { Add: 'made', Remove: 'removed' };

/** Resource types that hold no data. */
const HOLDS_NOTHING = /::(VPC|VolumeAttachment|LifecycleHook|Listener|ListenerRule|WaitCondition)$/;

export const holdsAnything = (type: string): boolean => typeOf(type)?.means === 'made' && !HOLDS_NOTHING.test(type);

export const losesAnything = (change: ResourceChange): boolean =>
  (change.Action === 'Remove' || isReplaced(change)) &&
  holdsAnything(change.ResourceType) &&
  !change.PolicyAction?.endsWith('Retain');

const isReplaced = ({ Replacement }: ResourceChange): boolean => Replacement === 'True';
