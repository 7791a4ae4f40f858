import { isAlias, isMap, isNode, isScalar, isSeq, LineCounter, type Node, parseDocument, visit } from 'yaml';
import { variableAdviceOf } from './variable-advice.ts';
import { referencesIn } from './variables.ts';
import type { WrittenService } from './written-fields.ts';

/**
 * The source text of one Compose file. The Docker CLI validates the file, but does not report the file or service of an
 * error. This locates it. Pure.
 */
export interface ComposeText {
  /** Errors, with line numbers. */
  readonly errors: readonly string[];
  /** The referenced variables, each with its first location. */
  readonly variables: readonly Variable[];
  /** Strings that start with a newline and a space, each truncated after the `$` of its first variable. */
  readonly leadingNewlineStrings: readonly string[];
  /** The services as written. */
  services(): Readonly<Record<string, WrittenService>>;
  /**
   * Locates `path`, or its nearest ancestor, following anchors and merge keys. `substring` narrows the search to a value
   * that contains it.
   */
  find(path: readonly string[], substring?: string): SourcePosition;
}

interface SourcePosition {
  readonly line: number;
  readonly column: number;
  /** How many segments of the path, plus the substring, were found. */
  readonly depth: number;
}

interface Variable {
  readonly name: string;
  readonly line: number;
  /** Whether the reference has a default value. */
  readonly hasDefault: boolean;
  /** For a required variable: its error message, and whether an empty value is allowed. */
  readonly requirement: { readonly message: string; readonly mayBeEmpty: boolean } | null;
}

type Values = Readonly<Record<string, string>>;

/** Service options that `docker stack` rejects, with the alternative for each. */
const UNSUPPORTED_OPTIONS: Values = {
  extends: 'copy the options into the service, or list several files under compose',
  volume_driver: 'set the driver under the top-level volumes key',
  volumes_from: 'share a volume declared under the top-level volumes key',
  cpu_quota: 'use deploy.resources.limits.cpus',
  cpu_shares: 'use deploy.resources.limits.cpus',
  cpuset: 'use deploy.resources.limits.cpus',
  mem_limit: 'use deploy.resources.limits.memory',
  memswap_limit: 'use deploy.resources.limits.memory',
};

export function readCompose(text: string, path: string): ComposeText {
  const lines = new LineCounter();
  const document = parseDocument(text, { lineCounter: lines, merge: true, version: '1.1' });
  const positionOf = (node: Node | null | undefined) => {
    const { line, col: column } = lines.linePos(node?.range?.[0] ?? 0);
    return { line, column };
  };
  const lineOf = (node: Node | null | undefined): number => positionOf(node).line;
  const [parseError] = document.errors;
  if (parseError) {
    const [firstLine = ''] = parseError.message.split(/ at line |\n/);
    return {
      errors: [`${path}:${parseError.linePos?.[0].line ?? 1}: ${firstLine}`],
      variables: [],
      leadingNewlineStrings: [],
      services: () => ({}),
      find: () => ({ line: 1, column: 1, depth: 0 }),
    };
  }
  const errors: string[] = [];
  const services = document.get('services', true);
  for (const { key: name, value: service } of isMap(services) ? services.items : [])
    for (const { key } of isMap(service) ? service.items : []) {
      const option = isScalar(key) ? String(key.value) : '';
      const alternative = Object.hasOwn(UNSUPPORTED_OPTIONS, option) ? UNSUPPORTED_OPTIONS[option] : undefined;
      if (alternative)
        errors.push(
          `${path}:${lineOf(key as Node)}: service ${name} uses ${option}, which Swarm does not support: ${alternative}`,
        );
    }
  const variables = new Map<string, Variable>();
  const leadingNewlineStrings: string[] = [];
  visit(document, {
    Scalar(_, node) {
      if (typeof node.value !== 'string') return;
      if (node.value.startsWith('\n ')) leadingNewlineStrings.push(node.value.replace(/\$.*/s, '$'));
      for (const { name, operator, operand: message, ignoresEmpty } of referencesIn(node.value, 'Stack')) {
        if (name === undefined || variables.has(name)) continue;
        const requirement = operator === '?' ? { message, mayBeEmpty: !ignoresEmpty } : null;
        variables.set(name, { name, line: lineOf(node), hasDefault: operator === '-', requirement });
      }
    },
  });
  return { errors, variables: [...variables.values()], leadingNewlineStrings, services: rawServices, find };

  function rawServices(): Readonly<Record<string, WrittenService>> {
    if (!isMap(services)) return {};
    const entries = services.toJS(document, { maxAliasCount: MAX_YAML_ALIASES }) as Readonly<
      Record<string, WrittenService | null>
    >;
    return Object.fromEntries(Object.entries(entries).flatMap(([key, service]) => (service ? [[key, service]] : [])));
  }

  function find(path: readonly string[], substring?: string): SourcePosition {
    let node: Node | null = document.contents;
    let position = { line: 1, column: 1 };
    let depth = 0;
    for (const key of path) {
      const entry = isSeq(node)
        ? { key: node.get(Number(key), true), value: node.get(Number(key), true) }
        : findPair(node, key, document);
      if (!isNode(entry?.key)) break;
      node = resolveAlias(entry.value, document);
      position = positionOf(entry.key);
      depth += 1;
    }
    if (substring === undefined || node === null) return { ...position, depth };
    let lastMatch: Node | null = null; // use the last match, because of two duplicates the second is the error
    visit(node, {
      Scalar(_, scalar) {
        if (String(scalar.value).includes(substring)) lastMatch = scalar;
      },
    });
    return lastMatch ? { ...positionOf(lastMatch), depth: depth + 1 } : { ...position, depth };
  }
}

