import { GetTemplateCommand } from '@aws-sdk/client-cloudformation';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { ClusterName } from '../../../src/model/ids.ts';
import { builtInTemplate } from '../../../src/providers/aws/shipped/desired-stacks.ts';
import { type Aws, type Overrides, providerOn, refOf, see, settle, startAws } from '../../support/aws/aws-provider.ts';
import { startRegion } from '../../support/aws/region.ts';

const PULL = 'arn:aws:iam::aws:policy/AmazonEC2ContainerRegistryReadOnly';
let aws: Aws;
beforeAll(async () => {
  aws = await startAws(startRegion);
});
afterAll(() => aws?.end());

/** Which version a stack was made from. */
async function versionOf(StackName: string): Promise<number | undefined> {
  const { TemplateBody } = await aws.cloudformation.send(new GetTemplateCommand({ StackName }));
  const part = StackName.endsWith('-Base') ? 'base' : 'pool';
  return ([1, 2] as const).find((version) => builtInTemplate(version, part) === TemplateBody);
}

it('an existing cluster is unchanged when its spec selects the latest templates, and new pools use them', async () => {
  const subject = providerOn(aws);
  const ref = (overrides: Overrides) => refOf('one' as ClusterName, overrides);
  await settle(subject, ref({ web: null }));
  expect((await see(subject, ref({ web: null, aws: { templateVersion: 2 } }))).shared.differences).toEqual([]);
  await settle(subject, ref({ web: 1, aws: { templateVersion: 2 } }));
  const stacks = ['Base', 'Pool-managers', 'Pool-web'].map((each) => versionOf(`skep-one-${each}`));
  expect(await Promise.all(stacks)).toEqual([1, 1, 2]);
  const { shared } = await see(subject, ref({ web: 1, aws: { templateVersion: 2, nodePolicies: [PULL] } }));
  expect(shared.stuck?.why).toContain('does not attach nodePolicies');
});

it('a new cluster with the latest templates attaches and detaches additional node policies', async () => {
  const subject = providerOn(aws);
  const ref = (nodePolicies: readonly string[]) =>
    refOf('two' as ClusterName, { web: 1, aws: { templateVersion: 2, nodePolicies } });
  for (const wanted of [[PULL], []]) {
    await settle(subject, ref(wanted));
    expect((await see(subject, ref(wanted))).shared).toMatchObject({ state: 'ready', differences: [] });
  }
  expect(await versionOf('skep-two-Base')).toBe(2);
});
