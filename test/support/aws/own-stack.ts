import type { AutoScalingClient } from '@aws-sdk/client-auto-scaling';
import type { CloudFormationClient, CreateChangeSetCommandInput } from '@aws-sdk/client-cloudformation';
import { ok } from '../../../src/base/result.ts';
import { SUSPENDED } from '../../../src/providers/aws/autoscaling/processes.ts';
import type { DescribedStack } from '../../../src/providers/aws/cloudformation/stacks.ts';
import type { AwsInfrastructureOptions } from '../../../src/providers/aws/infrastructure.ts';
import { createFakeClock } from '../fake-clock.ts';
import { POOLS } from './own-templates.ts';

/** A stand-in for CloudFormation, in memory. It has one stack, `skep-edge-Base`, of a user's own template, and knows only its parameters. */

const STACK = 'skep-edge-Base';
const DEFAULTS = { InstanceType: 't2.micro', QueueSeconds: '30', Secret: 'none', Second: 'none' };
const HIDDEN: readonly string[] = ['Secret', 'Second'];

interface Sent {
  readonly input: Readonly<Record<string, unknown>>;
  readonly constructor: { readonly name: string };
}

export function createOwnStack() {
  /** The values that CloudFormation was given, by parameter. */
  const values = new Map(Object.entries(DEFAULTS));
  const changeSets = new Map<string, CreateChangeSetCommandInput>();
  const sent: { readonly name: string; readonly input: Readonly<Record<string, unknown>> }[] = [];
  let stack: DescribedStack | null = null;
  let events: readonly object[] = [];
  let isProtected = false;
  let refusal: string | null = null;

  const answers: Readonly<Record<string, (input: Readonly<Record<string, unknown>>) => unknown>> = {
    DescribeStackResources: () => ({
      StackResources: ['ManagerAsg', 'NodeAsg'].map((each) => ({ LogicalResourceId: each, PhysicalResourceId: each })),
    }),
    DescribeAutoScalingGroups: () => ({
      AutoScalingGroups: Object.values(POOLS).map(({ group: AutoScalingGroupName, countParameter }) => ({
        ...{ AutoScalingGroupName, DesiredCapacity: Number(values.get(countParameter)), Instances: [] },
        SuspendedProcesses: SUSPENDED.map((ProcessName) => ({ ProcessName })),
      })),
    }),
    DescribeStackEvents: () => ({ StackEvents: events }),
    GetTemplateSummary: () => ({ Parameters: [...values.keys()].map((ParameterKey) => ({ ParameterKey })) }),
    CreateChangeSet(input) {
      if (refusal !== null) throw Object.assign(new Error(refusal), { name: 'ValidationError' });
      changeSets.set(String(input.ChangeSetName), input as unknown as CreateChangeSetCommandInput);
    },
    DescribeChangeSet({ ChangeSetName }) {
      if (!changeSets.has(String(ChangeSetName)))
        throw Object.assign(new Error('none'), { name: 'ChangeSetNotFoundException' });
      return { Status: 'CREATE_COMPLETE', ExecutionStatus: 'AVAILABLE', Changes: [] };
    },
    ExecuteChangeSet({ ChangeSetName }) {
      const { Parameters = [], Tags = [] } = changeSets.get(String(ChangeSetName)) ?? {};
      for (const { ParameterKey = '', ParameterValue } of Parameters)
        if (ParameterValue !== undefined) values.set(ParameterKey, ParameterValue);
      changeSets.clear();
      stack = {
        ...{ name: STACK, id: 'arn:edge', status: 'UPDATE_COMPLETE', outputs: {}, isProtected },
        parameters: Object.fromEntries([...values].map(([key, value]) => [key, HIDDEN.includes(key) ? '****' : value])),
        tags: Object.fromEntries(Tags.map(({ Key = '', Value = '' }) => [Key, Value])),
      };
    },
    UpdateTerminationProtection({ EnableTerminationProtection }) {
      isProtected = EnableTerminationProtection === true;
      if (stack) stack = { ...stack, isProtected };
    },
  };
  const client = {
    async send(command: Sent) {
      const { input } = command;
      const name = command.constructor.name.replace(/Command$/, '');
      sent.push({ name, input });
      return answers[name]?.(input) ?? {};
    },
  };
  const account = { name: 'skep-account', outputs: { StackRole: 'role' }, tags: {} } as unknown as DescribedStack;
  const options = {
    owner: 'me',
    cloudformation: client as unknown as CloudFormationClient,
    autoscaling: client as unknown as AutoScalingClient,
    clock: createFakeClock(),
    region: async () => 'eu-west-3',
    sweep: async () =>
      ok({ stacks: new Map([account, stack ?? []].flat().map((each) => [each.name, each])), groups: new Map() }),
    poller: { reports: async () => ok([]) },
    bootFailures: async () => ok([]),
    countLeftovers: async () => ok(0),
    templates: { put: async () => ok(undefined) },
  } as unknown as Omit<AwsInfrastructureOptions, 'specs' | 'variable' | 'digestKey'>;

  return {
    options,
    values,
    sent,
    stack: () => stack,
    /** The entry of a parameter in the last change set. */
    last: (key: string) =>
      (
        sent.findLast(({ name }) => name === 'CreateChangeSet')?.input as unknown as CreateChangeSetCommandInput
      )?.Parameters?.find(({ ParameterKey }) => ParameterKey === key),
    /** Changes a parameter from outside skep, so that CloudFormation shows the new value. */
    set(key: string, value: string): void {
      values.set(key, value);
      if (stack) stack = { ...stack, parameters: { ...stack.parameters, [key]: value } };
    },
    /** Makes the stack fail in a way that only an operator can correct, with this reason. */
    fail(
      ResourceStatusReason: string,
      status: 'UPDATE_ROLLBACK_FAILED' | 'DELETE_FAILED' = 'UPDATE_ROLLBACK_FAILED',
    ): void {
      if (stack) stack = { ...stack, status };
      const Timestamp = new Date();
      events = [
        {
          LogicalResourceId: 'Db',
          ResourceType: 'A::B',
          ResourceStatus: 'UPDATE_FAILED',
          ResourceStatusReason,
          Timestamp,
        },
      ];
    },
    refuse(words: string | null): void {
      refusal = words;
    },
  };
}
