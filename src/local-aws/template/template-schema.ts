import { z } from 'zod';
import { readTemplate } from '../../model/cloudformation/template.ts';
import { expandLoops } from './for-each.ts';
import { type Json, textAt } from './json.ts';

const text = z.string('must be a string');
const json = z.custom<Json>((value) => value !== undefined && value !== null, 'needs a value');
/** For an unrecognized key, use zod's own message, which names the key. */
const mapping = (message = 'must be a mapping') => ({
  error: ({ code }: { readonly code?: string }) => (code === 'unrecognized_keys' ? undefined : message),
});
const map = z.record(z.string(), json, 'must be a mapping');
const logicalName = z
  .string()
  .regex(/^[A-Za-z0-9]{1,255}$/, 'is not a valid name: only letters and digits are allowed');

const parameter = z.strictObject(
  {
    Type: text,
    Description: text.optional(),
    Default: text.optional(),
    NoEcho: text.optional(),
    AllowedValues: z.array(text, 'must be a list').optional(),
    AllowedPattern: text.optional(),
    ConstraintDescription: text.optional(),
    MinLength: text.optional(),
    MaxLength: text.optional(),
    MinValue: text.optional(),
    MaxValue: text.optional(),
  },
  mapping(),
);

export const DELETION_POLICIES = ['Delete', 'Retain', 'RetainExceptOnCreate', 'Snapshot'] as const;
const deletionPolicySchema = z
  .union([z.enum(DELETION_POLICIES), map], 'must be Delete, Retain, RetainExceptOnCreate or Snapshot')
  .optional();

const resource = z.strictObject(
  {
    Type: text.transform((type) => type.trim()),
    Properties: map.optional(),
    DependsOn: z
      .union([z.string().transform((name) => [name]), z.array(z.string())], 'must be a name or a list of names')
      .optional(),
    Condition: text.optional(),
    Metadata: map.optional(),
    CreationPolicy: map.optional(),
    UpdatePolicy: map.optional(),
    DeletionPolicy: deletionPolicySchema,
    UpdateReplacePolicy: deletionPolicySchema,
    Description: text.optional(),
    Version: text.optional(),
  },
  mapping(),
);

const output = z.strictObject(
  {
    Value: json,
    Description: text.optional(),
    Condition: text.optional(),
    Export: z.strictObject({ Name: json }, mapping('must be a mapping with a Name')).optional(),
  },
  mapping(),
);

const sections = z.strictObject({
  AWSTemplateFormatVersion: text.optional(),
  Description: text.optional(),
  Metadata: json.optional(),
  Transform: z.union([text.transform((name) => [name]), z.array(text)], 'must be a name or a list of names').optional(),
  Rules: json.optional(),
  Parameters: z.record(logicalName, parameter, 'must be a mapping').optional(),
  Mappings: map.optional(),
  Conditions: map.optional(),
  Resources: z.record(logicalName, resource, 'must be a mapping'),
  Outputs: z.record(logicalName, output, 'must be a mapping').optional(),
});

const template = sections.superRefine(({ Transform = [], Resources }, { addIssue }) => {
  if (Transform.includes('AWS::LanguageExtensions')) return;
  for (const [name, definition] of Object.entries(Resources))
    for (const policy of ['DeletionPolicy', 'UpdateReplacePolicy'] as const)
      if (typeof definition[policy] === 'object')
        addIssue({
          code: 'custom',
          path: ['Resources', name, policy],
          message: 'accepts a function only with Transform: AWS::LanguageExtensions',
        });
});

/** A structurally valid template. `resolveTemplate` checks its semantics. */
export type ParsedTemplate = z.output<typeof template>;

interface TemplateParseResult {
  readonly template: ParsedTemplate | null;
  readonly errors: readonly string[];
}

/** LRU cache. Every stack request parses its template several times, and a large template takes 50 ms. */
const parseCache = new Map<string, TemplateParseResult>();
const PARSE_CACHE_SIZE = 16;

const NONE: ReadonlyMap<string, string> = new Map();

/**
 * @param parameterValues parameter values for loops to iterate over. Omitted parameters use their defaults
 * @returns null if the template is invalid, after reporting each error
 */
export function parseTemplateStructure(
  source: string,
  reportError: (message: string) => void,
  parameterValues = NONE,
): ParsedTemplate | null {
  const key = source.includes('Fn::ForEach') ? JSON.stringify([source, ...parameterValues]) : source;
  const parsed = parseCache.get(key) ?? parseUncached(source, parameterValues);
  parseCache.delete(key);
  parseCache.set(key, parsed);
  for (const oldest of [...parseCache.keys()].slice(0, -PARSE_CACHE_SIZE)) parseCache.delete(oldest);
  for (const message of parsed.errors) reportError(message);
  return parsed.template;
}

function parseUncached(source: string, parameterValues: ReadonlyMap<string, string>): TemplateParseResult {
  try {
    const stringified = stringifyScalars(readTemplate(source)) as Json;
    const listOf = (name: string): readonly string[] | undefined =>
      (parameterValues.get(name) ?? (textAt(stringified, 'Parameters', name, 'Default') || undefined))
        ?.split(',')
        .map((item) => item.trim());
    const { success, data, error } = template.safeParse(
      source.includes('Fn::ForEach') ? expandLoops(stringified, listOf) : stringified,
    );
    if (success) return { template: data, errors: [] };
    const errors = error.issues.map((issue) => {
      const isLoop = String(issue.path.at(-1)).startsWith('Fn::ForEach');
      const issueMessage = issue.code === 'invalid_key' ? issue.issues[0]?.message : issue.message;
      const message = isLoop
        ? 'iterates only over a list or a parameter: write out the repeated entries'
        : issueMessage;
      return `${issue.path.join('.') || 'the template'}: ${message}`;
    });
    return { template: null, errors };
  } catch (error) {
    return { template: null, errors: [(error as Error).message] };
  }
}

/** Converts numbers and booleans to strings. The YAML parser already does so. */
const stringifyScalars = (parsed: unknown): unknown =>
  JSON.parse(JSON.stringify(parsed), (_key, value) =>
    typeof value === 'number' || typeof value === 'boolean' ? String(value) : value,
  );
