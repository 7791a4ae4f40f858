import { z } from 'zod';

/** What skep assumes about AWS and `skep doctor NAME` checks, by ID. A wrong assumption here would otherwise go unnoticed. */
export const ASSUMPTIONS = {
  'stack-permissions': "CloudFormation's role has every permission that the cluster's stacks need",
  'termination-hook': 'every pool has the lifecycle hook that delays a termination until the node is drained',
  'suspended-processes': 'Auto Scaling terminates no node on its own',
  'encrypted-volumes': 'each node has one volume, which is encrypted and deleted with it',
  'permissions-boundary': "the nodes' roles have the permissions boundary",
  'private-release': 'the release exists, and cannot be downloaded from outside the VPC',
  'ssh-access': 'this computer can log in to the instance',
  'own-report-only': "a node can write its own report, and no other node's",
  'mixed-batch': 'a batch read is denied if any of its keys is not allowed',
  'group-metadata': 'the instance metadata has the Auto Scaling group and the lifecycle state',
  'private-files': "a node cannot read the cluster's files and secrets in the bucket",
  'container-credentials': "a container on a bridge network cannot obtain the instance's credentials",
  'join-token': "the controller cannot read the swarm's join token",
  'ecr-token': 'ECR issues a registry token to the controller',
  'everything-else':
    'a node is drained before AWS terminates it, and the other assumptions in test/env/aws-untested.md hold',
} as const;
type Assumption = keyof typeof ASSUMPTIONS;

export const checkResultSchema = z.object({
  id: z.enum(Object.keys(ASSUMPTIONS) as [Assumption, ...Assumption[]]),
  outcome: z.enum(['passed', 'failed', 'not-checked']),
  /** What was observed, or why nothing was. */
  detail: z.string(),
  /** The instance on which the check ran. Omitted for the operator's computer. */
  instance: z.exactOptional(z.string()),
});
export type CheckResult = z.output<typeof checkResultSchema>;
export type Verdict = Pick<CheckResult, 'outcome' | 'detail'>;

export const passed = (detail = ''): Verdict => ({ outcome: 'passed', detail });
export const failed = (detail: string): Verdict => ({ outcome: 'failed', detail });
export const notChecked = (detail: string): Verdict => ({ outcome: 'not-checked', detail });

/**
 * The verdict on a request that should have been denied, and was not.
 * @param endpoint the value of `AWS_ENDPOINT_URL`, which points to an emulator that may enforce no permissions
 */
export const wronglyAllowed = (request: string, endpoint: string | undefined): Verdict =>
  endpoint
    ? notChecked(`${request} was allowed, but by the emulator at ${endpoint}, which may enforce no permissions`)
    : failed(`${request} was allowed`);

export type InstanceRole = 'node' | 'controller';

/** The checks that run on an instance, with that instance's credentials. */
export const CHECKS_ON = {
  node: ['own-report-only', 'mixed-batch', 'group-metadata', 'private-files', 'container-credentials'],
  controller: ['join-token', 'ecr-token'],
} as const satisfies Record<InstanceRole, readonly Assumption[]>;
