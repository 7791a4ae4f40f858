import type {
  ChangeSource,
  CloudFormationClient,
  DescribeChangeSetCommandOutput,
  PolicyAction,
  ResourceChange,
} from '@aws-sdk/client-cloudformation';
import { describe, expect, it } from 'vitest';
import {
  destructiveEffectsOf,
  findHeld,
  heldChangeOf,
  replaces,
} from '../../../src/providers/aws/cloudformation/held.ts';
import type { DescribedStack } from '../../../src/providers/aws/cloudformation/stacks.ts';

const { signal } = new AbortController();
const overrides = { name: 'skep-one-Base', template: '{}', parameters: { A: '2' }, tags: {} };
const own = { ...overrides, customTemplate: { url: null, stored: null } };
const stack = { name: overrides.name, parameters: { A: '1' }, tags: {} } as unknown as DescribedStack;

const change = (ResourceType: string, over: Partial<ResourceChange> = {}): ResourceChange => ({
  ...{ LogicalResourceId: 'It', ResourceType, Action: 'Modify', Replacement: 'True' },
  ...over,
});
const set = (...changes: ResourceChange[]) =>
  ({
    ...{ ChangeSetId: 'arn:1', Status: 'CREATE_COMPLETE', ExecutionStatus: 'AVAILABLE' },
    Changes: changes.map((ResourceChange) => ({ ResourceChange })),
  }) as DescribeChangeSetCommandOutput;
const target = (
  Name: string,
  RequiresRecreation: 'Always' | 'Conditionally' | 'Never',
  ChangeSource: ChangeSource = 'ParameterReference',
) => ({ Target: { Attribute: 'Properties' as const, Name, RequiresRecreation }, ChangeSource });

describe('the loss that a change causes', () => {
  it('names the resource, the property and what is lost', () => {
    const Details = [target('CidrBlock', 'Always'), target('EnableDnsSupport', 'Never'), target('CidrBlock', 'Always')];
    expect(destructiveEffectsOf(set(change('AWS::EC2::VPC', { Details })), overrides)).toEqual([
      'replace It (AWS::EC2::VPC), due to a change in CidrBlock: this loses the machines in it',
    ]);
  });

  it.each([
    ['AWS::AutoScaling::AutoScalingGroup', 'its machines, which are not drained'],
    ['AWS::EFS::FileSystem', 'the data in it'],
    ['AWS::SQS::Queue', 'the messages in it'],
    ['AWS::ElasticLoadBalancing::LoadBalancer', 'its address'],
    ['Custom::Something', 'its contents'],
  ])('for %s is %s', (type, lost) => {
    expect(destructiveEffectsOf(set(change(type)), overrides)).toEqual([`replace It (${type}): this loses ${lost}`]);
  });

  it('is nothing if the template retains the old resource', () => {
    const PolicyAction: PolicyAction = 'ReplaceAndRetain';
    expect(destructiveEffectsOf(set(change('AWS::SQS::Queue', { PolicyAction })), overrides)).toEqual([
      'replace It (AWS::SQS::Queue): this loses nothing (the old resource is retained but no longer used)',
    ]);
  });

  it('is nothing if a resource is updated in place, added, or conditionally replaced because of a reference', () => {
    const changes = [
      change('AWS::EC2::VPC', { Replacement: 'False' }),
      change('AWS::EC2::VPC', { Replacement: 'Conditional', Details: [target('A', 'Always', 'ResourceReference')] }),
      change('AWS::EC2::VPC', { Action: 'Add', Replacement: undefined }),
    ];
    expect(destructiveEffectsOf(set(...changes), own)).toEqual([]);
    expect(heldChangeOf(set(...changes), overrides, stack)).toBeNull();
  });

  it('includes a conditional replacement due to a direct property change, in a custom template', () => {
    const maybe = (...Details: ReturnType<typeof target>[]) =>
      set(change('AWS::RDS::DBInstance', { Replacement: 'Conditional', Details }));
    const direct = [target('Engine', 'Conditionally'), target('Port', 'Always', 'DirectModification')];
    expect(destructiveEffectsOf(maybe(...direct, target('Tags', 'Never')), own)).toEqual([
      'possibly replace It (AWS::RDS::DBInstance), due to a change in Engine, Port: this loses the data in it',
    ]);
    const referring = [
      target('DBSubnetGroupName', 'Always', 'ResourceReference'),
      target('KmsKeyId', 'Always', 'ResourceAttribute'),
    ];
    expect(destructiveEffectsOf(maybe(...referring, target('Tags', 'Never')), own)).toEqual([]);
    // A pool that gets other zones.
    const subnets = target('VPCZoneIdentifier', 'Conditionally');
    const Details = [subnets];
    const group = set(change('AWS::AutoScaling::AutoScalingGroup', { Replacement: 'Conditional', Details }));
    expect(destructiveEffectsOf(group, overrides)).toEqual([]);
    expect([replaces(maybe(...direct), own), replaces(maybe(...referring), own), replaces(group, overrides)]).toEqual([
      ...[true, false, false],
    ]);
  });

  it.each<[string, Partial<ResourceChange>]>([
    ['AWS::CloudFormation::Stack', { Replacement: 'False' }],
    ['AWS::CloudFormation::Stack', { Action: 'Remove', Replacement: undefined }],
    ['AWS::KMS::Key', { Action: 'Remove', Replacement: undefined }],
    ['AWS::RDS::DBInstance', { Replacement: 'Conditional' }],
  ])('is presumed if the change set does not rule it out: %s %j', (type, over) => {
    expect(heldChangeOf(set(change(type, over)), own, stack)).not.toBeNull();
  });

  it('includes stateful resources that are removed from a custom template, but not from a shipped template', () => {
    const gone = change('AWS::EFS::FileSystem', { Action: 'Remove', Replacement: undefined });
    const role = change('AWS::IAM::Role', { Action: 'Remove', Replacement: undefined });
    expect(destructiveEffectsOf(set(gone, role), own)).toEqual([
      'remove It (AWS::EFS::FileSystem): this loses the data in it',
    ]);
    expect(destructiveEffectsOf(set(gone, role), overrides)).toEqual([]);
  });
});

