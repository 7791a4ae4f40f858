import { describe, expect, it } from 'vitest';
import { fail, ok, type Result } from '../../../src/base/result.ts';
import { resolveTemplate } from '../../../src/local-aws/template/resolve-template.ts';
import { runStack } from '../../../src/local-aws/template/run-stack.ts';
import {
  createStack,
  deleteStack,
  type HandlerResult,
  type ResourceStep,
  type Stack,
  updateStack,
} from '../../../src/local-aws/template/stack.ts';

const context = { stack: 'shop', stackId: 'arn:shop', region: 'eu-west-1', account: '1' };

function design(resources: string) {
  const made = resolveTemplate(`Resources:\n${resources}`, { parameters: new Map(), exports: new Map(), context });
  if (!made.resolved) throw new Error(made.errors.join());
  return made.resolved;
}

/** Runs a stack where requests named in `failing`, such as `create Table`, fail. Says what ended, in order. */
async function run(stack: Stack, ...failing: readonly string[]) {
  const acts: string[] = [];
  const take =
    (act: ResourceStep['action']) =>
    async (resource: ResourceStep['resource']): Promise<Result<HandlerResult, string>> =>
      failing.includes(`${act} ${resource.name}`) ? fail('no room') : ok({});
  const handler = { create: take('create'), update: take('update'), delete: take('delete') };
  const onStep = ({ action, resource }: ResourceStep, result?: Result<HandlerResult, string>): void => {
    if (result) acts.push(`${action} ${resource.name}${result.ok ? '' : ' failed'}`);
  };
  return {
    stack: await runStack(stack, { handler, save: async () => {}, onStep, signal: new AbortController().signal }),
    acts,
  };
}

const FIRST = `
  Launch: {Type: AWS::AutoScaling::LaunchConfiguration, Properties: {ImageId: ami-1}}
  Group: {Type: AWS::AutoScaling::AutoScalingGroup, Properties: {LaunchConfigurationName: !Ref Launch}}
  Table: {Type: AWS::DynamoDB::Table, Properties: {TableName: nodes}}`;

/** Policies with which something outlives its stack. */
const KEEPING = ['Retain', 'RetainExceptOnCreate', 'Snapshot'];

