import { dirname, join, resolve } from 'node:path';
import {
  type ComposeDocument,
  type ComposeItem,
  emptyModel,
  type FileScope,
  isRemote,
  type Model,
  readDocument,
  type VariableUse,
} from './document.ts';
import type { Fields } from './field-types.ts';
import { merge, without } from './merge.ts';
import type { Reader, Values } from './reader.ts';
import { type ProjectService, SECTIONS } from './schema.ts';
import { locateIn, parseSource } from './source.ts';

/** Merges Compose files with those that they include and extend. Pure. */

/** Bounds the work for a project, also if its files include each other many times. */
const MAX_FILE_LOADS = 100;
const MAX_EXTENDS_DEPTH = 50;
const REMOTE = 'skep reads no file from the network: copy it into the project';

export function mergeFiles(
  paths: readonly string[],
  scope: FileScope,
  reader: Reader,
  variables: VariableUse,
): { readonly model: Model; readonly name: string | null } {
  const { errors } = reader;
  let loads = 0;
  let projectName: string | null = null;
  /** The files that services extend. */
  const baseFiles = new Map<Values, Map<string, ComposeDocument | undefined>>();

  function documentsOf(path: string, fileScope: FileScope, location: string): readonly ComposeDocument[] {
    loads += 1;
    if (loads === MAX_FILE_LOADS + 1)
      errors.add(
        `${location || reader.show(path)}: the project loads more than ${MAX_FILE_LOADS} Compose files: merge some of them`,
      );
    const text = loads > MAX_FILE_LOADS ? null : reader.text(path, location);
    const source = parseSource(text ?? '', reader.show(path));
    for (const error of source.errors) errors.add(error);
    return source.documents.map((root) => readDocument(root, path, fileScope, reader, variables));
  }

  /** @param trail the files that include these */
  function load(files: readonly string[], fileScope: FileScope, location: string, trail: readonly string[]): Model {
    let model = emptyModel();
    for (const path of files)
      for (const document of documentsOf(path, fileScope, location)) {
        if (trail.length === 0) projectName = document.name ?? projectName;
        const included = document.includes.map((include) => loadInclude(include, fileScope, [...trail, path]));
        const own = included.reduce((result, base) => mergeModels(base, result, document.discarded), document.model);
        model = mergeModels(model, withExtends({ ...document, model: own }, fileScope), document.discarded);
      }
    return model;
  }

  function loadInclude(
    include: ComposeDocument['includes'][number],
    outer: FileScope,
    trail: readonly string[],
  ): Model {
    const { path: written = [], env_file: envFiles, project_directory: projectDirectory, location } = include;
    const files = written.map((path) => resolve(outer.directory, path));
    const cycle = files.find((path) => trail.includes(path));
    const problem = written.some(isRemote)
      ? REMOTE
      : cycle && `${reader.show(cycle)} includes itself: remove this include`;
    if (problem) errors.add(`${location}: ${problem}`);
    if (problem || files[0] === undefined) return emptyModel();
    const directory = projectDirectory ? resolve(outer.directory, projectDirectory) : dirname(files[0]);
    const defaults = [join(directory, '.env')].filter((path) => reader.entry(path).kind === 'file');
    const inherited = (name: string) => (Object.hasOwn(outer.values, name) ? outer.values[name] : undefined);
    const own = (envFiles?.map((path) => resolve(outer.directory, path)) ?? defaults)
      .filter((path) => path !== '/dev/null')
      .reduce<Values>((earlier, path) => reader.env(path, location, { inherited, earlier }), {});
    return load(files, { directory, values: { ...own, ...outer.values } }, location, trail);
  }

  function withExtends(document: ComposeDocument, { values }: FileScope): Model {
    const services = [...document.model.services].map(
      ([key, item]) => [key, extend(key, item, document, values, [])] as const,
    );
    return { ...document.model, services: new Map(services) };
  }

  function extend(
    key: string,
    item: ComposeItem,
    document: ComposeDocument,
    values: Values,
    trail: readonly ComposeItem[],
  ): ComposeItem {
    const { extends: reference, ...own } = item.value as ProjectService;
    if (!reference) return item;
    const { service = '', file } = reference;
    const location =
      locateIn(
        item.origins.map(({ node }) => node),
        ['extends'],
      ) ?? '';
    const refuse = (problem: string): ComposeItem => {
      errors.add(`${location}: service ${key}: ${problem}`);
      return { ...item, value: own };
    };
    if (file && isRemote(file)) return refuse(REMOTE);
    if (trail.includes(item)) return refuse('extends has a cycle: remove this extends');
    if (trail.length >= MAX_EXTENDS_DEPTH)
      return refuse(`extends is more than ${MAX_EXTENDS_DEPTH} levels deep: extend a service nearer to the base`);
    const source = file ? baseFile(file, values, location) : document;
    if (!source) return { ...item, value: own };
    const found = source.model.services.get(service);
    if (!found)
      return refuse(
        `extends names ${service}, which is not a service of ${file ? reader.show(file) : 'this file'}: correct the name, or name its file`,
      );
    const base = extend(service, found, source, values, [...trail, item]);
    const origins = base.origins.map((origin) => ({ ...origin, isBase: true as const }));
    return mergeItems({ ...base, origins }, { ...item, value: own }, pathsUnder(document.discarded, ['services', key]));
  }

  function baseFile(path: string, values: Values, location: string): ComposeDocument | undefined {
    const cache = baseFiles.get(values) ?? new Map<string, ComposeDocument | undefined>();
    baseFiles.set(values, cache);
    if (!cache.has(path)) {
      const documents = documentsOf(path, { directory: dirname(path), values }, location);
      const model = documents.reduce((base, next) => mergeModels(base, next.model, next.discarded), emptyModel());
      const last = documents.at(-1);
      cache.set(path, last && { ...last, model });
    }
    return cache.get(path);
  }

  return { model: load(paths, scope, '', []), name: projectName };
}

type Paths = ComposeDocument['discarded'];

/** The rest of each path that starts with `prefix`. A path that discards an ancestor becomes empty. */
const pathsUnder = (paths: Paths, prefix: readonly string[]): Paths =>
  paths.flatMap((path) => (prefix.every((key, i) => (path[i] ?? key) === key) ? [path.slice(prefix.length)] : []));

function mergeItems(base: ComposeItem, override: ComposeItem, discarded: Paths): ComposeItem {
  const kept = discarded.reduce<unknown>(without, base.value);
  const origins = [...base.origins, ...override.origins];
  return { value: merge(kept, override.value) as Fields, origins, values: valuesOf(base, override) };
}

/** A variable that the override lists without a value does not come from the env file of an included project. */
function valuesOf(base: ComposeItem, override: ComposeItem): Values {
  const { environment } = override.value as ProjectService;
  const isHidden = (name: string) => environment?.[name] === null && !Object.hasOwn(override.values, name);
  return Object.fromEntries(Object.entries(base.values).filter(([name]) => !isHidden(name)));
}

function mergeModels(base: Model, override: Model, discarded: Paths): Model {
  const merged = emptyModel();
  for (const section of SECTIONS) {
    for (const [key, item] of base[section]) {
      const paths = pathsUnder(discarded, [section, key]);
      const other = override[section].get(key) ?? { ...item, value: {}, origins: [] };
      if (paths.every((path) => path.length > 0)) merged[section].set(key, mergeItems(item, other, paths));
    }
    for (const [key, item] of override[section]) if (!merged[section].has(key)) merged[section].set(key, item);
  }
  return merged;
}
