import {
  type CloudFormationClient,
  CreateChangeSetCommand,
  DeleteChangeSetCommand,
  DescribeChangeSetCommand,
} from '@aws-sdk/client-cloudformation';
import { describe, expect, it } from 'vitest';
import { changeName } from '../../../src/providers/aws/cloudformation/desired-stack.ts';
import type { DescribedStack } from '../../../src/providers/aws/cloudformation/stacks.ts';
import { previewChange } from '../../../src/providers/aws/stacks/preview.ts';
import { createFakeClock } from '../../support/fake-clock.ts';

const { signal } = new AbortController();
const desired = { name: 'skep-one-Base', template: '{}', parameters: { A: '2' }, tags: {} };
const stack: DescribedStack = {
  ...{ name: desired.name, id: 'arn', status: 'UPDATE_COMPLETE', parameters: { A: '1' } },
  ...{ outputs: {}, tags: {}, isProtected: false },
};
const change = (LogicalResourceId: string, Replacement: string) => ({
  ResourceChange: { Action: 'Modify', LogicalResourceId, ResourceType: 'AWS::EC2::VPC', Replacement },
});

/** One answer to each look at the change set; the last one stays. */
async function preview(answers: readonly object[]) {
  const sent: object[] = [];
  const left = [...answers];
  const send = async (command: object) => {
    sent.push(command);
    const isLook = command instanceof DescribeChangeSetCommand;
    return isLook ? (left.length > 1 ? left.shift() : left[0]) : {};
  };
  const clock = createFakeClock();
  const client = { send } as unknown as CloudFormationClient;
  let isOver = false;
  const previewing = previewChange(desired, stack, { client, clock, role: 'role' }, signal).finally(() => {
    isOver = true;
  });
  for (let i = 0; i < 200 && !isOver; i++) await clock.step(500);
  return { said: await previewing, sent };
}
const kinds = (sent: readonly object[]) => [...new Set(sent.map((command) => command.constructor.name))];

describe('the preview of a stack update', () => {
  it('uses a change set with its own name, which is deleted and never executed', async () => {
    const ready = { Status: 'CREATE_COMPLETE', Changes: [change('Nodes', 'False'), change('Vpc', 'True')] };
    const { said, sent } = await preview([{ Status: 'CREATE_IN_PROGRESS' }, ready]);
    expect(said).toEqual({
      ok: true,
      value: [
        'skep-one-Base: Modify Nodes (AWS::EC2::VPC)',
        'skep-one-Base: Modify Vpc (AWS::EC2::VPC)',
        'skep-one-Base: requires skep confirm, because it would replace Vpc (AWS::EC2::VPC): this loses the machines in it',
      ],
    });
    expect(kinds(sent)).toEqual(['CreateChangeSetCommand', 'DescribeChangeSetCommand', 'DeleteChangeSetCommand']);
    const [made, deleted] = [sent[0] as CreateChangeSetCommand, sent.at(-1) as DeleteChangeSetCommand];
    expect(made.input).toMatchObject({ ChangeSetName: `${changeName(desired, stack)}-plan`, ChangeSetType: 'UPDATE' });
    expect(deleted.input.ChangeSetName).toBe(made.input.ChangeSetName);
    expect(made).toBeInstanceOf(CreateChangeSetCommand);
    expect(deleted).toBeInstanceOf(DeleteChangeSetCommand);
  });

  it.each([
    ["The submitted information didn't contain changes.", []],
    ['a parameter is wrong', ['skep-one-Base: a parameter is wrong']],
  ])('deletes the change set if it failed: %s', async (StatusReason, value) => {
    const { said, sent } = await preview([{ Status: 'FAILED', StatusReason }]);
    expect(said).toEqual({ ok: true, value });
    expect(kinds(sent).at(-1)).toBe('DeleteChangeSetCommand');
  });

  it('deletes the change set if its creation times out', async () => {
    const { said, sent } = await preview([{ Status: 'CREATE_IN_PROGRESS' }]);
    expect(said).toMatchObject({ ok: true, value: [expect.stringContaining('within 30 s')] });
    expect(kinds(sent).at(-1)).toBe('DeleteChangeSetCommand');
  });
});
