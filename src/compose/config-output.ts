import { isMap, isScalar, isSeq, parseDocument, type Scalar, visit } from 'yaml';

/**
 * Parses the output of `docker stack config`. Go's YAML library writes it and a different library reads it, so this
 * handles the values on which they disagree. Pure.
 */

/** Generated YAML has no duplicate keys, and checking for them is slow. */
const PARSE_OPTIONS = { uniqueKeys: false } as const;

/** @param leadingNewlineStrings the source strings that start with a newline and a space. One that ends with `$` is a prefix. */
export function parseConfigOutput(output: string, leadingNewlineStrings: readonly string[] = []): unknown {
  const document = parseDocument(output, PARSE_OPTIONS);
  visit(document, {
    Scalar(_, node) {
      node.value = intendedValueOf(node, output, leadingNewlineStrings);
    },
  });
  return document.toJS();
}

function intendedValueOf(
  { value, source, type, range }: Scalar,
  output: string,
  leadingNewlineStrings: readonly string[],
): unknown {
  // Go leaves a string unquoted if it overflows as a number, e.g. the commit 12e4567.
  if (typeof value === 'number' && !Number.isFinite(value)) return source;
  const hasIndentIndicator =
    type === 'BLOCK_LITERAL' && /^\|[-+]?\d/.test(output.slice(range?.[0], (range?.[0] ?? 0) + 3));
  if (typeof value !== 'string' || !hasIndentIndicator) return value;
  // A block has an indentation indicator if its text starts with a space or a newline. Go drops that leading newline.
  const withNewline = `\n${value}`;
  const isNewlineDropped = leadingNewlineStrings.some((candidate) =>
    candidate.endsWith('$') ? withNewline.startsWith(candidate.slice(0, -1)) : withNewline === candidate,
  );
  return value.startsWith(' ') && value.includes('\n') && !isNewlineDropped ? value : withNewline;
}

/**
 * Returns the path of the first value that does not survive the round trip through skep's generated file, e.g.
 * `services.web.environment.COMMIT`, or null.
 * @param output the output of `docker stack config` for the stack's files
 * @param roundTripOutput its output for the file that skep generated
 */
export function firstChangedPath(output: string, roundTripOutput: string): string | null {
  if (output === roundTripOutput && !UNICODE_LINE_BREAKS.test(output)) return null;
  const roundTripSources = new Map(scalarSourcesIn(roundTripOutput));
  const sources = scalarSourcesIn(output).filter(([path]) => !DROPPED_FIELDS.test(path));
  const withLineBreak = sources.find(([, source]) => UNICODE_LINE_BREAKS.test(source));
  return (withLineBreak ?? sources.find(([path, source]) => roundTripSources.get(path) !== source))?.[0] ?? null;
}

/** skep drops both fields. The values from `env_file` are already in `environment`. */
const DROPPED_FIELDS = /^(version|services\.[^.]+\.env_file\.\d+)$/;
/** Only Go treats these as line breaks, and it writes them unescaped. */
const UNICODE_LINE_BREAKS = /[\u2028\u2029]/;

const scalarSourcesIn = (output: string) => [
  ...scalarSourcesOf(parseDocument(output, PARSE_OPTIONS).contents, output, ''),
];

/** Yields the path and source text of each scalar. */
function* scalarSourcesOf(node: unknown, output: string, path: string): Generator<readonly [string, string]> {
  const childPath = (key: unknown): string => (path === '' ? String(key) : `${path}.${key}`);
  if (isMap(node))
    for (const { key, value } of node.items)
      yield* scalarSourcesOf(value, output, childPath(isScalar(key) ? key.source : ''));
  else if (isSeq(node))
    for (const [i, item] of node.items.entries()) yield* scalarSourcesOf(item, output, childPath(i));
  else if (isScalar(node)) yield [path, output.slice(node.range?.[0], node.range?.[1])];
}
