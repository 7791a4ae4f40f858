import { readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { describeError } from '../../base/events.ts';
import { decodeText } from '../../base/text-file.ts';
import { MAX_STORED_BYTES } from '../../model/cloudformation/template.ts';
import { type ParameterGroup, parameterGroupsIn, unresolvedIn } from '../template/summary.ts';
import { spellingHintFor } from '../template/types.ts';
import { needsOtherImage, unsupportedTypesIn } from './launch-rules.ts';
import { locateRefusal } from './nested-template-errors.ts';
import type { RegionClient, TemplateParameter } from './region.ts';
import { locateMention } from './template-errors.ts';

export interface ListedTemplate {
  /** The file's name, without its directory. */
  readonly file: string;
  /** Absolute path. */
  readonly path: string;
  readonly description: string;
  /** Null if the file cannot be parsed. */
  readonly parameters: readonly TemplateParameter[] | null;
  readonly groups: readonly ParameterGroup[];
  /** With their positions. A template that has parameters may still work, if a condition excludes the faulty resources. */
  readonly errors: readonly string[];
  /** Whether its user data does not work on the default instance image. */
  readonly needsImage: boolean;
}

export interface TemplateListing {
  readonly templates: readonly ListedTemplate[];
  /** Why the list is incomplete. */
  readonly warnings: readonly string[];
}

/** For each directory. */
const MAX_TEMPLATES = 200;
const TEMPLATE_FILE = /^[^.].*\.(ya?ml|json|template|tmpl)$/i;

/**
 * Lists the templates in directories, but not in their subdirectories. A file is parsed once per modification.
 *
 * @param directories absolute paths. A file hides those of the same name in later directories
 */
export function createTemplateCatalog(
  directories: readonly string[],
  region: RegionClient,
): () => Promise<TemplateListing> {
  const cache = new Map<string, { readonly version: string; readonly template: ListedTemplate }>();

  async function load(file: string, path: string): Promise<ListedTemplate | null> {
    try {
      const stats = await stat(path);
      if (!stats.isFile()) return null;
      if (stats.size > MAX_STORED_BYTES) return invalid(file, path, [`${file}: a template may have at most 1 MB`]);
      const version = `${path} ${stats.ino} ${stats.size} ${stats.ctimeMs}`;
      const cached = cache.get(file);
      const template = cached?.version === version ? cached.template : await inspect(file, path, region);
      cache.set(file, { version, template });
      return template;
    } catch (error) {
      return invalid(file, path, [`${file}: ${describeError(error)}`]);
    }
  }

  return async () => {
    const paths = new Map<string, string>();
    const warnings: string[] = [];
    for (const directory of directories) {
      const names = await readdir(directory).catch((error: unknown) => {
        warnings.push(`The templates cannot be listed: ${describeError(error)}`);
        return [];
      });
      const files = names.filter((name) => TEMPLATE_FILE.test(name) && !paths.has(name)).sort();
      if (files.length > MAX_TEMPLATES)
        warnings.push(`${directory} has ${files.length} templates, and only the first ${MAX_TEMPLATES} are listed.`);
      for (const file of files.slice(0, MAX_TEMPLATES)) paths.set(file, join(directory, file));
    }
    for (const file of cache.keys()) if (!paths.has(file)) cache.delete(file);
    const templates: (ListedTemplate | null)[] = [];
    // One at a time, so that the parser's small cache serves all steps of an inspection.
    for (const [file, path] of paths) templates.push(await load(file, path));
    return { templates: templates.filter((template) => template !== null), warnings };
  };
}

const invalid = (file: string, path: string, errors: readonly string[]): ListedTemplate => ({
  file,
  path,
  errors,
  description: '',
  parameters: null,
  groups: [],
  needsImage: false,
});

async function inspect(file: string, path: string, { call }: RegionClient): Promise<ListedTemplate> {
  const text = decodeText(await readFile(path));
  try {
    const summary = await call('GetTemplateSummary', { TemplateURL: pathToFileURL(path).href });
    const { Description: description = '', Parameters: parameters, ResourceTypes } = summary;
    const errors = [
      ...unsupportedTypesIn(ResourceTypes).map((type) =>
        locateMention(type, `${type} is not supported here${spellingHintFor(type)}`, file, text),
      ),
      ...unresolvedIn(text).map((name) =>
        locateMention(name, `parameter or resource ${name} is not defined`, file, text),
      ),
    ];
    return {
      file,
      path,
      description,
      parameters,
      groups: parameterGroupsIn(text),
      errors,
      needsImage: needsOtherImage(text, []),
    };
  } catch (error) {
    return invalid(file, path, await locateRefusal(error, { path, shown: file, text }));
  }
}
