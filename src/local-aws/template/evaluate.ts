import { networksWithin } from './cidr.ts';
import { isList, isMap, type Json, type JsonMap, ownProperty } from './json.ts';

/** The values that `Ref` and `Fn::GetAtt` return for a resource. */
export interface ReturnValues {
  readonly ref: string;
  readonly attributes: JsonMap;
}

/** Everything that intrinsic functions can reference. */
export interface EvaluationScope {
  /** Values of parameters and of pseudo parameters such as `AWS::Region`. */
  readonly values: ReadonlyMap<string, Json>;
  readonly mappings: JsonMap;
  /** Keyed by logical name. Null if the resource does not exist yet; absent if its condition is false. */
  readonly resources: ReadonlyMap<string, ReturnValues | null>;
  /** The exports of other stacks. */
  readonly exports: Pick<ReadonlyMap<string, string>, 'get'>;
  isMet(condition: string): boolean;
  reportError(message: string): void;
}

/**
 * Evaluates the intrinsic functions in a value. A function that depends on a resource that does not exist yet is left
 * in place, with its arguments evaluated as far as possible. The result can be evaluated again once the resource
 * exists.
 *
 * @returns undefined for `AWS::NoValue`, which removes the enclosing property or list entry
 */
export function evaluate(value: Json, scope: EvaluationScope): Json | undefined {
  if (isList(value)) return value.map((item) => evaluate(item, scope)).filter((item) => item !== undefined);
  if (!isMap(value)) return value;
  const name = functionIn(value);
  if (name !== null) return call(name, value[name] ?? '', scope);
  const entries = Object.entries(value).map(([key, item]) => [key, evaluate(item, scope)] as const);
  return Object.fromEntries(entries.filter((entry): entry is [string, Json] => entry[1] !== undefined));
}

/**
 * Whether the value still contains a function, either because it depends on a resource or because it failed and the
 * error was reported.
 */
function isUnresolved(value: Json): boolean {
  if (isList(value)) return value.some(isUnresolved);
  return isMap(value) && (functionIn(value) !== null || Object.values(value).some(isUnresolved));
}

/** The resources that the unresolved functions in a value depend on. */
export function* resourcesIn(value: Json): Generator<{ readonly name: string; readonly attribute: string | null }> {
  if (isList(value)) for (const item of value) yield* resourcesIn(item);
  if (!isMap(value)) return;
  const argument = functionIn(value) === null ? undefined : Object.values(value)[0];
  if (typeof argument === 'string' && 'Ref' in value) yield { name: argument, attribute: null };
  else if (isList(argument) && 'Fn::GetAtt' in value)
    yield { name: String(argument[0]), attribute: String(argument[1]) };
  else for (const item of Object.values(value)) yield* resourcesIn(item);
}

function functionIn(value: JsonMap): string | null {
  const [key, extraKey] = Object.keys(value);
  return key !== undefined && extraKey === undefined && (key === 'Ref' || key.startsWith('Fn::')) ? key : null;
}

function call(name: string, argument: Json, scope: EvaluationScope): Json | undefined {
  if (name === 'Ref') {
    const target = evaluate(argument, scope);
    return evaluateRef(typeof target === 'string' ? target : JSON.stringify(argument), scope);
  }
  if (name === 'Fn::GetAtt') return getAttribute(argument, scope);
  if (name === 'Fn::If') return evaluateIf(argument, scope);
  if (name === 'Fn::Sub') return substitute(argument, scope);
  const apply = FUNCTIONS.get(name);
  if (!apply) {
    scope.reportError(`${name} is not supported here`);
    return { [name]: argument };
  }
  const evaluated = evaluate(argument, scope) ?? '';
  if (isUnresolved(evaluated)) return { [name]: evaluated };
  const result = apply(isList(evaluated) ? evaluated : [evaluated], scope, evaluated);
  if ('value' in result) return result.value;
  scope.reportError(`${name}: ${result.wrong}`);
  return { [name]: argument };
}

function evaluateRef(name: string, scope: EvaluationScope): Json | undefined {
  if (name === 'AWS::NoValue') return undefined;
  const value = scope.values.get(name);
  if (value !== undefined) return value;
  const resource = find(name, scope);
  return resource ? resource.ref : { Ref: name };
}

function getAttribute(argument: Json, scope: EvaluationScope): Json {
  const parts = evaluate(argument, scope) ?? '';
  const [name = '', attribute = ''] = isList(parts) ? parts.map(String) : splitName(String(parts));
  const resource = find(name, scope);
  const value = resource ? ownProperty(resource.attributes, attribute) : undefined;
  if (resource && value === undefined) scope.reportError(`${name} has no attribute ${attribute}`);
  return value ?? { 'Fn::GetAtt': [name, attribute] };
}

