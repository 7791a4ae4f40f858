import { dirname, join, relative, sep } from 'node:path';
import { replaceFile } from '../base/replace-file.ts';
import { EDITOR_SCHEMA_FILE, ignoreState } from '../controller/store/ignore-in-git.ts';
import { clusterSpecJsonSchema } from '../model/cluster-spec/json-schema.ts';
import type { Paths } from '../model/paths.ts';

/**
 * Editors that use yaml-language-server complete and check a spec with the schema that its first comment names. The
 * schema is in the state directory, so it is neither committed nor sent to a controller.
 */

const DIRECTIVE = '# yaml-language-server:';

/** Null unless the state directory belongs to the same project, as `.skep` does: the path must hold in every clone. */
function schemaPathOf({ specs, state }: Paths): string | null {
  const isWithin = (path: string, directory: string): boolean => relative(directory, path).split(sep)[0] !== '..';
  return isWithin(specs, dirname(state)) && !isWithin(state, specs) ? join(state, EDITOR_SCHEMA_FILE) : null;
}

/** The text of a new file in the specs directory, with the editor's comment. That replaces the one of a copied file. */
export function withEditorComment(text: string, paths: Paths): string {
  const schema = schemaPathOf(paths);
  if (schema === null) return text;
  const lines = text.split('\n').filter((line) => !line.startsWith(DIRECTIVE));
  return [`${DIRECTIVE} $schema=${relative(paths.specs, schema).replaceAll(sep, '/')}`, ...lines].join('\n');
}

/** Never fails, because the spec works without its schema. */
export async function writeEditorSchema(paths: Paths): Promise<void> {
  const schema = schemaPathOf(paths);
  if (schema === null) return;
  await replaceFile(schema, `${JSON.stringify(clusterSpecJsonSchema(), null, 2)}\n`).catch(() => {});
  ignoreState(paths);
}
