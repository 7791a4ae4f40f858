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
export type Kind = keyof Value;

export const validationException = (message: string): ServiceError => new ServiceError('ValidationException', message);

/** Amazon DynamoDB Developer Guide, "Quotas". */
const MAX_NESTING_DEPTH = 32;

type ValueParser = (given: unknown, depth: number) => unknown;
const text: ValueParser = (given) => (typeof given === 'string' ? given : undefined);
const bytes: ValueParser = (given) =>
  typeof given === 'string' ? Buffer.from(given, 'base64').toString('base64') : undefined;
const number: ValueParser = (given) => {
  const read = typeof given === 'string' ? readNumber(given) : null;
  if (read === null)
    throw validationException(`${given} is not a number of at most 38 digits between 1E-130 and 1E+126`);
  return read;
};
const set =
  (read: ValueParser): ValueParser =>
  (given, depth) => {
    if (!Array.isArray(given) || given.length === 0) return undefined;
    const entries = new Set(given.map((each) => read(each, depth)));
    return entries.size === given.length && !entries.has(undefined) ? [...entries].sort() : undefined;
  };

const VALUE_PARSERS: Readonly<Record<Kind, ValueParser>> = {
  S: text,
  N: number,
  B: bytes,
  SS: set(text),
  NS: set(number),
  BS: set(bytes),
  BOOL: (given) => (typeof given === 'boolean' ? given : undefined),
  NULL: (given) => (given === true ? given : undefined),
  M: readItem,
  L: (given, depth) => (Array.isArray(given) ? given.map((each) => readValue(each, depth + 1)) : undefined),
};

function readValue(given: unknown, depth: number): Value {
  if (depth > MAX_NESTING_DEPTH) throw validationException(`An item may have at most ${MAX_NESTING_DEPTH} levels`);
  const [[kind, inner] = [''], another] = Object.entries(given ?? {});
  const read = Object.hasOwn(VALUE_PARSERS, kind) && !another ? VALUE_PARSERS[kind as Kind](inner, depth) : undefined;
  if (read === undefined) throw validationException(`Invalid attribute value: ${JSON.stringify(given)?.slice(0, 200)}`);
  return { [kind]: read };
}

/** Parses and validates the attributes in a request. */
export function readItem(given: unknown, depth = 0): Item {
  if (typeof given !== 'object' || given === null || Array.isArray(given))
    throw validationException('Attributes must be a map');
  return Object.fromEntries(Object.entries(given).map(([name, value]) => [name, readValue(value, depth + 1)]));
}

export const own = <T>(map: Readonly<Record<string, T>>, name: string): T | undefined =>
  Object.hasOwn(map, name) ? map[name] : undefined;

export const kindOf = (value: Value): Kind => Object.keys(value)[0] as Kind;

/** Encodes a value as a string that preserves the sort order within its type. Null for types without an order. */
export function sortableText({ S, N, B }: Value): string | null {
  if (N !== undefined) return sortable(N);
  return B === undefined ? (S ?? null) : Buffer.from(B, 'base64').toString('hex');
}

/** Negative if `a` sorts first. NaN if the values are not comparable. */
export function compare(a: Value, b: Value): number {
  const [first, second] = [sortableText(a), sortableText(b)];
  if (first === null || second === null || kindOf(a) !== kindOf(b)) return Number.NaN;
  return Buffer.compare(Buffer.from(first), Buffer.from(second));
}

/** An item's size in bytes, as DynamoDB calculates it (Amazon DynamoDB Developer Guide, "Item sizes and formats"). */
export const sizeOf = (item: Item): number =>
  Object.entries(item).reduce((sum, [name, value]) => sum + Buffer.byteLength(name) + sizeOfValue(value), 0);

const sizeOfNumber = (N: string): number => Math.ceil(N.replace(/\D/g, '').replace(/^0+|0+$/g, '').length / 2) + 1;

function sizeOfValue({ S, N, B, M, L, SS, NS, BS }: Value): number {
  const sum = (sizes: readonly number[] = []): number => sizes.reduce((all, size) => all + size, 0);
  if (S !== undefined) return Buffer.byteLength(S);
  if (N !== undefined) return sizeOfNumber(N);
  if (B !== undefined) return Buffer.byteLength(B, 'base64');
  if (M !== undefined) return 3 + Object.keys(M).length + sizeOf(M);
  if (L !== undefined) return 3 + L.length + sum(L.map(sizeOfValue));
  if (NS !== undefined) return sum(NS.map(sizeOfNumber));
  const texts = SS?.map((each) => Buffer.byteLength(each)) ?? BS?.map((each) => Buffer.byteLength(each, 'base64'));
  return texts === undefined ? 1 : sum(texts);
}
