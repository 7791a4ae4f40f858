import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { beforeAll, describe, expect, it } from 'vitest';
import { aBalancer } from '../support/aws/a-balancer.ts';
import { readTemplate } from '../support/aws/cloudformation-template.ts';

/** CloudFormation's registry says of each type of resource what whoever makes, changes, tags and deletes it must be allowed. cfn-lint has it. */
const run = promisify(execFile);
const standIns = fileURLToPath(new URL('../env/stand-ins', import.meta.url));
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
const UNSET: Readonly<Record<string, RegExp>> = {
  'metrics, notifications, load balancers, instance refreshes and an UpdatePolicy of a group':
    /^(autoscaling:(\w+MetricsCollection|\w+NotificationConfiguration|(At|De)tach\w+|(Start|Cancel)InstanceRefresh|(Suspend|Resume)Processes)|cloudwatch:PutMetricAlarm|vpc-lattice:.+)$/,
  'people who log in at a listener, and machines that a target group names itself':
    /^(cognito-idp:.+|elasticloadbalancing:(Der|R)egisterTargets)$/,
  'groups that another service of AWS keeps': /^managed-fleets:/,
  'images that a launch configuration names by a parameter, and instances that it is copied from': /^(ssm|ec2):Get\*$/,
  'IPv6, dedicated hardware, encryption between instances and VPNs of a network':
    /^ec2:(\w+SubnetCidrBlock|ModifyVpcTenancy|CreateVpcEncryptionControl|\w+VpnGateway)$/,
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

describe('the CloudFormation stack role', () => {
  const needed = new Set<string>();

  // It is fetched once, with moto: 60 s.
  beforeAll(async () => {
    const python = (await run(standIns, ['moto'])).stdout.trim();
    const { stdout } = await run(python, ['-c', READ, ...new Set(types)], { maxBuffer: 2 ** 24 });
    const all = Object.values(JSON.parse(stdout) as Record<string, Record<string, readonly string[]>>);
    // Nothing lists all resources of a type.
    for (const { list: _, ...verbs } of all) for (const each of Object.values(verbs).flat()) needed.add(each);
  });

  it('has every permission that the registry requires for the shipped templates, except for unused properties', () => {
    expect(needed.size).toBeGreaterThan(100);
    const missing = [...needed].filter((action) => !allowed.some((pattern) => pattern.test(action)));
    expect(missing.filter((action) => !Object.values(UNSET).some((pattern) => pattern.test(action)))).toEqual([]);
  });

  it('has no exemption for a permission that nothing requires', () => {
    const excused = (pattern: RegExp) => [...needed].some((action) => pattern.test(action));
    expect(Object.entries(UNSET).filter(([, pattern]) => !excused(pattern))).toEqual([]);
  });
});
