import { type Document, isAlias, isMap, isScalar, isSeq, type ParsedNode, type Scalar, type YAMLMap } from 'yaml';
import { shorten } from '../shorten.ts';
import { MAX_DEPTH } from './compose.ts';

/** A YAML value with the text offset of each of its parts. */
export interface Located {
  readonly value: unknown;
  readonly at: number;
  /** Null if the value is not a mapping. */
  readonly entries: ReadonlyMap<string, Entry> | null;
  /** Null if the value is not a list. */
  readonly items: readonly Located[] | null;
  /** True if an error was already reported for this node. Its value is then null, whatever was written. */
  readonly refused: boolean;
}

interface Entry {
  readonly keyAt: number;
  readonly node: Located;
  /** True if the key is duplicated. This entry is the first occurrence. */
  readonly repeated: boolean;
}

/** Reports an error at an offset. */
export type ReportError = (at: number, message: string) => void;

/** Limits on alias uses and on the values reached through them, against "billion laughs" attacks. */
const MAX_ALIASES = 100;
const MAX_ALIASED_VALUES = 10_000;

/** Control characters other than tabs and line breaks, and lone surrogates. No field needs them. */
const FORBIDDEN_CHARACTERS = /(?![\t\n\r])[\p{Cc}\p{Cs}]/u;

interface Walk {
  readonly complain: ReportError;
  readonly anchors: Map<string, ParsedNode>;
  /** The nodes currently being read, to detect an alias inside its own anchor. */
  readonly open: Set<ParsedNode>;
  aliases: number;
  aliasedValues: number;
  depth: number;
  withinAlias: number;
}

/** Returns a document's plain values. YAML that a spec does not allow is reported and omitted. */
export function locate(document: Document.Parsed, complain: ReportError): Located {
  const walk: Walk = {
    complain,
    anchors: new Map(),
    open: new Set(),
    aliases: 0,
    aliasedValues: 0,
    depth: 0,
    withinAlias: 0,
  };
  return locateNode(document.contents, document.range[0], walk);
}

function locateNode(node: ParsedNode | null, fallbackAt: number, walk: Walk): Located {
  if (node === null) return leaf(null, fallbackAt);
  const at = node.range[0];
  if (isAlias(node)) return locateAlias(node.source, at, walk);
  if (node.anchor !== undefined && walk.withinAlias === 0) walk.anchors.set(node.anchor, node);
  if (walk.withinAlias > 0) walk.aliasedValues++;
  if (isScalar(node)) return locateScalar(node, at, walk);
  if (walk.depth >= MAX_DEPTH) {
    walk.complain(at, `nested too deeply (allowed: ${MAX_DEPTH} levels)`);
    return refusedAt(at);
  }
  walk.depth++;
  walk.open.add(node);
  const located = isMap(node)
    ? locateMap(node as YAMLMap.Parsed, at, walk)
    : isSeq(node)
      ? locateSeq(node.items, at, walk)
      : leaf(null, at);
  walk.open.delete(node);
  walk.depth--;
  return located;
}

function locateAlias(source: string, at: number, walk: Walk): Located {
  const target = walk.anchors.get(source);
  walk.aliases++;
  if (target === undefined)
    walk.complain(at, `the alias *${source} has no preceding anchor; quote strings that begin with *`);
  else if (walk.open.has(target)) walk.complain(at, `the alias *${source} is used inside its own anchor`);
  else if (walk.aliases > MAX_ALIASES || walk.aliasedValues > MAX_ALIASED_VALUES) {
    if (walk.aliases <= MAX_ALIASES + 1)
      walk.complain(at, `too many aliases (allowed: ${MAX_ALIASES} uses, ${MAX_ALIASED_VALUES} values)`);
    walk.aliases = MAX_ALIASES + 1;
  } else {
    walk.withinAlias++;
    const located = locateNode(target, at, walk);
    walk.withinAlias--;
    return located;
  }
  return refusedAt(at);
}

function locateScalar(node: Scalar, at: number, walk: Walk): Located {
  const { value } = node;
  if (typeof value === 'string' && FORBIDDEN_CHARACTERS.test(value)) {
    walk.complain(at, 'a control character or unpaired surrogate in a string (allowed: text, tabs and line breaks)');
    return refusedAt(at);
  }
  // A commit hash such as 12e4567 is not meant as a number.
  if (value === Number.POSITIVE_INFINITY && /\d/.test(node.source ?? '')) return leaf(node.source, at);
  return leaf(value === 0 ? 0 : value, at); // normalize -0, which JSON serializes as 0
}

function locateSeq(nodes: readonly unknown[], at: number, walk: Walk): Located {
  const items = nodes.map((node) => locateNode(node as ParsedNode, at, walk));
  return { value: items.map((item) => item.value), at, entries: null, items, refused: false };
}

function locateMap(map: YAMLMap.Parsed, at: number, walk: Walk): Located {
  const entries = new Map<string, Entry>();
  const merged: Located[] = [];
  for (const { key, value } of map.items) {
    const keyAt = key.range[0];
    const name = keyName(key, walk);
    const node = locateNode(value, keyAt, walk); // read even if the key is rejected, for its anchors and errors
    if (name === null) continue;
    const mappings = name === '<<' ? mergedBy(node) : null;
    if (mappings) {
      merged.push(...mappings);
      continue;
    }
    const first = entries.get(name);
    if (first !== undefined) walk.complain(keyAt, `duplicate key ${JSON.stringify(shorten(name))}`);
    entries.set(name, first === undefined ? { keyAt, node, repeated: false } : { ...first, repeated: true });
  }
  for (const [name, entry] of merged.flatMap((one) => [...(one.entries ?? [])])) {
    if (!entries.has(name)) entries.set(name, entry);
  }
  const value: Record<string, unknown> = {};
  for (const [name, { node }] of entries) value[name] = node.value;
  return { value, at, entries, items: null, refused: false };
}

/**
 * The mappings that a merge key (`<<: *defaults`) merges, with earlier ones taking precedence. Null for a normal key.
 * YAML 1.2 core has no merge keys, but users know them from Compose files.
 */
function mergedBy(node: Located): readonly Located[] | null {
  const mappings = node.items ?? [node];
  return mappings.every(({ entries, refused }) => entries !== null || refused) ? mappings : null;
}

function keyName(key: ParsedNode, walk: Walk): string | null {
  const at = key.range[0];
  const plain = isScalar(key) ? locateNode(key, at, walk).value : undefined;
  if (plain === '__proto__') walk.complain(at, 'the key "__proto__" is not allowed');
  else if (typeof plain === 'string') return plain;
  else if (plain === undefined) walk.complain(at, 'a key is not a string');
  else walk.complain(at, `the key ${String(plain)} is not a string: put it in quotes`);
  return null;
}

function leaf(value: unknown, at: number): Located {
  return { value, at, entries: null, items: null, refused: false };
}

function refusedAt(at: number): Located {
  return { value: null, at, entries: null, items: null, refused: true };
}
