import { type Document, isNode, isSeq, stringify } from 'yaml';
import type { PathSegment } from './yaml-path.ts';
import { yamlStyle } from './yaml-style.ts';

/**
 * Appends the new items to a block sequence without touching the existing lines. Null if the edit is not such an
 * append.
 */
export function appendItems(
  chunk: string,
  document: Document,
  segments: readonly PathSegment[],
  value: unknown,
): string | null {
  const list = document.getIn(segments, true);
  if (!isSeq(list) || list.flow || list.items.length === 0 || !list.range || !Array.isArray(value)) return null;
  const last = list.items.at(-1);
  const end = isNode(last) ? last.range?.[1] : undefined;
  if (end === undefined || value.length <= list.items.length) return null;
  const start = list.range[0];
  const indent = ' '.repeat(start - (chunk.lastIndexOf('\n', start - 1) + 1));
  const lines = stringify(value.slice(list.items.length), yamlStyle(chunk))
    .trimEnd()
    .replace(/^(?=.)/gm, indent);
  const lineEnd = chunk.indexOf('\n', chunk.slice(0, end).trimEnd().length);
  const offset = lineEnd < 0 ? chunk.length : lineEnd;
  return `${chunk.slice(0, offset)}\n${lines}${chunk.slice(offset) || '\n'}`;
}
