import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { aBalancer } from './a-balancer.ts';
import { readTemplate } from './cloudformation-template.ts';

/** CloudFormation's registry lists the permissions that creating, changing, tagging and deleting each resource type needs. */

const READ = `
import json, sys
from cfnlint.schema.manager import PROVIDER_SCHEMA_MANAGER as registry
schemas = {each: registry.get_resource_schema("us-east-1", each).schema for each in sys.argv[1:]}
print(json.dumps({
    each: {verb: what["permissions"] for verb, what in all["handlers"].items()}
    | {"tag": (all.get("tagging") or {}).get("permissions", [])}
    for each, all in schemas.items()
}))
`;

/** Of properties that the shipped templates do not set, by pattern. */
export const UNSET: Readonly<Record<string, RegExp>> = {
  'metrics, notifications, load balancers, instance refreshes and an UpdatePolicy of a group':
    /^(autoscaling:(\w+MetricsCollection|\w+NotificationConfiguration|(At|De)tach\w+|(Start|Cancel)InstanceRefresh|(Suspend|Resume)Processes)|cloudwatch:PutMetricAlarm|vpc-lattice:.+)$/,
  'people who log in at a listener, and machines that a target group names itself':
    /^(cognito-idp:.+|elasticloadbalancing:(Der|R)egisterTargets)$/,
  'groups that another service of AWS keeps': /^managed-fleets:/,
  'images that a launch configuration names by a parameter, and instances that it is copied from': /^(ssm|ec2):Get\*$/,
  'IPv6, dedicated hardware, encryption between instances and VPNs of a network':
    /^ec2:(\w+SubnetCidrBlock|ModifyVpcTenancy|CreateVpcEncryptionControl|\w+VpnGateway)$/,
  "a security group's limit on its rules": /^ec2:(Modify|Reset)SecurityGroupAttribute$/,
  "the encryption of a target group's QUIC connection IDs": /^secretsmanager:CreateSecret$/,
  'policies of users and groups': /^iam:\w+(User|Group)Policy$/,
  'names of sessions and descriptions of a role, and that its boundary is taken off':
    /^iam:(UpdateRole\w*|DeleteRolePermissionsBoundary)$/,
  'keys, protection, delivery and indexes of logs':
    /^(logs:(\w+KmsKey|(Put|Delete)\w+Policy|CreateLogDelivery|Put(LogGroupDeletionProtection|BearerTokenAuthentication))|s3:.+|firehose:.+)$/,
};

type Policies = readonly {
  readonly PolicyDocument: { readonly Statement: readonly { readonly Action: string | readonly string[] }[] };
}[];
const policies = (readTemplate('account').Resources.StackRole?.Properties.Policies ?? []) as Policies;
const allowed = policies
  .flatMap(({ PolicyDocument }) => PolicyDocument.Statement.flatMap(({ Action }) => Action))
  .map((action) => new RegExp(`^${action.replaceAll('*', '.*')}$`, 'i'));
const types = [
  ...(['base', 'pool'] as const).map((name) => readTemplate(name).Resources),
  (JSON.parse(aBalancer(['80/tcp'])) as { Resources: Readonly<Record<string, { Type: string }>> }).Resources,
].flatMap((resources) => Object.values(resources).map(({ Type }) => Type));

/**
 * The permissions that the resource types of a cluster's stacks need.
 * @param python has cfn-lint, which contains the registry's schemas
 */
export async function handlerPermissions(python: string): Promise<readonly string[]> {
  const { stdout } = await promisify(execFile)(python, ['-c', READ, ...new Set(types)], { maxBuffer: 2 ** 24 });
  const schemas = Object.values(JSON.parse(stdout) as Record<string, Record<string, readonly string[]>>);
  // Nothing lists all resources of a type.
  return [...new Set(schemas.flatMap(({ list: _, ...verbs }) => Object.values(verbs).flat()))];
}

/** Those that the stack role lacks, except for properties that the templates do not set. */
export const missingFromStackRole = (needed: readonly string[]): readonly string[] =>
  needed.filter((action) => ![...allowed, ...Object.values(UNSET)].some((pattern) => pattern.test(action)));
