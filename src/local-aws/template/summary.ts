import { z } from 'zod';
import { type ParsedTemplate, parseTemplateStructure } from './template-schema.ts';

interface ParameterSummary {
  readonly name: string;
  readonly type: string;
  readonly description: string;
  /** The default value. Null if the parameter is required. */
  readonly defaultValue: string | null;
  /** `NoEcho`: its value is never shown. */
  readonly isSecret: boolean;
  /** Empty if any value is allowed. */
  readonly allowed: readonly string[];
}

/** Template information that does not depend on parameter values. */
export interface TemplateSummary {
  readonly description: string;
  readonly parameters: readonly ParameterSummary[];
  readonly types: readonly string[];
  /**
   * The capabilities that a request must acknowledge: `CAPABILITY_IAM`, or `CAPABILITY_NAMED_IAM` if IAM resources have
   * custom names.
   */
  readonly capabilities: readonly string[];
  /** The resource types that require the capabilities. */
  readonly iamTypes: readonly string[];
}

/** @returns null if the template is invalid, after reporting each error */
export function summarise(text: string, reportError: (message: string) => void): TemplateSummary | null {
  const template = parseTemplateStructure(text, reportError);
  if (!template) return null;
  const { Description = '', Parameters = {}, Resources } = template;
  const resources = Object.values(Resources);
  const iamResources = resources.filter(isIamResource);
  const hasCustomNames = iamResources.some(({ Properties = {} }) =>
    IAM_NAME_PROPERTIES.some((name) => Object.hasOwn(Properties, name)),
  );
  return {
    description: Description,
    parameters: Object.entries(Parameters).map(
      ([name, { Type, Description = '', Default, NoEcho, AllowedValues }]) => ({
        name,
        type: Type,
        description: Description,
        defaultValue: Default ?? null,
        isSecret: NoEcho?.toLowerCase() === 'true',
        allowed: AllowedValues ?? [],
      }),
    ),
    types: typesOf(resources),
    capabilities: iamResources.length === 0 ? [] : [hasCustomNames ? 'CAPABILITY_NAMED_IAM' : 'CAPABILITY_IAM'],
    iamTypes: typesOf(iamResources),
  };
}

/** Matches long-form references, and `Fn::Sub` strings without a variable map. */
const REFERENCE = /"Ref":"([^"]+)"|"Fn::GetAtt":\["([^"]+)"|"Fn::Sub":"((?:\\.|[^"\\])*)"/g;

/** The names that a template references but does not define. */
export function unresolvedIn(text: string): readonly string[] {
  const template = parseTemplateStructure(text, () => {});
  if (!template) return [];
  const { Parameters = {}, Resources } = template;
  const referenced = [...JSON.stringify(Resources).matchAll(REFERENCE)].flatMap(([, ref, owner, substituted = '']) => [
    ...[ref, owner].filter((name) => name !== undefined),
    ...[...substituted.matchAll(/\$\{([\w:]+)/g)].map(([, name = '']) => name),
  ]);
  const isDefined = (name: string): boolean => name.startsWith('AWS::') || name in Parameters || name in Resources;
  return [...new Set(referenced)].filter((name) => !isDefined(name));
}

const interfaceSchema = z.object({
  'AWS::CloudFormation::Interface': z.object({
    ParameterGroups: z.array(
      z.object({ Label: z.object({ default: z.string() }).optional(), Parameters: z.array(z.string()) }),
    ),
  }),
});

export interface ParameterGroup {
  readonly label: string;
  readonly names: readonly string[];
}

/** How the template arranges its parameters in a form. Empty if that metadata is missing or malformed. */
export function parameterGroupsIn(text: string): readonly ParameterGroup[] {
  const metadata = interfaceSchema.safeParse(parseTemplateStructure(text, () => {})?.Metadata).data;
  return (metadata?.['AWS::CloudFormation::Interface'].ParameterGroups ?? []).map(({ Label, Parameters }) => ({
    label: Label?.default ?? 'Parameters',
    names: Parameters,
  }));
}

type Resource = ParsedTemplate['Resources'][string];

const IAM_NAME_PROPERTIES = ['GroupName', 'InstanceProfileName', 'ManagedPolicyName', 'RoleName', 'UserName'];
const isIamResource = ({ Type }: Resource): boolean => Type.startsWith('AWS::IAM::');
const typesOf = (resources: readonly Resource[]): readonly string[] =>
  [...new Set(resources.map(({ Type }) => Type))].sort();
