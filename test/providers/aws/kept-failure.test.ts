import {
  type CloudFormationClient,
  DeleteStackCommand,
  DescribeStackEventsCommand,
  type StackStatus,
} from '@aws-sdk/client-cloudformation';
import { describe, expect, it } from 'vitest';
import type { ClusterName } from '../../../src/model/ids.ts';
import type { Group } from '../../../src/providers/aws/autoscaling/groups.ts';
import type { DesiredStack } from '../../../src/providers/aws/cloudformation/desired-stack.ts';
import type { DescribedStack } from '../../../src/providers/aws/cloudformation/stacks.ts';
import { desiredBase, desiredPools } from '../../../src/providers/aws/shipped/desired-stacks.ts';
import { planStacks } from '../../../src/providers/aws/shipped/plan-stacks.ts';
import { correctStack } from '../../../src/providers/aws/stacks/correct.ts';
import { planStack } from '../../../src/providers/aws/stacks/stack-plan.ts';
import { viewStacks } from '../../../src/providers/aws/stacks/view.ts';
import { anAwsSpec } from '../../support/aws/an-aws-spec.ts';
import { createFakeClock } from '../../support/fake-clock.ts';

const { signal } = new AbortController();
const OPTIONS = { owner: 'me', table: 'skep', image: { id: 'ami-0123456789abcdef0', fault: null } };
const POOL = 'skep-one-Pool-managers';
const CAUSE = 'Group (AWS::AutoScaling::AutoScalingGroup): no such key';

const asMade = ({ name, parameters, tags }: DesiredStack, status: StackStatus): DescribedStack => ({
  ...{ name, id: `arn:${name}`, status, parameters, tags, outputs: {}, isProtected: true },
});
const group = {
  name: POOL,
  desired: 0,
  instances: [],
  terminating: [],
  suspended: [],
  autoSuspended: [],
  targetGroups: [],
  settings: {},
} as unknown as Group;

/** CloudFormation that tells how a stack failed, and notes what else it is asked. */
function cloud() {
  const asked: unknown[] = [];
  const send = async (command: { readonly input: unknown }) => {
    if (!(command instanceof DescribeStackEventsCommand)) asked.push(command);
    const [LogicalResourceId, ResourceType] = ['Group', 'AWS::AutoScaling::AutoScalingGroup'];
    const failed = {
      LogicalResourceId,
      ResourceType,
      ResourceStatus: 'CREATE_FAILED',
      ResourceStatusReason: 'no such key',
    };
    return { StackEvents: [failed] };
  };
  return { client: { send } as unknown as CloudFormationClient, asked };
}

async function pool(onStackFailure: string, status: StackStatus) {
  const { client, asked } = cloud();
  const ref = { cluster: 'one' as ClusterName, spec: anAwsSpec({ onStackFailure }), path: 'one.yaml', term: 1 };
  const base = asMade(desiredBase(ref, OPTIONS), 'CREATE_COMPLETE');
  const [desired] = desiredPools(ref, {}, OPTIONS);
  if (!desired) throw new Error('no pool');
  const stacks = new Map([base, asMade(desired, status)].map((stack) => [stack.name, stack]));
  const plans = planStacks(ref, { stacks, groups: new Map([[POOL, group]]) }, OPTIONS);
  const plan = plans.find(({ name }) => name === POOL);
  if (!plan) throw new Error('no stack');
  const view = await viewStacks(plans, { cluster: 'one', client, now: 0, images: {}, refusals: new Map() }, signal);
  const templates = { put: async () => ({ ok: true }) as never };
  const by = { cloudformation: client, templates, clock: createFakeClock(), role: 'role', term: 1, confirmed: [] };
  const corrected = await correctStack(plan, ref, { ...by, autoscaling: client as never, refusals: new Map() }, signal);
  return { view, plan, corrected, asked };
}

describe('a stack that failed to create', () => {
  it('is kept if the spec says so, and reports the failure and the remediation', async () => {
    const { view, plan, corrected, asked } = await pool('Keep', 'CREATE_FAILED');
    expect(view).toMatchObject({
      state: 'partial',
      differences: [`${POOL}: the stack could not be created (CREATE_FAILED)`],
      stuck: {
        why: `${POOL}: the stack is CREATE_FAILED: ${CAUSE}`,
        release: expect.stringContaining(`delete-stack --stack-name arn:${POOL}`),
      },
      growable: [],
    });
    expect([plan.groups, corrected, asked]).toEqual([[], { ok: true }, []]);
  });

  it('is deleted otherwise', async () => {
    const { view, corrected, asked } = await pool('Rollback', 'CREATE_FAILED');
    expect([view.stuck, corrected.ok]).toEqual([undefined, true]);
    expect(asked.some((command) => command instanceof DeleteStackCommand)).toBe(true);
  });

  it('is recreated if it was rolled back anyway', async () => {
    const { asked } = await pool('Keep', 'ROLLBACK_COMPLETE');
    expect(asked.some((command) => command instanceof DeleteStackCommand)).toBe(true);
  });
});

describe('a stack that failed to update', () => {
  it('reports the first failure and the remediation, and its pool can still grow', async () => {
    const { view, corrected, asked } = await pool('Keep', 'UPDATE_FAILED');
    expect(view).toMatchObject({
      state: 'partial',
      stuck: {
        why: `${POOL}: the stack is UPDATE_FAILED: ${CAUSE}`,
        release: `aws cloudformation rollback-stack --stack-name ${POOL}`,
      },
      growable: ['managers'],
    });
    expect([corrected, asked]).toEqual([{ ok: true }, []]);
  });
});

it("a custom template's stack that failed to create is reported in the same way", async () => {
  const desired = {
    name: 'skep-one-Base',
    template: '{}',
    parameters: {},
    tags: {},
    customTemplate: { url: null, stored: null },
  };
  const ref = { cluster: 'one' as ClusterName, spec: anAwsSpec(), path: 'one.yaml' };
  const there = { stack: asMade(desired, 'CREATE_FAILED'), groups: [] };
  const plan = planStack({ ...desired, keepsFailure: true }, there, ref, false);
  expect(plan.differences).toEqual(['skep-one-Base: the stack could not be created (CREATE_FAILED)']);
  const options = { cluster: 'one', client: cloud().client, now: 0, images: {}, refusals: new Map() };
  const view = await viewStacks([plan], options, signal);
  expect(view).toMatchObject({ stuck: { why: `skep-one-Base: the stack is CREATE_FAILED: ${CAUSE}` }, growable: [] });
});
