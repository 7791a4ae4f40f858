import { networksWithin } from './cidr.ts';
import { isList, isMap, type Json, type JsonMap, own } from './json.ts';

/** The values that `Ref` and `Fn::GetAtt` return for a resource. */
export interface ReturnValues {
  readonly ref: string;
  readonly attributes: JsonMap;
}

/** Everything that intrinsic functions can reference. */
export interface Scope {
  /** Values of parameters and of pseudo parameters such as `AWS::Region`. */
  readonly values: ReadonlyMap<string, Json>;
  readonly mappings: JsonMap;
  /** Keyed by logical name. Null if the resource does not exist yet; absent if its condition is false. */
  readonly resources: ReadonlyMap<string, ReturnValues | null>;
  /** The exports of other stacks. */
  readonly exports: Pick<ReadonlyMap<string, string>, 'get'>;
  isMet(condition: string): boolean;
  complain(message: string): void;
}

/**
 * Evaluates the intrinsic functions in a value. A function that depends on a resource that does not exist yet is left
 * in place, with its arguments evaluated as far as possible. The result can be evaluated again once the resource
 * exists.
 *
 * @returns undefined for `AWS::NoValue`, which removes the enclosing property or list entry
 */
export function evaluate(value: Json, scope: Scope): Json | undefined {
  if (isList(value)) return value.map((each) => evaluate(each, scope)).filter((each) => each !== undefined);
  if (!isMap(value)) return value;
  const name = functionIn(value);
  if (name !== null) return call(name, value[name] ?? '', scope);
  const entries = Object.entries(value).map(([key, each]) => [key, evaluate(each, scope)] as const);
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
  if (isList(value)) for (const each of value) yield* resourcesIn(each);
  if (!isMap(value)) return;
  const given = functionIn(value) === null ? undefined : Object.values(value)[0];
  if (typeof given === 'string' && 'Ref' in value) yield { name: given, attribute: null };
  else if (isList(given) && 'Fn::GetAtt' in value) yield { name: String(given[0]), attribute: String(given[1]) };
  else for (const each of Object.values(value)) yield* resourcesIn(each);
}

function functionIn(value: JsonMap): string | null {
  const [key, more] = Object.keys(value);
  return key !== undefined && more === undefined && (key === 'Ref' || key.startsWith('Fn::')) ? key : null;
}

function call(name: string, given: Json, scope: Scope): Json | undefined {
  if (name === 'Ref') {
    const named = evaluate(given, scope);
    return evaluateRef(typeof named === 'string' ? named : JSON.stringify(given), scope);
  }
  if (name === 'Fn::GetAtt') return getAttribute(given, scope);
  if (name === 'Fn::If') return evaluateIf(given, scope);
  if (name === 'Fn::Sub') return substitute(given, scope);
  const apply = FUNCTIONS.get(name);
  if (!apply) {
    scope.complain(`${name} is not supported here`);
    return { [name]: given };
  }
  const known = evaluate(given, scope) ?? '';
  if (isUnresolved(known)) return { [name]: known };
  const result = apply(isList(known) ? known : [known], scope, known);
  if ('value' in result) return result.value;
  scope.complain(`${name}: ${result.wrong}`);
  return { [name]: given };
}

function evaluateRef(name: string, scope: Scope): Json | undefined {
  if (name === 'AWS::NoValue') return undefined;
  const value = scope.values.get(name);
  if (value !== undefined) return value;
  const seen = find(name, scope);
  return seen ? seen.ref : { Ref: name };
}

function getAttribute(given: Json, scope: Scope): Json {
  const parts = evaluate(given, scope) ?? '';
  const [name = '', attribute = ''] = isList(parts) ? parts.map(String) : splitName(String(parts));
  const seen = find(name, scope);
  const value = seen ? own(seen.attributes, attribute) : undefined;
  if (seen && value === undefined) scope.complain(`${name} has no attribute ${attribute}`);
  return value ?? { 'Fn::GetAtt': [name, attribute] };
}

