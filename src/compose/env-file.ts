import { decodeText, isText } from '../base/text-file.ts';

/**
 * Parses env files as `docker compose` does (docs.docker.com, "Syntax for environment files in Docker Compose"), with
 * two differences. A name without a value is an error, because there is no shell to inherit it from. An undefined
 * `$word` is preserved, because it is part of a password or hash that Docker would truncate. Messages name the file,
 * line and variable, but never a value. Pure.
 */

type Values = Readonly<Record<string, string>>;

/** Lines and columns start at 1. */
export interface Position {
  readonly line: number;
  readonly column: number;
}

export class EnvFileError extends Error {
  readonly position: Position;
  /** The message without the file name and position. */
  readonly reason: string;

  constructor(file: string, position: Position, reason: string) {
    super(`${file}:${position.line}: ${reason}`);
    this.position = position;
    this.reason = reason;
  }
}

/** One `NAME=value` of a file, before comments, escapes and variables in the value are processed. */
export interface EnvAssignment {
  readonly name: string;
  /** The text between the quotes, or the rest of the line. */
  readonly rawValue: string;
  /** Empty for an unquoted value. */
  readonly quote: string;
  readonly nameAt: Position;
  readonly valueAt: Position;
}

/**
 * Throws an error with a user-facing message.
 * @param file the file name to show in messages
 * @param warn receives warnings
 */
export function readEnvFile(bytes: Buffer, file: string, warn: (text: string) => void = () => {}): Values {
  const values: Record<string, string> = Object.create(null);
  for (const assignment of envAssignments(bytes, file))
    values[assignment.name] = composeValue(assignment, values, file, warn);
  return values;
}

/** Throws an `EnvFileError` at the first syntax error. */
export function* envAssignments(bytes: Buffer, file: string): Generator<EnvAssignment> {
  const text = decodeEnvFile(bytes, file);
  let offset = 0;
  let line = 1;
  let lineStart = 0;
  function consume(pattern: RegExp): RegExpExecArray | null {
    pattern.lastIndex = offset;
    const match = pattern.exec(text);
    if (!match) return null;
    const lines = match[0].split('\n');
    offset = pattern.lastIndex;
    line += lines.length - 1;
    if (lines.length > 1) lineStart = offset - (lines.at(-1)?.length ?? 0);
    return match;
  }
  const currentPosition = (): Position => ({ line, column: offset - lineStart + 1 });
  let lastQuoted = { name: '', line: 0 };
  for (consume(BLANKS_AND_COMMENTS); offset < text.length; consume(BLANKS_AND_COMMENTS)) {
    const nameAt = currentPosition();
    consume(EXPORT);
    const name = consume(NAME)?.[1];
    if (!name && lastQuoted.line === nameAt.line) {
      const reason = `unexpected text after the closing quote in the value of ${lastQuoted.name}: escape quotes inside the value with \\`;
      throw new EnvFileError(file, nameAt, reason);
    }
    if (!name) throw new EnvFileError(file, nameAt, 'expected NAME=value');
    const valueAt = currentPosition();
    const quote = consume(QUOTE)?.[0] ?? '';
    const inner = quote
      ? consume(quote === '"' ? DOUBLE_QUOTED : SINGLE_QUOTED)?.[1]
      : consume(REST_OF_LINE)?.[0].trimEnd();
    if (inner === undefined) throw new EnvFileError(file, valueAt, `unterminated quote in the value of ${name}`);
    if (quote) lastQuoted = { name, line };
    const rawValue = inner.replace(/\\(.)/gs, (pair, char) => (char === quote ? char : pair));
    yield { name, rawValue, quote, nameAt, valueAt };
  }
}

/**
 * The value as `docker compose` reads it. Throws an `EnvFileError` for an invalid variable reference.
 * @param values the variables defined earlier in the file
 */
export function composeValue(
  { name, rawValue, quote, valueAt }: EnvAssignment,
  values: Values,
  file: string,
  warn: (text: string) => void = () => {},
): string {
  if (quote === "'") return rawValue;
  const context: InterpolationContext = {
    name,
    values,
    createError: (reason) => new EnvFileError(file, valueAt, reason),
    warn: (reason) => warn(`${file}:${valueAt.line}: ${reason}`),
  };
  return interpolateValue(quote ? unescapeValue(rawValue) : (rawValue.split(' #')[0] ?? '').trimEnd(), context);
}

