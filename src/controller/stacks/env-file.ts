import { decodeText, isText } from '../../base/text-file.ts';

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
  readonly written: string;
  /** Empty for an unquoted value. */
  readonly quote: string;
  readonly nameAt: Position;
  readonly valueAt: Position;
}

/**
 * Throws an error with a user-facing message.
 * @param file the file name to show in messages
 * @param remark receives warnings
 */
export function readEnvFile(bytes: Buffer, file: string, remark: (text: string) => void = () => {}): Values {
  const values: Record<string, string> = Object.create(null);
  for (const assignment of envAssignments(bytes, file))
    values[assignment.name] = composeValue(assignment, values, file, remark);
  return values;
}

/** Throws an `EnvFileError` at the first syntax error. */
export function* envAssignments(bytes: Buffer, file: string): Generator<EnvAssignment> {
  const text = decoded(bytes, file);
  let at = 0;
  let line = 1;
  let lineStart = 0;
  function take(pattern: RegExp): RegExpExecArray | null {
    pattern.lastIndex = at;
    const found = pattern.exec(text);
    if (!found) return null;
    const lines = found[0].split('\n');
    at = pattern.lastIndex;
    line += lines.length - 1;
    if (lines.length > 1) lineStart = at - (lines.at(-1)?.length ?? 0);
    return found;
  }
  const here = (): Position => ({ line, column: at - lineStart + 1 });
  let quoted = { name: '', line: 0 };
  for (take(BLANKS_AND_COMMENTS); at < text.length; take(BLANKS_AND_COMMENTS)) {
    const nameAt = here();
    take(EXPORT);
    const name = take(NAME)?.[1];
    if (!name && quoted.line === nameAt.line) {
      const reason = `unexpected text after the closing quote in the value of ${quoted.name}: escape quotes inside the value with \\`;
      throw new EnvFileError(file, nameAt, reason);
    }
    if (!name) throw new EnvFileError(file, nameAt, 'expected NAME=value');
    const valueAt = here();
    const quote = take(QUOTE)?.[0] ?? '';
    const inner = quote ? take(quote === '"' ? DOUBLE : SINGLE)?.[1] : take(REST_OF_LINE)?.[0].trimEnd();
    if (inner === undefined) throw new EnvFileError(file, valueAt, `unterminated quote in the value of ${name}`);
    if (quote) quoted = { name, line };
    const written = inner.replace(/\\(.)/gs, (pair, char) => (char === quote ? char : pair));
    yield { name, written, quote, nameAt, valueAt };
  }
}

/**
 * The value as `docker compose` reads it. Throws an `EnvFileError` for an invalid variable reference.
 * @param values the variables defined earlier in the file
 */
export function composeValue(
  { name, written, quote, valueAt }: EnvAssignment,
  values: Values,
  file: string,
  remark: (text: string) => void = () => {},
): string {
  if (quote === "'") return written;
  const context: Context = {
    name,
    values,
    mistake: (why) => new EnvFileError(file, valueAt, why),
    remark: (why) => remark(`${file}:${valueAt.line}: ${why}`),
  };
  return interpolateValue(quote ? unescaped(written) : (written.split(' #')[0] ?? '').trimEnd(), context);
}

const lineAt = (text: string, at: number): number => text.slice(0, at).split('\n').length;

/** Empty lines and comments. */
const BLANKS_AND_COMMENTS = /(?:\s|#[^\n]*)*/y;
const EXPORT = /export\s+/y;
const NAME = /([\p{L}\p{N}_.[\]-]+)[^\S\n]*[=:][^\S\n]*/uy;
const QUOTE = /["']/y;
const REST_OF_LINE = /[^\n]*/y;
const DOUBLE = /([^\\"]*(?:\\.[^\\"]*)*)"/sy;
const SINGLE = /([^\\']*(?:\\.[^\\']*)*)'/sy;

function decoded(bytes: Buffer, file: string): string {
  if (!isText(bytes)) throw new Error(`${file} is not UTF-8 text`);
  const text = decodeText(bytes);
  const zero = text.indexOf('\0');
  if (zero !== -1) throw new Error(`${file}:${lineAt(text, zero)}: unexpected NUL byte`);
  return text;
}

const ESCAPES: Values = { a: '\x07', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v', '\\': '\\', $: '$$' };

/** `\0` starts an octal escape with three more digits. Like Docker, this drops the zero of a shorter one. */
const unescaped = (value: string): string =>
  value.replace(/\\(?:0(\d{0,3})|([abfnrtv$\\]))/g, (_, octal?: string, char = '') => {
    if (octal === undefined) return ESCAPES[char] ?? '';
    return /^[0-3][0-7]{2}$/.test(octal) ? String.fromCharCode(Number.parseInt(octal, 8)) : `\\${octal}`;
  });

/** The context for interpolating one value. */
interface Context {
  /** The variable being assigned. */
  readonly name: string;
  /** The variables defined earlier in the file. */
  readonly values: Values;
  readonly mistake: (why: string) => Error;
  readonly remark: (why: string) => void;
}

/** Substitutes `$NAME` and `${NAME}`. */
function interpolateValue(value: string, context: Context): string {
  const { name, values, mistake, remark } = context;
  let done = '';
  let rest = value;
  for (let at = rest.search(REFERENCE); at !== -1; at = rest.search(REFERENCE)) {
    const [whole = '', what = ''] = REFERENCE.exec(rest) ?? [];
    done += rest.slice(0, at);
    if (what === '{') {
      const end = endOfBraces(rest, at + 1);
      if (end === null) throw mistake(noVariable(name));
      done += expandBracedReference(rest.slice(at + 2, end), context);
      rest = rest.slice(end + 1);
      continue;
    }
    const known = what === '$' ? '$' : values[what];
    if (known === undefined)
      remark(
        `the value of ${name} has a $ before an undefined variable name; skep keeps both, but docker compose would drop them: write $$`,
      );
    done += known ?? whole;
    rest = rest.slice(at + whole.length);
  }
  return done + rest;
}

const REFERENCE = /\$(\$|\{|[_a-z][_a-z0-9]*)/i;

const noVariable = (name: string): string =>
  `the value of ${name} has a \${ that is not a valid variable reference; for a literal $ write $$`;

/** The index of the brace that closes the one at `from`. */
function endOfBraces(text: string, from: number): number | null {
  let open = 0;
  for (let at = from; at < text.length; at += 1) {
    if (text[at] === '{') open += 1;
    if (text[at] === '}') open -= 1;
    if (open === 0) return at;
  }
  return null;
}

/**
 * Evaluates `NAME`, optionally with a modifier for when it is set (`+`) or unset (`-`, `?`). With a colon, an empty
 * value counts as unset.
 */
function expandBracedReference(inner: string, context: Context): string {
  const { name, values, mistake, remark } = context;
  const [, key, colon, sign, word = ''] = /^([_a-z][_a-z0-9]*)(?:(:?)([-+?])(.*))?$/is.exec(inner) ?? [];
  if (key === undefined) throw mistake(noVariable(name));
  const known = values[key];
  const isThere = known !== undefined && (!colon || known !== '');
  if (sign === '+') return isThere ? interpolateValue(word, context) : (known ?? '');
  if (isThere) return known;
  if (sign === '-') return interpolateValue(word, context);
  if (sign === '?') throw mistake(`the value of ${name} requires ${key}, which has no value earlier in this file`);
  remark(
    `the value of ${name} references a variable that is not defined earlier in this file; substituting an empty string`,
  );
  return '';
}
