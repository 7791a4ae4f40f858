import {
  type CloudFormationClient,
  CreateChangeSetCommand,
  DeleteChangeSetCommand,
  DescribeChangeSetCommand,
  type DescribeChangeSetCommandOutput,
  DescribeEventsCommand,
  ExecuteChangeSetCommand,
  StackStatus,
} from '@aws-sdk/client-cloudformation';
import { describe, expect, it } from 'vitest';
import { describeSteps } from '../../../src/model/diagnosis.ts';
import { changeStack } from '../../../src/providers/aws/cloudformation/change.ts';
import { changeName, type DesiredStack } from '../../../src/providers/aws/cloudformation/desired-stack.ts';
import { heldChangeOf } from '../../../src/providers/aws/cloudformation/held.ts';
import {
  actionForStatus,
  STACK_ACTIONS,
  stackRemediation,
} from '../../../src/providers/aws/cloudformation/stack-status.ts';
import type { DescribedStack } from '../../../src/providers/aws/cloudformation/stacks.ts';
import { createFakeClock } from '../../support/fake-clock.ts';

const { signal } = new AbortController();
const desired = { name: 'skep-one-Base', template: '{}', parameters: { A: '2' }, tags: {} };
const stack: DescribedStack = {
  name: desired.name,
  id: 'arn',
  status: 'UPDATE_COMPLETE',
  parameters: { A: '1', B: '1' },
  outputs: {},
  tags: {},
  isProtected: false,
};

/** What no stand-in says: one answer to each look at the change set. */
async function change(
  answers: readonly object[],
  confirmed: readonly string[] = [],
  wanted: DesiredStack = desired,
  events: () => object = () => ({}),
) {
  const sent: { readonly input: unknown; readonly constructor: { readonly name: string } }[] = [];
  const left = [...answers];
  const send = async (command: (typeof sent)[number]) => {
    sent.push(command);
    if (command instanceof DescribeEventsCommand) return events();
    if (!(command instanceof DescribeChangeSetCommand)) return {};
    return left.length > 1 ? left.shift() : left[0];
  };
  const clock = createFakeClock();
  const client = { send } as unknown as CloudFormationClient;
  const changing = changeStack(wanted, stack, { client, clock, role: 'role', term: 3, confirmed }, signal);
  let isOver = false;
  void changing.finally(() => {
    isOver = true;
  });
  for (let i = 0; i < 200 && !isOver; i++) await clock.step(500);
  const of = <T>(kind: abstract new (...args: never[]) => T) =>
    sent.filter((c): c is typeof c & T => c instanceof kind);
  return { result: await changing, sent, of };
}
const READY = { Status: 'CREATE_COMPLETE', ExecutionStatus: 'AVAILABLE', Changes: [] };
const replacing = (LogicalResourceId: string, Replacement: string) => ({
  ResourceChange: { LogicalResourceId, ResourceType: 'AWS::EC2::VPC', Replacement },
});

const arnOf = (name: string) => `arn:aws:cloudformation:eu-west-3:123456789012:stack/${name}/1`;
const adviceFor = (status: StackStatus, name: string) =>
  describeSteps(stackRemediation({ status, name, id: arnOf(name) }));

describe('a stack update that CloudFormation rejects', () => {
  const StatusReason = 'The following hook(s)/validation failed: [AWS::EarlyValidation::ResourceExistenceCheck]';
  const failed = { Status: 'FAILED', StatusReason, ChangeSetId: 'arn:1' };
  const taken = { LogicalResourceId: 'Logs', ResourceType: 'AWS::Logs::LogGroup' };
  const refusal = (why: string) => ({
    ok: false,
    problem: { kind: 'refused', field: null, detail: `the stack skep-one-Base cannot be changed: ${why}` },
  });

  it('reports the cause from the events, which are read before the change set is deleted', async () => {
    const events = [
      {
        OperationEvents: [{ ...taken, ValidationStatusReason: 'only a warning', ValidationFailureMode: 'WARN' }],
        NextToken: 'more',
      },
      {
        OperationEvents: [
          { ...taken, ValidationStatusReason: "'/skep/one' already exists" },
          { HookStatusReason: 'no tags' },
        ],
      },
    ];
    const { result, sent, of } = await change([failed], [], desired, () => events.shift() ?? {});
    expect(result).toEqual(refusal("Logs (AWS::Logs::LogGroup): '/skep/one' already exists; no tags"));
    expect(of(DescribeEventsCommand)[0]?.input).toEqual({ ChangeSetName: 'arn:1', Filters: { FailedEvents: true } });
    expect(sent.at(-1)).toBeInstanceOf(DeleteChangeSetCommand);
  });

  it.each<[string, () => object]>([
    [
      'access to them is denied',
      () => {
        throw Object.assign(new Error('no'), { name: 'AccessDenied' });
      },
    ],
    ['there are none', () => ({})],
  ])('reports the status reason of the change set instead of the events if %s', async (_, events) => {
    const { result, of } = await change([failed], [], desired, events);
    expect(result).toEqual(refusal(StatusReason));
    expect(of(DeleteChangeSetCommand)).toHaveLength(1);
  });
});

