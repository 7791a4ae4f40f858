import { readFileSync } from 'node:fs';
import { CreateStackCommand, type Parameter } from '@aws-sdk/client-cloudformation';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ClusterName } from '../../src/model/ids.ts';
import type { DesiredStack } from '../../src/providers/aws/cloudformation/desired-stack.ts';
import { type DescribedStack, listStacks } from '../../src/providers/aws/cloudformation/stacks.ts';
import { desiredBase, desiredPools } from '../../src/providers/aws/shipped/desired-stacks.ts';
import { type Aws, type Overrides, providerOn, refOf, see, settle, startAws } from '../support/aws/aws-provider.ts';
import { parseTemplate } from '../support/aws/cloudformation-template.ts';
import { userDataOf } from '../support/aws/ec2.ts';

/** Stacks from the templates of the first release, on moto. */
const { signal } = new AbortController();
const OPTIONS = { owner: 'me', table: 'skep', image: { id: 'ami-12c6146b', fault: null } };
let aws: Aws;

beforeAll(async () => {
  aws = await startAws();
});
afterAll(async () => aws?.end());

const ref = (desired: Overrides = {}) => refOf('old' as ClusterName, { web: 1, ...desired });
const stackOf = async (name: string): Promise<DescribedStack> => {
  const stack = (await listStacks(aws.cloudformation, signal)).get(name);
  if (!stack) throw new Error(`no stack ${name}`);
  return stack;
};

/** As that release made it: what its template takes of today's parameters had the same values then. */
async function make({ name, parameters, tags }: DesiredStack, part: 'base' | 'pool'): Promise<void> {
  const TemplateBody = readFileSync(new URL(`../fixtures/v0.3/${part}.yaml`, import.meta.url), 'utf8');
  const Parameters = Object.keys(parseTemplate(TemplateBody).Parameters).map(
    (ParameterKey): Parameter => ({ ParameterKey, ParameterValue: parameters[ParameterKey] }),
  );
  const Tags = Object.entries(tags).map(([Key, Value]) => ({ Key, Value }));
  const stack = { StackName: name, TemplateBody, Parameters, Tags, Capabilities: ['CAPABILITY_IAM' as const] };
  await aws.cloudformation.send(new CreateStackCommand(stack));
}

describe('a cluster created by the first release', () => {
  it('stays unchanged, and gets engines that can join older managers with its first machine replacement', async () => {
    const base = desiredBase(ref(), OPTIONS);
    await make(base, 'base');
    for (const pool of desiredPools(ref(), (await stackOf(base.name)).outputs ?? {}, OPTIONS)) await make(pool, 'pool');
    const before = await stackOf('skep-old-Pool-web');

    const subject = providerOn(aws);
    await settle(subject, ref());
    expect(await stackOf('skep-old-Pool-web')).toMatchObject({
      outputs: before.outputs,
      parameters: before.parameters,
    });
    const booted = async (count: number, desired: Overrides = {}): Promise<readonly string[]> => {
      await subject.infrastructure.resize(ref(desired), { pool: 'web', count, machines: [] }, signal);
      const { machines } = await see(subject, ref(desired));
      const texts = await Promise.all(machines.map(({ id }) => userDataOf(aws.url, id)));
      return texts.map((text) => Buffer.from(/^own before '(.*)'$/m.exec(text)?.[1] ?? '', 'base64').toString());
    };
    expect(await booted(1)).toEqual(['']);

    const upgrade = { aws: { userData: { after: '#!/bin/sh\n' } } };
    await settle(subject, ref(upgrade));
    expect((await stackOf('skep-old-Pool-web')).outputs?.LaunchTemplateVersion).toBe('2');
    const scripts = await booted(2, upgrade);
    expect([...scripts].sort()).toEqual(['', expect.stringContaining('GRPC_ENFORCE_ALPN_ENABLED=false')]);
  });
});
