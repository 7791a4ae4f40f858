import { decodeText } from '../../../base/text-file.ts';
import { envAssignments, type Position, readEnvFile } from '../../../compose/env-file.ts';
import { isSopsEncrypted } from '../../../compose/sops.ts';
import { isEnvFileName } from '../../../compose/translate/content.ts';

/** Reads and edits single variables of an env file. Pure. */

export type EnvValues = Readonly<Record<string, string>>;

/** Null if the content is no env file. */
export function valuesIn(bytes: Buffer): EnvValues | null {
  try {
    return readEnvFile(bytes, '', undefined, { inherited: () => undefined, earlier: {} });
  } catch {
    return null;
  }
}

/**
 * Like `valuesIn`, for a file whose role is unknown. A token such as `c2VjcmV0=` or `user:password` also parses as an
 * assignment, and must not be shown as the name of a variable.
 */
export function apparentValuesIn(path: string, bytes: Buffer): EnvValues | null {
  const values = isSopsEncrypted(bytes) ? null : valuesIn(bytes);
  if (!values || isEnvFileName(path)) return values;
  const hasUsualNames = Object.keys(values).every((name) => /^[A-Z][A-Z\d_]*$/.test(name));
  return hasUsualNames && /^(export )?\w+=[^=\s]/m.test(bytes.toString()) ? values : null;
}

export const differingNames = (a: EnvValues, b: EnvValues): readonly string[] =>
  Object.keys({ ...a, ...b }).filter((name) => a[name] !== b[name]);

/** The start and the end of each assignment of a variable. */
function rangesOf(text: string, variable: string): readonly (readonly [start: number, end: number])[] {
  const lines = text.split('\n');
  const offsetOf = ({ line, column }: Position): number =>
    lines.slice(0, line - 1).reduce((sum, { length }) => sum + length + 1, column - 1);
  return [...envAssignments(Buffer.from(text), '', () => {})].flatMap(({ name, quote, nameAt, valueAt }) => {
    if (name !== variable) return [];
    const start = offsetOf(valueAt);
    const value = quote ? new RegExp(`^${quote}(?:[^\\\\${quote}]|\\\\.)*${quote}`, 's') : /^[^\r\n]*/;
    return [[offsetOf(nameAt), start + (value.exec(text.slice(start))?.[0].length ?? 0)] as const];
  });
}

/** `NAME=value` as the file has it. Null if the file does not set the variable. */
export function assignmentIn(bytes: Buffer, name: string): string | null {
  const text = decodeText(bytes);
  const range = rangesOf(text, name).at(-1);
  return range ? text.slice(...range) : null;
}

/** Replaces a variable's assignments where they are, because later lines may refer to it. Null removes them. */
export function withAssignment(bytes: Buffer, name: string, assignment: string | null): Buffer {
  const text = decodeText(bytes);
  const ranges = rangesOf(text, name);
  if (ranges.length === 0 && assignment !== null)
    return Buffer.from(`${text}${text === '' || text.endsWith('\n') ? '' : '\n'}${assignment}\n`);
  return Buffer.from(
    ranges.reduceRight((rest, [start, end]) => rest.slice(0, start) + (assignment ?? '') + rest.slice(end), text),
  );
}

/** Whether a value needs no quotes, in an env file or a command. */
export const isPlainValue = (value: string): boolean => /^[\w.,:@%+/=-]+$/.test(value);

/** A plain value gets no quotes, which `format: raw` would keep. */
export function assignmentOf(name: string, value: string): string {
  if (isPlainValue(value)) return `${name}=${value}`;
  const escaped = value
    .replace(/[\\"$]/g, '\\$&')
    .replaceAll('\n', '\\n')
    .replaceAll('\r', '\\r');
  return `${name}="${escaped}"`;
}
