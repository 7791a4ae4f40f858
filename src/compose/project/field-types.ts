import { z } from 'zod';
import { nearest } from '../../model/cluster-spec/suggest.ts';
import { parseBytes, parseDuration } from './short-syntax.ts';

/** The building blocks of the Compose schema. Each accepts all forms of a value, and returns one. Pure. */

export type Fields = Readonly<Record<string, unknown>>;

export const isFields = (value: unknown): value is Fields =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** Converts the input before `schema` sees it. A `SyntaxError` of `convert` becomes an issue. */
export const from = <T extends z.ZodType>(convert: (value: unknown) => unknown, schema: T) =>
  z.preprocess((value, context) => {
    try {
      return convert(value);
    } catch (error) {
      if (!(error instanceof SyntaxError)) throw error;
      context.issues.push({ code: 'custom', message: error.message, input: value });
      return z.NEVER;
    }
  }, schema);

export const isScalar = (value: unknown): boolean => ['string', 'number', 'boolean'].includes(typeof value);

/** Parses a scalar with `parse`, and leaves the long syntax as it is. */
export const short = <T extends z.ZodType>(parse: (text: string) => unknown, schema: T) =>
  from((value) => (isScalar(value) ? parse(String(value)) : value), schema);

export const text = short(String, z.string('must be a string'));
/** A variable always yields a string, so each type can also be written as one. */
export const flag = short(
  (value) => (/^(true|y|yes|on)$/i.test(value) ? true : /^(false|n|no|off)$/i.test(value) ? false : value),
  z.boolean('must be true or false'),
);
export const number = short((value) => (value.trim() === '' ? value : Number(value)), z.number('must be a number'));
export const integer = number.refine(Number.isInteger, 'must be an integer');
export const milliseconds = short(parseDuration, z.number('must be a duration, such as 1m30s'));
export const bytes = short(parseBytes, z.number('must be a size, such as 512m'));
/** A string is octal. YAML has already converted a number such as `0440`. */
export const fileMode = from(
  (value) =>
    typeof value === 'string' && /^(0o)?[0-7]+$/.test(value) ? Number(`0o${value.replace('0o', '')}`) : value,
  z.number('must be an octal file mode'),
);
export const oneOf = <const T extends readonly string[]>(...values: T) =>
  z.enum(values, `must be one of ${values.join(', ')}`);
/** For a key that never reaches Docker. */
export const anything = z.unknown();

const MAX_LIST_ITEMS = 1_000;

export const listOf = <T extends z.ZodType>(item: T) =>
  from(
    (value) => {
      if (Array.isArray(value) && value.length > MAX_LIST_ITEMS)
        throw new SyntaxError(`has more than ${MAX_LIST_ITEMS} items: remove some of them`);
      return value;
    },
    z.array(item, 'must be a list'),
  );
export const mapOf = <T extends z.ZodType>(value: T) => z.record(z.string(), value, 'must be a mapping');
export const texts = listOf(text);
export const textOrTexts = short((value) => [value], texts);

/** `[A=b, C]` or `{A: b, C: null}`. */
export const assignments = from((value) => {
  if (!Array.isArray(value)) return value;
  if (!value.every(isScalar)) throw new SyntaxError('must be a mapping, or a list of NAME=value');
  const pairs = value.map((line) => String(line).split(/=(.*)/s));
  return Object.fromEntries(pairs.flatMap(([name, item = null]) => (name === '' ? [] : [[name, item]])));
}, mapOf(text.nullable()));

/** As `host:address`. */
export const extraHosts = from(
  (value) =>
    isFields(value)
      ? Object.entries(value).flatMap(([host, addresses]) => [addresses].flat().map((address) => `${host}=${address}`))
      : value,
  listOf(
    text
      .refine((line) => /^[^=:]+[=:]./.test(line), 'must have the form HOST=ADDRESS')
      .transform((line) => line.replace(/^([^=:]+)[=:]\[?(.*?)\]?$/, '$1:$2')),
  ),
);

/** A list of names, or a mapping from names to settings. */
export const namesOr = <T extends z.ZodType>(settings: T, listed: unknown) =>
  from(
    (value) => (Array.isArray(value) ? Object.fromEntries(value.map((name) => [String(name), listed])) : value),
    mapOf(settings),
  );

/** A mapping whose keys are all optional. Ignores extensions (`x-*`), and keys without a value except `nullable` ones. */
export function fields<T extends z.ZodRawShape>(shape: T, nullable: readonly string[] = []) {
  const isRelevant = ([key, value]: readonly [string, unknown]): boolean =>
    !key.startsWith('x-') && (value !== null || nullable.includes(key) || !Object.hasOwn(shape, key));
  const unknownKey = (key: string): string => {
    const closest = nearest(key, Object.keys(shape));
    return `is not a Compose key that this version of skep knows${closest === null ? ': remove it, or start it with x-' : ` (did you mean ${closest}?)`}`;
  };
  return z.preprocess((value, context) => {
    if (!isFields(value)) return value ?? {};
    const entries = Object.entries(value).filter(isRelevant);
    for (const [key, input] of entries.filter(([name]) => !Object.hasOwn(shape, name)))
      context.issues.push({ code: 'custom', message: unknownKey(key), path: [key], input });
    return Object.fromEntries(entries);
  }, z.object(shape, 'must be a mapping').partial());
}
