import { readFile } from 'node:fs/promises';
import { badInput, CliError } from '../base/exit.ts';
import { replaceFile } from '../base/replace-file.ts';
import type { ClusterSpec } from '../model/cluster-spec/schema.ts';
import { specText } from '../model/cluster-spec/text.ts';
import { parseSpecText } from './parse-spec-text.ts';
import { formatValidationErrors } from './spec-files.ts';

export interface SaveSpecOptions {
  readonly path: string;
  readonly shown: string;
  /** The content before the edit. Null if the file must not exist yet. */
  readonly before: string | null;
  readonly after: string;
  /** The cluster whose spec was edited. That spec must be valid afterwards. */
  readonly name: string;
}

/** Writes an edited spec file, unless it has validation errors. */
export async function saveSpec({ path, shown, before, after, name }: SaveSpecOptions): Promise<ClusterSpec> {
  const spec = checkSpec(shown, after, name);
  if (after === before) return spec;
  await assertSpecUnchanged(path, shown, before);
  await replaceFile(path, after);
  return spec;
}

/** @param before the content when the command read it. Null if the file must not exist. */
export async function assertSpecUnchanged(path: string, shown: string, before: string | null): Promise<void> {
  const currentText = await readText(path);
  if (currentText !== null && before === null) throw badInput(`${shown} already exists. Nothing was written.`);
  if (currentText !== before)
    throw new CliError(`${shown} changed while this command ran. Nothing was written: try again.`);
}

/** Parses the text of a file and returns the spec of cluster `name`. Throws if it is invalid. */
export function checkSpec(shown: string, text: string, name: string): ClusterSpec {
  const { documents, errors: fileErrors } = parseSpecText(shown, text);
  const matching = documents.filter((document) => document.name === name);
  // The parser reports an invalid name as null, so consider unnamed documents too.
  const relevant = matching.length > 0 ? matching : documents.filter((document) => document.name === null);
  const errors = [...fileErrors, ...relevant.flatMap((document) => document.errors)];
  if (errors.length > 0) throw badInput([...formatValidationErrors(errors), 'Nothing was written.'].join('\n'));
  const spec = matching[0]?.spec;
  if (!spec || matching.length > 1)
    throw badInput(
      `${shown}: after this change, ${matching.length} cluster specs would be named ${name}. Nothing was written.`,
    );
  return spec;
}

/** Null if the file does not exist. */
async function readText(path: string): Promise<string | null> {
  try {
    return specText(await readFile(path));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    throw error;
  }
}
