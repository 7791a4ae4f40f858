import { isDeepStrictEqual } from 'node:util';
import { parseDocument, stringify } from 'yaml';
import { createRecentResults } from '../../base/memoize.ts';
import { isSameJson } from '../../model/same-json.ts';
import type { PathSegment } from './yaml-path.ts';
import { yamlStyle } from './yaml-style.ts';
import { documentSpans, setInText } from './yaml-text.ts';

/** Gives one document of a file another value, and retains the comments of what does not change. */

interface Edit {
  readonly path: readonly PathSegment[];
  /** Undefined deletes the key or the item. */
  readonly value: unknown;
}

export const isMapping = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

const parse = (chunk: string) => parseDocument(chunk, { logLevel: 'error', uniqueKeys: false, merge: true });
const spanOf = (text: string, name: string) => documentSpans(text).find((span) => span.name === name);
/** A merge reads each of a few texts many times. */
const recentValues = createRecentResults<unknown>(8);

/** The document with this `metadata.name` as written, with its aliases resolved. Undefined if it is missing or is invalid YAML. */
export const documentValueIn = (text: string, name: string): unknown =>
  recentValues(JSON.stringify([name, text]), () => readDocumentValue(text, name));

function readDocumentValue(text: string, name: string): unknown {
  const span = spanOf(text, name);
  const document = span && parse(text.slice(span.start, span.end));
  try {
    return document?.errors.length === 0 ? document.toJS({ maxAliasCount: 10_000 }) : undefined;
  } catch {
    return undefined; // an alias has no anchor
  }
}

/**
 * Null if an anchor prevents an edit. Preserves line endings.
 * @param depth values at this depth are replaced whole, which takes fewer edits but drops their comments
 */
export function patchText(text: string, name: string, value: unknown, depth = Number.POSITIVE_INFINITY): string | null {
  const usesCrlf = text.includes('\r\n') && !/(?<!\r)\n/.test(text);
  let current = usesCrlf ? text.replaceAll('\r\n', '\n') : text;
  try {
    for (const edit of editsOf(documentValueIn(current, name), value, [], depth)) current = apply(current, name, edit);
  } catch {
    return null;
  }
  if (!isSameJson(documentValueIn(current, name), value)) return null;
  return usesCrlf ? current.replaceAll('\n', '\r\n') : current;
}

/** Writes the document again, without its comments and aliases. */
export function rewriteText(text: string, name: string, value: unknown): string {
  const { start = 0, end = text.length } = spanOf(text, name) ?? {};
  const document = stringify(value, { ...yamlStyle(text), aliasDuplicateObjects: false });
  return `${text.slice(0, start)}---\n${document}${text.slice(end)}`;
}

function apply(text: string, name: string, { path, value }: Edit): string {
  const span = spanOf(text, name);
  if (!span) throw new Error(`no document is named ${name}`);
  if (value !== undefined) return setInText(text, span, path, value).text;
  const chunk = text.slice(span.start, span.end);
  const document = parse(chunk);
  document.deleteIn(path);
  return text.slice(0, span.start) + document.toString(yamlStyle(chunk)) + text.slice(span.end);
}

function editsOf(from: unknown, to: unknown, path: readonly PathSegment[], depth: number): readonly Edit[] {
  if (isSameJson(from, to)) return [];
  const whole = [{ path, value: to }];
  if (path.length >= depth) return whole;
  if (isMapping(from) && isMapping(to))
    return Object.keys({ ...from, ...to }).flatMap((key) => editsOf(from[key], to[key], [...path, key], depth));
  if (!Array.isArray(from) || !Array.isArray(to)) return whole;
  const names = to.map((item) => item?.name);
  const staying = from.filter((item) => names.includes(item?.name));
  const order = staying.map((item) => item?.name);
  if (names.includes(undefined) || !isDeepStrictEqual(order, names.slice(0, order.length))) return whole;
  return [
    ...from.flatMap((item, i) => (staying.includes(item) ? [] : { path: [...path, i], value: undefined })).reverse(),
    ...staying.flatMap((item, i) => editsOf(item, to[i], [...path, i], depth)),
    ...(to.length > staying.length ? whole : []),
  ];
}