/** The limit can be high, because Docker has already parsed the file. */
const MAX_YAML_ALIASES = 10_000;

type YamlDocument = ReturnType<typeof parseDocument>;

const resolveAlias = (node: unknown, document: YamlDocument): Node | null =>
  isAlias(node) ? (node.resolve(document) ?? null) : isNode(node) ? node : null;

/** Finds an entry in a map, including maps merged into it with `<<`. */
function findPair(
  map: Node | null,
  key: string,
  document: YamlDocument,
): { readonly key: Node; readonly value: unknown } | null {
  if (!isMap(map)) return null;
  for (const { key: name, value } of map.items)
    if (isScalar(name) && String(name.value) === key) return { key: name, value };
  const merged = map.items.flatMap(({ key: name, value }) => {
    const source = isScalar(name) && name.source === '<<' ? resolveAlias(value, document) : null;
    return isSeq(source) ? source.items.map((item) => resolveAlias(item, document)) : source;
  });
  for (const mergedMap of merged) {
    const pair = findPair(mergedMap, key, document);
    if (pair) return pair;
  }
  return null;
}

/**
 * Locates `path` in these files, e.g. `stacks/shop.yaml:12`, optionally with the column. Later files override earlier
 * ones.
 */
export function locateInFiles(
  files: readonly { readonly shown: string; readonly read: ComposeText }[],
  path: readonly string[],
  substring?: string,
  hasColumn = false,
): string {
  const positions = files.map(({ shown, read }) => ({ shown, ...read.find(path, substring) }));
  const deepest = Math.max(...positions.map(({ depth }) => depth));
  const position = positions.findLast(({ depth }) => depth === deepest);
  return [position?.shown, position?.line, ...(hasColumn ? [position?.column] : [])].join(':');
}

/** Reports required variables that have no value. `env` is the env file as named in the cluster spec. */
export const missingVariableErrors = (
  { variables }: ComposeText,
  path: string,
  values: Values,
  env: string | null,
): readonly string[] =>
  variables.flatMap(({ name, line, requirement }) => {
    const value = values[name];
    if (requirement === null || (value !== undefined && (requirement.mayBeEmpty || value !== ''))) return [];
    const messageSuffix = requirement.message === '' ? '' : ` (${requirement.message})`;
    return `${path}:${line}: ${name} requires a value${messageSuffix}: ${missingVariableAdvice(env)}`;
  });

const missingVariableAdvice = (env: string | null): string =>
  env === null ? "set the stack's env to a file that defines it" : variableAdviceOf(env);

/** Lists the unset variables with their locations. */
export const unsetVariables = ({ variables }: ComposeText, path: string, values: Values): readonly string[] =>
  variables.flatMap(({ name, line, requirement, hasDefault }) =>
    requirement !== null || hasDefault || values[name] !== undefined ? [] : `${name} (${path}:${line})`,
  );

/** Locates paths in these files, with the column. The files are parsed only if that is needed. */
export function locatorOf(files: readonly { readonly shown: string; readonly text: string }[]) {
  let texts: Parameters<typeof locateInFiles>[0] | undefined;
  return (path: readonly string[], word: string): string => {
    texts ??= files.map(({ shown, text }) => ({ shown, read: readCompose(text, shown) }));
    return locateInFiles(texts, path, word, true);
  };
}
