import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  CancelUpdateStackCommand,
  CloudFormationClient,
  ContinueUpdateRollbackCommand,
  CreateChangeSetCommand,
  CreateStackCommand,
  DeleteChangeSetCommand,
  DeleteStackCommand,
  DescribeChangeSetCommand,
  DescribeStackEventsCommand,
  DescribeStackResourcesCommand,
  DescribeStacksCommand,
  ExecuteChangeSetCommand,
  GetTemplateCommand,
  GetTemplateSummaryCommand,
  ListExportsCommand,
  ListImportsCommand,
  ListStacksCommand,
  RollbackStackCommand,
  SignalResourceCommand,
  type Stack,
  UpdateStackCommand,
  UpdateTerminationProtectionCommand,
  ValidateTemplateCommand,
} from '@aws-sdk/client-cloudformation';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { type Clock, systemClock } from '../../src/base/clock.ts';
import { systemRandom } from '../../src/base/random.ts';
import { fail, ok } from '../../src/base/result.ts';
import { createRegionApp } from '../../src/local-aws/app.ts';
import { openRecords } from '../../src/local-aws/services/cloudformation/records.ts';
import { openStacks } from '../../src/local-aws/services/cloudformation/stacks.ts';
import { openStore, type Store } from '../../src/local-aws/store.ts';
import type { ResourceHandler } from '../../src/local-aws/template/handler.ts';
import type { StackResource } from '../../src/local-aws/template/stack.ts';
import { serve } from '../support/engine/serve.ts';

const SWARM = `
Description: a swarm
Parameters:
  Type: {Type: String, Default: t3.small}
  Secret: {Type: String, Default: abc, NoEcho: true}
Resources:
  Vpc: {Type: AWS::EC2::VPC, Properties: {CidrBlock: 10.0.0.0/16}}
  Manager: {Type: AWS::EC2::Instance, Properties: {InstanceType: !Ref Type, SubnetId: !Ref Vpc}}
Outputs:
  Vpc: {Value: !Ref Vpc, Description: its network, Export: {Name: !Sub "\${AWS::StackName}-vpc"}}`;

