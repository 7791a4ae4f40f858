import { basename } from 'node:path';
import { isText } from '../../base/text-file.ts';
import type { UsedFile } from '../../compose/project/reader.ts';
import { isEnvFileName } from '../../compose/translate/content.ts';
import { redactVariableValues } from '../../docker/redact-values.ts';
import { type EnvValues, valuesIn } from './release/env-edit.ts';

/** Replaces secret values in text that skep does not write itself. A pipeline masks only the values that it knows. */

/** A short word, such as `true` or a user name, would mangle the text around it. */
const isWord = (value: string): boolean => /^[a-z]{1,7}$/.test(value);

/** A driver's error may print the password of a connection string by itself. */
const passwordsIn = (value: string): readonly string[] => /:\/\/[^\s:/@]*:([^\s/]+)@/.exec(value)?.slice(1) ?? [];

export function createRedactor() {
  /** Each with the name that replaces it. Output arrives in lines, so each line of a value counts by itself. */
  const names = new Map<string, string>();
  return {
    conceal(values: EnvValues): void {
      for (const [name, value] of Object.entries(values))
        for (const line of [...value.split(/\r?\n/), ...passwordsIn(value)])
          if (!isWord(line.trim())) names.set(line.trim(), name);
    },
    redact: (text: string): string =>
      [...names]
        .sort(([a], [b]) => b.length - a.length)
        .reduce((rest, [value, name]) => redactVariableValues(rest, { [name]: value }), text),
  };
}

/** Ordinary values of an env file that also occur in skep's messages, and in the names of images. */
const PUBLIC_VALUE = /^(production|development|postgres|localhost)$/;

/**
 * Leaves out the values that the output shows anyway, such as a database that is named after its stack. Replacing them
 * would garble the commands in an error.
 */
export const withoutPublicValues = (values: EnvValues, names: readonly string[]): EnvValues =>
  Object.fromEntries(
    Object.entries(values).filter(
      ([variable, value]) =>
        variable !== 'COMPOSE_FILE' && !PUBLIC_VALUE.test(value) && !names.some((name) => name.includes(value)),
    ),
  );

export type Redactor = ReturnType<typeof createRedactor>;

/** The variables of an env file, or else the whole text under the file's name. */
export function secretValuesOf(path: string, { role, bytes }: UsedFile): EnvValues {
  if (!bytes || !isText(bytes)) return {};
  const variables = role === 'env' || isEnvFileName(path) ? valuesIn(bytes) : null;
  return variables ?? { [basename(path)]: bytes.toString() };
}