function find(name: string, { resources, complain }: Scope): ReturnValues | null {
  const seen = resources.get(name);
  if (seen === undefined) complain(`parameter or resource ${name} is not defined, or its condition is false`);
  return seen ?? null;
}

function evaluateIf(given: Json, scope: Scope): Json | undefined {
  if (isList(given) && given.length === 3 && typeof given[0] === 'string')
    return evaluate(given[scope.isMet(given[0]) ? 1 : 2] ?? '', scope);
  scope.complain('Fn::If takes the name of a condition and two values');
  return undefined;
}

/** Implements `Fn::Sub` as an `Fn::Join` of literals and references. */
function substitute(given: Json, scope: Scope): Json | undefined {
  const [text, named] = isList(given) ? given : [given, {}];
  if (typeof text !== 'string' || !isMap(named)) {
    scope.complain('Fn::Sub takes a string, or a list of a string and a mapping');
    return '';
  }
  const parts = text.split(/(\$\{[^}]*\})/).map((part): Json => {
    const name = /^\$\{(.*)\}$/s.exec(part)?.[1]?.trim();
    if (name === undefined) return part;
    if (name.startsWith('!')) return `\${${name.slice(1)}}`;
    const value = own(named, name);
    if (value !== undefined) return value;
    return name.includes('.') ? { 'Fn::GetAtt': splitName(name) } : { Ref: name };
  });
  return call('Fn::Join', ['', parts], scope);
}

/** Attribute names may contain dots. */
const splitName = (name: string): readonly string[] => name.split(/\.(.*)/s).slice(0, 2);

/** The default for `Fn::Cidr`, which gives IPv4 subnets of 256 addresses. */
const DEFAULT_HOST_BITS = '8';

type Applied = { readonly value: Json } | { readonly wrong: string };

/** A region's availability zones in a typical account. */
export const zonesOf = (region: string): readonly string[] =>
  [...(MORE_ZONES.get(region) ?? 'abc')].map((zone) => `${region}${zone}`);
const MORE_ZONES: ReadonlyMap<string, string> = new Map([
  ['us-east-1', 'abcdef'],
  ['us-west-2', 'abcd'],
]);

type Apply = (given: readonly Json[], scope: Scope, whole: Json) => Applied;

/**
 * The functions that need all their arguments resolved (AWS CloudFormation Template Reference, "Intrinsic functions").
 */
const FUNCTIONS: ReadonlyMap<string, Apply> = new Map(
  Object.entries<Apply>({
    'Fn::Base64': ([text]) =>
      typeof text === 'string' ? { value: Buffer.from(text).toString('base64') } : { wrong: 'takes a string' },
    'Fn::Join': ([by, list]) =>
      typeof by === 'string' && isList(list) && list.every((each) => typeof each === 'string')
        ? { value: list.join(by) }
        : { wrong: 'takes a string and a list of strings' },
    'Fn::Split': ([by, text]) =>
      typeof by === 'string' && by !== '' && typeof text === 'string'
        ? { value: text.split(by) }
        : { wrong: 'takes a delimiter and a string' },
    'Fn::Select': ([index, list]) => {
      const value = isList(list) && typeof index === 'string' ? list[Number(index)] : undefined;
      return value === undefined ? { wrong: `index ${index} is out of range` } : { value };
    },
    'Fn::FindInMap': ([map = '', first = '', second = '', otherwise], { mappings }) => {
      const names = [map, first, second].map(String);
      const found = names.reduce<Json | undefined>((at, name) => (isMap(at) ? own(at, name) : undefined), mappings);
      const value = found ?? (isMap(otherwise) ? own(otherwise, 'DefaultValue') : undefined);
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
    'Fn::ToJsonString': (_list, _scope, whole) => ({ value: JSON.stringify(whole) }),
  }),
);
