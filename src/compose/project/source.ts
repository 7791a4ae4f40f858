import { isAlias, isMap, isNode, isScalar, isSeq, type Node, type Scalar } from 'yaml';
import { MAX_DEPTH, compose as parseYaml } from '../../model/cluster-spec/compose.ts';
import { yamlProblem } from '../../model/yaml-problem.ts';

/** A Compose file as a tree with positions, with aliases and merge keys expanded, and scalars read as Go reads them. Pure. */

export interface SourceNode {
  /** `file:line:column` of the key, or of a list's item. */
  readonly location: string;
  /** `!reset` or `!override`. */
  readonly tag?: string;
  readonly entries?: ReadonlyMap<string, SourceNode>;
  readonly items?: readonly SourceNode[];
  /** A float, or an integer beyond 2^53, is the string to which Compose converts it. */
  readonly scalar?: string | number | boolean | null;
  /** True for an unquoted date, which versions of Compose convert in different ways. */
  readonly isDate?: true;
}

/** Compose's own limit, which stops a file whose aliases expand exponentially. */
const MAX_NODES = 100_000;

/** Unlike the YAML specification, Compose lets a quoted string or a bracket continue at any indentation. */
const UNFINISHED_VALUE = /^Missing closing|sufficiently indented/;

class SourceError extends Error {}

/** What copying from a web page leaves behind. The parser reports only its consequence, on that line or a neighboring one. */
const PASTED_TEXT = /^```|\u00a0(?<=(?:^ *-?|:).)/m;

/** Returns the file's documents, each of which overrides those before it, or its errors. */
export function parseSource(text: string, shown: string): { documents: SourceNode[]; errors: string[] } {
  const { documents, lines, tooDeepAt } = parseYaml(text);
  const locate = (offset = 0): string => `${shown}:${lines.linePos(offset).line}:${lines.linePos(offset).col}`;
  const tooDeep = `the file is nested more than ${MAX_DEPTH} levels deep: flatten it`;
  if (tooDeepAt !== null) return { documents: [], errors: [`${locate(tooDeepAt)}: ${tooDeep}`] };
  // Compose accepts a comment directly after a closing quote or bracket.
  const syntaxError = documents
    .flatMap(({ errors }) => errors)
    .find(({ message }) => !message.startsWith('Comments must be separated'));
  if (syntaxError) {
    const pasted = PASTED_TEXT.exec(text);
    if (pasted && Math.abs(lines.linePos(pasted.index).line - lines.linePos(syntaxError.pos[0]).line) <= 1) {
      const problem =
        pasted[0] === '```' ? 'a Markdown code fence: remove this line' : 'a no-break space: replace it with a space';
      return { documents: [], errors: [`${locate(pasted.index)}: invalid YAML: this is ${problem}`] };
    }
    const advice = UNFINISHED_VALUE.test(syntaxError.message)
      ? ': if the value continues on other lines, indent them more than its key'
      : '';
    return {
      documents: [],
      errors: [`${locate(syntaxError.pos[0])}: invalid YAML: ${yamlProblem(syntaxError)}${advice}`],
    };
  }
  const errors: string[] = [];
  const anchors = new Map<string, { node: SourceNode; size: number; height: number }>();
  let count = 0;
  let deepest = 0;

  function convert(node: unknown, location: string, depth: number): SourceNode {
    const target = isAlias(node) ? anchors.get(node.source) : undefined;
    if (isAlias(node) && !target)
      throw new SourceError(
        `${location}: no anchor &${node.source} ends before this alias: define it earlier in the same file`,
      );
    const countBefore = count;
    const deepestBefore = deepest;
    count += target?.size ?? 1;
    deepest = depth + (target?.height ?? 0);
    if (deepest > MAX_DEPTH) throw new SourceError(`${location}: ${tooDeep}`);
    if (count > MAX_NODES)
      throw new SourceError(`${location}: the file expands to more than ${MAX_NODES} values: use fewer aliases`);
    const { tag, anchor } = isNode(node) ? node : {};
    const isMergeTag = tag === '!reset' || tag === '!override';
    const converted = { ...(target?.node ?? contentOf(node, depth)), location, ...(isMergeTag && { tag }) };
    if (anchor) anchors.set(anchor, { node: converted, size: count - countBefore, height: deepest - depth });
    deepest = Math.max(deepest, deepestBefore);
    return converted;
  }

  function contentOf(node: unknown, depth: number): Omit<SourceNode, 'location'> {
    if (isSeq(node)) return { items: node.items.map((item) => convert(item, locate(offsetOf(item)), depth + 1)) };
    if (!isMap(node)) return isScalar(node) ? scalarOf(node) : { scalar: null };
    const entries = new Map<string, SourceNode>();
    const merged: SourceNode[] = [];
    for (const { key, value } of node.items) {
      const location = locate(offsetOf(key));
      const name = isScalar(key) ? String(key.source) : String(convert(key, location, depth + 1).scalar);
      const child = convert(value, location, depth + 1);
      if (name === '<<') merged.push(...(child.items ?? [child]));
      else if (entries.has(name)) errors.push(`${location}: the key ${name} is defined twice: remove one of them`);
      else entries.set(name, child);
    }
    for (const source of merged) {
      if (!source.entries) errors.push(`${source.location}: << needs a mapping or a list of mappings`);
      for (const [name, child] of source.entries ?? []) if (!entries.has(name)) entries.set(name, child);
    }
    return { entries };
  }

  try {
    return { documents: documents.map(({ contents }) => convert(contents, locate(offsetOf(contents)), 0)), errors };
  } catch (error) {
    if (!(error instanceof SourceError)) throw error;
    return { documents: [], errors: [error.message] };
  }
}

