import { emptyValuesIn, MAX_BODY_BYTES } from '../../model/cloudformation/template.ts';
import { awsValidationErrors } from './aws-validation.ts';
import { type Bundle, isSupported, missingTemplateMessage, NESTED_STACK_TYPE, nestedIn } from './bundle.ts';
import { evaluateConditions } from './conditions.ts';
import { type EvaluationScope, evaluate, resourcesIn } from './evaluate.ts';
import { staticAddressWarning } from './fixed-addresses.ts';
import { type Json, type JsonMap, ownProperty } from './json.ts';
import { bindParameters } from './parameters.ts';
import type { ResolvedTemplate, ResourceDefinition, TemplateOutput } from './resolved-template.ts';
import { FUNCTION, type StackContext } from './resource-type.ts';
import { closedSwarmPorts } from './swarm-ports.ts';
import { DELETION_POLICIES, type ParsedTemplate, parseTemplateStructure } from './template-schema.ts';
import { spellingHintFor, typeOf } from './types.ts';
import { unknownPolicyWarning } from './unknown-policies.ts';

interface Resolution {
  /** Null if there are validation errors. */
  readonly resolved: ResolvedTemplate | null;
  /** All validation errors. */
  readonly errors: readonly string[];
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
export function resolveTemplate(text: string, options: ResolveOptions): Resolution {
  const { nested = {}, isMade = () => true, stored = new Map<string, string>() } = options;
  const remarks = new Set<string>();
  const errors: string[] = [];
  const reportError = (message: string): void => void errors.push(message);
  const template = parseTemplateStructure(text, reportError, options.parameters);
  if (!template) return { resolved: null, errors, remarks: [] };
  const { Resources, Outputs = {}, Mappings = {}, Conditions = {}, Parameters = {}, Transform = [] } = template;
  for (const name of Transform)
    if (name !== 'AWS::LanguageExtensions') reportError(`Transform ${name} is not supported here`);

  const serialized = JSON.stringify([Resources, Outputs, Conditions]);
  const bound = bindParameters(Parameters, {
    parameters: options.parameters,
    stored,
    reportError,
    warn: (text) => void remarks.add(text),
    isUsed: (name) => serialized.includes(`{"Ref":"${name}"}`) || serialized.includes(`\${${name}}`),
  });
  const values = new Map([...bound, ...pseudoParameters(options.context)]);
  const imports = new Set<string>();
  const exports: EvaluationScope['exports'] = { get: (name) => options.exports.get(imports.add(name) && name) };
  const baseScope = { values, mappings: Mappings, exports, reportError };
  const isMet = evaluateConditions(Conditions, baseScope);
  const isEnabled = ({ Condition }: { readonly Condition?: string | undefined }): boolean =>
    Condition === undefined || isMet(Condition);
  const enabledResources = Object.entries(Resources).filter(([, resource]) => isEnabled(resource));
  const scope: EvaluationScope = {
    ...baseScope,
    isMet,
    resources: new Map(enabledResources.map(([name]) => [name, null])),
  };
  reportUnsupportedTypes(enabledResources, isMade, reportError);

  const definitions = enabledResources.map(([name, resource]) => {
    const innerScope = scopeFor(scope, name);
    return withTemplate(resolveResource(name, resource, Resources, innerScope, stored), nested, innerScope);
  });
  const outputs = Object.entries(Outputs)
    .filter(([, output]) => isEnabled(output))
    .map(([name, { Value, Export, Description = '' }]): TemplateOutput => {
      const innerScope = scopeFor(scope, `output ${name}`);
      const exported = evaluate(Export?.Name ?? '', innerScope) ?? '';
      return { name, description: Description, value: evaluate(Value, innerScope) ?? '', exported };
    });
  reportUnresolvableReferences(definitions, outputs, scope);
  if (options.isChecked) {
    const supported = definitions.filter(({ type }) => isSupported(type, isMade));
    for (const path of emptyValuesIn(text)) reportError(`${path}: needs a value`);
    for (const error of awsValidationErrors(template, supported)) reportError(error);
    for (const warning of [
      closedSwarmPorts(supported),
      staticAddressWarning(supported),
      unknownPolicyWarning(supported),
    ])
      if (warning !== null) remarks.add(warning);
    const bytes = Buffer.byteLength(text);
    if (bytes > MAX_BODY_BYTES)
      remarks.add(
        `On AWS this template must be uploaded to S3: it has ${bytes} bytes, and the limit for a request is ${MAX_BODY_BYTES}`,
      );
  }
  const resources = sortByDependencies(definitions, reportError);
  const resolved = errors.length === 0 ? { resources, outputs, imports: [...imports] } : null;
  return {
    resolved,
    errors: [...new Set(errors)],
    remarks: [...templateWarningsFor(template, definitions), ...remarks],
  };
}

const scopeFor = (scope: EvaluationScope, name: string): EvaluationScope => ({
  ...scope,
  reportError: (message) => scope.reportError(`${name}: ${message}`),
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

type TemplateResource = ParsedTemplate['Resources'][string];

function resolveResource(
  name: string,
  resource: TemplateResource,
  allResources: ParsedTemplate['Resources'],
  scope: EvaluationScope,
  stored: NonNullable<ResolveOptions['stored']>,
): ResourceDefinition {
  const { Type, Properties = {}, Metadata = {}, DependsOn = [], DeletionPolicy, UpdateReplacePolicy } = resource;
  const { CreationPolicy = {}, UpdatePolicy = {} } = resource;
  const evaluateMap = (map: JsonMap): JsonMap => (evaluate(map, scope) ?? {}) as JsonMap;
  const properties = resolveSsmReferences(evaluateMap(Properties), stored);
  const metadata = evaluateMap(Metadata);
  const policies = evaluateMap({ CreationPolicy, UpdatePolicy });
  const [deletion, replacement] = [DeletionPolicy, UpdateReplacePolicy].map((policy = 'Delete') => {
    const chosen = evaluate(policy, scope) ?? 'Delete';
    if (!DELETION_POLICIES.some((allowed) => allowed === chosen))
      scope.reportError(`a policy must be one of: ${DELETION_POLICIES.join(', ')}`);
    return chosen;
  });
  for (const dependency of DependsOn)
    if (!Object.hasOwn(allResources, dependency)) scope.reportError(`DependsOn: resource ${dependency} is not defined`);
  const referenced = [...resourcesIn([properties, metadata, policies])].map((reference) => reference.name);
  return {
    name,
    type: Type,
    properties,
    metadata,
    policies,
    // A resource whose condition is false does not exist, so it is not a dependency.
    needs: [...new Set([...DependsOn, ...referenced])].filter((dependency) => scope.resources.has(dependency)),
    // The emulator has no snapshots, so `Snapshot` retains the resource instead.
    stays: {
      deleted: deletion !== 'Delete',
      replaced: replacement !== 'Delete',
      ...(deletion === 'RetainExceptOnCreate' && { exceptNew: true }),
    },
  };
}

function withTemplate(
  definition: ResourceDefinition,
  nested: Bundle['nested'],
  { reportError }: EvaluationScope,
): ResourceDefinition {
  if (definition.type !== NESTED_STACK_TYPE) return definition;
  const template = nestedIn(definition.properties, nested);
  if (template) return { ...definition, metadata: { ...definition.metadata, [TEMPLATE_METADATA_KEY]: template } };
  reportError(missingTemplateMessage(definition.properties));
  return definition;
}

function reportUnsupportedTypes(
  enabledResources: readonly (readonly [string, TemplateResource])[],
  hasHandler: (type: string) => boolean,
  reportError: EvaluationScope['reportError'],
): void {
  const unknown = new Map<string, string[]>();
  for (const [name, { Type }] of enabledResources)
    if (!isSupported(Type, hasHandler)) unknown.set(Type, [...(unknown.get(Type) ?? []), name]);
  for (const [type, names] of unknown)
    reportError(`${type} is not supported here (${names.join(', ')})${spellingHintFor(type)}`);
}

/** A dynamic reference to the parameter store, with or without a version. */
const SSM_REFERENCE = /\{\{resolve:ssm:([^}:]+)(?::\d+)?\}\}/g;

const resolveSsmReferences = (properties: JsonMap, stored: NonNullable<ResolveOptions['stored']>): JsonMap =>
  JSON.parse(JSON.stringify(properties), (_key, value) =>
    typeof value === 'string' ? value.replace(SSM_REFERENCE, (match, name) => stored.get(name) ?? match) : value,
  );

/**
 * Matches unresolved dynamic references, except to AWS's public parameters. Those name images, which the emulator maps
 * to Docker images anyway.
 */
const DYNAMIC_REFERENCE = /\{\{resolve:(?!ssm:\/aws\/service\/)[^}]*\}\}/g;

/** Reports attributes and dynamic references that could not be resolved even after the resources are created. */
function reportUnresolvableReferences(
  definitions: readonly ResourceDefinition[],
  outputs: readonly TemplateOutput[],
  { reportError }: EvaluationScope,
): void {
  const allowed = new Map(
    definitions.map(({ name, type, properties }) => [name, typeOf(type)?.attributes(properties)]),
  );
  function check(location: string, value: Json): void {
    for (const { name, attribute } of resourcesIn(value)) {
      const names = allowed.get(name);
      if (attribute !== null && names && !names.includes(attribute))
        reportError(`${location}: ${name} has no attribute ${attribute} (allowed: ${names.join(', ') || 'none'})`);
    }
  }
  for (const { name, properties, metadata, policies } of definitions) {
    check(name, [properties, metadata, policies]);
    for (const [text] of JSON.stringify(properties).matchAll(DYNAMIC_REFERENCE))
      reportError(
        text.startsWith('{{resolve:ssm:')
          ? `${name}: the local parameter store has no value for ${text}. Create it with aws ssm put-parameter`
          : `${name}: ${text} is not resolved locally: write the value, or use a parameter`,
      );
  }
  for (const { name, value, exported } of outputs) check(`output ${name}`, [value, exported]);
}

/** Sorts resources topologically, dependencies first. */
function sortByDependencies(
  definitions: readonly ResourceDefinition[],
  reportError: EvaluationScope['reportError'],
): readonly ResourceDefinition[] {
  const byName = new Map(definitions.map((definition) => [definition.name, definition]));
  const ordered = new Set<ResourceDefinition>();
  const path: string[] = [];
  function visit(definition: ResourceDefinition): void {
    if (ordered.has(definition)) return;
    if (path.includes(definition.name)) {
      reportError(
        `circular dependency: ${[...path.slice(path.indexOf(definition.name)), definition.name].join(' → ')}`,
      );
      return;
    }
    path.push(definition.name);
    for (const name of definition.needs) {
      const dependency = byName.get(name);
      if (dependency) visit(dependency);
    }
    path.pop();
    ordered.add(definition);
  }
  for (const definition of definitions) visit(definition);
  return [...ordered];
}

function templateWarningsFor({ Rules }: ParsedTemplate, definitions: readonly ResourceDefinition[]): readonly string[] {
  // Functions that back custom resources do run, including for nested stacks.
  const referenced = definitions.flatMap(({ properties }) =>
    [...resourcesIn(['ServiceToken', 'Parameters'].map((key) => ownProperty(properties, key) ?? ''))].map(
      ({ name }) => name,
    ),
  );
  const candidateTypes = definitions
    .filter(({ name, type }) => type !== FUNCTION || !referenced.includes(name))
    .map(({ type }) => type);
  const types = new Set(candidateTypes.filter((type) => typeOf(type)?.emulation === 'named'));
  return [
    ...(types.size > 0 ? [`These resource types are only stubs here: ${[...types].sort().join(', ')}`] : []),
    ...(Rules ? ['Rules are not checked'] : []),
  ];
}
