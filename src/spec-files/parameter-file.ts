import { readFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { isNode, parseDocument } from 'yaml';
import { z } from 'zod';
import { badInput } from '../base/exit.ts';
import { decodeText } from '../base/text-file.ts';
import { EnvFileError, envAssignments, type Position } from '../compose/env-file.ts';

/** Reads the parameter file of a CloudFormation stack. Any part of it may be a secret, so no error quotes a value. */

type Entries = readonly (readonly [name: string, value: string])[];

const NAME = /^[A-Za-z0-9]+$/;
const NAME_RULE = 'a parameter name has only letters and digits';

/**
 * Reads the formats that the AWS CLI accepts: a list of `ParameterKey` and `ParameterValue` objects or of `NAME=VALUE`
 * strings, a mapping, or a mapping under `Parameters`. Also accepts `NAME=VALUE` lines.
 *
 * @param file may start with `file://`, as in the AWS CLI
 */
export async function readParameterFile(file: string, cwd: string): Promise<ReadonlyMap<string, string>> {
  const bytes = await readFile(resolve(cwd, file.replace(/^file:\/\//, ''))).catch(
    ({ code, message }: NodeJS.ErrnoException) => {
      throw badInput(`${file}: ${code === 'ENOENT' ? 'file not found' : message}`);
    },
  );
  const text = decodeText(bytes);
  return new Map(/^\s*[[{]/.test(text) ? fromJson(text, file) : fromLines(bytes, file));
}

const errorAt = (file: string, { line, column }: Position, reason: string) =>
  badInput(`${file}:${line}:${column}: ${reason}`);

/** Quotes and comments are those of an env file, but `$` and escape sequences are literal. */
function fromLines(bytes: Buffer, file: string): Entries {
  const lines = decodeText(bytes).split('\n');
  try {
    return [...envAssignments(bytes, file)].map(({ name, nameAt, valueAt, rawValue, quote }) => {
      if (!NAME.test(name)) throw new EnvFileError(file, nameAt, NAME_RULE);
      if (quote) return [name, rawValue];
      // The raw value lacks the spaces before it, which set off a comment after an empty value.
      const isComment = /^\s#(\s|$)/.test(lines[valueAt.line - 1]?.slice(valueAt.column - 2) ?? '');
      return [name, isComment ? '' : rawValue.replace(/\s+#.*/, '')];
    });
  } catch (error) {
    throw error instanceof EnvFileError
      ? errorAt(file, error.position, error.reason)
      : badInput((error as Error).message);
  }
}

const scalar = z.union([z.string(), z.boolean()]);
/** CloudFormation takes a list as its items with commas between them. */
const value = z
  .union([scalar, z.array(scalar)], 'expected a string, a number, a boolean or a list of those')
  .transform(String);
const mapping = z.record(z.string(), value, 'expected a mapping of names to values').transform(Object.entries<string>);
const EXPECTED_PAIR = `expected "NAME=VALUE" (${NAME_RULE})`;
const pair = z
  .string(EXPECTED_PAIR)
  .regex(/^[A-Za-z0-9]+=/, EXPECTED_PAIR)
  .transform((text) => [text.slice(0, text.indexOf('=')), text.slice(text.indexOf('=') + 1)] as const);
const EXPECTED_ENTRY = 'expected an object with ParameterKey, and with ParameterValue or UsePreviousValue';
const entry = z
  .object(
    { ParameterKey: z.string(EXPECTED_ENTRY), ParameterValue: value.optional(), UsePreviousValue: value.optional() },
    EXPECTED_ENTRY,
  )
  .refine(({ ParameterValue, UsePreviousValue }) => (ParameterValue ?? UsePreviousValue) !== undefined, EXPECTED_ENTRY)
  // A parameter that is left out keeps the stack's current value.
  .transform(
    ({ ParameterKey, ParameterValue, UsePreviousValue }): Entries =>
      ParameterValue === undefined || UsePreviousValue === 'true' ? [] : [[ParameterKey, ParameterValue]],
  );

function schemaFor(parsed: object): z.ZodType<Entries> {
  if (Array.isArray(parsed))
    return typeof parsed[0] === 'string' ? z.array(pair) : z.array(entry).transform((all) => all.flat());
  return 'Parameters' in parsed ? z.object({ Parameters: mapping }).transform(({ Parameters }) => Parameters) : mapping;
}

const STRING_OR_NUMBER = /("(?:\\.|[^"\\])*")|-?\d[\d.eE+-]*/g;

function fromJson(text: string, file: string): Entries {
  const errorOffset = syntaxErrorIn(text);
  if (errorOffset !== null) throw errorAt(file, positionOf(text, errorOffset), 'invalid JSON');
  // A number keeps its digits: 1.10 is a version, and an ID may exceed a double's precision.
  const parsed = JSON.parse(text.replace(STRING_OR_NUMBER, (token, string?: string) => string ?? `"${token}"`));
  const result = schemaFor(parsed).safeParse(parsed);
  if (result.success) return result.data;
  const { path = [], message = '' } = result.error.issues[0] ?? {};
  const document = parseDocument(text, { logLevel: 'silent' });
  const node = [path, path.slice(0, -1)].map((each) => document.getIn(each, true)).find(isNode);
  throw errorAt(file, positionOf(text, node?.range?.[0] ?? 0), message);
}

/** The offset of the first syntax error, or null. V8's message may quote the text, and may lack the position. */
function syntaxErrorIn(text: string): number | null {
  const messageFor = (length: number): string => {
    try {
      JSON.parse(text.slice(0, length));
      return '';
    } catch (error) {
      return (error as Error).message;
    }
  };
  const message = messageFor(text.length);
  if (message === '') return null;
  const position = /JSON at position (\d+)/.exec(message)?.[1];
  if (position) return Number(position);
  // Finds the longest prefix that is only incomplete.
  let [valid, invalid] = [0, text.length + 1];
  while (invalid - valid > 1) {
    const middle = (valid + invalid) >> 1;
    if (messageFor(middle).startsWith('Unexpected token')) invalid = middle;
    else valid = middle;
  }
  return valid;
}

function positionOf(text: string, offset: number): Position {
  const lines = text.slice(0, offset).split('\n');
  return { line: lines.length, column: (lines.at(-1)?.length ?? 0) + 1 };
}
