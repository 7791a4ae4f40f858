import {
  CloudFormationClient,
  CreateChangeSetCommand,
  CreateStackCommand,
  DescribeStackResourcesCommand,
  ListChangeSetsCommand,
} from '@aws-sdk/client-cloudformation';
import { afterAll, beforeAll, beforeEach, describe, expect, inject, it, vi } from 'vitest';
import { systemClock } from '../../src/base/clock.ts';
import { AWS_CLI } from '../../src/model/commands.ts';
import { type ChangeOptions, changeStack } from '../../src/providers/aws/cloudformation/change.ts';
import {
  changeName,
  type DesiredStack,
  differencesFrom,
} from '../../src/providers/aws/cloudformation/desired-stack.ts';
import { blockingFailure, describeFailed, lastFailure } from '../../src/providers/aws/cloudformation/failure.ts';
import { findHeld } from '../../src/providers/aws/cloudformation/held.ts';
import { protectStack, removeStack } from '../../src/providers/aws/cloudformation/remove.ts';
import { actionForStatus, stackRemediation } from '../../src/providers/aws/cloudformation/stack-status.ts';
import { type DescribedStack, listStacks } from '../../src/providers/aws/cloudformation/stacks.ts';
import { viewDeletingStacks } from '../../src/providers/aws/stacks/view.ts';
import { openAwsTerminal } from '../support/aws/aws-terminal.ts';
import { runAdvice } from '../support/run-advice.ts';

const { signal } = new AbortController();
/** A second that it is worked on; 3 fails after that second, since nobody ever signals; 4 after five. */
const TEMPLATE = `Parameters:
  Seconds: {Type: Number, AllowedValues: [1, 2, 3, 4]}
  Grace: {Type: String, Default: "no"}
Conditions:
  Late: !Equals [!Ref Seconds, 4]
  Fails: !Or [!Equals [!Ref Seconds, 3], !Condition Late]
Resources:
  Queue:
    Type: AWS::SQS::Queue
    Properties: {QueueName: !Join ["-", [!Ref "AWS::StackName", !Ref Grace]], VisibilityTimeout: !Ref Seconds}
  Vpc:
    Type: AWS::EC2::VPC
    Properties: {CidrBlock: 10.0.0.0/16}
  Table:
    Type: AWS::DynamoDB::Table
    Properties:
      AttributeDefinitions: [{AttributeName: id, AttributeType: S}]
      KeySchema: [{AttributeName: id, KeyType: HASH}]
      ProvisionedThroughput: {ReadCapacityUnits: !If [Late, 2, 1], WriteCapacityUnits: 1}
  Late:
    Type: AWS::EC2::VPC
    Condition: Late
    DependsOn: Table
    Properties: {CidrBlock: 10.1.0.0/16}
  Handle:
    Type: AWS::CloudFormation::WaitConditionHandle
    Condition: Fails
    Properties: {}
  Signal:
    Type: AWS::CloudFormation::WaitCondition
    Condition: Fails
    DependsOn: [Queue, Late]
    Properties: {Handle: !Ref Handle, Timeout: !If [Late, "5", "1"]}
Outputs:
  Queue: {Value: !Ref Queue}
  Vpc: {Value: !Ref Vpc}
  Table: {Value: !Ref Table}
`;

let client: CloudFormationClient;
let options: ChangeOptions;
let name: string;
let type: (line: string) => Promise<string>;
let count = 0;

beforeAll(async () => {
  type = await openAwsTerminal(inject('endpoints').MiniStack);
  client = new CloudFormationClient({
    region: 'us-east-1',
    endpoint: inject('endpoints').MiniStack,
    credentials: { accessKeyId: 'test', secretAccessKey: 'test' },
  });
  options = {
    client,
    clock: systemClock,
    role: 'arn:aws:iam::000000000000:role/skep-stacks-us-east-1',
    term: 1,
    confirmed: [],
  };
});
afterAll(() => client.destroy());
beforeEach(() => {
  name = `skep-t${++count}-Base`;
});

const desired = (seconds: number, over: Partial<DesiredStack> = {}): DesiredStack => ({
  name,
  template: TEMPLATE,
  parameters: { Seconds: String(seconds), Grace: 'yes' },
  tags: { 'skep:cluster': 't' },
  ...over,
});
const there = async (): Promise<DescribedStack | null> => (await listStacks(client, signal)).get(name) ?? null;

