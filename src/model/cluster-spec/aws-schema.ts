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
const ownScript = () =>
  z
    .string()
    .regex(/^#!\//, 'a script that begins with #!/')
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
    .describe('The region that skep itself works in (AWS_REGION). Cannot change'),
  roleArn: z
    .string()
    .regex(/^arn:aws[a-z-]*:iam::\d{12}:role\/[\w+=,.@/-]{1,512}$/, 'the ARN of a role')
    .meta({ examples: ['arn:aws:iam::123456789012:role/skep-controller-eu-west-3'] })
    .nullable()
    .default(null)
    .describe(
      "Role that skep assumes for this cluster, e.g. in another account. Default: its own. The role's account cannot change",
    ),
  externalId: z
    .string()
    .regex(/^[\w+=,.@:/-]{2,1224}$/, 'what the role asks for: 2 to 1224 of A-Z, a-z, 0-9 and +=,.@:/_-')
    .nullable()
    .default(null)
    .describe('External id with which skep assumes that role'),
  keyName: z
    .string()
    .min(1)
    .max(255)
    .nullable()
    .default(null)
    .describe('EC2 key pair put on machines. A change replaces machines'),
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
        .regex(/^\/[A-Za-z0-9_./:-]{1,1000}$/, 'a parameter of Systems Manager that names an image')
        .nullable()
        .default(null)
        .describe(
          'Instead of id: the parameter that names the image. Resolved once; a newer image is reported, and taken when you write it as id. A change replaces machines',
        ),
      rootDevice: z
        .string()
        .regex(/^\/dev\/[a-z0-9]+$/, 'a device such as /dev/xvda')
        .default('/dev/xvda')
        .describe('Disk that the image boots from: /dev/xvda, or /dev/sda1 for Ubuntu'),
    })
    .optional()
    .describe('What machines boot from. Required without template'),
  agent: z
    .strictObject({
      source: z
        .string()
        .regex(/^https?:\/\/[A-Za-z0-9._~:/?#@!&*+,;=%-]+$/, 'an http or https URL')
        .max(MAX_VALUE)
        .describe("Where machines fetch the agent's archive from"),
      sha256: z
        .string()
        .regex(/^[0-9a-f]{64}$/, '64 digits, 0-9 and a-f')
        .describe('SHA-256 of that archive'),
    })
    .optional()
    .describe("skep's agent for the machines. A change replaces machines. Required without template"),
  userData: z
    .strictObject({
      before: ownScript().describe('Run as root before what skep does at boot. A change replaces machines'),
      after: ownScript().describe(
        'Run as root once the engine runs, before the machine joins. A change replaces machines',
      ),
    })
    .prefault({})
    .describe('Scripts of yours, run once at boot; each begins with #! and the program that reads it'),
  enableCloudWatchLogs: z
    .boolean()
    .default(false)
    .describe(
      "true: containers log to the group /skep/<cluster> of CloudWatch, by Docker's awslogs driver. A change replaces machines",
    ),
  network: awsNetworkSchema.prefault({}).describe('Network of the machines, and what it lets in'),
  balancer: awsBalancerSchema.optional().describe('A network load balancer for the cluster. Default: none'),
  access: awsAccessSchema.prefault({}).describe('How operators reach the machines'),
  templateVersion: z
    .literal([1, 2])
    .default(1)
    .describe(
      'Version of the templates that new stacks are made from: 2 for a new cluster. Stacks that are there keep theirs',
    ),
  nodePolicies: z
    .array(z.string().regex(/^arn:aws[a-z-]*:iam::(aws|\d{12}):policy\/[\w+=.@/-]{1,512}$/, 'the ARN of a policy'))
    .max(MAX_POLICIES)
    .default([])
    .describe('Policies of IAM for the machines, such as one to pull from ECR. With templateVersion 2'),
  parameters: awsParametersSchema,
  template: awsTemplateSchema
    .nullable()
    .default(null)
    .describe("A CloudFormation template of your own, instead of skep's"),
  tableName: z
    .string()
    .regex(/^[A-Za-z0-9_.-]{3,255}$/, "a table's name: 3 to 255 of A-Z, a-z, 0-9 and _.-")
    .nullable()
    .default(null)
    .describe(
      "Name of the table in the cluster's account and region, one for all clusters there. Default: that of skep's own. Cannot change",
    ),
  terminationProtection: z.boolean().default(true).describe('true: CloudFormation refuses to delete the stacks'),
  onStackFailure: z
    .enum(['Rollback', 'Keep'])
    .default('Rollback')
    .describe('Keep: a stack that could not be made or changed stays as it failed, for you to look at, and is held'),
  tags: awsTagsSchema,
});
