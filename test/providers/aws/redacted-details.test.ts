import type { StackEvent } from '@aws-sdk/client-cloudformation';
import { expect, it } from 'vitest';
import { systemClock } from '../../../src/base/clock.ts';
import { resourceStateOf } from '../../../src/model/cloudformation/stack-details.ts';
import { changeName, type DesiredStack } from '../../../src/providers/aws/cloudformation/desired-stack.ts';
import type { DescribedStack } from '../../../src/providers/aws/cloudformation/stacks.ts';
import { digestTag, TAG } from '../../../src/providers/aws/names.ts';
import { createStackDetails } from '../../../src/providers/aws/stacks/details.ts';
import { comparedParametersOf, stackRedactorOf } from '../../../src/providers/aws/stacks/redacted-details.ts';

const tags = { [digestTag('Sourced')]: 'digest' };
const STACK: DescribedStack = {
  ...{ name: 'skep-one-Base', id: 'arn', status: 'UPDATE_ROLLBACK_COMPLETE', outputs: null, isProtected: true, tags },
  parameters: { Sourced: 'from-a-file', Literal: '****', Defaulted: '****', Url: 'https://ada:old@example.com' },
};
const DESIRED: DesiredStack = {
  ...{ name: STACK.name, tags, digests: { Sourced: 'digest' } },
  template: '{"Parameters": {"Defaulted": {"Default": "by-default"}}, "Resources": {}}',
  parameters: { Sourced: 'from-a-file', Literal: 'in-the-spec', Url: 'https://ada:new@example.com' },
};
const HIDDEN_REASON = expect.stringContaining('is hidden');

const failedUpdate = (ResourceStatusReason: string, ClientRequestToken = changeName(DESIRED, STACK)) =>
  [
    { ResourceStatus: 'UPDATE_FAILED', ResourceStatusReason },
    { ResourceStatus: 'UPDATE_IN_PROGRESS', PhysicalResourceId: STACK.id, ClientRequestToken },
  ] as unknown as StackEvent[];

function reasonsOf(events: readonly StackEvent[], desired: DesiredStack | null = DESIRED): readonly string[] {
  const { state } = stackRedactorOf(STACK, desired, events);
  return events.flatMap((event) => state(resourceStateOf(event)).reason || []);
}

it('hides both values of a secret parameter, and reports no difference that it cannot see', () => {
  expect(comparedParametersOf(STACK, DESIRED)).toEqual([
    { name: 'Sourced', observed: null, declared: null, differs: false },
    { name: 'Literal', observed: null, declared: null, differs: false },
    { name: 'Defaulted', observed: null },
    { name: 'Url', observed: 'https://…@example.com', declared: 'https://…@example.com', differs: true },
  ]);
});

it.each(['from-a-file', btoa('from-a-file'), 'in-the-spec', 'by-default'])(
  'removes %s from reasons, IDs and outputs',
  (secret) => {
    const { state, value } = stackRedactorOf(STACK, DESIRED, []);
    const shown = [
      reasonsOf(failedUpdate(`bad ${secret}`)),
      value(secret),
      state(resourceStateOf({ PhysicalResourceId: secret })),
    ];
    expect(JSON.stringify(shown)).not.toContain(secret);
  },
);

it('hides the reasons of earlier operations, and of an update that the spec no longer asks for', () => {
  expect(reasonsOf([...failedUpdate('no capacity'), ...failedUpdate('bad old-secret')])).toEqual([
    'no capacity',
    HIDDEN_REASON,
  ]);
  expect(reasonsOf(failedUpdate('bad reverted-secret', 'another change'))).toEqual([HIDDEN_REASON]);
});

it("hides the reason of a reverted update that may have added a custom template's first secret", () => {
  const events = failedUpdate('bad reverted-secret', 'another change');
  const reasonIn = (name: string) =>
    stackRedactorOf(
      { ...STACK, name, parameters: {}, tags: { [TAG.template]: 'hash', [TAG.cluster]: 'one' } },
      null,
      events,
    ).state(resourceStateOf(events[0] ?? {})).reason;
  expect(['skep-one-Base', 'skep-one-Balancer'].map(reasonIn)).toEqual([HIDDEN_REASON, 'bad reverted-secret']);
});

it('hides all text once the spec is gone', () => {
  expect(reasonsOf(failedUpdate('no capacity'), null)).toEqual([HIDDEN_REASON]);
  expect([DESIRED, null].map((desired) => stackRedactorOf(STACK, desired, []).value('vpc-1'))).toEqual([
    'vpc-1',
    '****',
  ]);
});

it.each([
  ['public', 'shop-vpc'],
  ['****', '****'],
])('gives an output its export name, unless a parameter (%s) may be in it', async (ParameterValue, exportName) => {
  const stack = {
    StackName: STACK.name,
    StackId: STACK.id,
    StackStatus: 'CREATE_COMPLETE',
    Tags: [
      { Key: TAG.owner, Value: 'me' },
      { Key: TAG.cluster, Value: 'one' },
    ],
    Parameters: [{ ParameterKey: 'Prefix', ParameterValue }],
    Outputs: [{ OutputKey: 'Vpc', ExportName: 'shop-vpc' }, { OutputKey: 'Subnet' }],
  };
  const cloudformation = { send: async () => ({ Stacks: [stack] }) } as never;
  const details = createStackDetails({ cloudformation, owner: 'me', clock: systemClock });
  expect(await details.describe({ cluster: 'one' } as never, STACK.name, AbortSignal.any([]))).toMatchObject({
    value: { outputs: [{ exportName }, { exportName: undefined }] },
  });
});