describe('a stack update', () => {
  it('is requested in full under a deterministic name, and executed with the lease term', async () => {
    const { result, of } = await change([{ Status: 'CREATE_PENDING' }, READY]);
    expect(result).toEqual({ ok: true });
    const name = changeName(desired, stack);
    expect(of(CreateChangeSetCommand)[0]?.input).toEqual({
      StackName: desired.name,
      ChangeSetName: name,
      ChangeSetType: 'UPDATE',
      UsePreviousTemplate: true,
      Parameters: [
        { ParameterKey: 'A', ParameterValue: '2' },
        { ParameterKey: 'B', UsePreviousValue: true },
      ],
      Tags: [],
      Capabilities: ['CAPABILITY_IAM'],
      RoleARN: 'role',
    });
    expect(of(ExecuteChangeSetCommand)[0]?.input.ClientRequestToken).toMatch(new RegExp(`^${name}-3-`));
    expect(changeName({ ...desired, parameters: { A: '3' } }, stack)).not.toBe(name);
    expect(changeName(desired, { ...stack, parameters: { A: '0', B: '1' } })).not.toBe(name);
    expect(changeName({ ...desired, template: 'of a later skep' }, stack)).toBe(name);
  });

  it('uses a new client token when it is repeated, and the same token when it is retried', async () => {
    const tokenOf = async (ChangeSetId: string) =>
      (await change([{ ...READY, ChangeSetId }])).of(ExecuteChangeSetCommand)[0]?.input.ClientRequestToken;
    const [first, tried, later] = [await tokenOf('arn:1'), await tokenOf('arn:1'), await tokenOf('arn:2')];
    expect([tried === first, later === first]).toEqual([true, false]);
  });

  it('is held if any page of the change set replaces a resource, and the change set is kept for review', async () => {
    const pages = [
      { ...READY, Changes: [replacing('Nodes', 'Conditional')], NextToken: 'more' },
      { ...READY, Changes: [replacing('Vpc', 'True')] },
    ];
    const { result, of } = await change(pages);
    expect(result).toEqual({ ok: true, value: 'held' });
    expect([of(ExecuteChangeSetCommand), of(DeleteChangeSetCommand)]).toEqual([[], []]);
    const harmless = await change([{ ...READY, Changes: [replacing('Nodes', 'Conditional')] }]);
    expect([harmless.result, harmless.of(ExecuteChangeSetCommand).length]).toEqual([{ ok: true }, 1]);
  });

  it('is executed only if exactly that change was confirmed', async () => {
    const seen = { ...READY, ChangeSetId: 'arn:1', Changes: [replacing('Vpc', 'True')] };
    const digest = heldChangeOf(seen as DescribeChangeSetCommandOutput, desired, stack)?.digest ?? '';
    const made = await change([seen], ['other', digest]);
    expect([made.result, made.of(ExecuteChangeSetCommand).length]).toEqual([{ ok: true }, 1]);
    for (const another of [
      { ...seen, ChangeSetId: 'arn:2' },
      { ...seen, Changes: [...seen.Changes, replacing('Subnet', 'True')] },
    ]) {
      const { result, of } = await change([another], [digest]);
      expect([result, of(ExecuteChangeSetCommand)]).toEqual([{ ok: true, value: 'held' }, []]);
    }
  });

  it('is rolled back on failure, unless failures are to be kept and nothing is replaced', async () => {
    const kept = { ...desired, keepsFailure: true };
    const disabled = async (seen: object, wanted: DesiredStack, confirmed: readonly string[] = []) =>
      (await change([seen], confirmed, wanted)).of(ExecuteChangeSetCommand).map((c) => c.input.DisableRollback);
    const referring = { ...READY, Changes: [replacing('Nodes', 'Conditional')] };
    expect([await disabled(READY, desired), await disabled(READY, kept)]).toEqual([[false], [true]]);
    expect(await disabled(referring, kept)).toEqual([true]);
    const seen = { ...READY, Changes: [replacing('Vpc', 'True')] };
    const digest = heldChangeOf(seen as DescribeChangeSetCommandOutput, desired, stack)?.digest ?? '';
    expect(await disabled(seen, kept, [digest])).toEqual([false]);
  });

  it.each(['EXECUTE_COMPLETE', 'EXECUTE_FAILED', 'OBSOLETE', 'UNAVAILABLE'])(
    'recreates a change set that is %s',
    async (ExecutionStatus) => {
      const { result, of } = await change([{ ...READY, ExecutionStatus }]);
      expect(result).toMatchObject({ ok: false, problem: { kind: 'conflict' } });
      expect(of(DeleteChangeSetCommand)).toHaveLength(1);
    },
  );

  it('leaves a change set alone that is already being executed', async () => {
    const { result, of } = await change([{ ...READY, ExecutionStatus: 'EXECUTE_IN_PROGRESS' }]);
    expect([result, of(ExecuteChangeSetCommand)]).toEqual([{ ok: true, value: undefined }, []]);
  });

  it('is resumed by the next reconciliation if the change set takes more than 30 s to create', async () => {
    const { result, of } = await change([{ Status: 'CREATE_IN_PROGRESS' }]);
    expect(result.ok).toBe(true);
    expect([of(DescribeChangeSetCommand).length, of(ExecuteChangeSetCommand).length]).toEqual([60, 0]);
  });

  it('succeeds if the change set contains no changes', async () => {
    const nothing =
      "The submitted information didn't contain changes. Submit different information to create a change set.";
    const { result, of } = await change([{ Status: 'FAILED', StatusReason: nothing }]);
    expect(result).toEqual({ ok: true, value: undefined });
    expect(of(DeleteChangeSetCommand)).toHaveLength(1);
  });
});

