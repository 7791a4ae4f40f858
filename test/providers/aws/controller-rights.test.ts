import { readdirSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { isAllowed, type Request } from './policies.ts';

const STACK = 'arn:aws:cloudformation:eu-west-3:123456789012:stack';
const GROUP = 'arn:aws:autoscaling:eu-west-3:123456789012:autoScalingGroup:0f0e:autoScalingGroupName';
/** AWS writes it without an account, which the simulator does not know. */
const PARAMETER = 'arn:aws:ssm:eu-west-3:123456789012';
const ROLE = 'arn:aws:iam::123456789012:role';
const own = `${STACK}/skep-one-Pool-web/1a2b`;

const stored = (
  action: string,
  {
    key = 'skep-templates/0a.json',
    account = '123456789012',
  }: { readonly key?: string; readonly account?: string } = {},
): Request => ({ action, resource: `arn:aws:s3:::ours/${key}`, context: { 'aws:ResourceAccount': account } });

/** Every command of the code, as IAM is asked about it (Service Authorization Reference). */
const NEEDED: Readonly<Record<string, Request>> = {
  DescribeStacks: { action: 'cloudformation:DescribeStacks', resource: `${STACK}/*/*` },
  CreateChangeSet: { action: 'cloudformation:CreateChangeSet', resource: own },
  DescribeChangeSet: { action: 'cloudformation:DescribeChangeSet', resource: own },
  ExecuteChangeSet: { action: 'cloudformation:ExecuteChangeSet', resource: own },
  DeleteChangeSet: { action: 'cloudformation:DeleteChangeSet', resource: own },
  DescribeStackEvents: { action: 'cloudformation:DescribeStackEvents', resource: `${STACK}/skep-one-Base/1a2b` },
  DescribeEvents: { action: 'cloudformation:DescribeEvents', resource: '*' },
  UpdateTerminationProtection: { action: 'cloudformation:UpdateTerminationProtection', resource: own },
  DeleteStack: { action: 'cloudformation:DeleteStack', resource: own },
  DescribeStackResources: { action: 'cloudformation:DescribeStackResources', resource: `${STACK}/skep-one-Base/1a2b` },
  GetTemplate: { action: 'cloudformation:GetTemplate', resource: own },
  DescribeLifecycleHooks: { action: 'autoscaling:DescribeLifecycleHooks', resource: '*' },
  GetTemplateSummary: { action: 'cloudformation:GetTemplateSummary', resource: '*' },
  DescribeAutoScalingGroups: { action: 'autoscaling:DescribeAutoScalingGroups', resource: '*' },
  DescribeScalingActivities: { action: 'autoscaling:DescribeScalingActivities', resource: '*' },
  GetParameter: {
    action: 'ssm:GetParameter',
    resource: `${PARAMETER}:parameter/aws/service/debian/release/12/latest/amd64`,
  },
  PutObject: stored('s3:PutObject'),
  SetDesiredCapacity: { action: 'autoscaling:SetDesiredCapacity', resource: `${GROUP}/skep-one-Pool-web` },
  UpdateAutoScalingGroup: { action: 'autoscaling:UpdateAutoScalingGroup', resource: `${GROUP}/skep-one-Pool-web` },
  ResumeProcesses: { action: 'autoscaling:ResumeProcesses', resource: `${GROUP}/skep-one-Pool-web` },
  SuspendProcesses: { action: 'autoscaling:SuspendProcesses', resource: `${GROUP}/skep-one-Pool-web` },
  TerminateInstanceInAutoScalingGroup: {
    action: 'autoscaling:TerminateInstanceInAutoScalingGroup',
    resource: `${GROUP}/skep-one-Pool-web`,
  },
  AttachLoadBalancerTargetGroups: {
    action: 'autoscaling:AttachLoadBalancerTargetGroups',
    resource: `${GROUP}/skep-one-Pool-web`,
  },
  DetachLoadBalancerTargetGroups: {
    action: 'autoscaling:DetachLoadBalancerTargetGroups',
    resource: `${GROUP}/skep-one-Pool-web`,
  },
  CompleteLifecycleAction: { action: 'autoscaling:CompleteLifecycleAction', resource: `${GROUP}/skep-one-Pool-web` },
};
/** With `RoleARN`. */
const passing = (role: string, service: string): Request => ({
  action: 'iam:PassRole',
  resource: `${ROLE}/${role}`,
  context: { 'iam:PassedToService': service },
});

const REFUSED: readonly Request[] = [
  { action: 'cloudformation:DeleteStack', resource: `${STACK}/skep-account/1a2b` },
  { action: 'cloudformation:CreateChangeSet', resource: `${STACK}/skep-account/1a2b` },
  { action: 'cloudformation:DeleteStack', resource: `${STACK}/billing/1a2b` },
  { action: 'cloudformation:CreateChangeSet', resource: `${STACK}/our-skep-one-Base/1a2b` },
  {
    action: 'cloudformation:CreateChangeSet',
    resource: own,
    context: { 'cloudformation:ImportResourceTypes': 'AWS::EC2::LaunchTemplate' },
  },
  { action: 'cloudformation:GetTemplate', resource: `${STACK}/billing/1a2b` },
  { action: 'ec2:RevokeSecurityGroupIngress', resource: 'arn:aws:ec2:eu-west-3:123456789012:security-group/sg-0a' },
  { action: 'autoscaling:PutLifecycleHook', resource: `${GROUP}/skep-one-Pool-web` },
  { action: 'cloudformation:CreateStack', resource: own },
  { action: 'cloudformation:UpdateStack', resource: own },
  { action: 'cloudformation:SetStackPolicy', resource: own },
  { action: 'autoscaling:SetDesiredCapacity', resource: `${GROUP}/billing` },
  { action: 'autoscaling:UpdateAutoScalingGroup', resource: `${GROUP}/billing` },
  { action: 'autoscaling:TerminateInstanceInAutoScalingGroup', resource: `${GROUP}/billing` },
  { action: 'autoscaling:CompleteLifecycleAction', resource: `${GROUP}/billing` },
  { action: 'autoscaling:RecordLifecycleActionHeartbeat', resource: `${GROUP}/skep-one-Pool-web` },
  { action: 'autoscaling:DeleteAutoScalingGroup', resource: `${GROUP}/skep-one-Pool-web` },
  { action: 'autoscaling:ResumeProcesses', resource: `${GROUP}/billing` },
  { action: 'autoscaling:StartInstanceRefresh', resource: `${GROUP}/skep-one-Pool-web` },
  { action: 'ec2:TerminateInstances', resource: 'arn:aws:ec2:eu-west-3:123456789012:instance/i-0a' },
  { action: 'ec2:RunInstances', resource: 'arn:aws:ec2:eu-west-3:123456789012:instance/*' },
  { action: 'ssm:GetParameter', resource: `${PARAMETER}:parameter/passwords/db` },
  { action: 'ssm:PutParameter', resource: `${PARAMETER}:parameter/aws/service/debian/release/12/latest/amd64` },
  stored('s3:PutObject', { key: 'reports/0a.json' }),
  stored('s3:GetObject', { key: 'reports/0a.json' }),
  stored('s3:PutObject', { account: '222222222222' }),
  stored('s3:DeleteObject'),
  stored('s3:PutObjectAcl'),
  { action: 's3:ListBucket', resource: 'arn:aws:s3:::ours', context: { 'aws:ResourceAccount': '123456789012' } },
  { action: 'iam:CreateRole', resource: `${ROLE}/skep/any` },
  passing('skep-stacks-eu-west-3', 'ec2.amazonaws.com'),
  passing('admin', 'cloudformation.amazonaws.com'),
  passing('skep/one', 'cloudformation.amazonaws.com'),
];

/**
 * Rights to the table have tests of their own, and nodes call the termination hook. The launcher and the self-test run with
 * the operator's credentials, or with what the controller's own stack grants.
 */
const ELSEWHERE = /^((table|launcher|self-test|ec2)\/|termination-hook\.ts$)/;

describe("the controller's policy", () => {
  it('is checked against every AWS command in the code', () => {
    const folder = new URL('../../../src/providers/aws/', import.meta.url);
    const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter(
      (file) => file.endsWith('.ts') && !ELSEWHERE.test(file),
    );
    const used = files.flatMap((file) =>
      [...readFileSync(new URL(file, folder), 'utf8').matchAll(/new (\w+)Command\(/g)].map((m) => m[1] ?? ''),
    );
    expect([...new Set(used)].sort()).toEqual(Object.keys(NEEDED).sort());
  });

  it('allows ListStacks, which DescribeStacks requires when it names no stack', async () =>
    expect(await isAllowed('controller', { action: 'cloudformation:ListStacks', resource: '*' })).toBe(true));

  it.each(Object.entries(NEEDED))('allows %s', async (_, request) => {
    expect(await isAllowed('controller', request)).toBe(true);
  });

  it('allows changing the groups of a custom template, by the names that CloudFormation generates', async () => {
    const ours = Object.values(NEEDED).filter(({ resource }) => resource === `${GROUP}/skep-one-Pool-web`);
    expect(ours).toHaveLength(8);
    for (const { action } of ours)
      expect(await isAllowed('controller', { action, resource: `${GROUP}/skep-one-Base-NodeAsg-1A2B3C4D5E6F` })).toBe(
        true,
      );
  });

  it('allows updating the load balancer stack like the other stacks', async () => {
    const actions = Object.values(NEEDED).filter(({ resource }) => resource === own);
    for (const { action } of actions)
      expect(await isAllowed('controller', { action, resource: `${STACK}/skep-one-Balancer/1a2b` })).toBe(true);
  });

  it('allows tagging only the stacks that the controller creates', async () => {
    for (const action of ['cloudformation:TagResource', 'cloudformation:UntagResource']) {
      expect(await isAllowed('controller', { action, resource: own })).toBe(true);
      expect(await isAllowed('controller', { action, resource: `${STACK}/billing/1a2b` })).toBe(false);
    }
  });

  it('allows passing the stack role only to CloudFormation', async () => {
    const request = passing('skep-stacks-eu-west-3', 'cloudformation.amazonaws.com');
    expect(await isAllowed('controller', request)).toBe(true);
  });

  it("allows reading uploaded templates, which CloudFormation fetches with the caller's permissions", async () => {
    expect(await isAllowed('controller', stored('s3:GetObject'))).toBe(true);
  });

  it("allows assuming only roles with skep's name, in any account", async () => {
    const taking = (role: string): Request => ({
      action: 'sts:AssumeRole',
      resource: `arn:aws:iam::222222222222:role/${role}`,
    });
    expect(await isAllowed('controller', taking('skep-controller-eu-west-3'))).toBe(true);
    for (const role of ['admin', 'skep-controller-eu-west-1', 'skep-stacks-eu-west-3', 'skep/one'])
      expect(await isAllowed('controller', taking(role))).toBe(false);
  });

  it.each(REFUSED)('denies $action on $resource', async (request) => {
    expect(await isAllowed('controller', request)).toBe(false);
  });

  // Nodes end the hook of their own cluster's groups, below.
  const { CompleteLifecycleAction: _, ...ours } = NEEDED;
  it.each(Object.values(ours))('is not granted to nodes: $action', async (request) => {
    for (const role of ['manager', 'worker'] as const) expect(await isAllowed(role, request)).toBe(false);
  });

  it.each(['manager', 'worker'] as const)(
    "lets a %s extend the lifecycle hook only for its own cluster's groups",
    async (role) => {
      for (const action of ['autoscaling:RecordLifecycleActionHeartbeat', 'autoscaling:CompleteLifecycleAction']) {
        expect(await isAllowed(role, { action, resource: `${GROUP}/skep-one-Pool-web` })).toBe(true);
        expect(await isAllowed(role, { action, resource: `${GROUP}/skep-one-b-Pool-web` })).toBe(false);
        expect(await isAllowed(role, { action, resource: `${GROUP}/skep-two-Pool-web` })).toBe(false);
      }
    },
  );
});
