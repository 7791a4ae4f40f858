import { parseTemplateStructure, type Template } from './template-schema.ts';

interface ParameterSummary {
  readonly name: string;
  readonly type: string;
  readonly description: string;
  /** The default value. Null if the parameter is required. */
  readonly standard: string | null;
  /** `NoEcho`: its value is never shown. */
  readonly isSecret: boolean;
  /** Empty if any value is allowed. */
  readonly allowed: readonly string[];
}

/** Template information that does not depend on parameter values. */
export interface Summary {
  readonly description: string;
  readonly parameters: readonly ParameterSummary[];
  readonly types: readonly string[];
  /**
   * The capabilities that a request must acknowledge: `CAPABILITY_IAM`, or `CAPABILITY_NAMED_IAM` if IAM resources have
   * custom names.
   */
  readonly capabilities: readonly string[];
  /** The resource types that require the capabilities. */
  readonly mighty: readonly string[];
}

/** @returns null if the template is invalid, after reporting each error */
export function summarise(text: string, complain: (message: string) => void): Summary | null {
  const template = parseTemplateStructure(text, complain);
  if (!template) return null;
  const { Description = '', Parameters = {}, Resources } = template;
  const resources = Object.values(Resources);
  const mighty = resources.filter(isIamResource);
  const isNamed = mighty.some(({ Properties = {} }) =>
    IAM_NAME_PROPERTIES.some((name) => Object.hasOwn(Properties, name)),
  );
  return {
    description: Description,
    parameters: Object.entries(Parameters).map(
      ([name, { Type, Description = '', Default, NoEcho, AllowedValues }]) => ({
        name,
        type: Type,
        description: Description,
        standard: Default ?? null,
        isSecret: NoEcho?.toLowerCase() === 'true',
        allowed: AllowedValues ?? [],
      }),
    ),
    types: typesOf(resources),
    capabilities: mighty.length === 0 ? [] : [isNamed ? 'CAPABILITY_NAMED_IAM' : 'CAPABILITY_IAM'],
    mighty: typesOf(mighty),
  };
}

/** Matches long-form references, and `Fn::Sub` strings without a variable map. */
const REFERENCE = /"Ref":"([^"]+)"|"Fn::GetAtt":\["([^"]+)"|"Fn::Sub":"((?:\\.|[^"\\])*)"/g;

/** The names that a template references but does not define. */
export function unresolvedIn(text: string): readonly string[] {
  const template = parseTemplateStructure(text, () => {});
  if (!template) return [];
  const { Parameters = {}, Resources } = template;
  const named = [...JSON.stringify(Resources).matchAll(REFERENCE)].flatMap(([, ref, owner, substituted = '']) => [
    ...[ref, owner].filter((name) => name !== undefined),
    ...[...substituted.matchAll(/\$\{([\w:]+)/g)].map(([, name = '']) => name),
  ]);
  const isThere = (name: string): boolean => name.startsWith('AWS::') || name in Parameters || name in Resources;
  return [...new Set(named)].filter((name) => !isThere(name));
}

type Resource = Template['Resources'][string];

const IAM_NAME_PROPERTIES = ['GroupName', 'InstanceProfileName', 'ManagedPolicyName', 'RoleName', 'UserName'];
const isIamResource = ({ Type }: Resource): boolean => Type.startsWith('AWS::IAM::');
const typesOf = (resources: readonly Resource[]): readonly string[] =>
  [...new Set(resources.map(({ Type }) => Type))].sort();
