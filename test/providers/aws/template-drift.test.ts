import { expect, it } from 'vitest';
import type { ComparedCluster, DriftClients } from '../../../src/providers/aws/drift/comparison.ts';
import { templateComparisons } from '../../../src/providers/aws/drift/templates.ts';

const tags = { 'skep:template': 'abc' };
const stack = {
  name: 'skep-one-Base',
  id: 'arn',
  status: 'CREATE_COMPLETE',
  parameters: { Password: 'hunter2' },
  outputs: null,
  tags,
};

async function driftOf(template: string, TemplateBody: string, declaredTags = tags) {
  const cluster = { plans: [{ stack, desired: { template, tags: declaredTags } }] } as unknown as ComparedCluster;
  const clients = { cloudformation: { send: async () => ({ TemplateBody }) } } as unknown as DriftClients;
  const [comparison] = templateComparisons(cluster);
  return comparison?.isStable ? comparison.compare(clients, new AbortController().signal) : null;
}

it('a custom template is unchanged although CloudFormation returns question marks for some characters', async () =>
  expect(await driftOf('Description: Café 🐝\n', 'Description: Caf? ??')).toEqual([]));

it("an edited custom template is reported, without a parameter's value", async () => {
  const drift = await driftOf('Description: a', 'Description: b');
  expect(drift).toHaveLength(1);
  expect(JSON.stringify(drift)).not.toContain('hunter2');
});

it('a custom template is not compared if the spec has only its URL, or a newer version', async () => {
  expect(await driftOf('', 'Description: a')).toBeNull();
  expect(await driftOf('Description: b', 'Description: a', { 'skep:template': 'new' })).toBeNull();
});