const offsetOf = (node: unknown): number | undefined => (node as Node | null)?.range?.[0];

/** Neither mode of the YAML library matches Go's, which reads `0755` as 493, but keeps `yes` and `22:22` as strings. */
function scalarOf({ source = '', type, tag }: Scalar): Pick<SourceNode, 'scalar' | 'isDate'> {
  if (type !== 'PLAIN' || tag?.endsWith(':str')) return { scalar: source };
  if (/^(~|null|Null|NULL|)$/.test(source)) return { scalar: null };
  if (/^(true|True|TRUE|false|False|FALSE)$/.test(source)) return { scalar: /^t/i.test(source) };
  if (!/^[-+.\d]/.test(source)) return { scalar: source };
  if (/^\d{4}-\d\d?-\d\d?([Tt ]\d\d?:\d\d?:\d\d?(\.\d+)?(Z|[-+]\d\d:\d\d)?)?$/.test(source))
    return { scalar: source, isDate: true };
  // Go drops every underscore, except that after a leading point each must be between two digits.
  if (/^\..*((?<!\d)_|_(?!\d))/.test(source)) return { scalar: source };
  const digits = source.replaceAll('_', '');
  const [, sign, magnitude] = /^([-+]?)(0x[\da-f]+|0b[01]+|0o?[0-7]+|[1-9]\d*|0)$/i.exec(digits) ?? [];
  const integer = magnitude && BigInt(magnitude.replace(/^0(?=\d)/, '0o')) * (sign === '-' ? -1n : 1n);
  if (typeof integer === 'bigint' && integer < 2n ** 64n && integer >= -(2n ** 63n))
    return { scalar: Number.isSafeInteger(Number(integer)) ? Number(integer) : String(integer) };
  const isFloat = /^[-+]?(\.\d+|\d+(\.\d*)?)(e[-+]?\d+)?$/i.test(digits) && Number.isFinite(Number(digits));
  return { scalar: isFloat ? formatLikeGo(Number(digits)) : source };
}

function formatLikeGo(value: number): string {
  const [mantissa, exponent = ''] = value.toExponential().split('e');
  if (Number(exponent) >= -4 && Number(exponent) < 6) return Object.is(value, -0) ? '-0' : String(value);
  return `${mantissa}e${exponent[0]}${exponent.slice(1).padStart(2, '0')}`;
}

/** Converts a tree to plain values, without those that `!reset` removes. */
export function plainValueOf(
  node: SourceNode,
  mapText: (text: string, node: SourceNode) => string = (text) => text,
): unknown {
  const isKept = (child: SourceNode): boolean => child.tag !== '!reset';
  if (node.items) return node.items.filter(isKept).map((item) => plainValueOf(item, mapText));
  if (!node.entries) return typeof node.scalar === 'string' ? mapText(node.scalar, node) : node.scalar;
  return Object.fromEntries(
    [...node.entries].flatMap(([key, child]) => (isKept(child) ? [[key, plainValueOf(child, mapText)]] : [])),
  );
}

/** The paths at which `!reset` or `!override` discards what earlier files declared. */
export const discardedPathsOf = ({ entries }: SourceNode): readonly (readonly string[])[] =>
  [...(entries ?? [])].flatMap(([key, child]) =>
    child.tag ? [[key]] : discardedPathsOf(child).map((path) => [key, ...path]),
  );

/**
 * The location of `path`, or of its nearest ancestor, in the last of `roots` that has it.
 * @param word selects the item of a list that contains it
 */
export function locateIn(
  roots: readonly SourceNode[],
  path: readonly PropertyKey[],
  word?: string,
): string | undefined {
  const matches = roots.map((root) => {
    let node = root;
    let depth = 0;
    for (const key of path) {
      const child = node.entries?.get(String(key)) ?? node.items?.[Number(key)] ?? itemWith(node, String(key));
      if (!child) break;
      [node, depth] = [child, depth + 1];
    }
    const item = word === undefined ? undefined : itemWith(node, word);
    return { location: (item ?? node).location, depth: depth + (item ? 1 : 0) };
  });
  const deepest = Math.max(...matches.map(({ depth }) => depth));
  return matches.findLast(({ depth }) => depth === deepest)?.location;
}

const itemWith = ({ items }: SourceNode, word: string): SourceNode | undefined =>
  items?.findLast((item) => JSON.stringify(plainValueOf(item)).includes(word));