const lineAt = (text: string, offset: number): number => text.slice(0, offset).split('\n').length;

/** Empty lines and comments. */
const BLANKS_AND_COMMENTS = /(?:\s|#[^\n]*)*/y;
const EXPORT = /export\s+/y;
const NAME = /([\p{L}\p{N}_.[\]-]+)[^\S\n]*[=:][^\S\n]*/uy;
const QUOTE = /["']/y;
const REST_OF_LINE = /[^\n]*/y;
const DOUBLE_QUOTED = /([^\\"]*(?:\\.[^\\"]*)*)"/sy;
const SINGLE_QUOTED = /([^\\']*(?:\\.[^\\']*)*)'/sy;

function decodeEnvFile(bytes: Buffer, file: string): string {
  if (!isText(bytes)) throw new Error(`${file} is not UTF-8 text`);
  const text = decodeText(bytes);
  const nulIndex = text.indexOf('\0');
  if (nulIndex !== -1) throw new Error(`${file}:${lineAt(text, nulIndex)}: unexpected NUL byte`);
  return text;
}

const ESCAPES: Values = { a: '\x07', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v', '\\': '\\', $: '$$' };

/** `\0` starts an octal escape with three more digits. Like Docker, this drops the zero of a shorter one. */
const unescapeValue = (value: string): string =>
  value.replace(/\\(?:0(\d{0,3})|([abfnrtv$\\]))/g, (_, octal?: string, char = '') => {
    if (octal === undefined) return ESCAPES[char] ?? '';
    return /^[0-3][0-7]{2}$/.test(octal) ? String.fromCharCode(Number.parseInt(octal, 8)) : `\\${octal}`;
  });

/** The context for interpolating one value. */
interface InterpolationContext {
  /** The variable being assigned. */
  readonly name: string;
  /** The variables defined earlier in the file. */
  readonly values: Values;
  readonly createError: (reason: string) => Error;
  readonly warn: (reason: string) => void;
}

/** Substitutes `$NAME` and `${NAME}`. */
function interpolateValue(value: string, context: InterpolationContext): string {
  const { name, values, createError, warn } = context;
  let output = '';
  let rest = value;
  for (let index = rest.search(REFERENCE); index !== -1; index = rest.search(REFERENCE)) {
    const [match = '', token = ''] = REFERENCE.exec(rest) ?? [];
    output += rest.slice(0, index);
    if (token === '{') {
      const end = endOfBraces(rest, index + 1);
      if (end === null) throw createError(invalidReferenceMessage(name));
      output += expandBracedReference(rest.slice(index + 2, end), context);
      rest = rest.slice(end + 1);
      continue;
    }
    const resolved = token === '$' ? '$' : values[token];
    if (resolved === undefined)
      warn(
        `the value of ${name} has a $ before an undefined variable name; skep keeps both, but docker compose would drop them: write $$`,
      );
    output += resolved ?? match;
    rest = rest.slice(index + match.length);
  }
  return output + rest;
}

const REFERENCE = /\$(\$|\{|[_a-z][_a-z0-9]*)/i;

const invalidReferenceMessage = (name: string): string =>
  `the value of ${name} has a \${ that is not a valid variable reference; for a literal $ write $$`;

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
function expandBracedReference(inner: string, context: InterpolationContext): string {
  const { name, values, createError, warn } = context;
  const [, key, colon, operator, operand = ''] = /^([_a-z][_a-z0-9]*)(?:(:?)([-+?])(.*))?$/is.exec(inner) ?? [];
  if (key === undefined) throw createError(invalidReferenceMessage(name));
  const resolved = values[key];
  const isSet = resolved !== undefined && (!colon || resolved !== '');
  if (operator === '+') return isSet ? interpolateValue(operand, context) : (resolved ?? '');
  if (isSet) return resolved;
  if (operator === '-') return interpolateValue(operand, context);
  if (operator === '?')
    throw createError(`the value of ${name} requires ${key}, which has no value earlier in this file`);
  warn(
    `the value of ${name} references a variable that is not defined earlier in this file; substituting an empty string`,
  );
  return '';
}