describe('actionForStatus', () => {
  it('handles every stack status', () => {
    expect(Object.keys(STACK_ACTIONS).sort()).toEqual(Object.values(StackStatus).sort());
  });

  it('waits only while an operation is in progress', () => {
    for (const status of Object.values(StackStatus)) {
      const goesOn = status.endsWith('_IN_PROGRESS') && status !== 'REVIEW_IN_PROGRESS';
      expect([status, actionForStatus(status) === 'wait']).toEqual([status, goesOn]);
    }
  });

  it('treats only CREATE_FAILED differently when failed stacks are kept', () => {
    const all = Object.values(StackStatus);
    expect(all.filter((status) => actionForStatus(status, true) !== actionForStatus(status))).toEqual([
      'CREATE_FAILED',
    ]);
    expect(actionForStatus('CREATE_FAILED', true)).toBe('person');
    expect(adviceFor('CREATE_FAILED', 'skep-one-Base')).toContain(
      `delete-stack --stack-name ${arnOf('skep-one-Base')} --region eu-west-3`,
    );
  });

  it('has a remediation for each status that needs an operator, and leaves an unknown status to the operator', () => {
    for (const status of Object.values(StackStatus))
      if (actionForStatus(status) === 'person') expect(adviceFor(status, 'skep-one-Base')).toContain('skep-one-Base');
    expect(actionForStatus('NEW_STATE' as StackStatus)).toBe('person');
    expect(adviceFor('DELETE_FAILED', 'skep-one-Pool-web')).toContain(
      '--force-delete --auto-scaling-group-name skep-one-Pool-web --region eu-west-3',
    );
  });
});
