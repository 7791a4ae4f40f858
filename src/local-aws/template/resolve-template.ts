import { emptyValuesIn, MAX_BODY_BYTES } from '../../model/cloudformation/template.ts';
import { awsValidationErrors } from './aws-validation.ts';
import { type Bundle, isSupported, missingTemplateMessage, NESTED, nestedIn } from './bundle.ts';
import { evaluateConditions } from './conditions.ts';
import { evaluate, resourcesIn, type Scope } from './evaluate.ts';
import { staticAddressWarning } from './fixed-addresses.ts';
import { type Json, type JsonMap, own } from './json.ts';
import { bindParameters } from './parameters.ts';
import type { Output, ResolvedTemplate, ResourceDefinition } from './resolved-template.ts';
import { FUNCTION, type StackContext } from './resource-type.ts';
import { closedSwarmPorts } from './swarm-ports.ts';
import { DELETION_POLICIES, parseTemplateStructure, type Template } from './template-schema.ts';
import { typeOf } from './types.ts';
import { unknownPolicyWarning } from './unknown-policies.ts';

interface Resolution {
  /** Null if there are validation errors. */
  readonly resolved: ResolvedTemplate | null;
  /** All validation errors. */
  readonly complaints: readonly string[];
  /** Differences from the behavior on AWS. */
  readonly remarks: readonly string[];
}

interface ResolveOptions {
  /** Keyed by name. */
  readonly parameters: ReadonlyMap<string, string>;
  /** The exports of other stacks. */
  readonly exports: ReadonlyMap<string, string>;
  /** The SSM parameter store. Defaults to empty. */
  readonly stored?: Pick<ReadonlyMap<string, string>, 'get'>;
  readonly context: StackContext;
  /** The templates of nested stacks, by file. */
  readonly nested?: Bundle['nested'];
  /** Whether a handler exists for a resource type. Defaults to true for every type. */
  isMade?(type: string): boolean;
  /**
   * Whether to reject properties that AWS would reject. An existing stack that has such properties can still be updated
   * as before.
   */
  readonly isChecked?: boolean;
}

/**
 * The metadata key that holds a nested stack's template. The file may change, and a rollback needs the previous
 * template.
 */
export const TEMPLATE_METADATA_KEY = 'skep::template';

/** Validates and evaluates a template before any resource is created. */
export function resolveTemplate(text: string, given: ResolveOptions): Resolution {
  const { nested = {}, isMade = () => true, stored = new Map<string, string>() } = given;
  const remarks = new Set<string>();
  const complaints: string[] = [];
  const complain = (message: string): void => void complaints.push(message);
  const template = parseTemplateStructure(text, complain, given.parameters);
  if (!template) return { resolved: null, complaints, remarks: [] };
  const { Resources, Outputs = {}, Mappings = {}, Conditions = {}, Parameters = {}, Transform = [] } = template;
  for (const name of Transform)
    if (name !== 'AWS::LanguageExtensions') complain(`Transform ${name} is not supported here`);

  const read = JSON.stringify([Resources, Outputs, Conditions]);
  const bound = bindParameters(Parameters, {
    parameters: given.parameters,
    stored,
    complain,
    remark: (text) => void remarks.add(text),
    isUsed: (name) => read.includes(`{"Ref":"${name}"}`) || read.includes(`\${${name}}`),
  });
  const values = new Map([...bound, ...pseudoParameters(given.context)]);
  const imports = new Set<string>();
  const exports: Scope['exports'] = { get: (name) => given.exports.get(imports.add(name) && name) };
  const known = { values, mappings: Mappings, exports, complain };
  const isMet = evaluateConditions(Conditions, known);
  const isThere = ({ Condition }: { readonly Condition?: string | undefined }): boolean =>
    Condition === undefined || isMet(Condition);
  const there = Object.entries(Resources).filter(([, resource]) => isThere(resource));
  const scope: Scope = { ...known, isMet, resources: new Map(there.map(([name]) => [name, null])) };
  reportUnsupportedTypes(there, isMade, complain);

  const wanted = there.map(([name, resource]) => {
    const inner = within(scope, name);
    return withTemplate(resolveResource(name, resource, Resources, inner, stored), nested, inner);
  });
  const outputs = Object.entries(Outputs)
    .filter(([, output]) => isThere(output))
    .map(([name, { Value, Export, Description = '' }]): Output => {
      const inner = within(scope, `output ${name}`);
      const exported = evaluate(Export?.Name ?? '', inner) ?? '';
      return { name, description: Description, value: evaluate(Value, inner) ?? '', exported };
    });
  reportUnresolvableReferences(wanted, outputs, scope);
  if (given.isChecked) {
    const made = wanted.filter(({ type }) => isSupported(type, isMade));
    for (const path of emptyValuesIn(text)) complain(`${path}: needs a value`);
    for (const refusal of awsValidationErrors(template, made)) complain(refusal);
    for (const remark of [closedSwarmPorts(made), staticAddressWarning(made), unknownPolicyWarning(made)])
      if (remark !== null) remarks.add(remark);
    const bytes = Buffer.byteLength(text);
    if (bytes > MAX_BODY_BYTES)
      remarks.add(
        `On AWS this template must be uploaded to S3: it has ${bytes} bytes, and the limit for a request is ${MAX_BODY_BYTES}`,
      );
  }
  const resources = sortByDependencies(wanted, complain);
  const resolved = complaints.length === 0 ? { resources, outputs, imports: [...imports] } : null;
  return { resolved, complaints: [...new Set(complaints)], remarks: [...remarksOn(template, wanted), ...remarks] };
}

