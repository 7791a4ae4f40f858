import { expect, it } from 'vitest';
import { remedyFor } from '../../../src/install/aws/remedies.ts';

it("waits for the service-linked role of an account's first group, but not for a missing permission", () => {
  const role = 'arn:aws:iam::123456789012:role/aws-service-role/autoscaling.amazonaws.com/AWSServiceRoleForAutoScaling';
  expect(remedyFor(`Access denied when attempting to assume role ${role}.`)).toBeNull();
  expect(remedyFor('You are not authorized to perform this operation.')).toContain('permissions');
});