/** As AWS's own clients speak to it, with machines that are only names. */
describe('stacks', () => {
  let directory: string;
  let store: Store;
  let close: () => Promise<void>;
  let client: CloudFormationClient;
  /** What is there, by key. */
  const there = new Map<string, string>();
  /** Logical names of what cannot be made, and of what takes until it is broken off. */
  let refused: readonly string[];
  let endless: readonly string[];
  /** Logical names of what can be removed only at the second try. */
  const busy = new Set<string>();
  /** What is made although nobody wants it any more. */
  let stubborn: readonly string[];

  const reported: unknown[] = [];
  const report = (error: unknown): void => void reported.push(error);
  const signals: (readonly [string, string, boolean])[] = [];

  const put: ResourceHandler['create'] = async ({ key, name, definition }, signal) => {
    if (endless.includes(name)) await new Promise((_, reject) => signal.addEventListener('abort', reject));
    if (stubborn.includes(name)) await systemClock.sleep(100);
    const what = `${name} ${definition.properties.InstanceType ?? ''}`.trim();
    if (refused.includes(`bug in ${name}`)) throw new TypeError('no such thing');
    if (refused.includes(name) || refused.includes(what)) return fail('no room');
    there.set(key, what);
    return ok({ attributes: { PrivateIp: '10.0.0.7' } });
  };
  const remove: ResourceHandler['delete'] = async ({ key, name }) => {
    if (refused.includes(`remove ${name}`) || busy.delete(name)) return fail('it is in use');
    there.delete(key);
    return ok({});
  };
  const isGone = async ({ key }: StackResource) => !there.has(key);
  const machine: ResourceHandler = { create: put, update: put, delete: remove, isGone };
  let skippedMs = 0;
  /** Minutes pass in no time. */
  const clock: Clock = {
    ...systemClock,
    now: () => systemClock.now() + skippedMs,
    sleep: (ms, signal) => systemClock.sleep(ms < 30_000 ? ms : 50, signal),
  };

  async function open(): Promise<void> {
    const opened = openStore(join(directory, 'region.db'));
    if (!opened) throw new Error('somebody has it');
    store = opened;
    const stacks = openStacks({
      ...{ store, clock, random: systemRandom, recordsOf: openRecords(store, clock) },
      handlers: { 'AWS::EC2::VPC': machine, 'AWS::EC2::Instance': machine },
      missing: () => [],
      report,
      signal: (_, resource, id, isGood) => void signals.push([resource, id, isGood]),
    });
    const service = stacks.serviceWith(async (url) => FILES[url.split('/').at(-1) ?? ''] ?? null);
    const app = createRegionApp({ cloudformation: { protocol: 'query', service } }, systemRandom, report);
    const served = await serve(app);
    client = new CloudFormationClient({
      ...{ endpoint: served.endpoint, region: 'eu-west-3', maxAttempts: 1 },
      credentials: { accessKeyId: 'ann', secretAccessKey: 'any' },
    });
    close = async () => {
      client.destroy();
      await Promise.all([served.close(), stacks.close()]);
      store.close();
    };
  }

  beforeEach(async () => {
    directory = mkdtempSync(join(tmpdir(), 'skep-stacks-'));
    there.clear();
    [refused, endless, stubborn] = [[], [], []];
    await open();
  });
  afterEach(async () => {
    await close();
    expect(reported.splice(0).filter((error) => !(error instanceof TypeError))).toEqual([]);
    rmSync(directory, { recursive: true });
  });

  const shop = { StackName: 'shop' };
  const create = (TemplateBody: string, more: object = {}) =>
    client.send(new CreateStackCommand({ ...shop, TemplateBody, ...more }));
  const update = (TemplateBody: string, more: object = {}) =>
    client.send(new UpdateStackCommand({ ...shop, TemplateBody, ...more }));
  const look = async (StackName = 'shop'): Promise<Stack | undefined> =>
    (await client.send(new DescribeStacksCommand({ StackName }))).Stacks?.[0];
  const reach = (status: string, name?: string) =>
    expect.poll(async () => (await look(name))?.StackStatus, { interval: 5 }).toBe(status);
  const isThere = () => [...there.values()].sort();
  const events = async (StackName = 'shop') =>
    ((await client.send(new DescribeStackEventsCommand({ StackName }))).StackEvents ?? []).reverse();

  it('are created, updated and deleted', async () => {
    const { StackId = '' } = await create(SWARM, { Tags: [{ Key: 'env', Value: 'test' }] });
    expect(StackId).toMatch(/^arn:aws:cloudformation:eu-west-3:\d{12}:stack\/shop\/[\w-]{36}$/);
    await reach('CREATE_COMPLETE');
    const stack = await look();
    expect(stack).toMatchObject({
      ...{ StackId, Description: 'a swarm', Tags: [{ Key: 'env', Value: 'test' }], EnableTerminationProtection: false },
      Outputs: [{ OutputKey: 'Vpc', Description: 'its network', ExportName: 'shop-vpc' }],
    });
    expect(stack?.Parameters).toContainEqual({ ParameterKey: 'Secret', ParameterValue: '****' });
    expect(stack?.Parameters).toContainEqual({ ParameterKey: 'Type', ParameterValue: 't3.small' });
    expect(isThere()).toEqual(['Manager t3.small', 'Vpc']);
    expect((await client.send(new GetTemplateCommand(shop))).TemplateBody).toBe(SWARM);

    const Parameters = [{ ParameterKey: 'Type', ParameterValue: 't3.large' }];
    const previous = { ...shop, UsePreviousTemplate: true };
    await client.send(new UpdateStackCommand({ ...previous, Parameters }));
    await reach('UPDATE_COMPLETE');
    expect(isThere()).toEqual(['Manager t3.large', 'Vpc']);
    const same = { ...previous, Parameters: [{ ParameterKey: 'Type', UsePreviousValue: true }] };
    await expect(client.send(new UpdateStackCommand(same))).rejects.toThrow('No updates are to be performed.');
    const unknown = { ...previous, Parameters: [{ ParameterKey: 'Size', UsePreviousValue: true }] };
    await expect(client.send(new UpdateStackCommand(unknown))).rejects.toThrow('Parameter Size has no previous value');
    const kept = client.send(new DeleteStackCommand({ ...shop, RetainResources: ['Vpc'] }));
    await expect(kept).rejects.toThrow('only after DELETE_FAILED');

    await client.send(new DeleteStackCommand(shop));
    await reach('DELETE_COMPLETE', StackId);
    expect(isThere()).toEqual([]);
    await expect(look()).rejects.toThrow('Stack with id shop does not exist');
    expect((await client.send(new DescribeStacksCommand({}))).Stacks).toEqual([]);
    expect((await client.send(new ListStacksCommand({}))).StackSummaries).toMatchObject([{ StackId }]);
    expect((await events(StackId)).map((event) => `${event.LogicalResourceId} ${event.ResourceStatus}`)).toEqual([
      ...['shop CREATE_IN_PROGRESS', 'Vpc CREATE_IN_PROGRESS', 'Vpc CREATE_COMPLETE'],
      ...['Manager CREATE_IN_PROGRESS', 'Manager CREATE_COMPLETE', 'shop CREATE_COMPLETE'],
      ...['shop UPDATE_IN_PROGRESS', 'Manager UPDATE_IN_PROGRESS', 'Manager UPDATE_COMPLETE', 'shop UPDATE_COMPLETE'],
      ...['shop DELETE_IN_PROGRESS', 'Manager DELETE_IN_PROGRESS', 'Manager DELETE_COMPLETE'],
      ...['Vpc DELETE_IN_PROGRESS', 'Vpc DELETE_COMPLETE', 'shop DELETE_COMPLETE'],
    ]);
  });

  it('are rejected with all validation errors before anything is created', async () => {
    const wrong = SWARM.replace(
      'Vpc: {',
      'Db: {Type: AWS::RDS::DBInstance}\n  Table: {Type: AWS::DynamoDB::Table}\n  Vpc: {',
    );
    await expect(create(wrong, { Parameters: [{ ParameterKey: 'Size', ParameterValue: '3' }] })).rejects.toMatchObject({
      name: 'ValidationError',
      message: [
        'unknown parameter Size (allowed: Type, Secret)',
        'AWS::RDS::DBInstance is not supported here (Db)',
        'AWS::DynamoDB::Table is not supported here (Table)',
      ].join('\n'),
    });
    await expect(create(SWARM, { StackPolicyBody: '{}' })).rejects.toThrow('Stack policies are not supported here');
    await expect(look()).rejects.toThrow('does not exist');
    const mighty = SWARM.replace(
      'Vpc: {',
      'Role: {Type: AWS::IAM::Role, Properties: {AssumeRolePolicyDocument: {}}}\n  Vpc: {',
    );
    await expect(create(mighty)).rejects.toMatchObject({ name: 'InsufficientCapabilitiesException' });
    const named = mighty.replace('Document: {}', 'Document: {}, RoleName: king');
    await expect(create(named, { Capabilities: ['CAPABILITY_IAM'] })).rejects.toThrow('[CAPABILITY_NAMED_IAM]');
    await create(mighty, { Capabilities: ['CAPABILITY_IAM'] });
    await reach('CREATE_COMPLETE');
    await expect(create(SWARM)).rejects.toMatchObject({ name: 'AlreadyExistsException' });
    expect((await events())[0]?.ResourceStatusReason).toBe(
      'User Initiated. These resource types are only stubs here: AWS::IAM::Role',
    );
  });

  it('are rolled back on failure, or kept for debugging until they are rolled back manually', async () => {
    refused = ['Manager'];
    await create(SWARM);
    await reach('ROLLBACK_COMPLETE');
    expect((await look())?.StackStatusReason).toBe('Manager: no room');
    expect(isThere()).toEqual([]);
    await expect(update(SWARM)).rejects.toThrow('is in ROLLBACK_COMPLETE state and can not be updated.');
    await client.send(new DeleteStackCommand(shop));
    await create(SWARM, { DisableRollback: true });
    await reach('CREATE_FAILED');
    expect(isThere()).toEqual(['Vpc']);
    expect((await client.send(new DescribeStackResourcesCommand(shop))).StackResources).toMatchObject([
      { LogicalResourceId: 'Vpc', ResourceStatus: 'CREATE_COMPLETE' },
      { LogicalResourceId: 'Manager', ResourceStatus: 'CREATE_FAILED', ResourceStatusReason: 'no room' },
    ]);
    await update(SWARM);
    await reach('UPDATE_FAILED');
    expect(isThere()).toEqual(['Vpc']);
    await client.send(new RollbackStackCommand(shop));
    await reach('ROLLBACK_COMPLETE');
    expect(isThere()).toEqual([]);
    await client.send(new DeleteStackCommand(shop));
    refused = ['bug in Manager'];
    const { StackId } = await create(SWARM, { OnFailure: 'DELETE' });
    await reach('DELETE_COMPLETE', StackId);
    expect((await events(StackId)).map((event) => event.ResourceStatusReason)).toContain('no such thing');
  });

  it('wait for a manual fix if their rollback or deletion fails', async () => {
    await create(SWARM);
    await reach('CREATE_COMPLETE');
    refused = ['Manager'];
    await update(SWARM.replace('t3.small', 't3.large'));
    await reach('UPDATE_ROLLBACK_FAILED');
    refused = [];
    await client.send(new ContinueUpdateRollbackCommand(shop));
    await reach('UPDATE_ROLLBACK_COMPLETE');
    expect(isThere()).toEqual(['Manager t3.small', 'Vpc']);
    refused = ['remove Vpc'];
    const { StackId } = (await look()) ?? {};
    await client.send(new DeleteStackCommand(shop));
    await reach('DELETE_FAILED');
    expect((await look())?.StackStatusReason).toBe('these could not be removed: Vpc');
    await client.send(new DeleteStackCommand({ ...shop, RetainResources: ['Vpc'] }));
    await reach('DELETE_COMPLETE', StackId);
    expect(isThere()).toEqual(['Vpc']);
  });

  it('whose deletion failed are not forgotten with the deleted ones', async () => {
    await create(SWARM);
    await reach('CREATE_COMPLETE');
    refused = ['remove Vpc'];
    await client.send(new DeleteStackCommand(shop));
    await reach('DELETE_FAILED');
    skippedMs = 2 * 86_400_000;
    onTestFinished(() => {
      skippedMs = 0;
    });
    const TemplateBody = 'Resources: {Net: {Type: AWS::EC2::VPC, Properties: {CidrBlock: 10.1.0.0/16}}}';
    const { StackId } = await client.send(new CreateStackCommand({ StackName: 'other', TemplateBody }));
    await reach('CREATE_COMPLETE', StackId);
    await client.send(new DeleteStackCommand({ StackName: 'other' }));
    await reach('DELETE_COMPLETE', StackId);
    expect((await look())?.StackStatus).toBe('DELETE_FAILED');
  });

  it('leave no resource behind that was briefly busy', async () => {
    await create(SWARM);
    await reach('CREATE_COMPLETE');
    busy.add('Manager');
    const { StackId } = (await look()) ?? {};
    await client.send(new DeleteStackCommand(shop));
    await reach('DELETE_COMPLETE', StackId);
    expect(isThere()).toEqual([]);
  });

  it('time out during creation', async () => {
    endless = ['Manager'];
    await create(SWARM, { TimeoutInMinutes: 1 });
    await reach('ROLLBACK_COMPLETE');
    expect((await look())?.StackStatusReason).toBe('it was not created within 1 min');
  });

  it('allow one update at a time, which can be canceled', async () => {
    await create(SWARM);
    await reach('CREATE_COMPLETE');
    const early = await Promise.allSettled([
      client.send(new CancelUpdateStackCommand(shop)),
      client.send(new ContinueUpdateRollbackCommand(shop)),
      client.send(new RollbackStackCommand(shop)),
    ]);
    expect(early.map(({ status }) => status)).toEqual(['rejected', 'rejected', 'rejected']);
    endless = ['Manager'];
    const larger = SWARM.replace('t3.small', 't3.large');
    const { StackId } = await update(larger, { ClientRequestToken: 'one' });
    expect(await update(larger, { ClientRequestToken: 'one' })).toMatchObject({ StackId });
    await client.send(
      new SignalResourceCommand({ ...shop, LogicalResourceId: 'Manager', UniqueId: 'i-1', Status: 'FAILURE' }),
    );
    expect(signals).toEqual([['Manager', 'i-1', false]]);
    await expect(update(SWARM)).rejects.toThrow(
      `Stack:${StackId} is in UPDATE_IN_PROGRESS state and can not be updated.`,
    );
    endless = [];
    await client.send(new CancelUpdateStackCommand(shop));
    await reach('UPDATE_ROLLBACK_COMPLETE');
    expect((await look())?.Parameters).toContainEqual({ ParameterKey: 'Type', ParameterValue: 't3.small' });
    await expect(update(larger, { ClientRequestToken: 'one' })).rejects.toMatchObject({
      name: 'TokenAlreadyExistsException',
    });
  });

  it('can be deleted during creation, and resume after a restart', async () => {
    endless = ['Manager'];
    const { StackId } = await create(SWARM);
    await expect.poll(isThere).toEqual(['Vpc']);
    await close();
    await open();
    expect((await look())?.StackStatus).toBe('CREATE_IN_PROGRESS');
    await client.send(new DeleteStackCommand(shop));
    await reach('DELETE_COMPLETE', StackId);
    expect(isThere()).toEqual([]);
    // What is broken off has not failed.
    expect((await events(StackId)).map((event) => event.ResourceStatus)).not.toContain('CREATE_FAILED');
    await create(SWARM);
    await expect.poll(isThere).toEqual(['Vpc']);
    await close();
    endless = [];
    await open();
    await reach('CREATE_COMPLETE');
  });

  it('leave no resource behind that was still being created when they were deleted', async () => {
    [stubborn, endless] = [['Manager'], ['Other']];
    const { StackId } = await create(SWARM.replace('Outputs:', '  Other: {Type: AWS::EC2::Instance}\nOutputs:'));
    await expect.poll(isThere).toEqual(['Vpc']);
    await client.send(new DeleteStackCommand(shop));
    await reach('DELETE_COMPLETE', StackId);
    await systemClock.sleep(100);
    expect(isThere()).toEqual([]);
  });

  it('are protected from deletion by termination protection and by imports of their exports', async () => {
    await create(SWARM, { EnableTerminationProtection: true });
    await reach('CREATE_COMPLETE');
    const remove = () => client.send(new DeleteStackCommand(shop));
    await expect(remove()).rejects.toThrow('Stack [shop] cannot be deleted while TerminationProtection is enabled');
    await client.send(new UpdateTerminationProtectionCommand({ ...shop, EnableTerminationProtection: false }));

    const user =
      'Resources: {Subnet: {Type: AWS::EC2::Subnet, Properties: {CidrBlock: 10.0.0.0/24, VpcId: !ImportValue shop-vpc}}}';
    const app = { StackName: 'app' };
    await client.send(new CreateStackCommand({ ...app, TemplateBody: user }));
    await reach('CREATE_COMPLETE', 'app');
    expect((await client.send(new ListExportsCommand({}))).Exports).toMatchObject([{ Name: 'shop-vpc' }]);
    expect((await client.send(new ListImportsCommand({ ExportName: 'shop-vpc' }))).Imports).toEqual(['app']);
    await expect(remove()).rejects.toThrow('Export shop-vpc cannot be deleted as it is in use by app');
    const other = SWARM.replace('10.0', '10.1');
    await expect(update(other)).rejects.toThrow('Export shop-vpc cannot be updated as it is in use by app');
    const twin = client.send(
      new CreateStackCommand({ StackName: 'twin', TemplateBody: SWARM.replace(/\$.*-vpc/, 'shop-vpc') }),
    );
    await expect(twin).rejects.toThrow('Export with name shop-vpc is already exported by stack shop');
    await client.send(new DeleteStackCommand(app));
    await expect.poll(remove).toMatchObject({ $metadata: { httpStatusCode: 200 } });
  });

  it('are updated by a change set, which is valid only for the stack that it was created for', async () => {
    const set = { ...shop, ChangeSetName: 'first' };
    const { Id, StackId } = await client.send(
      new CreateChangeSetCommand({ ...set, TemplateBody: SWARM, ChangeSetType: 'CREATE' }),
    );
    expect((await look())?.StackStatus).toBe('REVIEW_IN_PROGRESS');
    expect(await client.send(new DescribeChangeSetCommand({ ChangeSetName: Id }))).toMatchObject({
      ...{ StackId, Status: 'CREATE_COMPLETE', ExecutionStatus: 'AVAILABLE' },
      Changes: [
        { Type: 'Resource', ResourceChange: { Action: 'Add', LogicalResourceId: 'Vpc' } },
        { Type: 'Resource', ResourceChange: { Action: 'Add', LogicalResourceId: 'Manager' } },
      ],
    });
    await client.send(new ExecuteChangeSetCommand({ ...set, ClientRequestToken: 'one' }));
    await client.send(new ExecuteChangeSetCommand({ ...set, ClientRequestToken: 'one' }));
    await reach('CREATE_COMPLETE');

    const change = (ChangeSetName: string, TemplateBody: string) =>
      client.send(new CreateChangeSetCommand({ ...shop, ChangeSetName, TemplateBody }));
    await change('none', SWARM);
    expect(await client.send(new DescribeChangeSetCommand({ ...shop, ChangeSetName: 'none' }))).toMatchObject({
      ...{ Status: 'FAILED', ExecutionStatus: 'UNAVAILABLE' },
      StatusReason: expect.stringContaining("didn't contain changes"),
    });
    await client.send(new DeleteChangeSetCommand({ ...shop, ChangeSetName: 'none' }));
    await change('larger', SWARM.replace('t3.small', 't3.large'));
    await change('moved', SWARM.replace('10.0', '10.1'));
    const moved = await client.send(new DescribeChangeSetCommand({ ...shop, ChangeSetName: 'moved' }));
    expect(
      moved.Changes?.map(({ ResourceChange: change }) => [change?.LogicalResourceId, change?.Replacement]),
    ).toEqual([
      ['Vpc', 'True'],
      ['Manager', 'True'],
    ]);
    const larger = { ...shop, ChangeSetName: 'larger' };
    expect((await client.send(new GetTemplateCommand(larger))).TemplateBody).toContain('t3.large');
    const again = client.send(new ExecuteChangeSetCommand({ ...larger, ClientRequestToken: 'one' }));
    await expect(again).rejects.toMatchObject({ name: 'TokenAlreadyExistsException' });
    await client.send(new ExecuteChangeSetCommand(larger));
    await reach('UPDATE_COMPLETE');
    expect(isThere()).toEqual(['Manager t3.large', 'Vpc']);
    await expect(client.send(new ExecuteChangeSetCommand({ ...shop, ChangeSetName: 'moved' }))).rejects.toMatchObject({
      name: 'ChangeSetNotFoundException',
    });
    await change('late', SWARM);
    await update(SWARM.replace('t3.small', 't3.huge'));
    await reach('UPDATE_COMPLETE');
    await expect(client.send(new ExecuteChangeSetCommand({ ...shop, ChangeSetName: 'late' }))).rejects.toMatchObject({
      ...{ name: 'InvalidChangeSetStatusException', message: expect.stringContaining('[OBSOLETE]') },
    });
  });

  it('are not created while the disk is full, and can be created afterwards', async () => {
    const set = { ...shop, ChangeSetName: 'first' };
    const begin = () => client.send(new ExecuteChangeSetCommand(set));
    await client.send(new CreateChangeSetCommand({ ...set, TemplateBody: SWARM, ChangeSetType: 'CREATE' }));
    store.db.exec(`CREATE TRIGGER full BEFORE INSERT ON documents WHEN NEW.kind LIKE 'change sets%'
      BEGIN SELECT RAISE(ABORT, 'disk full'); END`);
    await expect(begin()).rejects.toMatchObject({ $metadata: { httpStatusCode: 500 } });
    expect(reported.splice(0)).toMatchObject([{ message: 'disk full' }]);
    expect((await look())?.StackStatus).toBe('REVIEW_IN_PROGRESS');
    store.db.exec('DROP TRIGGER full');
    await begin();
    await reach('CREATE_COMPLETE');
  });

  it('recreate a missing resource, even if nothing else changes', async () => {
    await create(SWARM);
    await reach('CREATE_COMPLETE');
    const idOf = async () =>
      (await client.send(new DescribeStackResourcesCommand(shop))).StackResources?.find(
        ({ LogicalResourceId }) => LogicalResourceId === 'Manager',
      )?.PhysicalResourceId;
    const before = await idOf();
    await expect(update(SWARM)).rejects.toThrow('No updates are to be performed');
    for (const [key, what] of there) if (what.startsWith('Manager')) there.delete(key);
    const set = { ...shop, ChangeSetName: 'again', TemplateBody: SWARM };
    await client.send(new CreateChangeSetCommand(set));
    const { Changes } = await client.send(new DescribeChangeSetCommand(set));
    expect(Changes).toMatchObject([{ ResourceChange: { Action: 'Add', LogicalResourceId: 'Manager' } }]);
    await client.send(new ExecuteChangeSetCommand(set));
    await reach('UPDATE_COMPLETE');
    expect([isThere(), (await idOf()) === before]).toEqual([['Manager t3.small', 'Vpc'], false]);
  });

  it('reject OnFailure together with DisableRollback, and a template with unresolved references', async () => {
    const both = { ...shop, TemplateBody: SWARM, OnFailure: 'DELETE', DisableRollback: false } as const;
    await expect(client.send(new CreateStackCommand(both))).rejects.toThrow('not both');
    const valid = (TemplateBody: string) => client.send(new ValidateTemplateCommand({ TemplateBody }));
    expect((await valid(SWARM)).Parameters).toHaveLength(2);
    const wrong = SWARM.replace('SubnetId: !Ref Vpc', `SubnetId: !Sub "\${Nope}-\${AWS::Region}"`);
    await expect(valid(wrong)).rejects.toThrow('Unresolved resource dependencies [Nope] in the Resources block');
  });

  it('have a template summary', async () => {
    const { Parameters } = await client.send(new GetTemplateSummaryCommand({ TemplateBody: SWARM }));
    expect(Parameters).toMatchObject([
      { ParameterKey: 'Type', DefaultValue: 't3.small', NoEcho: false },
      { ParameterKey: 'Secret', NoEcho: true },
    ]);
  });

  describe('that are nested', () => {
    const root = { ...shop, TemplateURL: 'file:///templates/root.yaml' };

    it('are created from files next to the template, and updated when those change', async () => {
      const { StackId } = await client.send(new CreateStackCommand(root));
      await reach('CREATE_COMPLETE');
      expect(isThere()).toEqual(['First 1', 'Vpc']);
      expect((await look())?.Outputs).toMatchObject([{ OutputKey: 'First', OutputValue: '10.0.0.7' }]);
      const { Stacks = [] } = await client.send(new DescribeStacksCommand({}));
      expect(Stacks.map(({ RootId }) => RootId).sort()).toEqual([StackId, StackId, undefined]);
      const StackName = Stacks.find(({ RootId }) => RootId)?.StackName ?? '';
      await expect(client.send(new DeleteStackCommand({ StackName }))).rejects.toThrow('is nested');
      await expect(update(SWARM, { StackName })).rejects.toThrow('is nested');
      const user =
        'Resources: {Subnet: {Type: AWS::EC2::Subnet, Properties: {VpcId: !ImportValue NAME, CidrBlock: 10.0.0.0/24}}}';
      const { Exports } = await client.send(new ListExportsCommand({}));
      const TemplateBody = user.replace('NAME', Exports?.[0]?.Name ?? '');
      await client.send(new CreateStackCommand({ StackName: 'app', TemplateBody }));
      await expect(client.send(new DeleteStackCommand(shop))).rejects.toThrow(
        /-VPC cannot be deleted as it is in use by app$/,
      );
      await client.send(new DeleteStackCommand({ StackName: 'app' }));
      const nodes = FILES['nodes.yaml'] ?? '';
      FILES['nodes.yaml'] = nodes.replace('!Ref Size', 'large');
      refused = ['First large'];
      await client.send(new UpdateStackCommand(root));
      await reach('UPDATE_ROLLBACK_COMPLETE');
      expect(isThere()).toEqual(['First 1', 'Vpc']);
      refused = [];
      await client.send(new UpdateStackCommand(root));
      await reach('UPDATE_COMPLETE');
      expect(isThere()).toEqual(['First large', 'Vpc']);
      FILES['nodes.yaml'] = nodes;
      await client.send(new DeleteStackCommand(shop));
      await reach('DELETE_COMPLETE', StackId);
      expect(isThere()).toEqual([]);
    });

    it('recreate their missing resources', async () => {
      await client.send(new CreateStackCommand(root));
      await reach('CREATE_COMPLETE');
      for (const [key, what] of there) if (what.startsWith('First')) there.delete(key);
      await client.send(new UpdateStackCommand(root));
      await reach('UPDATE_COMPLETE');
      expect(isThere()).toEqual(['First 1', 'Vpc']);
    });

    it('roll everything back on failure, and report why', async () => {
      refused = ['First'];
      await client.send(new CreateStackCommand(root));
      await reach('ROLLBACK_COMPLETE');
      expect((await look())?.StackStatusReason).toBe('Nodes: First: no room');
      expect(isThere()).toEqual([]);
    });

    it('require a template with a location', async () => {
      // The other one says where it is.
      await expect(create(FILES['root.yaml'] ?? '')).rejects.toThrow(
        'Nodes: the file nodes.yaml was not found next to the template\nNested templates are found only if the template is passed as TemplateURL',
      );
      const elsewhere = 'Properties: {TemplateURL: "file:///elsewhere/net.yaml"}';
      await expect(create(`Resources: {Net: {Type: AWS::CloudFormation::Stack, ${elsewhere}}}`)).rejects.toThrow(
        'Net: the file net.yaml was not found next to the template',
      );
      const missing = client.send(new CreateStackCommand({ ...shop, TemplateURL: 'file:///templates/missing.yaml' }));
      await expect(missing).rejects.toThrow('No template was found at file:///templates/missing.yaml');
      const relative = client.send(new CreateStackCommand({ ...shop, TemplateURL: 'root.yaml' }));
      await expect(relative).rejects.toThrow('No template was found at root.yaml');
    });
  });
});

