/** Variable substitution as `docker compose` does it, for Compose files and for env files. Pure. */

export interface Substitution {
  readonly lookup: (name: string) => string | undefined;
  /** Returns the text for an unset variable that has no default. `reference` is `$NAME` or `${NAME}`. */
  readonly onUnset: (name: string, reference: string) => string;
  /** For `${NAME:?message}` without a value. `message` is as written. */
  readonly onRequired: (name: string, message: string) => string;
  /** For a `${` that does not start a reference. */
  readonly onInvalid: () => string;
}

/** Limits the recursion for defaults inside defaults. */
const MAX_NESTING = 50;
const REFERENCE = /\$(\$|\{|[_a-z][_a-z0-9]*)/gi;

/** Substitutes `$$`, `$NAME` and `${NAME}`, the last with any modifier. */
export function substitute(text: string, substitution: Substitution, depth = 0): string {
  if (!text.includes('$')) return text;
  const pattern = new RegExp(REFERENCE);
  let output = '';
  let offset = 0;
  for (let match = pattern.exec(text); match; match = pattern.exec(text)) {
    const [reference, token = ''] = match;
    output += text.slice(offset, match.index);
    if (token === '{') {
      const end = endOfBraces(text, match.index + 1);
      if (end === null || depth > MAX_NESTING) return output + substitution.onInvalid();
      output += expandBraces(text.slice(match.index + 2, end), substitution, depth + 1);
      pattern.lastIndex = end + 1;
    } else output += token === '$' ? '$' : (substitution.lookup(token) ?? substitution.onUnset(token, reference));
    offset = pattern.lastIndex;
  }
  return output + text.slice(offset);
}

/** The index of the brace that closes the one at `from`. */
function endOfBraces(text: string, from: number): number | null {
  let depth = 0;
  for (let index = from; index < text.length; index += 1) {
    if (text[index] === '{') depth += 1;
    if (text[index] === '}') depth -= 1;
    if (depth === 0) return index;
  }
  return null;
}

/**
 * Evaluates `NAME`, optionally with a modifier for when it is set (`+`) or unset (`-`, `?`). With a colon, an empty
 * value counts as unset.
 */
function expandBraces(inner: string, substitution: Substitution, depth: number): string {
  const [, name, colon, operator, operand = ''] = /^([_a-z][_a-z0-9]*)(?:(:?)([-+?])(.*))?$/is.exec(inner) ?? [];
  if (name === undefined) return substitution.onInvalid();
  const value = substitution.lookup(name);
  const isSet = value !== undefined && (!colon || value !== '');
  if (operator === '+') return isSet ? substitute(operand, substitution, depth) : '';
  if (isSet) return value;
  if (operator === '-') return substitute(operand, substitution, depth);
  return operator === '?' ? substitution.onRequired(name, operand) : substitution.onUnset(name, `\${${name}}`);
}
