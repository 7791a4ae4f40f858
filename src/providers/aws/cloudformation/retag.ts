import { AWS_CLI } from '../../../model/commands.ts';
import type { DescribedStack } from './stacks.ts';

/** The command that replaces a stack's tags, and changes nothing else. An update resets the parameters that it omits. */
export function retagCommand({ name, parameters }: DescribedStack, tags: DescribedStack['tags']): string {
  const previous = Object.keys(parameters).map((key) => `ParameterKey=${key},UsePreviousValue=true`);
  return AWS_CLI.call('cloudformation', 'update-stack', {
    'stack-name': name,
    'use-previous-template': [],
    capabilities: 'CAPABILITY_NAMED_IAM',
    tags: writableTags(tags).map(([Key, Value]) => ({ Key, Value })),
    ...(previous.length > 0 && { parameters: previous }),
  });
}

export const writableTags = (tags: DescribedStack['tags']) =>
  Object.entries(tags).filter(([key]) => !key.startsWith('aws:'));
