import {
  CreateChangeSetCommand,
  DescribeChangeSetCommand,
  ExecuteChangeSetCommand,
} from '@aws-sdk/client-cloudformation';
import { describe } from 'vitest';
import { IMAGE, onBoth, outcome, type World } from '../support/aws/moto-pair.ts';

/** These cases test the emulator, not skep. */
const LONG = process.env.SKEP_TEST_LONG === '1';
const patch = onBoth();
const Parameters = { Type: { Type: 'String' }, Most: { Type: 'Number', Default: '5' } };
const Launch = {
  Type: 'AWS::EC2::LaunchTemplate',
  Properties: { LaunchTemplateData: { ImageId: IMAGE, InstanceType: { Ref: 'Type' } } },
};
const template = { Parameters, Resources: { Launch }, Outputs: { Type: { Value: { Ref: 'Type' } } } };
const small = { Type: 't3.small' };
const large = { Type: 't3.large' };

type Which = { readonly StackName: string; readonly ChangeSetName: string };
const describeSet = ({ cloudformation }: World, which: Which) =>
  cloudformation.send(new DescribeChangeSetCommand(which));
const execute = ({ cloudformation }: World, which: Which) => cloudformation.send(new ExecuteChangeSetCommand(which));

describe.runIf(LONG)('moto patches: change sets', () => {
  const replaced = [
    ['Launch', 'Modify', 'False', ['LaunchTemplateData']],
    ['Vpc', 'Modify', 'True', ['CidrBlock']],
  ];
  patch('change_set_lists_changes', { patched: replaced, moto: [] }, async (world) => {
    const Vpc = { Type: 'AWS::EC2::VPC', Properties: { CidrBlock: { Ref: 'Cidr' } } };
    const whole = { ...template, Parameters: { ...Parameters, Cidr: { Type: 'String' } }, Resources: { Launch, Vpc } };
    const name = await world.stack(whole, { ...small, Cidr: '10.0.0.0/16' });
    const { Changes = [] } = await describeSet(
      world,
      await world.changeSet('UPDATE', name, whole, { ...large, Cidr: '10.1.0.0/16' }),
    );
    return Changes.map(({ ResourceChange: of }) => [
      ...[of?.LogicalResourceId, of?.Action, of?.Replacement],
      ...[of?.Details?.map(({ Target }) => Target?.Name)],
    ]).sort();
  });

  patch('no_changes_by_value', { patched: 'FAILED', moto: 'CREATE_COMPLETE' }, async (world) => {
    const name = await world.stack(template, { ...small, Most: '5' });
    const more = { ...template, Outputs: undefined };
    await world.update(name, more, { ...small, Most: '5' });
    return (await describeSet(world, await world.changeSet('UPDATE', name, more, small))).Status;
  });

  patch('no_changes_is_failed_set', { patched: 'taken', moto: '400 ValidationError' }, async (world) => {
    const only = { ...template, Parameters: { Type: { Type: 'String' } } };
    return outcome(world.changeSet('UPDATE', await world.stack(only, small), only, small));
  });

  const taken = '400 AlreadyExistsException';
  patch('change_set_is_new', { patched: ['taken', taken, taken], moto: ['taken', 'taken', 'taken'] }, async (world) => {
    const name = await world.stack(template, small);
    const update = () => outcome(world.changeSet('UPDATE', name, template, large, 'twice'));
    return [await update(), await update(), await outcome(world.changeSet('CREATE', name, template, large))];
  });

  const gone = '404 ChangeSetNotFoundException';
  patch('change_set_of_its_stack', { patched: [true, gone], moto: [false, 'taken'] }, async (world) => {
    const [one, other] = [await world.stack(template, small), await world.stack(template, small)];
    const first = await world.changeSet('UPDATE', one, template, large, 'same');
    await world.changeSet('UPDATE', other, template, large, 'same');
    const third = await world.stack(template, small);
    const isOf = (await describeSet(world, first)).StackName === one;
    return [isOf, await outcome(describeSet(world, { ...first, StackName: third }))];
  });

  const once = { patched: ['taken', '400 InvalidChangeSetStatusException'], moto: ['taken', 'taken'] };
  patch('change_set_runs_once', once, async (world) => {
    const made = await world.changeSet('UPDATE', await world.stack(template, small), template, large);
    return [await outcome(execute(world, made)), await outcome(execute(world, made))];
  });

  const rolledBack = ['ROLLBACK_COMPLETE', 'UPDATE_ROLLBACK_COMPLETE'];
  patch(
    'failure_rolls_back',
    { patched: rolledBack, moto: ['REVIEW_IN_PROGRESS', 'CREATE_COMPLETE'] },
    async (world) => {
      const Subnet = { Type: 'AWS::EC2::Subnet', Properties: { VpcId: 'vpc-none', CidrBlock: '10.0.0.0/24' } };
      const broken = { ...template, Resources: { Launch, Subnet } };
      const statusAfter = async (type: 'CREATE' | 'UPDATE', name: string) => {
        await outcome(execute(world, await world.changeSet(type, name, broken, small)));
        return (await world.told(name)).StackStatus;
      };
      return [
        await statusAfter('CREATE', world.aName()),
        await statusAfter('UPDATE', await world.stack(template, small)),
      ];
    },
  );

  const told = { patched: ['t3.small', 't3.large', 'mine'], moto: [undefined, undefined, undefined] };
  patch('executed_is_told', told, async (world) => {
    const name = world.aName();
    await execute(world, await world.changeSet('CREATE', name, template, small));
    const before = await world.outputOf(name, 'Type');
    const which = { StackName: name, ChangeSetName: 'tagged', ChangeSetType: 'UPDATE' } as const;
    const more = { Tags: [{ Key: 'owner', Value: 'mine' }], TemplateBody: JSON.stringify(template) };
    const changed = [{ ParameterKey: 'Type', ParameterValue: large.Type }];
    await world.cloudformation.send(new CreateChangeSetCommand({ ...which, ...more, Parameters: changed }));
    await execute(world, which);
    const { Tags = [] } = await world.told(name);
    return [before, await world.outputOf(name, 'Type'), Tags[0]?.Value];
  });
});