describe('a stack', () => {
  it('replaces a resource that AWS cannot update, and updates its dependents before deleting the old one', async () => {
    const { stack } = await run(createStack(context, design(FIRST)));
    const { acts } = await run(updateStack(stack, design(FIRST.replace('ami-1', 'ami-2'))));
    expect(acts).toEqual(['create Launch', 'update Group', 'delete Launch']);
  });

  it('replaces no instances of a group if only the metadata of its launch template changes', async () => {
    const text = `
  Launch: {Type: AWS::EC2::LaunchTemplate, Metadata: {Note: a}, Properties: {LaunchTemplateData: {ImageId: ami-1}}}
  Group:
    Type: AWS::AutoScaling::AutoScalingGroup
    Properties: {LaunchTemplate: {LaunchTemplateId: !Ref Launch, Version: !GetAtt Launch.LatestVersionNumber}}`;
    const { stack } = await run(createStack(context, design(text)));
    const change = async (from: string, to: string) =>
      (await run(updateStack(stack, design(text.replace(from, to))))).acts;
    expect(await change('Note: a', 'Note: b')).toEqual(['update Launch']);
    expect(await change('ami-1', 'ami-2')).toEqual(['update Launch', 'update Group']);
  });

  it('rolls back a failed update by deleting new resources and reverting updated ones', async () => {
    const first = await run(createStack(context, design(FIRST)));
    const late = '\n  Late: {Type: AWS::EC2::Instance, DependsOn: [Group, Table]}';
    const second = FIRST.replace('ami-1', 'ami-2').replace('nodes}', 'nodes, BillingMode: X}') + late;
    const { stack, acts } = await run(updateStack(first.stack, design(second)), 'create Late');
    const back = acts.slice(acts.indexOf('create Late failed') + 1);
    expect(back.sort()).toEqual(['delete Late', 'delete Launch', 'update Group', 'update Table']);
    expect(stack.operation).toMatchObject({ phase: 'over', trouble: 'Late: no room', troubleBack: null });
    const made = (of: Stack) => of.resources.map(({ key, definition }) => ({ key, made: definition }));
    expect(made(stack)).toEqual(made(first.stack));
  });

  it('that failed to create is deleted in reverse order, or kept for debugging', async () => {
    const create = (stays: boolean) =>
      run(
        createStack(
          context,
          design(`${FIRST}
  Last: {Type: AWS::EC2::Instance, DependsOn: Group}`),
          stays,
        ),
        'create Last',
      );
    const removed = await create(false);
    expect(removed.acts.slice(-3)).toEqual(['delete Last', 'delete Group', 'delete Launch']);
    expect(removed.stack.resources).toEqual([]);
    const stayed = await create(true);
    expect(stayed.stack.resources.map(({ name }) => name)).toEqual(['Launch', 'Table', 'Group', 'Last']);
    expect((await run(deleteStack(stayed.stack))).stack.resources).toEqual([]);
  });

  it('creates DNS records that share a name, as for IPv4 and IPv6', async () => {
    const records = `
  Old: {Type: AWS::Route53::RecordSet, Properties: {Name: a.example, Type: A}}
  New: {Type: AWS::Route53::RecordSet, Properties: {Name: a.example, Type: AAAA}, DependsOn: Old}`;
    const { stack } = await run(createStack(context, design(records)));
    expect(stack.resources.map(({ returnValues }) => returnValues.ref)).toEqual(['a.example', 'a.example']);
  });

  it('does not create a replacement with a name that is in use', async () => {
    const { stack } = await run(createStack(context, design(FIRST)));
    const { stack: after } = await run(updateStack(stack, design(FIRST.replace('nodes}', 'nodes, KeySchema: [k]}'))));
    expect(after.operation.trouble).toBe(
      'Table: a resource with this name exists, and is deleted only after its replacement: choose another TableName',
    );
    expect(after.resources).toEqual(stack.resources);
  });

  it.each([
    ['Retain', 'retain Table'],
    ['RetainExceptOnCreate', 'delete Table'],
    ['Snapshot', 'retain Table'],
    ['Delete', 'delete Table'],
  ])('that failed to create, with DeletionPolicy: %s, ends with: %s', async (policy, act) => {
    const kept = FIRST.replace('Table: {', `Table: {DeletionPolicy: ${policy}, `);
    const late = '\n  Late: {Type: AWS::EC2::Instance, DependsOn: [Group, Table]}';
    const { acts, stack } = await run(createStack(context, design(kept + late)), 'create Late');
    expect(acts).toContain(act);
    expect(stack.resources).toEqual([]);
  });

  it.each(KEEPING)('retains a resource with %s, and stops tracking it', async (policy) => {
    const kept = FIRST.replace('Table: {', `Table: {DeletionPolicy: ${policy}, `);
    const { stack } = await run(createStack(context, design(kept)));
    const { acts, stack: after } = await run(deleteStack(stack));
    expect(acts).toContain('retain Table');
    expect(after.resources).toEqual([]);
  });

  it('deletes a resource whose update failed before the resources that it may still use', async () => {
    const machine = (more: string) => design(`  M: {Type: AWS::EC2::Instance${more}`);
    const { stack } = await run(createStack(context, machine('}')));
    const needy = machine(
      ', Properties: {UserData: !Ref N}}\n  N: {Type: AWS::EC2::Instance}\n  O: {Type: AWS::EC2::Instance, DependsOn: M}',
    );
    const broken = await run(updateStack(stack, needy), 'create O', 'update M');
    expect((await run(deleteStack(broken.stack))).acts).toEqual(['delete M', 'delete N']);
  });
});
