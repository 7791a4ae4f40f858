import { z } from 'zod';
import { awsBalancerSchema } from './aws-balancer.ts';
import { awsAccessSchema, awsNetworkSchema } from './aws-network.ts';
import { awsTagsSchema } from './aws-tags.ts';
import { awsParametersSchema, awsTemplateSchema, MAX_VALUE } from './aws-template.ts';

/** AWS-specific cluster fields. Lists only implemented fields. */

/**
 * A stack parameter is limited to 4,096 characters (AWS CloudFormation quotas), which encode this many bytes in Base64.
 */
export const MAX_PARAMETER_BYTES = 3_072;
const MAX_SCRIPT_BYTES = 2_048;
/**
 * User data is limited to 16,384 bytes (Amazon EC2 User Guide). skep's own script leaves this many for values from the
 * spec.
 */
export const USER_DATA_BUDGET_BYTES = 10_250;
export const bytesOf = (text: string): number => new TextEncoder().encode(text).length;
const customScript = () =>
  z
    .string()
    .regex(/^#!\//, 'a script that starts with #!/')
    .refine((text) => bytesOf(text) <= MAX_SCRIPT_BYTES, {
      error: ({ input }) => `${bytesOf(String(input))} bytes (allowed: ${MAX_SCRIPT_BYTES})`,
    })
    .nullable()
    .default(null);

/** The maximum number of policies per role (IAM and AWS STS quotas). */
const MAX_POLICIES = 10;

export const awsSchema = z.strictObject({
  region: z
    .string()
    .regex(/^[a-z]{2,4}(-[a-z]+)+-\d$/, 'a region such as eu-west-3')
    .meta({ examples: ['eu-west-3'] })
    .describe('The region that skep itself uses (AWS_REGION). Cannot change'),
  accountId: z
    .string()
    .regex(/^\d{12}$/, 'twelve digits in quotes')
    .meta({ examples: ['123456789012'] })
    .optional()
    .describe("The cluster's account. skep refuses credentials, or a roleArn, of any other account"),
  roleArn: z
    .string()
    .regex(/^arn:aws[a-z-]*:iam::\d{12}:role\/[\w+=,.@/-]{1,512}$/, 'the ARN of a role')
    .meta({ examples: ['arn:aws:iam::123456789012:role/skep-controller-eu-west-3'] })
    .nullable()
    .default(null)
    .describe(
      "Role that skep assumes for this cluster, e.g. in another account. Default: skep's own identity. The role's account cannot change",
    ),
  externalId: z
    .string()
    .regex(/^[\w+=,.@:/-]{2,1224}$/, "the role's external ID: 2 to 1224 characters from A-Z, a-z, 0-9 and +=,.@:/_-")
    .nullable()
    .default(null)
    .describe('External ID that skep uses to assume roleArn'),
  keyName: z
    .string()
    .min(1)
    .max(255)
    .nullable()
    .default(null)
    .describe('EC2 key pair for the machines. A change replaces machines'),
  image: z
    .strictObject({
      id: z
        .string()
        .regex(/^ami-[0-9a-f]{8,17}$/, 'an image such as ami-0123456789abcdef0')
        .meta({ examples: ['ami-0123456789abcdef0'] })
        .nullable()
        .default(null)
        .describe('An image with systemd, curl and Python 3. A change replaces machines'),
      ssm: z
        .string()
        .regex(/^\/[A-Za-z0-9_./:-]{1,1000}$/, 'a Systems Manager parameter that contains an image ID')
        .nullable()
        .default(null)
        .describe(
          'Instead of id: SSM parameter with the image ID. Resolved once; a newer image is reported, and used once you set it as id. A change replaces machines',
        ),
      rootDevice: z
        .string()
        .regex(/^\/dev\/[a-z0-9]+$/, 'a device such as /dev/xvda')
        .default('/dev/xvda')
        .describe('Root device of the image: /dev/xvda, or /dev/sda1 for Ubuntu'),
    })
    .optional()
    .describe('Machine image (AMI). Required without template'),
  agent: z
    .strictObject({
      source: z
        .string()
        .regex(/^https?:\/\/[A-Za-z0-9._~:/?#@!&*+,;=%-]+$/, 'an http or https URL')
        .max(MAX_VALUE)
        .describe('URL that machines download the agent archive from'),
      sha256: z
        .string()
        .regex(/^[0-9a-f]{64}$/, '64 hex digits, 0-9 and a-f')
        .describe('SHA-256 of the archive'),
    })
    .optional()
    .describe("skep's agent for the machines. A change replaces machines. Required without template"),
  userData: z
    .strictObject({
      before: customScript().describe("Runs as root before skep's boot script. A change replaces machines"),
      after: customScript().describe(
        'Runs as root after Docker starts, before the machine joins. A change replaces machines',
      ),
    })
    .prefault({})
    .describe('Custom scripts, run once at boot; each starts with #! and its interpreter'),
  enableCloudWatchLogs: z
    .boolean()
    .default(false)
    .describe(
      "true: containers log to the CloudWatch log group /skep/<cluster> with Docker's awslogs driver. A change replaces machines",
    ),
  network: awsNetworkSchema.prefault({}).describe('Machine network and ingress rules'),
  balancer: awsBalancerSchema.optional().describe('A network load balancer for the cluster. Default: none'),
  access: awsAccessSchema.prefault({}).describe('How operators access the machines'),
  templateVersion: z
    .literal([1, 2])
    .default(1)
    .describe('Template version for new stacks; use 2 for a new cluster. Existing stacks retain their version'),
  nodePolicies: z
    .array(z.string().regex(/^arn:aws[a-z-]*:iam::(aws|\d{12}):policy\/[\w+=.@/-]{1,512}$/, 'the ARN of a policy'))
    .max(MAX_POLICIES)
    .default([])
    .describe('IAM policies for the machines, e.g. for Session Manager. Requires templateVersion 2'),
  parameters: awsParametersSchema,
  template: awsTemplateSchema.nullable().default(null).describe("Custom CloudFormation template, instead of skep's"),
  tableName: z
    .string()
    .regex(/^[A-Za-z0-9_.-]{3,255}$/, 'a table name: 3 to 255 characters from A-Z, a-z, 0-9 and _.-')
    .nullable()
    .default(null)
    .describe(
      "DynamoDB table shared by all clusters in the cluster's account and region. Default: the name of skep's own table. Cannot change",
    ),
  terminationProtection: z.boolean().default(true).describe('true: CloudFormation refuses to delete the stacks'),
  onStackFailure: z
    .enum(['Rollback', 'Keep'])
    .default('Rollback')
    .describe('Keep: a stack that could not be created or updated is held for inspection instead of being rolled back'),
  tags: awsTagsSchema,
});
