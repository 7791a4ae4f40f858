import { basename } from 'node:path';
import { isText } from '../../base/text-file.ts';
import type { Project } from '../../compose/project/load-project.ts';
import type { UsedFile } from '../../compose/project/reader.ts';
import { isCredential } from '../../compose/service-settings.ts';
import { isEnvFileName } from '../../compose/translate/content.ts';
import { redactVariableValues } from '../../docker/redact-values.ts';
import { splitImage } from '../../model/image-reference.ts';
import type { StackSource } from '../../model/stack-source.ts';
import { apparentValuesIn, type EnvValues, valuesIn } from './release/env-edit.ts';

/** Replaces secret values in text that skep does not write itself. A pipeline masks only the values that it knows. */

/** A short word, such as `true` or a user name, would mangle the text around it. */
const isWord = (value: string): boolean => /^[a-z]{1,7}$/.test(value);

/** A driver's error may print the password of a connection string by itself. */
const passwordsIn = (value: string): readonly string[] => /:\/\/[^\s:/@]*:([^\s/]+)@/.exec(value)?.slice(1) ?? [];

/** A shorter piece of a value occurs by chance. */
const MIN_PIECE_LENGTH = 4;

/** The output of a health check is shortened in its middle, which may leave the start or the end of a value. */
function withoutPieces(text: string, value: string, name: string): string {
  let rest = text;
  for (let length = Math.min(value.length, text.length); length >= MIN_PIECE_LENGTH && rest.includes(' … '); length--)
    rest = rest
      .replace(`${value.slice(0, length)} … `, `\${${name}} … `)
      .replace(` … ${value.slice(-length)}`, ` … \${${name}}`);
  return rest;
}

/** Ordinary values of an env file that also occur in skep's messages, and in the names of images. */
const PUBLIC_VALUE = /^(production|development|postgres|localhost)$/;

export function createRedactor() {
  /** Each with the name that replaces it. Output arrives in lines, so each line of a value counts by itself. */
  const names = new Map<string, string>();
  const credentials = new Map<string, string>();
  const publicNames = new Set<string>();
  const isPublic = (value: string): boolean => [...publicNames].some((name) => name.includes(value));
  const redactorOf = (known: ReadonlyMap<string, string>) => (text: string) =>
    [...known]
      .filter(([value]) => !isPublic(value))
      .sort(([a], [b]) => b.length - a.length)
      .reduce((rest, [value, name]) => withoutPieces(redactVariableValues(rest, { [name]: value }), value, name), text);
  return {
    conceal(values: EnvValues): void {
      for (const [name, value] of Object.entries(values))
        for (const line of [...value.split(/\r?\n/), ...passwordsIn(value)].map((text) => text.trim())) {
          if (isWord(line) || PUBLIC_VALUE.test(line) || name === 'COMPOSE_FILE') continue;
          names.set(line, name);
          if (isCredential(name, value)) credentials.set(line, name);
        }
    },
    /**
     * Adds names that the output shows anyway, such as those of services. Replacing a password that is such a name would
     * garble the commands in an error, and reveal the password.
     */
    exempt(shown: readonly string[]): void {
      for (const name of shown) publicNames.add(name);
    },
    redact: redactorOf(names),
    /** For the plan, whose ports, hosts and tags may also be values of an env file. */
    redactCredentials: redactorOf(credentials),
  };
}

/** The names of a stack's services, volumes, networks and images, which its status shows. */
export const publicNamesOf = (
  stack: string,
  { services, inactiveServices, volumes, networks }: Project,
): readonly string[] => [
  ...[...services.keys(), ...inactiveServices.keys(), ...volumes.keys(), ...networks.keys()].map(
    (key) => `${stack}_${key}`,
  ),
  ...[...services.values()].flatMap(({ value: { image } }) => (image ? splitImage(image).name : [])),
];

export type Redactor = ReturnType<typeof createRedactor>;

/** The variables of an env file, or else the whole text under the file's name. */
export function secretValuesOf(path: string, { role, bytes }: UsedFile): EnvValues {
  if (!bytes || !isText(bytes)) return {};
  const variables = role === 'env' || isEnvFileName(path) ? valuesIn(bytes) : null;
  return variables ?? { [basename(path)]: bytes.toString() };
}

/** For a file whose role is unknown, such as one that nothing reads. It is tried both as a whole and as an env file. */
export const possibleValuesOf = (path: string, bytes: Buffer): readonly EnvValues[] =>
  (['secret', 'env'] as const).map((role) => {
    const values = secretValuesOf(path, { role, bytes });
    // In any other file, what looks like a name may be half of the secret.
    return apparentValuesIn(path, bytes) ? values : { [basename(path)]: Object.values(values).join('\n') };
  });

/** The replaced secrets of a release, and these of its files. */
export const storedFilesOf = ({ files, replaced = [] }: StackSource, paths: readonly string[]) =>
  [...replaced, ...paths.map((path) => ({ path, content: files[path] ?? '' }))].map(({ path, content }) => ({
    path,
    bytes: Buffer.from(content, 'base64'),
  }));
