import { readFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { decodeText } from '../../base/text-file.ts';
import { typeOf } from '../../local-aws/template/types.ts';
import { nearest } from '../../model/cluster-spec/suggest.ts';
import { badInput } from '../exit.ts';
import type { ParameterInput, TemplateParameter } from './region.ts';

type Values = ReadonlyMap<string, string>;

/**
 * Parses `NAME=VALUE` pairs, as `aws cloudformation deploy` accepts them.
 *
 * @param where their location, as a prefix for error messages
 */
export function readPairs(pairs: readonly string[], where = ''): Values {
  const values = new Map<string, string>();
  for (const pair of pairs) {
    const [, name = '', value = ''] = /^([A-Za-z0-9]+)=(.*)$/s.exec(pair) ?? [];
    // The value may be a secret.
    if (name === '')
      throw badInput(
        `${where}${pair.replace(/[=:\s].*/s, '=…')} is not NAME=VALUE (a name has only letters and digits)`,
      );
    values.set(name, value);
  }
  return values;
}

/**
 * Reads the formats that the AWS CLI accepts: a list of `ParameterKey` and `ParameterValue` objects or of `NAME=VALUE`
 * strings, a mapping, or a mapping under `Parameters`. Also accepts plain `NAME=VALUE` lines.
 *
 * @param file may start with `file://`, as in the AWS CLI
 */
export async function readParameterFile(file: string, cwd: string): Promise<Values> {
  const bytes = await readFile(resolve(cwd, file.replace(/^file:\/\//, ''))).catch(
    ({ code, message }: NodeJS.ErrnoException) => {
      throw badInput(`${file}: ${code === 'ENOENT' ? 'file not found' : message}`);
    },
  );
  const text = decodeText(bytes);
  if (!/^\s*[[{]/.test(text)) {
    const lines = text.split(/\r?\n/).filter((line) => !/^\s*(#|$)/.test(line));
    return readPairs(lines, `${file}: `);
  }
  const given = readJson(text, file);
  if (!Array.isArray(given))
    return new Map(Object.entries(given.Parameters ?? given).map(([name, value]) => [name, String(value)]));
  if (given.every((each) => typeof each === 'string')) return readPairs(given, `${file}: `);
  // An entry without a value keeps the stack's current one (`UsePreviousValue`).
  return new Map(
    given.flatMap(({ ParameterKey, ParameterValue, UsePreviousValue }) =>
      ParameterValue === undefined || String(UsePreviousValue) === 'true'
        ? []
        : [[String(ParameterKey), String(ParameterValue)]],
    ),
  );
}

function readJson(text: string, file: string) {
  try {
    return JSON.parse(text);
  } catch (error) {
    throw badInput(`${file} is not valid JSON: ${(error as Error).message}`);
  }
}

/**
 * Builds the parameters to send for a template. A parameter that is not given keeps the stack's current value.
 *
 * @param before the stack's current parameters
 * @param types the template's resource types. Unsupported ones are reported along with parameter errors, since they
 *   would fail next
 */
export function chooseParameters(
  declared: readonly TemplateParameter[],
  given: Values,
  before: readonly { readonly ParameterKey: string }[],
  types: readonly string[],
): readonly ParameterInput[] {
  const kept = new Set(before.map(({ ParameterKey }) => ParameterKey));
  const names = declared.map(({ ParameterKey }) => ParameterKey);
  const unknown = [...given.keys()].filter((name) => !names.includes(name));
  const missing = declared.filter(
    ({ ParameterKey: name, DefaultValue }) => !given.has(name) && !kept.has(name) && DefaultValue === undefined,
  );
  const complaints = [
    ...unknown.map((name) => {
      const meant = nearest(name, names);
      const hint = meant === null ? `allowed: ${names.join(', ') || 'none'}` : `did you mean ${meant}?`;
      return `The template has no parameter ${name} (${hint}).`;
    }),
    ...(missing.length > 0 ? ['These parameters need a value. Add NAME=VALUE for each:'] : []),
    ...missing.map(({ ParameterKey, Description = '' }) => `  ${ParameterKey}${Description && `  ${Description}`}`),
  ];
  const strange = types.filter((type) => typeOf(type) === null);
  const more =
    strange.length > 0 ? [`In addition, these resource types are not supported here: ${strange.join(', ')}`] : [];
  if (complaints.length > 0) throw badInput([...complaints, ...more].join('\n'));
  return names.flatMap((ParameterKey): ParameterInput | [] => {
    const ParameterValue = given.get(ParameterKey);
    if (ParameterValue !== undefined) return { ParameterKey, ParameterValue };
    return kept.has(ParameterKey) ? { ParameterKey, UsePreviousValue: 'true' } : [];
  });
}
