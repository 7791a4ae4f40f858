import { Document, isMap, isScalar, isSeq, type Node, visit } from 'yaml';
import type { ComposeFile } from './compose-file.ts';
import { EnvReference } from './extract-secrets.ts';

/** Keys whose lists are conventionally written in flow style. */
const FLOW_STYLE_KEYS = [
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
const MAX_FLOW_LENGTH = 100;

/**
 * Serializes a compose file. Pure.
 * @param header the lines of the header comment
 */
export function composeText(file: ComposeFile, header: readonly string[]): string {
  // Docker parses `yes`, `0777` and `22:30` as YAML 1.1, so such strings must be quoted.
  const document = new Document(toComposeValue(file), { version: '1.1' });
  document.commentBefore = header.map((line) => ` ${line}`).join('\n');
  visit(document, {
    Pair(_, { key, value }) {
      if (!isScalar(key)) return;
      if (isSeq(value) && FLOW_STYLE_KEYS.includes(String(key.value)) && isShort(value.items)) value.flow = true;
      if (isSeq(value) && key.value === 'ports')
        for (const port of value.items) if (isScalar(port)) port.type = 'QUOTE_DOUBLE';
      if (key.value === 'mode' && isScalar(value) && typeof value.value === 'number') value.format = 'OCT';
    },
  });
  separateEntries(document.contents);
  if (isMap(document.contents)) separateEntries(document.contents.get('services', true) as Node);
  return document.toString({ lineWidth: 0, flowCollectionPadding: false, nullStr: '', directives: false });
}

const isShort = (items: readonly unknown[]): boolean =>
  items.every((item) => isScalar(item) && !/\n/.test(String(item.value))) && items.join(', ').length < MAX_FLOW_LENGTH;

/** Inserts a blank line between the entries of a map. */
function separateEntries(map: unknown): void {
  if (!isMap(map)) return;
  for (const { key } of map.items.slice(1)) if (isScalar(key)) key.spaceBefore = true;
}

/**
 * Escapes `$` and writes references as `${NAME:?}`, so that a missing variable is an error and never an empty password.
 */
function toComposeValue(value: unknown): unknown {
  if (value instanceof EnvReference) return `${toComposeValue(value.prefix)}\${${value.name}:?}`;
  if (typeof value === 'string') return value.replaceAll('$', '$$$$');
  if (Array.isArray(value)) return value.map(toComposeValue);
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([key, child]) => [key, toComposeValue(child)]));
}
