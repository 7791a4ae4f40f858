import { describe, expect, it } from 'vitest';
import type { Launcher } from '../../../src/install/aws/launcher.ts';
import { ensureStack } from '../../../src/install/aws/stacks.ts';
import type { AwsStack } from '../../../src/providers/aws-account.ts';

const aStack = (id: string, status: string): AwsStack => ({
  ...{ name: 'skep-account', id, status, isProtected: true },
  ...{ parameters: {}, tags: {}, outputs: status === 'CREATE_COMPLETE' ? { Version: '3' } : null },
});
const [FAILED, CREATING, CREATED] = [
  aStack('failed', 'ROLLBACK_COMPLETE'),
  aStack('other', 'CREATE_IN_PROGRESS'),
  aStack('other', 'CREATE_COMPLETE'),
];

/** @param reads the successive responses of CloudFormation. The last one is repeated */
async function ensure(...reads: (AwsStack | null)[]) {
  const deleted: string[] = [];
  const account = {
    stack: async () => (reads.length > 1 ? reads.shift() : reads[0]),
    deleteStack: async ({ id }: AwsStack) => void deleted.push(id),
    createStack: async () => {},
    failureOf: async () => 'Table: denied',
  };
  const launcher = { account, clock: { sleep: async () => {} }, report: () => {} } as unknown as Launcher;
  const stack = await ensureStack('skep-account', { template: '', parameters: async () => ({}), tags: {} }, launcher);
  return [stack.id, deleted];
}

describe('ensureStack, while another command creates the same stack,', () => {
  it.each([
    ['before its second read', [null, CREATING, CREATED], []],
    ['after it has found none', [null, null, CREATED], []],
    ['after it has found a failed one', [FAILED, FAILED, CREATED], ['failed']],
    ['during its deletion of a failed one', [FAILED, FAILED, FAILED, CREATING, CREATED], ['failed']],
  ])('uses the stack that appears %s, and never deletes it', async (_, reads, deleted) =>
    expect(await ensure(...reads)).toEqual(['other', deleted]),
  );
});

it('ensureStack reports a failed stack that cannot be deleted', () =>
  expect(ensure(FAILED, FAILED, aStack('failed', 'DELETE_FAILED'))).rejects.toThrow('could not be deleted: Table'));
