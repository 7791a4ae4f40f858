import { type Document, isMap, isNode, isScalar, stringify, type YAMLMap } from 'yaml';
import type { PathSegment } from './yaml-path.ts';
import { yamlStyle } from './yaml-style.ts';

/** Appends a new key to its block mapping. Null if that takes more than adding lines. */
export function insertKey(
  chunk: string,
  document: Document,
  segments: readonly PathSegment[],
  value: unknown,
): string | null {
  const parent = deepestMap(document, segments);
  if (parent === null) return null;
  const { map, depth } = parent;
  const first = map.items[0];
  const last = map.items.at(-1);
  const key = first?.key;
  if (!isScalar(key) || !key.range || segments.slice(depth).some((segment) => typeof segment === 'number')) return null;
  const indent = ' '.repeat(key.range[0] - (chunk.lastIndexOf('\n', key.range[0] - 1) + 1));
  const end = isNode(last?.value) ? last.value.range?.[1] : undefined;
  if (end === undefined) return null;
  const nested = segments.slice(depth).reduceRight<unknown>((inner, segment) => ({ [segment]: inner }), value);
  const lines = stringify(nested, yamlStyle(chunk))
    .trimEnd()
    .replace(/^(?=.)/gm, indent);
  const lineEnd = chunk.indexOf('\n', chunk.slice(0, end).trimEnd().length);
  const offset = lineEnd < 0 ? chunk.length : lineEnd;
  return `${chunk.slice(0, offset)}\n${lines}${chunk.slice(offset) || '\n'}`;
}

/** The deepest block mapping along `segments`, if it lacks the next key. */
function deepestMap(
  document: Document,
  segments: readonly PathSegment[],
): { readonly map: YAMLMap; readonly depth: number } | null {
  for (let depth = segments.length - 1; depth >= 0; depth--) {
    const node = depth === 0 ? document.contents : document.getIn(segments.slice(0, depth), true);
    if (node === undefined || node === null) continue;
    const key = segments[depth];
    return isMap(node) && !node.flow && node.items.length > 0 && !node.has(key) ? { map: node, depth } : null;
  }
  return null;
}
