import { isDeepStrictEqual } from 'node:util';
import { Document, isAlias, isMap, isNode, isScalar, parseAllDocuments, parseDocument, stringify, visit } from 'yaml';
import { badInput } from '../../base/exit.ts';
import { appendItems } from './append-items.ts';
import { insertKey } from './insert-key.ts';
import { insertFlowKey, replaceValue } from './replace-value.ts';
import { type PathSegment, resolvePath } from './yaml-path.ts';
import { yamlStyle } from './yaml-style.ts';

/** The offsets of a YAML document in its file: from its `---` (or first line) to the next document. */
export interface Span {
  readonly start: number;
  readonly end: number;
  /** `metadata.name`, or null if missing. */
  readonly name: string | null;
}

export function documentSpans(text: string): readonly Span[] {
  const documents = parseAllDocuments(text, { logLevel: 'error', uniqueKeys: false });
  if (!Array.isArray(documents)) return [];
  return documents.map((document) => {
    const name = document.getIn(['metadata', 'name']);
    return { start: document.range[0], end: document.range[2], name: typeof name === 'string' ? name : null };
  });
}

export interface EditResult {
  readonly text: string;
  /** The resolved path, e.g. `spec.workers[0].count`. */
  readonly path: string;
  readonly before: unknown;
  readonly after: unknown;
}

/**
 * Sets one value in one document without changing any other value. Prefers replacing the value in place or inserting a
 * key, which preserves the rest of the text. Otherwise the YAML library reserializes the document with its comments.
 */
export function setInText(text: string, span: Span, path: string | readonly PathSegment[], value: unknown): EditResult {
  const chunk = text.slice(span.start, span.end);
  const document = parse(chunk);
  if (!isMap(document.contents)) throw badInput('the YAML document is not a mapping');
  const segments = typeof path === 'string' ? resolvePath(document, path) : path;
  const displayPath = segments
    .reduce<string>((prefix, segment) => prefix + (typeof segment === 'number' ? `[${segment}]` : `.${segment}`), '')
    .slice(1);
  const [targetPath, inner] = nestUnderNullKey(document, segments, value);
  const expected = new Document(toValue(document), { aliasDuplicateObjects: false });
  const oldNode = expected.getIn(segments, true);
  const before = isNode(oldNode) ? oldNode.toJSON() : oldNode;
  try {
    expected.setIn(targetPath, inner);
  } catch {
    throw badInput(`${displayPath} cannot be set: its parent key has a scalar value`);
  }
  for (const write of [replaceScalar, appendItems, replaceValue, insertKey, insertFlowKey, rewrite]) {
    const output = write(chunk, document, targetPath, inner);
    if (output !== null && parsesAs(output, expected))
      return {
        text: text.slice(0, span.start) + output + text.slice(span.end),
        path: displayPath,
        before,
        after: value,
      };
  }
  throw badInput(`${displayPath} shares its value through a YAML anchor (&) or alias (*): expand the alias first`);
}

/** The value at `path` as written, without defaults. Undefined if unset. */
export function valueIn(text: string, { start, end }: Span, path: string): unknown {
  const document = parse(text.slice(start, end));
  const node = document.getIn(resolvePath(document, path), true);
  return isNode(node) ? node.toJS(document) : node;
}

const parse = (chunk: string): Document =>
  parseDocument(chunk, { logLevel: 'error', uniqueKeys: false, merge: true }) as Document;

function parsesAs(text: string, expected: Document): boolean {
  const document = parse(text);
  return document.errors.length === 0 && isDeepStrictEqual(toValue(document), toValue(expected));
}

/** The value of a document, with aliases and merge keys resolved. The spec parser enforces its own alias limit. */
const toValue = (document: Document): unknown => document.toJS({ maxAliasCount: 10_000 });

/** If a key on the path has a null value, cuts the path there and nests the remaining keys in the new value. */
function nestUnderNullKey(
  document: Document,
  segments: readonly PathSegment[],
  value: unknown,
): readonly [readonly PathSegment[], unknown] {
  const isEmpty = (node: unknown): boolean => isScalar(node) && node.value === null;
  const depth = segments.findIndex((_, i) => i > 0 && isEmpty(document.getIn(segments.slice(0, i), true)));
  if (depth < 0) return [segments, value];
  return [
    segments.slice(0, depth),
    segments.slice(depth).reduceRight<unknown>((inner, segment) => ({ [segment]: inner }), value),
  ];
}

/**
 * Replaces a scalar in place. Null if the old value is not a scalar. Aliases of the scalar are expanded to its old
 * value.
 */
function replaceScalar(
  chunk: string,
  document: Document,
  segments: readonly PathSegment[],
  value: unknown,
): string | null {
  const node = document.getIn(segments, true);
  if (typeof value === 'object' || !isNode(node) || !node.range) return null;
  const [from, to] = node.range;
  if (from === to) return null; // an empty value has no text to replace
  const style = isAlias(node) ? 'PLAIN' : isScalar(node) && !node.tag ? node.type : undefined;
  if (style !== 'PLAIN' && style !== 'QUOTE_DOUBLE' && style !== 'QUOTE_SINGLE') return null;
  const text = stringify(value, { lineWidth: 0, ...(style === 'PLAIN' ? {} : { defaultStringType: style }) }).trimEnd();
  const parts = [{ from, to, text }];
  visit(document, {
    Alias(_, alias) {
      if (!alias.range || alias.resolve(document) !== node) return;
      parts.push({ from: alias.range[0], to: alias.range[1], text: chunk.slice(from, to) });
    },
  });
  return parts
    .sort((a, b) => b.from - a.from)
    .reduce((output, part) => output.slice(0, part.from) + part.text + output.slice(part.to), chunk);
}

/** Reserializes the whole document. Null if the old value has an anchor that is used elsewhere. */
function rewrite(chunk: string, document: Document, segments: readonly PathSegment[], value: unknown): string | null {
  try {
    document.setIn(segments, document.createNode(value));
    return restoreCommentSpacing(chunk, document.toString(yamlStyle(chunk)));
  } catch {
    return null;
  }
}

/** The library writes a single space before a comment. Restores the lines that differ only in that. */
function restoreCommentSpacing(before: string, after: string): string {
  const commented = before.split('\n').filter((line) => /\S\s+#/.test(line));
  return after
    .split('\n')
    .map((line) => {
      const index = commented.findIndex((original) => original.replace(/(?<=\S)\s+#/, ' #') === line);
      return index < 0 ? line : (commented.splice(0, index + 1).at(-1) ?? line);
    })
    .join('\n');
}
