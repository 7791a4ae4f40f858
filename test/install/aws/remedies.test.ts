import { expect, it } from 'vitest';
import { remedyFor, withRemedy } from '../../../src/install/aws/remedies.ts';

it("waits for the service-linked role of an account's first group, but not for a missing permission", () => {
  const role = 'arn:aws:iam::123456789012:role/aws-service-role/autoscaling.amazonaws.com/AWSServiceRoleForAutoScaling';
  expect(remedyFor(`Access denied when attempting to assume role ${role}.`)).toBeNull();
  expect(remedyFor('You are not authorized to perform this operation.')).toContain('permissions');
});

it.each([
  ['This AWS account currently does not support creating load balancers.', 'AWS Support'],
  [
    "KMS validation error: com.amazonaws.services.kms.model.NotFoundException: Key 'arn:aws:kms:us-east-1:1:key/2' does not exist",
    'Repeat this command',
  ],
])('has a remedy for: %s', (message, remedy) => expect(remedyFor(message)).toContain(remedy));

it("names the command that updates an older account stack, whose role lacks a load balancer's permission", () => {
  const role = 'arn:aws:sts::1:assumed-role/skep-stacks-eu-west-3/AWSCloudFormation';
  const message = `User: ${role} is not authorized to perform: ec2:GetSecurityGroupsForVpc`;
  expect(withRemedy(message, 'prod')).toContain('skep install prod updates that stack');
});
