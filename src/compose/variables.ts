/** The parser of variable references, for Compose files and for env files. Pure. */

/**
 * `Compose` is the syntax of `docker compose`. `Stack` is that of `docker stack`, which accepts a modifier even without
 * braces, but neither `+` nor references inside a default.
 */
type Dialect = 'Compose' | 'Stack';

export interface Reference {
  /** Undefined for `$$`, and for a `${` that does not start a valid reference. */
  readonly name: string | undefined;
  /** The offsets of the whole reference in the text. */
  readonly start: number;
  readonly end: number;
  /** The modifier for when the variable is set (`+`) or unset (`-`, `?`). */
  readonly operator: string | undefined;
  /** The text after the operator. */
  readonly operand: string;
  /** True if the operator has a colon, with which an empty value counts as unset. */
  readonly ignoresEmpty: boolean;
}

const SYNTAX = {
  Compose: { start: /\$(\$|\{|[_a-z]\w*)/gi, inner: /^([_a-z]\w*)(?:(:?)([-+?])(.*))?$/is },
  Stack: { start: /\$(\$|\{|[_a-z]\w*(?::?[-?][^}]*)?)/gi, inner: /^([_a-z]\w*)(?:(:?)([-?])(.*))?$/is },
} as const;

/** The outermost references, in order. One whose brace is never closed extends to the end of the text. */
export function referencesIn(text: string, dialect: Dialect = 'Compose'): readonly Reference[] {
  const pattern = new RegExp(SYNTAX[dialect].start);
  const references: Reference[] = [];
  for (let match = pattern.exec(text); match; match = pattern.exec(text)) {
    let inner = match[1] ?? '';
    if (inner === '{') {
      const closing = dialect === 'Stack' ? text.indexOf('}', match.index) : endOfBraces(text, match.index + 1);
      inner = closing === -1 ? '' : text.slice(match.index + 2, closing);
      pattern.lastIndex = closing === -1 ? text.length : closing + 1;
    }
    const [, name, colon, operator, operand = ''] = SYNTAX[dialect].inner.exec(inner) ?? [];
    references.push({ name, start: match.index, end: pattern.lastIndex, operator, operand, ignoresEmpty: !!colon });
  }
  return references;
}

/** The index of the brace that closes the one at `from`, or -1. */
function endOfBraces(text: string, from: number): number {
  let depth = 0;
  for (let index = from; index < text.length; index += 1) {
    if (text[index] === '{') depth += 1;
    if (text[index] === '}') depth -= 1;
    if (depth === 0) return index;
  }
  return -1;
}

/** Limits the recursion for defaults inside defaults. */
const MAX_NESTING = 50;

/** The names of all variables that the text refers to, including those inside modifiers. */
export const variablesIn = (text: string, depth = 0): readonly string[] =>
  referencesIn(text).flatMap(({ name, operand }) =>
    name === undefined || depth > MAX_NESTING ? [] : [name, ...variablesIn(operand, depth + 1)],
  );

export interface Substitution {
  readonly lookup: (name: string) => string | undefined;
  /** Returns the text for an unset variable that has no default. `reference` is `$NAME` or `${NAME}`. */
  readonly onUnset?: (name: string, reference: string) => string;
  /** For `${NAME:?message}` without a value. `message` is as written. */
  readonly onRequired?: (name: string, message: string) => string;
  /** For a `${` that does not start a reference. */
  readonly onInvalid?: (reference: string) => string;
  readonly dialect?: Dialect;
}

/** Substitutes `$$`, `$NAME` and `${NAME}`, with any modifier. Without its handler, a reference becomes empty. */
export function substitute(text: string, substitution: Substitution, depth = 0): string {
  if (!text.includes('$')) return text;
  const { lookup, onUnset, onRequired, onInvalid, dialect } = substitution;
  function expand({ name, start, end, operator, operand, ignoresEmpty }: Reference): string | undefined {
    const written = text.slice(start, end);
    if (written === '$$') return '$';
    if (name === undefined || (depth > MAX_NESTING && written[1] === '{')) return onInvalid?.(written);
    const value = lookup(name);
    const isSet = value !== undefined && (!ignoresEmpty || value !== '');
    if (operator === (isSet ? '+' : '-'))
      return dialect === 'Stack' ? operand : substitute(operand, substitution, depth + 1);
    if (isSet || operator === '+') return isSet ? value : '';
    return operator === '?' ? onRequired?.(name, operand) : onUnset?.(name, written);
  }
  let output = '';
  let offset = 0;
  for (const reference of referencesIn(text, dialect)) {
    output += text.slice(offset, reference.start) + (expand(reference) ?? '');
    offset = reference.end;
  }
  return output + text.slice(offset);
}

export const lookupIn =
  (values: Readonly<Record<string, string | null>>): Substitution['lookup'] =>
  (name) =>
    Object.hasOwn(values, name) ? (values[name] ?? undefined) : undefined;

/** Variables that each repeat the previous one grow exponentially. A Swarm service can hold far less than this. */
const MAX_EXPANDED_CHARACTERS = 8 * 1024 * 1024;

/** Returns a function that passes values through, and calls `onExceeded` for each one beyond 8 MiB in total. */
export function createExpansionLimit() {
  let total = 0;
  return (value: string | undefined, onExceeded: () => string): string | undefined => {
    total += value?.length ?? 0;
    return total > MAX_EXPANDED_CHARACTERS ? onExceeded() : value;
  };
}