describe('the digest of a change', () => {
  const [one, two] = [change('AWS::EC2::VPC'), change('AWS::SQS::Queue', { LogicalResourceId: 'Queue' })];
  const digest = (from: DescribeChangeSetCommandOutput) => heldChangeOf(from, overrides, stack)?.digest;

  it('does not depend on the order of the changes', () => {
    const Details = [target('A', 'Always'), target('B', 'Never')];
    const told = { ...one, Details, Scope: ['Properties', 'Tags'] } satisfies ResourceChange;
    const again = { ...one, Details: [...Details].reverse(), Scope: ['Tags', 'Properties'] } satisfies ResourceChange;
    expect(digest(set(told, two))).toBe(digest(set(two, again)));
  });

  it('differs for another change set, and for different content', () => {
    const digests = [
      set(one),
      { ...set(one), ChangeSetId: 'arn:2' },
      set(one, two),
      set({ ...one, PhysicalResourceId: 'vpc-2' }),
      set({ ...one, Details: [target('CidrBlock', 'Always')] }),
    ].map(digest);
    expect(new Set(digests).size).toBe(digests.length);
  });
});

describe('a pending held change', () => {
  const find = (described: object | Error, over: Partial<Parameters<typeof findHeld>[1]> = {}) => {
    const send = async () => {
      if (described instanceof Error) throw described;
      return described;
    };
    const changes = ['skep-one-Base: parameter A is 1, declared 2'];
    const differing = { desired: overrides, stack, action: 'change', changes };
    const client = { send } as unknown as CloudFormationClient;
    return findHeld(client, { ...differing, stack: { ...stack, name: 'skep-one-Base' }, ...over } as never, signal);
  };
  const vpc = set(change('AWS::EC2::VPC'));

  it('is read from CloudFormation, and reports the drift that it would correct', async () => {
    expect(await find(vpc)).toMatchObject({ differences: ['skep-one-Base: parameter A is 1, declared 2'] });
  });

  it('is absent while the change set is being created, is executing, has failed or does not exist', async () => {
    const gone = Object.assign(new Error('x'), { name: 'ChangeSetNotFoundException' });
    for (const other of [
      gone,
      { ...vpc, Status: 'CREATE_IN_PROGRESS' },
      { ...vpc, ExecutionStatus: 'EXECUTE_IN_PROGRESS' },
      { ...vpc, ExecutionStatus: 'OBSOLETE' },
    ])
      expect(await find(other)).toBeNull();
    await expect(find(Object.assign(new Error('Rate exceeded'), { name: 'Throttling' }))).rejects.toThrow('Rate');
  });

  it('is not queried if nothing differs, or while a CloudFormation operation is in progress', async () => {
    const never = new Error('asked');
    expect(await find(never, { changes: [] })).toBeNull();
    expect(await find(never, { action: 'wait' })).toBeNull();
  });
});
