import { z } from 'zod';

/** A custom CloudFormation template that replaces the bundled ones. */

/** CloudFormation logical IDs and parameter names (User Guide, "Template anatomy"). */
const logicalName = () => z.string().regex(/^[A-Za-z0-9]{1,255}$/, 'a name of letters and digits');

const binding = z.strictObject({
  group: logicalName().describe('Logical name of the Auto Scaling group in the template'),
  countParameter: logicalName().describe("The template's parameter for how many machines there are"),
});

export const awsTemplateSchema = z.strictObject({
  file: z
    .string()
    .min(1)
    .nullable()
    .default(null)
    .describe(
      'From the file of the document, below the specs directory. JSON or YAML, at most 51,200 bytes without white space and comments, or with bucket 1,000,000',
    ),
  bucket: z
    .string()
    .regex(/^[a-z0-9][a-z0-9-]{1,61}[a-z0-9]$/, 'the name of a bucket without dots')
    .nullable()
    .default(null)
    .describe("With file: a bucket in the cluster's region, into which it is put when it is longer"),
  url: z
    .string()
    .regex(/^https:\/\/[A-Za-z0-9._~:/?#@!&*+,;=%-]+$/, 'an https URL')
    .nullable()
    .default(null)
    .describe('In a bucket that CloudFormation may read; another template needs another URL'),
  pools: z.record(z.string(), binding).describe('For managers and each worker pool: what of the template is that pool'),
});

/** The longest value of a parameter, in characters (AWS CloudFormation quotas). */
export const MAX_VALUE = 4_096;

/** The source of a value that should not be in the spec. */
const sourceSchema = z
  .strictObject({
    fromEnv: z
      .string()
      .regex(/^[A-Za-z_][A-Za-z0-9_]*$/, 'the name of a variable')
      .optional()
      .describe('Variable of the environment that the controller was started in'),
    fromFile: z
      .string()
      .min(1)
      .optional()
      .describe('File where the controller runs: absolute, or from the file of the document'),
  })
  .refine(({ fromEnv, fromFile }) => (fromEnv === undefined) !== (fromFile === undefined), {
    error: 'names one source (allowed: fromEnv or fromFile)',
  });

export type ParameterSource = z.output<typeof sourceSchema>;

/** Numbers and booleans are sent as strings, the only type that CloudFormation accepts. */
const valueSchema = z.union([z.string().max(MAX_VALUE), z.number(), z.boolean(), sourceSchema]);

export const isSource = (value: z.output<typeof valueSchema>): value is ParameterSource => typeof value === 'object';

export const awsParametersSchema = z
  .record(logicalName(), valueSchema)
  .default({})
  .describe(
    'Parameters of your own template, by name: a value, {fromEnv: VARIABLE} or {fromFile: path}. skep sets the counts of pools',
  );
