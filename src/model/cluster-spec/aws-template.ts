import { z } from 'zod';

/** A custom CloudFormation template that replaces the bundled ones. */

/** CloudFormation logical IDs and parameter names (User Guide, "Template anatomy"). */
const logicalName = () => z.string().regex(/^[A-Za-z0-9]{1,255}$/, 'an alphanumeric name');

const binding = z.strictObject({
  group: logicalName().describe('Logical ID of the Auto Scaling group in the template'),
  countParameter: logicalName().describe('The template parameter that sets the number of machines'),
});

export const awsTemplateSchema = z.strictObject({
  file: z
    .string()
    .min(1)
    .nullable()
    .default(null)
    .describe(
      'Path relative to the spec file, inside the specs directory. JSON or YAML, at most 51,200 bytes without whitespace and comments, or 1,000,000 with bucket',
    ),
  bucket: z
    .string()
    .regex(/^[a-z0-9][a-z0-9-]{1,61}[a-z0-9]$/, 'a bucket name without dots')
    .nullable()
    .default(null)
    .describe("With file: bucket in the cluster's region for uploading a larger template"),
  url: z
    .string()
    .regex(/^https:\/\/[A-Za-z0-9._~:/?#@!&*+,;=%-]+$/, 'an https URL')
    .nullable()
    .default(null)
    .describe('URL in a bucket that CloudFormation can read; a changed template needs a new URL'),
  pools: z.record(z.string(), binding).describe('Maps managers and each worker pool to a group in the template'),
});

/** The longest value of a parameter, in characters (AWS CloudFormation quotas). */
export const MAX_VALUE = 4_096;

/** The source of a value that should not be in the spec. */
const sourceSchema = z
  .strictObject({
    fromEnv: z
      .string()
      .regex(/^[A-Za-z_][A-Za-z0-9_]*$/, 'a variable name')
      .optional()
      .describe('Environment variable of the controller process'),
    fromFile: z
      .string()
      .min(1)
      .optional()
      .describe("File on the controller's host: absolute, or relative to the spec file"),
  })
  .refine(({ fromEnv, fromFile }) => (fromEnv === undefined) !== (fromFile === undefined), {
    error: 'must specify exactly one source (allowed: fromEnv or fromFile)',
  });

export type ParameterSource = z.output<typeof sourceSchema>;

/** Numbers and booleans are sent as strings, the only type that CloudFormation accepts. */
const valueSchema = z.union([z.string().max(MAX_VALUE), z.number(), z.boolean(), sourceSchema]);

export const isSource = (value: z.output<typeof valueSchema>): value is ParameterSource => typeof value === 'object';

export const awsParametersSchema = z
  .record(logicalName(), valueSchema)
  .default({})
  .describe(
    'Parameters for a custom template, by name: a value, {fromEnv: VARIABLE} or {fromFile: path}. skep sets the pool counts',
  );
