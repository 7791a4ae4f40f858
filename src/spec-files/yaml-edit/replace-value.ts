import { type Document, isCollection, isMap, isNode, isPair, isScalar, type Node, stringify } from 'yaml';
import type { PathSegment } from './yaml-path.ts';
import { yamlStyle } from './yaml-style.ts';

/** Longer values are not written in flow style. */
const MAX_FLOW_LENGTH = 100;

/**
 * Replaces a value in place, preserving comments and all other lines. Null if there is no value yet, or it cannot be
 * replaced this way. `replaceScalar`, which preserves quotes and anchors, is tried first.
 */
export function replaceValue(
  chunk: string,
  document: Document,
  segments: readonly PathSegment[],
  value: unknown,
): string | null {
  const node = document.getIn(segments, true);
  if (!isNode(node) || !node.range || node.anchor || node.tag) return null;
  const from = node.range[0];
  const to = chunk.slice(0, node.range[1]).trimEnd().length;
  const flow = stringify(value, { ...yamlStyle(chunk), collectionStyle: 'flow' }).trimEnd();
  const isShort = !flow.includes('\n') && flow.length <= MAX_FLOW_LENGTH;
  const lineStart = chunk.lastIndexOf('\n', from - 1) + 1;
  if (!isCollection(node) || node.flow)
    return to > from && isShort ? chunk.slice(0, from) + flow + chunk.slice(to) : null;
  if (isEmpty(value)) {
    const colon = endOfKey(document, segments);
    return colon === null || chunk.slice(colon, from).trim() !== ':'
      ? null
      : `${chunk.slice(0, colon)}: ${flow}${chunk.slice(to)}`;
  }
  const indent = `\n${' '.repeat(from - lineStart)}`;
  const block = stringify(value, yamlStyle(chunk)).trimEnd().replaceAll('\n', indent);
  return chunk.slice(0, from) + block + chunk.slice(to);
}

/** True for a scalar or an empty collection, which has no block form. */
const isEmpty = (value: unknown): boolean =>
  typeof value !== 'object' || value === null || Object.keys(value).length === 0;

function endOfKey(document: Document, segments: readonly PathSegment[]): number | null {
  const parent = document.getIn(segments.slice(0, -1), true);
  const name = segments.at(-1);
  const pair = isMap(parent) ? parent.items.find(({ key }) => isScalar(key) && key.value === name) : null;
  return (isPair(pair) && (pair.key as Node).range?.[1]) || null;
}

/** Appends a new key to a flow mapping. */
export function insertFlowKey(
  chunk: string,
  document: Document,
  segments: readonly PathSegment[],
  value: unknown,
): string | null {
  for (let depth = segments.length - 1; depth > 0; depth--) {
    const map = document.getIn(segments.slice(0, depth), true);
    if (map === undefined || map === null) continue;
    if (!isMap(map) || !map.flow || !map.range || map.has(segments[depth])) return null;
    const rest = segments.slice(depth);
    if (rest.some((segment) => typeof segment === 'number')) return null;
    const inner = rest.reduceRight<unknown>((nested, segment) => ({ [segment]: nested }), value);
    const text = stringify(inner, {
      ...yamlStyle(chunk),
      collectionStyle: 'flow',
      flowCollectionPadding: false,
    }).trim();
    if (text.includes('\n')) return null;
    const last = map.items.at(-1);
    const end = isNode(last?.value) ? last.value.range?.[1] : undefined;
    const offset = end ?? map.range[0] + 1;
    return `${chunk.slice(0, offset)}${last ? ', ' : ''}${text.slice(1, -1)}${chunk.slice(offset)}`;
  }
  return null;
}