const FILES: Record<string, string> = {
  'root.yaml': `
Resources:
  Net: {Type: AWS::CloudFormation::Stack, Properties: {TemplateURL: "https://s3.amazonaws.com/bucket/net.yaml?x"}}
  Nodes:
    Type: AWS::CloudFormation::Stack
    Properties:
      TemplateURL: !Sub "https://s3.amazonaws.com/\${AWS::StackName}/nodes.yaml"
      Parameters: {Net: !Select [1, !Split ["/", !Ref Net]], Size: 1}
Outputs:
  First: {Value: !GetAtt Nodes.Outputs.First}`,
  'net.yaml': `
Resources: {Vpc: {Type: AWS::EC2::VPC, Properties: {CidrBlock: 10.0.0.0/16}}}
Outputs: {Vpc: {Value: !Ref Vpc, Export: {Name: !Sub "\${AWS::StackName}-VPC"}}}`,
  'nodes.yaml': `
Parameters: {Net: {Type: String}, Size: {Type: Number}}
Resources:
  Subnet: {Type: AWS::EC2::Subnet, Properties: {CidrBlock: 10.0.0.0/24, VpcId: !ImportValue {"Fn::Sub": "\${Net}-VPC"}}}
  First: {Type: AWS::EC2::Instance, Properties: {SubnetId: !Ref Subnet, InstanceType: !Ref Size}}
Outputs:
  First: {Value: !GetAtt First.PrivateIp}`,
};
