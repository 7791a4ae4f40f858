import { describe, expect, it } from 'vitest';
import { oldAccountRemediation } from '../../../src/providers/aws/cloudformation/failure.ts';
import { readTemplate } from '../../support/aws/cloudformation-template.ts';
import { isAllowed, type Request } from './policies.ts';

const ROLE = 'arn:aws:iam::123456789012:role';
const BOUNDARY = 'arn:aws:iam::123456789012:policy/skep-nodes-eu-west-3';
const may = (action: string, resource: string, context: Request['context'] = {}): Promise<boolean> =>
  isAllowed('stacks', { action, resource, context: { 'aws:RequestedRegion': 'eu-west-3', ...context } });

describe('the CloudFormation stack role', () => {
  it.each(['iam:CreateRole', 'iam:PutRolePolicy', 'iam:AttachRolePolicy', 'iam:PutRolePermissionsBoundary'])(
    'grants permissions only to node roles that have the permissions boundary: %s',
    async (action) => {
      const within = { 'iam:PermissionsBoundary': BOUNDARY };
      expect(await may(action, `${ROLE}/skep/one`, within)).toBe(true);
      expect(await may(action, `${ROLE}/admin`, within)).toBe(false);
      expect(await may(action, `${ROLE}/skep/one`)).toBe(false);
      const wider = { 'iam:PermissionsBoundary': 'arn:aws:iam::aws:policy/AdministratorAccess' };
      expect(await may(action, `${ROLE}/skep/one`, wider)).toBe(false);
    },
  );

  it('reads, but cannot change, roles and profiles by a name without a path, as IAM sees those that do not exist yet', async () => {
    const [role, profile] = [
      `${ROLE}/skep-prod-Base-ManagerRole-1A`,
      ROLE.replace('role', 'instance-profile/skep-prod-Base-P'),
    ];
    expect([await may('iam:GetRole', role), await may('iam:GetInstanceProfile', profile)]).toEqual([true, true]);
    expect(await may('iam:GetRole', `${ROLE}/admin`)).toBe(false);
    for (const action of ['iam:DeleteRole', 'iam:DeleteRolePolicy', 'iam:UpdateAssumeRolePolicy'])
      expect(await may(action, `${ROLE}/skep-stacks-eu-west-3`)).toBe(false);
  });

  it('allows the read that CreateLoadBalancer makes for its caller, but none that returns a secret', async () => {
    const arn = 'arn:aws:ec2:eu-west-3:123456789012';
    expect(await may('ec2:GetSecurityGroupsForVpc', `${arn}:vpc/vpc-0a1b2c3d`)).toBe(true);
    expect(await may('ec2:GetPasswordData', `${arn}:instance/i-0a1b2c3d`)).toBe(false);
  });

  it('may validate the quotas of security groups, and an older account stack that may not gets a remedy', () => {
    const action = 'ec2:ValidateSecurityGroupQuotasForInterface';
    const statements = JSON.stringify(readTemplate('account').Resources.StackRole?.Properties.Policies);
    expect(statements).toContain(`"${action}"`);
    const denial = `Balancer: User: ${ROLE}/skep-stacks-eu-west-3 is not authorized to perform:`;
    expect(
      [action, 'ec2:GetPasswordData'].map((denied) => oldAccountRemediation('prod', `${denial} ${denied}`)),
    ).toEqual([expect.objectContaining({ command: 'skep install prod' }), null]);
  });

  it('cannot remove or change a permissions boundary', async () => {
    const within = { 'iam:PermissionsBoundary': BOUNDARY };
    expect(await may('iam:DeleteRolePermissionsBoundary', `${ROLE}/skep/one`, within)).toBe(false);
    for (const action of ['iam:CreatePolicyVersion', 'iam:DeletePolicy'])
      expect(await may(action, BOUNDARY)).toBe(false);
  });

  it.each([
    ['ec2:DeleteVpc', 'vpc/vpc-0a1b2c3d'],
    ['ec2:DeleteSubnet', 'subnet/subnet-0a1b2c3d'],
    ['ec2:CreateRoute', 'route-table/rtb-0a1b2c3d'],
    ['ec2:DeleteRoute', 'route-table/rtb-0a1b2c3d'],
    ['ec2:AuthorizeSecurityGroupIngress', 'security-group/sg-0a1b2c3d'],
    ['ec2:DeleteSecurityGroup', 'security-group/sg-0a1b2c3d'],
  ])('can modify and delete only cluster resources, including those not yet tagged: %s', async (action, id) => {
    const resource = `arn:aws:ec2:eu-west-3:123456789012:${id}`;
    const tagged = (tags: Readonly<Record<string, string>>) =>
      may(
        action,
        resource,
        Object.fromEntries(Object.entries(tags).map(([key, value]) => [`aws:ResourceTag/${key}`, value])),
      );
    const stack = 'aws:cloudformation:stack-name';
    for (const tags of [{ 'skep:cluster': 'one', Name: 'ours' }, {}, { [stack]: 'skep-one-Base', Name: 'skep one' }])
      expect(await tagged(tags)).toBe(true);
    for (const tags of [{ Name: 'billing' }, { [stack]: 'billing' }]) expect(await tagged(tags)).toBe(false);
  });

  it.each(['ModifyListener', 'ModifyListenerAttributes', 'DeleteListener'])(
    'can modify and delete the listeners of cluster load balancers, even if they are untagged: %s',
    async (verb) => {
      const listener = (balancer: string) =>
        may(
          `elasticloadbalancing:${verb}`,
          `arn:aws:elasticloadbalancing:eu-west-3:123456789012:listener/net/${balancer}/0a1b2c3d4e5f6071/8293a4b5c6d7e8f9`,
        );
      expect(await listener('skep--Balan-1OGXQ0M3KZ7B')).toBe(true);
      expect(await listener('billing')).toBe(false);
    },
  );

  it.each([
    ['autoscaling', 'AWSServiceRoleForAutoScaling', true],
    ['elasticloadbalancing', 'AWSServiceRoleForElasticLoadBalancing', true],
    ['spot', 'AWSServiceRoleForEC2Spot', true],
    ['config', 'AWSServiceRoleForConfig', false],
  ])('can create the service-linked role that clusters need in a new account: %s', async (service, role, isAllowed) => {
    const name = `${service}.amazonaws.com`;
    const resource = `${ROLE}/aws-service-role/${name}/${role}`;
    expect(await may('iam:CreateServiceLinkedRole', resource, { 'iam:AWSServiceName': name })).toBe(isAllowed);
  });

  it('can pass the node role to instances in China, where EC2 has a different service principal', async () => {
    const passing = (service: string) => may('iam:PassRole', `${ROLE}/skep/one`, { 'iam:PassedToService': service });
    expect(
      await Promise.all(['ec2.amazonaws.com', 'ec2.amazonaws.com.cn', 'lambda.amazonaws.com'].map(passing)),
    ).toEqual([true, true, false]);
  });
});
