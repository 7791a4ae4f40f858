import { Document, isMap, isScalar, isSeq, type Node, visit } from 'yaml';
import type { ComposeFile } from './compose-file.ts';
import { Reference } from './hide-values.ts';

/** Keys whose lists are conventionally written in flow style. */
const ON_ONE_LINE = [
  'entrypoint',
  'command',
  'test',
  'networks',
  'secrets',
  'configs',
  'cap_add',
  'cap_drop',
  'dns',
  'dns_search',
  'aliases',
  'constraints',
];
const LONGEST_LINE = 100;

/**
 * Serializes a compose file. Pure.
 * @param head the lines of the header comment
 */
export function composeText(file: ComposeFile, head: readonly string[]): string {
  // Docker parses `yes`, `0777` and `22:30` as YAML 1.1, so such strings must be quoted.
  const document = new Document(plain(file), { version: '1.1' });
  document.commentBefore = head.map((line) => ` ${line}`).join('\n');
  visit(document, {
    Pair(_, { key, value }) {
      if (!isScalar(key)) return;
      if (isSeq(value) && ON_ONE_LINE.includes(String(key.value)) && isShort(value.items)) value.flow = true;
      if (isSeq(value) && key.value === 'ports')
        for (const port of value.items) if (isScalar(port)) port.type = 'QUOTE_DOUBLE';
      if (key.value === 'mode' && isScalar(value) && typeof value.value === 'number') value.format = 'OCT';
    },
  });
  spaced(document.contents);
  if (isMap(document.contents)) spaced(document.contents.get('services', true) as Node);
  return document.toString({ lineWidth: 0, flowCollectionPadding: false, nullStr: '', directives: false });
}

const isShort = (items: readonly unknown[]): boolean =>
  items.every((item) => isScalar(item) && !/\n/.test(String(item.value))) && items.join(', ').length < LONGEST_LINE;

/** Inserts a blank line between the entries of a map. */
function spaced(map: unknown): void {
  if (!isMap(map)) return;
  for (const { key } of map.items.slice(1)) if (isScalar(key)) key.spaceBefore = true;
}

/**
 * Escapes `$` and writes references as `${NAME:?}`, so that a missing variable is an error and never an empty password.
 */
function plain(value: unknown): unknown {
  if (value instanceof Reference) return `${plain(value.begin)}\${${value.name}:?}`;
  if (typeof value === 'string') return value.replaceAll('$', '$$$$');
  if (Array.isArray(value)) return value.map(plain);
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([key, one]) => [key, plain(one)]));
}
