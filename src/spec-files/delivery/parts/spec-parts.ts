import { canonicalJson, sha256 } from '../../../model/hash.ts';
import { parseSpecText } from '../../parse-spec-text.ts';
import type { LocatedSpec } from '../../spec-files.ts';
import { documentValueIn, isMapping, patchText, rewriteText } from '../../yaml-edit/patch-text.ts';

/**
 * The parts of a spec are `metadata`, each stack's entry as `stacks.NAME`, and every other key of `spec`. Their values are
 * as written: with aliases resolved, and without defaults. Nothing merges inside a part. Pure.
 */
export type Parts = ReadonlyMap<string, unknown>;

const ENTRY = 'stacks.';
export const entryPart = (stack: string): string => ENTRY + stack;
/** Null unless the part is an entry. */
export const stackOf = (part: string): string | null => (part.startsWith(ENTRY) ? part.slice(ENTRY.length) : null);

/** Also reads a spec with unknown fields. Null if the text has no document of the cluster. */
export function partsIn(text: string, cluster: string): Parts | null {
  const root = documentValueIn(text, cluster);
  if (!isMapping(root) || !isMapping(root.spec)) return null;
  const { stacks, ...settings } = root.spec;
  const entries = (Array.isArray(stacks) ? stacks : []).map((entry) => [entryPart(entry?.name), entry] as const);
  return new Map([['metadata', root.metadata], ...Object.entries(settings), ...entries]);
}

const parsed = new WeakMap<LocatedSpec, Parts>();

export function partsOf(located: LocatedSpec | null): Parts {
  if (!located) return new Map();
  const parts = parsed.get(located) ?? partsIn(located.file.text, located.document.name ?? '') ?? new Map();
  parsed.set(located, parts);
  return parts;
}

/** The version of a part that a spec lacks. */
export const ABSENT = 'absent';

const digestOf = (value: unknown): string => sha256(canonicalJson(value)).slice(0, 16);

/** A digest. An entry has two: one of its choices, and one of `released` and the results of `skep deploy`. */
export function versionOf(parts: Parts, part: string): string {
  const value = parts.get(part);
  if (value === undefined) return ABSENT;
  if (stackOf(part) === null || !isMapping(value)) return digestOf(value);
  const { released, built, imageVolumes, imageChecks, privateFiles, ...choices } = value;
  return `${digestOf(choices)}.${digestOf({ released, built, imageVolumes, imageChecks, privateFiles })}`;
}

/** A version without `released` and the results. */
export const choicesOf = (version: string): string => version.split('.')[0] ?? '';

export const namesIn = (...specs: readonly Parts[]): readonly string[] => [
  ...new Set(specs.flatMap((parts) => [...parts.keys()])),
];

export function differingParts(a: LocatedSpec | null, b: LocatedSpec | null): readonly string[] {
  const [left, right] = [partsOf(a), partsOf(b)];
  return namesIn(left, right).filter((part) => versionOf(left, part) !== versionOf(right, part));
}

/** The stacks that have an entry in `before`, and none in `after`. */
export const removedStacks = (before: LocatedSpec | null, after: LocatedSpec | null): readonly string[] =>
  [...partsOf(before).keys()].flatMap((part) => (partsOf(after).has(part) ? [] : (stackOf(part) ?? [])));

export function withText({ file, document }: LocatedSpec, text: string): LocatedSpec {
  const edited = { ...file, text, ...parseSpecText(file.shown, text) };
  return { file: edited, document: edited.documents.find(({ name }) => name === document.name) ?? document };
}

/** These parts as `located` has them. One that it lacks is undefined. */
export const pickParts = (located: LocatedSpec, parts: readonly string[]): Parts =>
  new Map(parts.map((part) => [part, partsOf(located).get(part)]));

/** An operator's file with other values for some parts. Null if an anchor prevents that. */
export function editParts(local: LocatedSpec, values: Parts): LocatedSpec | null {
  const text = patchText(local.file.text, local.document.name ?? '', documentWith(local, values, partsOf(local)));
  return text === null ? null : withText(local, text);
}

/** The copy to send. Its entries have the controller's order, or the spec's hash would change with each sender. */
export function mergeParts(local: LocatedSpec, remote: LocatedSpec, kept: readonly string[]): LocatedSpec {
  if (kept.length === 0) return local;
  return withDocument(local, documentWith(local, pickParts(remote, kept), partsOf(remote)));
}

/** A copy to send. Unlike `editParts`, it resolves an anchor that is in the way. */
export const withoutPart = (located: LocatedSpec, part: string): LocatedSpec =>
  withDocument(located, documentWith(located, new Map([[part, undefined]]), partsOf(located)));

function withDocument(located: LocatedSpec, value: unknown): LocatedSpec {
  const [{ text }, cluster] = [located.file, located.document.name ?? ''];
  return withText(located, patchText(text, cluster, value, 2) ?? rewriteText(text, cluster, value));
}

function documentWith(local: LocatedSpec, values: Parts, order: Parts): unknown {
  const root = documentValueIn(local.file.text, local.document.name ?? '') as { readonly spec: object };
  const parts = new Map([...partsOf(local), ...values]);
  for (const [part, value] of values) if (value === undefined) parts.delete(part);
  const stacks = entriesInOrder(parts, order);
  const { metadata, ...settings } = Object.fromEntries([...parts].filter(([part]) => stackOf(part) === null));
  return { ...root, metadata, spec: { ...settings, ...((stacks.length > 0 || 'stacks' in root.spec) && { stacks }) } };
}

/** The entries among `parts`, ordered like those of `order`, except that each follows the stacks in its `after`. */
function entriesInOrder(parts: Parts, order: Parts): readonly unknown[] {
  const placed = new Set<string>();
  function place(part: string): readonly unknown[] {
    const entry = parts.get(part);
    if (stackOf(part) === null || entry === undefined || placed.has(part)) return [];
    placed.add(part);
    const after = isMapping(entry) && Array.isArray(entry.after) ? entry.after : [];
    return [...after.flatMap((stack) => place(entryPart(stack))), entry];
  }
  return namesIn(order, parts).flatMap(place);
}