async function settled(): Promise<DescribedStack | null> {
  for (let i = 0; i < 200; i++) {
    const stack = await there();
    if (!stack || actionForStatus(stack.status) !== 'wait') return stack;
    await systemClock.sleep(50);
  }
  throw new Error('it does not settle');
}
async function make(seconds: number): Promise<DescribedStack> {
  expect(await changeStack(desired(seconds), await there(), options, signal)).toEqual({ ok: true });
  const stack = await settled();
  if (!stack) throw new Error('no stack');
  return stack;
}

const change = async (seconds: number, over: Partial<DesiredStack> = {}) =>
  changeStack(desired(seconds, over), await there(), options, signal);
const changeSets = async () =>
  (await client.send(new ListChangeSetsCommand({ StackName: name }))).Summaries?.filter(
    ({ ExecutionStatus }) => ExecutionStatus !== 'EXECUTE_COMPLETE',
  );

/** What somebody does in EC2 and DynamoDB, without an SDK that nothing else needs. */
const ec2 = (body: Readonly<Record<string, string>>): Promise<string> => ask('ec2', new URLSearchParams(body));
async function ask(service: string, body: URLSearchParams | string, verb?: string): Promise<string> {
  const authorization = `AWS4-HMAC-SHA256 Credential=test/20260101/us-east-1/${service}/aws4_request, Signature=x`;
  const url = inject('endpoints').MiniStack;
  const json = { 'x-amz-target': `DynamoDB_20120810.${verb}`, 'content-type': 'application/x-amz-json-1.0' };
  const headers = { authorization, ...(verb && json) };
  const answered = await fetch(url, { method: 'POST', headers, body });
  return answered.text();
}

/** The network that the change under way makes last. */
async function lateVpc(): Promise<string> {
  return vi.waitFor(
    async () => {
      const { StackResources = [] } = await client.send(new DescribeStackResourcesCommand({ StackName: name }));
      const id = StackResources.find(({ LogicalResourceId }) => LogicalResourceId === 'Late')?.PhysicalResourceId;
      expect(id).toMatch(/^vpc-/);
      return id ?? '';
    },
    { timeout: 30_000 },
  );
}
async function occupy(VpcId: string, CidrBlock: string): Promise<string> {
  const subnet = await ec2({ Action: 'CreateSubnet', VpcId, CidrBlock });
  return /subnet-[0-9a-f]+/.exec(subnet)?.[0] ?? '';
}