const within = (scope: Scope, name: string): Scope => ({
  ...scope,
  complain: (message) => scope.complain(`${name}: ${message}`),
});

const pseudoParameters = ({ stack, stackId, region, account }: StackContext): readonly (readonly [string, Json])[] => [
  ['AWS::AccountId', account],
  ['AWS::NotificationARNs', []],
  ['AWS::Partition', 'aws'],
  ['AWS::Region', region],
  ['AWS::StackId', stackId],
  ['AWS::StackName', stack],
  ['AWS::URLSuffix', 'amazonaws.com'],
];

type TemplateResource = Template['Resources'][string];

function resolveResource(
  name: string,
  written: TemplateResource,
  all: Template['Resources'],
  scope: Scope,
  stored: NonNullable<ResolveOptions['stored']>,
): ResourceDefinition {
  const { Type, Properties = {}, Metadata = {}, DependsOn = [], DeletionPolicy, UpdateReplacePolicy } = written;
  const { CreationPolicy = {}, UpdatePolicy = {} } = written;
  const worked = (map: JsonMap): JsonMap => (evaluate(map, scope) ?? {}) as JsonMap;
  const [properties, metadata] = [resolveSsmReferences(worked(Properties), stored), worked(Metadata)];
  const policies = worked({ CreationPolicy, UpdatePolicy });
  const [deletion, replacement] = [DeletionPolicy, UpdateReplacePolicy].map((policy = 'Delete') => {
    const chosen = evaluate(policy, scope) ?? 'Delete';
    if (!DELETION_POLICIES.some((each) => each === chosen))
      scope.complain(`a policy must be one of: ${DELETION_POLICIES.join(', ')}`);
    return chosen;
  });
  for (const each of DependsOn)
    if (!Object.hasOwn(all, each)) scope.complain(`DependsOn: resource ${each} is not defined`);
  const named = [...resourcesIn([properties, metadata, policies])].map((each) => each.name);
  return {
    name,
    type: Type,
    properties,
    metadata,
    policies,
    // A resource whose condition is false does not exist, so it is not a dependency.
    needs: [...new Set([...DependsOn, ...named])].filter((each) => scope.resources.has(each)),
    // The emulator has no snapshots, so `Snapshot` retains the resource instead.
    stays: {
      deleted: deletion !== 'Delete',
      replaced: replacement !== 'Delete',
      ...(deletion === 'RetainExceptOnCreate' && { exceptNew: true }),
    },
  };
}

function withTemplate(wanted: ResourceDefinition, nested: Bundle['nested'], { complain }: Scope): ResourceDefinition {
  if (wanted.type !== NESTED) return wanted;
  const template = nestedIn(wanted.properties, nested);
  if (template) return { ...wanted, metadata: { ...wanted.metadata, [TEMPLATE_METADATA_KEY]: template } };
  complain(missingTemplateMessage(wanted.properties));
  return wanted;
}

