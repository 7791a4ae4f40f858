import { isMap, isScalar, isSeq, parseDocument, type Scalar, visit } from 'yaml';

/**
 * Parses the output of `docker stack config`. Go's YAML library writes it and a different library reads it, so this
 * handles the values on which they disagree. Pure.
 */

/** Generated YAML has no duplicate keys, and checking for them is slow. */
const PRINTED = { uniqueKeys: false } as const;

/** @param begun the source strings that start with a newline and a space. One that ends with `$` is a prefix. */
export function parseConfigOutput(printed: string, begun: readonly string[] = []): unknown {
  const document = parseDocument(printed, PRINTED);
  visit(document, {
    Scalar(_, node) {
      node.value = intendedValueOf(node, printed, begun);
    },
  });
  return document.toJS();
}

function intendedValueOf({ value, source, type, range }: Scalar, printed: string, begun: readonly string[]): unknown {
  // Go leaves a string unquoted if it overflows as a number, e.g. the commit 12e4567.
  if (typeof value === 'number' && !Number.isFinite(value)) return source;
  const isNumbered = type === 'BLOCK_LITERAL' && /^\|[-+]?\d/.test(printed.slice(range?.[0], (range?.[0] ?? 0) + 3));
  if (typeof value !== 'string' || !isNumbered) return value;
  // A block has an indentation indicator if its text starts with a space or a newline. Go drops that leading newline.
  const whole = `\n${value}`;
  const isLost = begun.some((one) => (one.endsWith('$') ? whole.startsWith(one.slice(0, -1)) : whole === one));
  return value.startsWith(' ') && value.includes('\n') && !isLost ? value : whole;
}

/**
 * Returns the path of the first value that does not survive the round trip through skep's generated file, e.g.
 * `services.web.environment.COMMIT`, or null.
 * @param printed the output of `docker stack config` for the stack's files
 * @param again its output for the file that skep generated
 */
export function firstChanged(printed: string, again: string): string | null {
  if (printed === again && !UNICODE_LINE_BREAKS.test(printed)) return null;
  const after = new Map(scalarSourcesIn(again));
  const all = scalarSourcesIn(printed).filter(([place]) => !DROPPED_FIELDS.test(place));
  const broken = all.find(([, letters]) => UNICODE_LINE_BREAKS.test(letters));
  return (broken ?? all.find(([place, letters]) => after.get(place) !== letters))?.[0] ?? null;
}

/** skep drops both fields. The values from `env_file` are already in `environment`. */
const DROPPED_FIELDS = /^(version|services\.[^.]+\.env_file\.\d+)$/;
/** Only Go treats these as line breaks, and it writes them unescaped. */
const UNICODE_LINE_BREAKS = /[\u2028\u2029]/;

const scalarSourcesIn = (printed: string) => [
  ...scalarSourcesOf(parseDocument(printed, PRINTED).contents, printed, ''),
];

/** Yields the path and source text of each scalar. */
function* scalarSourcesOf(node: unknown, printed: string, place: string): Generator<readonly [string, string]> {
  const below = (key: unknown): string => (place === '' ? String(key) : `${place}.${key}`);
  if (isMap(node))
    for (const { key, value } of node.items)
      yield* scalarSourcesOf(value, printed, below(isScalar(key) ? key.source : ''));
  else if (isSeq(node)) for (const [i, item] of node.items.entries()) yield* scalarSourcesOf(item, printed, below(i));
  else if (isScalar(node)) yield [place, printed.slice(node.range?.[0], node.range?.[1])];
}