function find(name: string, { resources, reportError }: EvaluationScope): ReturnValues | null {
  const resource = resources.get(name);
  if (resource === undefined) reportError(`parameter or resource ${name} is not defined, or its condition is false`);
  return resource ?? null;
}

function evaluateIf(argument: Json, scope: EvaluationScope): Json | undefined {
  if (isList(argument) && argument.length === 3 && typeof argument[0] === 'string')
    return evaluate(argument[scope.isMet(argument[0]) ? 1 : 2] ?? '', scope);
  scope.reportError('Fn::If takes the name of a condition and two values');
  return undefined;
}

/** Implements `Fn::Sub` as an `Fn::Join` of literals and references. */
function substitute(argument: Json, scope: EvaluationScope): Json | undefined {
  const [text, variables] = isList(argument) ? argument : [argument, {}];
  if (typeof text !== 'string' || !isMap(variables)) {
    scope.reportError('Fn::Sub takes a string, or a list of a string and a mapping');
    return '';
  }
  const parts = text.split(/(\$\{[^}]*\})/).map((part): Json => {
    const name = /^\$\{(.*)\}$/s.exec(part)?.[1]?.trim();
    if (name === undefined) return part;
    if (name.startsWith('!')) return `\${${name.slice(1)}}`;
    const value = ownProperty(variables, name);
    if (value !== undefined) return value;
    return name.includes('.') ? { 'Fn::GetAtt': splitName(name) } : { Ref: name };
  });
  return call('Fn::Join', ['', parts], scope);
}

/** Attribute names may contain dots. */
const splitName = (name: string): readonly string[] => name.split(/\.(.*)/s).slice(0, 2);

/** The default for `Fn::Cidr`, which gives IPv4 subnets of 256 addresses. */
const DEFAULT_HOST_BITS = '8';

type FunctionResult = { readonly value: Json } | { readonly wrong: string };

/** A region's availability zones in a typical account. */
export const zonesOf = (region: string): readonly string[] =>
  [...(ZONE_SUFFIXES_BY_REGION.get(region) ?? 'abc')].map((zone) => `${region}${zone}`);
const ZONE_SUFFIXES_BY_REGION: ReadonlyMap<string, string> = new Map([
  ['us-east-1', 'abcdef'],
  ['us-west-2', 'abcd'],
]);

type IntrinsicFunction = (args: readonly Json[], scope: EvaluationScope, rawArgument: Json) => FunctionResult;

/**
 * The functions that need all their arguments resolved (AWS CloudFormation Template Reference, "Intrinsic functions").
 */
const FUNCTIONS: ReadonlyMap<string, IntrinsicFunction> = new Map(
  Object.entries<IntrinsicFunction>({
    'Fn::Base64': ([text]) =>
      typeof text === 'string' ? { value: Buffer.from(text).toString('base64') } : { wrong: 'takes a string' },
    'Fn::Join': ([delimiter, list]) =>
      typeof delimiter === 'string' && isList(list) && list.every((item) => typeof item === 'string')
        ? { value: list.join(delimiter) }
        : { wrong: 'takes a string and a list of strings' },
    'Fn::Split': ([delimiter, text]) =>
      typeof delimiter === 'string' && delimiter !== '' && typeof text === 'string'
        ? { value: text.split(delimiter) }
        : { wrong: 'takes a delimiter and a string' },
    'Fn::Select': ([index, list]) => {
      const value = isList(list) && typeof index === 'string' ? list[Number(index)] : undefined;
      return value === undefined ? { wrong: `index ${index} is out of range` } : { value };
    },
    'Fn::FindInMap': ([map = '', first = '', second = '', fallback], { mappings }) => {
      const names = [map, first, second].map(String);
      const found = names.reduce<Json | undefined>(
        (current, name) => (isMap(current) ? ownProperty(current, name) : undefined),
        mappings,
      );
      const value = found ?? (isMap(fallback) ? ownProperty(fallback, 'DefaultValue') : undefined);
      return value === undefined ? { wrong: `${names.join(' → ')} is not defined in Mappings` } : { value };
    },
    'Fn::GetAZs': ([region], { values }) => {
      const name = region || values.get('AWS::Region');
      return { value: [...zonesOf(String(name))] };
    },
    'Fn::Cidr': ([block, count, hostBits = DEFAULT_HOST_BITS]) => {
      const value = networksWithin(String(block), Number(count), Number(hostBits));
      return value ? { value } : { wrong: `${block} has no room for ${count} networks of ${hostBits} bits` };
    },
    'Fn::ImportValue': ([name], { exports }) => {
      const value = exports.get(String(name));
      return value === undefined ? { wrong: `no stack exports ${name}` } : { value };
    },
    'Fn::Length': (list) => ({ value: String(list.length) }),
    'Fn::ToJsonString': (_list, _scope, rawArgument) => ({ value: JSON.stringify(rawArgument) }),
  }),
);
