import { BALANCER_REMEDY, BALANCERS_UNSUPPORTED } from '../../model/aws-controller.ts';
import { SKEP, UNNAMED_CLUSTER, withName } from '../../model/commands.ts';

export const VCPU_REMEDY =
  'In the Service Quotas console, request a higher value for the EC2 quota "Running On-Demand Standard instances" (L-1216C47A), or declare fewer nodes.';
export const VERIFICATION_REMEDY =
  'AWS verifies a new account or region within minutes or hours, and sends an email when it has. Try again then.';

/** What to do about an error of EC2 or CloudFormation. Neither has error codes in these messages. */
const REMEDIES: readonly (readonly [RegExp, string])[] = [
  [/vCPU (limit|capacity)|VcpuLimitExceeded/i, VCPU_REMEDY],
  [
    /PendingVerification|account is currently being verified|resources in this region is being validated/i,
    VERIFICATION_REMEDY,
  ],
  [
    /skep-stacks-[\w-]+\/AWSCloudFormation is not authorized/,
    `CloudFormation's role in the stack skep-account lacks a permission. ${SKEP.install(UNNAMED_CLUSTER)} updates that stack, and its parameter StackPolicies grants further permissions.`,
  ],
  [
    /eligible for Free Tier/i,
    'The account is on the Free plan. Upgrade the plan, or set machine.instanceType of each pool to an eligible type, such as t3.small or m7i-flex.large.',
  ],
  [
    /instance ?type.* (does not exist|is not valid)|InvalidInstanceType|requested configuration is currently not supported/i,
    'Set machine.instanceType of the pool to a type that this region offers.',
  ],
  [
    /maximum number of (VPCs|internet gateways)|VpcLimitExceeded/i,
    'Delete an unused VPC, or request a higher value for the VPC quota "VPCs per Region" (L-F678F1CE) in the Service Quotas console.',
  ],
  [
    /Instance ?Connect ?Endpoint.*(quota|limit|maximum)/i,
    'AWS allows five EC2 Instance Connect Endpoints in each region: delete an unused one, or use another region.',
  ],
  [BALANCERS_UNSUPPORTED, BALANCER_REMEDY],
  [
    /KMS validation error.*NotFoundException/is,
    "AWS creates the account's KMS key for DynamoDB at its first use, which may fail once. Repeat this command.",
  ],
  [
    /not authorized|AccessDenied|Access Denied|UnauthorizedOperation/i,
    'docs/reference/aws-permissions.md lists the required permissions.',
  ],
];

/** AWS creates this role with an account's first group, and denies launches until IAM has propagated it. */
const NEW_SERVICE_ROLE = /attempting to assume role.*AWSServiceRoleFor/i;

/** Null for errors that may be transient. */
export const remedyFor = (message: string): string | null =>
  NEW_SERVICE_ROLE.test(message) ? null : (REMEDIES.find(([pattern]) => pattern.test(message))?.[1] ?? null);

export const withRemedy = (message: string, cluster: string): string =>
  withName([message.replace(/\.?\s*$/, '.'), remedyFor(message) ?? []].flat().join('\n'), cluster);
