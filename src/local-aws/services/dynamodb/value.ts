import { ServiceError } from '../../protocol/service.ts';
import { readNumber, sortable } from './number.ts';

/**
 * An attribute value in DynamoDB's wire format. Exactly one field is set. Values are canonical, so equal values are
 * equal as JSON.
 */
export type Value = {
  readonly S?: string;
  readonly N?: string;
  /** Base64. */
  readonly B?: string;
  readonly BOOL?: boolean;
  readonly NULL?: true;
  readonly M?: Item;
  readonly L?: readonly Value[];
  readonly SS?: readonly string[];
  readonly NS?: readonly string[];
  readonly BS?: readonly string[];
};
export type Item = { readonly [attribute: string]: Value };
export type ValueKind = keyof Value;

export const validationException = (message: string): ServiceError => new ServiceError('ValidationException', message);

/** Amazon DynamoDB Developer Guide, "Quotas". */
const MAX_NESTING_DEPTH = 32;

type ValueParser = (input: unknown, depth: number) => unknown;
const parseString: ValueParser = (input) => (typeof input === 'string' ? input : undefined);
const parseBinary: ValueParser = (input) =>
  typeof input === 'string' ? Buffer.from(input, 'base64').toString('base64') : undefined;
const parseNumber: ValueParser = (input) => {
  const parsed = typeof input === 'string' ? readNumber(input) : null;
  if (parsed === null)
    throw validationException(`${input} is not a number of at most 38 digits between 1E-130 and 1E+126`);
  return parsed;
};
const setParser =
  (parseEntry: ValueParser): ValueParser =>
  (input, depth) => {
    if (!Array.isArray(input) || input.length === 0) return undefined;
    const entries = new Set(input.map((entry) => parseEntry(entry, depth)));
    return entries.size === input.length && !entries.has(undefined) ? [...entries].sort() : undefined;
  };

const VALUE_PARSERS: Readonly<Record<ValueKind, ValueParser>> = {
  S: parseString,
  N: parseNumber,
  B: parseBinary,
  SS: setParser(parseString),
  NS: setParser(parseNumber),
  BS: setParser(parseBinary),
  BOOL: (input) => (typeof input === 'boolean' ? input : undefined),
  NULL: (input) => (input === true ? input : undefined),
  M: readItem,
  L: (input, depth) => (Array.isArray(input) ? input.map((entry) => readValue(entry, depth + 1)) : undefined),
};

function readValue(input: unknown, depth: number): Value {
  if (depth > MAX_NESTING_DEPTH) throw validationException(`An item may have at most ${MAX_NESTING_DEPTH} levels`);
  const [[kind, content] = [''], extraEntry] = Object.entries(input ?? {});
  const parsed =
    Object.hasOwn(VALUE_PARSERS, kind) && !extraEntry ? VALUE_PARSERS[kind as ValueKind](content, depth) : undefined;
  if (parsed === undefined)
    throw validationException(`Invalid attribute value: ${JSON.stringify(input)?.slice(0, 200)}`);
  return { [kind]: parsed };
}

/** Parses and validates the attributes in a request. */
export function readItem(input: unknown, depth = 0): Item {
  if (typeof input !== 'object' || input === null || Array.isArray(input))
    throw validationException('Attributes must be a map');
  return Object.fromEntries(Object.entries(input).map(([name, value]) => [name, readValue(value, depth + 1)]));
}

export const ownProperty = <T>(map: Readonly<Record<string, T>>, name: string): T | undefined =>
  Object.hasOwn(map, name) ? map[name] : undefined;

export const kindOf = (value: Value): ValueKind => Object.keys(value)[0] as ValueKind;

/** Encodes a value as a string that preserves the sort order within its type. Null for types without an order. */
export function sortableText({ S, N, B }: Value): string | null {
  if (N !== undefined) return sortable(N);
  return B === undefined ? (S ?? null) : Buffer.from(B, 'base64').toString('hex');
}

/** Negative if `a` sorts first. NaN if the values are not comparable. */
export function compare(a: Value, b: Value): number {
  const first = sortableText(a);
  const second = sortableText(b);
  if (first === null || second === null || kindOf(a) !== kindOf(b)) return Number.NaN;
  return Buffer.compare(Buffer.from(first), Buffer.from(second));
}

/** An item's size in bytes, as DynamoDB calculates it (Amazon DynamoDB Developer Guide, "Item sizes and formats"). */
export const sizeOf = (item: Item): number =>
  Object.entries(item).reduce((sum, [name, value]) => sum + Buffer.byteLength(name) + sizeOfValue(value), 0);

const sizeOfNumber = (N: string): number => Math.ceil(N.replace(/\D/g, '').replace(/^0+|0+$/g, '').length / 2) + 1;

function sizeOfValue({ S, N, B, M, L, SS, NS, BS }: Value): number {
  const sum = (sizes: readonly number[] = []): number => sizes.reduce((total, size) => total + size, 0);
  if (S !== undefined) return Buffer.byteLength(S);
  if (N !== undefined) return sizeOfNumber(N);
  if (B !== undefined) return Buffer.byteLength(B, 'base64');
  if (M !== undefined) return 3 + Object.keys(M).length + sizeOf(M);
  if (L !== undefined) return 3 + L.length + sum(L.map(sizeOfValue));
  if (NS !== undefined) return sum(NS.map(sizeOfNumber));
  const sizes = SS?.map((entry) => Buffer.byteLength(entry)) ?? BS?.map((entry) => Buffer.byteLength(entry, 'base64'));
  return sizes === undefined ? 1 : sum(sizes);
}
