import { readFile, rm } from 'node:fs/promises';
import { badInput, CliError } from '../base/exit.ts';
import { replaceFile } from '../base/replace-file.ts';
import { specText } from '../model/cluster-spec/text.ts';
import type { LocatedSpec } from './spec-files.ts';
import { removeDocument } from './yaml-edit/remove-document.ts';
import { documentSpans } from './yaml-edit/yaml-text.ts';

/** Removes one YAML document from its file, and deletes the file if no document is left. */
export async function dropDocument({ file, document }: LocatedSpec): Promise<'file' | 'document'> {
  const spans = documentSpans(file.text);
  const span = spans.find(({ name }) => name === document.name);
  if (span === undefined)
    throw badInput(`${file.shown}: metadata.name is not plain text; remove the cluster spec manually`);
  const currentText = specText(await readFile(file.path));
  if (currentText !== file.text)
    throw new CliError(`${file.shown} changed while this command ran. Nothing was done: try again.`);
  const text = removeDocument(file.text, spans, span);
  if (text === null) {
    await rm(file.path);
    return 'file';
  }
  await replaceFile(file.path, text);
  return 'document';
}