function reportUnsupportedTypes(
  there: readonly (readonly [string, TemplateResource])[],
  isMade: (type: string) => boolean,
  complain: Scope['complain'],
): void {
  const unknown = new Map<string, string[]>();
  for (const [name, { Type }] of there)
    if (!isSupported(Type, isMade)) unknown.set(Type, [...(unknown.get(Type) ?? []), name]);
  for (const [type, names] of unknown) complain(`${type} is not supported here (${names.join(', ')})`);
}

/** A dynamic reference to the parameter store, with or without a version. */
const SSM_REFERENCE = /\{\{resolve:ssm:([^}:]+)(?::\d+)?\}\}/g;

const resolveSsmReferences = (properties: JsonMap, stored: NonNullable<ResolveOptions['stored']>): JsonMap =>
  JSON.parse(JSON.stringify(properties), (_key, value) =>
    typeof value === 'string' ? value.replace(SSM_REFERENCE, (all, name) => stored.get(name) ?? all) : value,
  );

/**
 * Matches unresolved dynamic references, except to AWS's public parameters. Those name images, which the emulator maps
 * to Docker images anyway.
 */
const DYNAMIC_REFERENCE = /\{\{resolve:(?!ssm:\/aws\/service\/)[^}]*\}\}/g;

/** Reports attributes and dynamic references that could not be resolved even after the resources are created. */
function reportUnresolvableReferences(
  wanted: readonly ResourceDefinition[],
  outputs: readonly Output[],
  { complain }: Scope,
): void {
  const allowed = new Map(wanted.map(({ name, type, properties }) => [name, typeOf(type)?.attributes(properties)]));
  function check(where: string, value: Json): void {
    for (const { name, attribute } of resourcesIn(value)) {
      const names = allowed.get(name);
      if (attribute !== null && names && !names.includes(attribute))
        complain(`${where}: ${name} has no attribute ${attribute} (allowed: ${names.join(', ') || 'none'})`);
    }
  }
  for (const { name, properties, metadata, policies } of wanted) {
    check(name, [properties, metadata, policies]);
    for (const [text] of JSON.stringify(properties).matchAll(DYNAMIC_REFERENCE))
      complain(
        text.startsWith('{{resolve:ssm:')
          ? `${name}: the local parameter store has no value for ${text}. Create it with aws ssm put-parameter`
          : `${name}: ${text} is not resolved locally: write the value, or use a parameter`,
      );
  }
  for (const { name, value, exported } of outputs) check(`output ${name}`, [value, exported]);
}

/** Sorts resources topologically, dependencies first. */
function sortByDependencies(
  wanted: readonly ResourceDefinition[],
  complain: Scope['complain'],
): readonly ResourceDefinition[] {
  const byName = new Map(wanted.map((each) => [each.name, each]));
  const ordered = new Set<ResourceDefinition>();
  const path: string[] = [];
  function put(one: ResourceDefinition): void {
    if (ordered.has(one)) return;
    if (path.includes(one.name)) {
      complain(`circular dependency: ${[...path.slice(path.indexOf(one.name)), one.name].join(' → ')}`);
      return;
    }
    path.push(one.name);
    for (const name of one.needs) {
      const needed = byName.get(name);
      if (needed) put(needed);
    }
    path.pop();
    ordered.add(one);
  }
  for (const one of wanted) put(one);
  return [...ordered];
}

function remarksOn({ Rules }: Template, wanted: readonly ResourceDefinition[]): readonly string[] {
  // Functions that back custom resources do run, including for nested stacks.
  const asked = wanted.flatMap(({ properties }) =>
    [...resourcesIn(['ServiceToken', 'Parameters'].map((key) => own(properties, key) ?? ''))].map(({ name }) => name),
  );
  const idle = wanted.filter(({ name, type }) => type !== FUNCTION || !asked.includes(name)).map(({ type }) => type);
  const types = new Set(idle.filter((type) => typeOf(type)?.means === 'named'));
  return [
    ...(types.size > 0 ? [`These resource types are only stubs here: ${[...types].sort().join(', ')}`] : []),
    ...(Rules ? ['Rules are not checked'] : []),
  ];
}