describe('a stack', () => {
  it('is created with its parameters and tags, and reports the result', async () => {
    const stack = await make(1);
    expect(stack).toMatchObject({
      name,
      status: 'CREATE_COMPLETE',
      parameters: { Seconds: '1', Grace: 'yes' },
      tags: { 'skep:cluster': 't' },
      isProtected: false,
    });
    expect(stack.outputs?.Queue).toContain(name);
    expect(differencesFrom(stack, desired(1))).toEqual([]);
  });

  it('is left unchanged if nothing differs, in both ways that CloudFormation reports this', async () => {
    const stack = await make(1);
    expect(await change(1)).toEqual({ ok: true });
    expect((await there())?.status).toBe('CREATE_COMPLETE');
    expect(await changeSets()).toEqual([]);
    const said = Object.assign(new Error('No updates are to be performed.'), { name: 'ValidationError' });
    const refusing = { send: async () => Promise.reject(said) } as unknown as CloudFormationClient;
    expect(await changeStack(desired(1), stack, { ...options, client: refusing }, signal)).toEqual({ ok: true });
  });

  it('is updated only where it differs, with its existing template', async () => {
    const made = await make(1);
    expect(differencesFrom(made, desired(2))).toEqual([`${name}: parameter Seconds is 1, declared 2`]);
    // A later skep has another template and knows another parameter.
    const later = { template: 'Resources: {}', parameters: { Seconds: '2', New: 'x' } };
    expect(await change(2, later)).toEqual({ ok: true });
    const changed = await settled();
    expect(changed).toMatchObject({ status: 'UPDATE_COMPLETE', id: made.id, outputs: made.outputs });
    expect(changed?.parameters).toEqual({ Seconds: '2', Grace: 'yes' });
    expect(differencesFrom(changed as DescribedStack, desired(2, later))).toEqual([]);
  });

  it('has its tags updated', async () => {
    const made = await make(1);
    const tags = { 'skep:cluster': 't', env: 'prod' };
    expect(differencesFrom(made, desired(1, { tags }))).toEqual([`${name}: tag env is missing`]);
    expect(await change(1, { tags })).toEqual({ ok: true });
    expect((await settled())?.tags).toEqual(tags);
  });

  it('resumes an earlier attempt at the same update', async () => {
    const [one, two] = await Promise.all([change(1), change(1)]);
    expect([one, two].filter(({ ok }) => ok).length).toBeGreaterThan(0);
    expect((await settled())?.status).toBe('CREATE_COMPLETE');
    const stack = (await there()) as DescribedStack;
    const ChangeSetName = changeName(desired(2), stack);
    const half = { StackName: name, ChangeSetName, UsePreviousTemplate: true, ChangeSetType: 'UPDATE' } as const;
    const Parameters = [
      { ParameterKey: 'Seconds', ParameterValue: '2' },
      { ParameterKey: 'Grace', UsePreviousValue: true },
    ];
    await client.send(new CreateChangeSetCommand({ ...half, Parameters }));
    expect(await change(2)).toEqual({ ok: true });
    expect((await settled())?.parameters.Seconds).toBe('2');
  });

  it('accepts no other change while an operation is in progress', async () => {
    expect(await change(3)).toEqual({ ok: true });
    const busy = (await there()) as DescribedStack;
    expect([busy.status, actionForStatus(busy.status)]).toEqual(['CREATE_IN_PROGRESS', 'wait']);
    await settled();
  });

  it('that failed to create reports the first failure and is deleted, which frees its name', async () => {
    expect(await change(3)).toEqual({ ok: true });
    const failed = (await settled()) as DescribedStack;
    expect([failed.status, actionForStatus(failed.status)]).toEqual(['ROLLBACK_COMPLETE', 'recreate']);
    const failure = await lastFailure(client, failed.id, signal);
    expect(failure?.cause).toMatch(/^Signal \(AWS::CloudFormation::WaitCondition\): /);
    expect(failure?.token).toContain(changeName(desired(3), null));
    expect(await removeStack(client, failed, signal)).toEqual({ ok: true });
    expect(await settled()).toBeNull();
    expect((await make(1)).status).toBe('CREATE_COMPLETE');
  });

  it('that failed to create is kept for debugging if requested, and deleted afterwards', async () => {
    expect(await change(3, { keepsFailure: true })).toEqual({ ok: true });
    const failed = (await settled()) as DescribedStack;
    expect([failed.status, actionForStatus(failed.status, true)]).toEqual(['CREATE_FAILED', 'person']);
    expect(describeFailed(failed, await blockingFailure(client, failed, signal))).toMatch(
      /^the stack is CREATE_FAILED: Signal \(/,
    );
    await runAdvice(stackRemediation(failed), AWS_CLI.deleteStack(failed.id), type);
    expect(await settled()).toBeNull();
    expect((await make(1)).status).toBe('CREATE_COMPLETE');
  });

  it('that failed to update is kept for debugging if requested, until it is rolled back', async () => {
    const made = await make(1);
    expect(await change(3, { keepsFailure: true })).toEqual({ ok: true });
    const failed = (await settled()) as DescribedStack;
    expect([failed.status, actionForStatus(failed.status, true)]).toEqual(['UPDATE_FAILED', 'person']);
    expect(describeFailed(failed, await blockingFailure(client, failed, signal))).toMatch(
      /^the stack is UPDATE_FAILED: Signal \(/,
    );
    await runAdvice(stackRemediation(failed), AWS_CLI.rollBackStack(name), type);
    const back = (await settled()) as DescribedStack;
    expect(back).toMatchObject({ status: 'UPDATE_ROLLBACK_COMPLETE', parameters: made.parameters });
    // What is tried again is known as what failed.
    expect((await lastFailure(client, back.id, signal))?.token).toContain(changeName(desired(3), back));
    expect(await change(2, { keepsFailure: true })).toEqual({ ok: true });
    expect((await settled())?.status).toBe('UPDATE_COMPLETE');
  });

  it('that failed to update is rolled back, reports the first failure, and accepts a different update', async () => {
    const made = await make(1);
    expect(await change(3)).toEqual({ ok: true });
    const failed = (await settled()) as DescribedStack;
    expect([failed.status, actionForStatus(failed.status)]).toEqual(['UPDATE_ROLLBACK_COMPLETE', 'change']);
    expect(failed.parameters).toEqual(made.parameters);
    const failure = await lastFailure(client, failed.id, signal);
    expect(failure?.cause).toMatch(/^Signal /);
    expect(failure?.token).toContain(changeName(desired(3), failed));
    expect(failure?.token).not.toContain(changeName(desired(2), failed));
    expect(await change(2)).toEqual({ ok: true });
    expect((await settled())?.status).toBe('UPDATE_COMPLETE');
    expect(await lastFailure(client, failed.id, signal)).toBeNull();
  });

  it('whose rollback failed waits for an operator, and resumes once the rollback is continued', async () => {
    const made = await make(1);
    expect(await change(4)).toEqual({ ok: true });
    // The table is changed by then. What somebody makes of it cannot be changed back.
    await lateVpc();
    const other = { TableName: made.outputs?.Table, BillingMode: 'PAY_PER_REQUEST' };
    await ask('dynamodb', JSON.stringify(other), 'UpdateTable');
    const failed = (await settled()) as DescribedStack;
    expect([failed.status, actionForStatus(failed.status)]).toEqual(['UPDATE_ROLLBACK_FAILED', 'person']);
    const failure = await blockingFailure(client, failed, signal);
    expect(describeFailed(failed, failure)).toMatch(/^the stack is UPDATE_ROLLBACK_FAILED: Table \(/);
    const release = stackRemediation(failed, failure?.resource);
    await runAdvice(release, AWS_CLI.continueRollback(name, 'Table'), type);
    const back = { status: 'UPDATE_ROLLBACK_COMPLETE', parameters: made.parameters };
    await vi.waitFor(async () => expect(await there()).toMatchObject(back), { timeout: 30_000 });
    expect(await change(2)).toEqual({ ok: true });
    expect((await settled())?.status).toBe('UPDATE_COMPLETE');
  });

  it('whose creation and rollback both failed is deleted and recreated', async () => {
    expect(await change(4)).toEqual({ ok: true });
    const SubnetId = await occupy(await lateVpc(), '10.1.0.0/24');
    const failed = (await settled()) as DescribedStack;
    expect([failed.status, actionForStatus(failed.status)]).toEqual(['ROLLBACK_FAILED', 'recreate']);
    await ec2({ Action: 'DeleteSubnet', SubnetId });
    expect(await removeStack(client, failed, signal)).toEqual({ ok: true });
    expect(await settled()).toBeNull();
    expect((await make(1)).status).toBe('CREATE_COMPLETE');
  });

  it('is rejected for parameters that its template does not accept, and leaves nothing behind', async () => {
    await make(1);
    expect(await change(7)).toMatchObject({ ok: false, problem: { kind: 'refused' } });
    expect(await changeSets()).toEqual([]);
    expect((await there())?.status).toBe('CREATE_COMPLETE');
  });

  it('with termination protection is deleted only after skep disables the protection', async () => {
    const made = await make(1);
    expect(await protectStack(client, made, true, signal)).toEqual({ ok: true });
    const held = (await there()) as DescribedStack;
    expect(held.isProtected).toBe(true);
    const blunt = await removeStack(client, { ...held, isProtected: false }, signal);
    expect(blunt).toMatchObject({ ok: false, problem: { kind: 'refused' } });
    expect(await removeStack(client, held, signal)).toEqual({ ok: true });
    expect(await settled()).toBeNull();
  });

  it('that failed to delete waits for an operator, who can retry the deletion', async () => {
    const made = await make(1);
    const SubnetId = await occupy(made.outputs?.Vpc ?? '', '10.0.0.0/24');
    expect(SubnetId).not.toBe('');
    expect(await removeStack(client, made, signal)).toEqual({ ok: true });
    const failed = (await settled()) as DescribedStack;
    expect([failed.status, actionForStatus(failed.status)]).toEqual(['DELETE_FAILED', 'person']);
    expect((await lastFailure(client, failed.id, signal))?.cause).toContain('Vpc');
    const { stuck } = await viewDeletingStacks(client, [{ stack: failed, desired: null }], signal);
    await runAdvice(stuck?.release ?? '', AWS_CLI.deleteStack(failed.id, 'Vpc'), type);
    expect(await settled()).toBeNull();
    expect(await ec2({ Action: 'DeleteSubnet', SubnetId })).toContain('true');
  });

  it('that has only a change set is created', async () => {
    const ChangeSetName = 'somebodys';
    const Parameters = [{ ParameterKey: 'Seconds', ParameterValue: '2' }];
    const planned = { StackName: name, ChangeSetName, ChangeSetType: 'CREATE', TemplateBody: TEMPLATE } as const;
    await client.send(new CreateChangeSetCommand({ ...planned, Parameters }));
    const stack = (await settled()) as DescribedStack;
    expect([stack.status, actionForStatus(stack.status)]).toEqual(['REVIEW_IN_PROGRESS', 'make']);
    expect((await make(1)).parameters).toEqual({ Seconds: '1', Grace: 'yes' });
  });
});

describe('a change that would replace a resource', () => {
  /** Another name of the queue. */
  const renamed = () => desired(1, { parameters: { Seconds: '1', Grace: 'no' } });
  const stackNow = async () => (await there()) as DescribedStack;
  const heldFor = async (required: DesiredStack) => {
    const stack = await stackNow();
    const differing = {
      desired: required,
      stack,
      action: 'change',
      changes: differencesFrom(stack, required),
    } as const;
    return findHeld(client, differing, signal);
  };

  it('waits for confirmation of exactly that change, however often it is requested', async () => {
    const made = await make(1);
    for (let pass = 0; pass < 2; pass++)
      expect(await changeStack(renamed(), await stackNow(), options, signal)).toEqual({ ok: true, value: 'held' });
    const held = await heldFor(renamed());
    expect(held).toMatchObject({
      what: `change the stack ${name}`,
      why: 'it would replace Queue (AWS::SQS::Queue), due to a change in QueueName: this loses the messages in it',
    });
    expect(await changeSets()).toHaveLength(1);
    expect([await heldFor(desired(1)), await stackNow()]).toEqual([null, made]);
    const confirmed = [held?.digest ?? ''];
    const other = { ...renamed(), tags: { 'skep:cluster': 't', env: 'prod' } };
    expect(await changeStack(other, made, { ...options, confirmed }, signal)).toEqual({ ok: true, value: 'held' });
    expect(await stackNow()).toEqual(made);
    expect(await changeStack(renamed(), made, { ...options, confirmed, term: 2 }, signal)).toEqual({ ok: true });
    const changed = await settled();
    expect(changed).toMatchObject({ status: 'UPDATE_COMPLETE', parameters: { Grace: 'no' } });
    expect(changed?.outputs?.Queue).not.toBe(made.outputs?.Queue);
  });

  it('needs a new confirmation if the stack changed meanwhile, or after a rollback', async () => {
    await make(1);
    await changeStack(renamed(), await stackNow(), options, signal);
    const confirmed = [(await heldFor(renamed()))?.digest ?? ''];
    const isAsked = async () => {
      const again = await changeStack(renamed(), await stackNow(), { ...options, confirmed }, signal);
      expect(again).toEqual({ ok: true, value: 'held' });
      return (await heldFor(renamed()))?.digest;
    };
    const tags = { 'skep:cluster': 't' };
    expect(await change(2)).toEqual({ ok: true });
    await settled();
    expect(await change(1)).toEqual({ ok: true });
    await settled();
    // The stack is as it was, and so the change is named alike.
    const next = await isAsked();
    expect(next).not.toBe(confirmed[0]);
    confirmed.push(next ?? '');
    expect(await changeStack(renamed(), await stackNow(), { ...options, confirmed }, signal)).toEqual({ ok: true });
    await settled();
    const back = desired(1, { tags });
    await changeStack(back, await stackNow(), options, signal);
    const word = [(await heldFor(back))?.digest ?? ''];
    expect(await changeStack(back, await stackNow(), { ...options, confirmed: word }, signal)).toEqual({ ok: true });
    await settled();
    await isAsked();
  });
});

it('all stacks are listed, across all pages', async () => {
  const many = Array.from({ length: 120 }, (_, i) => `page-${i}`);
  const TemplateBody = 'Resources: {Queue: {Type: "AWS::SQS::Queue", Properties: {}}}';
  for (const StackName of many) await client.send(new CreateStackCommand({ StackName, TemplateBody }));
  const names = [...(await listStacks(client, signal)).keys()];
  expect(names.filter((each) => each.startsWith('page-')).sort()).toEqual([...many].sort());
});
