import { basename, dirname, join } from 'node:path';
import { decodeText } from '../../base/text-file.ts';
import type { ReadEntry } from '../../compose/project/entries.ts';
import { loadProject, type Project } from '../../compose/project/load-project.ts';
import { createReader } from '../../compose/project/reader.ts';
import { isDatabase } from '../../model/data/plain-files.ts';
import { isScratchPath } from '../../model/data/storage.ts';
import { defaultFilesIn, type FileChoice } from '../../spec-files/default-files.ts';
import { valuesIn } from './release/env-edit.ts';

/** Finds the files that a project has for production, next to those that Compose reads by default. Pure. Paths are absolute. */

const COMPOSE_FILE = /^((docker-)?compose[._-])?prod(uction)?([._-](docker-)?compose)?\.ya?ml$/;
/** A project without a default file may share this one between its environments. */
const BASE_FILE = /^(docker-)?compose[._-](base|common)\.ya?ml$/;
/** Where a project documents or scripts its deployment. */
const INSTRUCTIONS_FILE = /\.(md|sh)$|^(makefile|justfile)$/i;
/** Frameworks keep secrets in the `.local` file, and commit the other one. */
const ENV_FILES = [
  '.env.production.local',
  '.env.prod.local',
  '.env.production',
  '.env.prod',
  'production.env',
  'prod.env',
  '.production.env',
  '.prod.env',
];
/** The keys by which a client or a proxy reaches a service. */
const ACCESS_KEYS = ['ports', 'expose', 'networks', 'labels', 'network_mode'];

interface ProjectDirectory {
  readonly source: string;
  readonly read: ReadEntry;
}

export const isProductionEnv = (path: string): boolean => ENV_FILES.includes(basename(path));

function namesIn({ source, read }: ProjectDirectory): readonly string[] {
  const listing = read(source);
  return listing.kind === 'directory' ? listing.names : [];
}

const declaresServices = (text: string): boolean => /^["']?(services|include)["']?\s*:/m.test(text);

/** The choices in the project's directory, and then those in `deploy/`. The likelier one comes first. */
export function productionComposeFiles(directory: ProjectDirectory): readonly (readonly string[])[] {
  const { source, read } = directory;
  const nested = { source: join(source, 'deploy'), read };
  const inDeploy =
    namesIn(nested).length === 0 ? [] : [...choicesIn(nested), defaultFilesIn(nested.source, read).slice(0, 1)];
  const [main] = defaultFilesIn(source, read);
  return [
    ...choicesIn(directory),
    ...inDeploy.flatMap((paths) => {
      const text = paths[0] ? textOf(paths[0], read) : '';
      if (!declaresServices(text) || (main !== undefined && paths.length === 1 && text === textOf(main, read)))
        return [];
      const isComplete = main === undefined || isSelfContained(load({ compose: paths, env: null }, directory).project);
      return [isComplete ? paths : [main, ...paths]];
    }),
  ];
}

/** The production files that are not offered, because they have only blank lines and comments. */
export function emptyProductionFiles(directory: ProjectDirectory) {
  const { source, read } = directory;
  const names = namesIn(directory).filter((name) => {
    if (!COMPOSE_FILE.test(name) && !ENV_FILES.includes(name)) return false;
    const path = join(source, name);
    return read(path).kind === 'file' && !/^\s*[^\s#]/m.test(textOf(path, read));
  });
  return { compose: names.filter((name) => COMPOSE_FILE.test(name)), env: names.filter(isProductionEnv) };
}

/** Each production file alone, and on top of the default file, as far as that is a whole project. */
function choicesIn(directory: ProjectDirectory): readonly (readonly string[])[] {
  const { source, read } = directory;
  const names = namesIn(directory);
  const base = names.find((name) => BASE_FILE.test(name));
  const [main = base && join(source, base)] = defaultFilesIn(source, read);
  return names
    .filter((name) => COMPOSE_FILE.test(name))
    .flatMap((name) => {
      const path = join(source, name);
      const text = textOf(path, read);
      if (!declaresServices(text)) return [];
      if (main === undefined) return [[path]];
      // One of the two is a link to the other, or a copy of it.
      if (text === textOf(main, read)) return [];
      const { project } = load({ compose: [path], env: null }, directory);
      if (!isSelfContained(project)) return [[main, path]];
      const instructions = names.filter((one) => one === name || INSTRUCTIONS_FILE.test(one));
      const isOnTop =
        isOverride(project, text) ||
        instructions.some((one) => combines(textOf(join(source, one), read), basename(main), name));
      return isOnTop ? [[main, path], [path]] : [[path], [main, path]];
    });
}

/** Whether every service has an image, and the file declares everything that its services refer to. */
function isSelfContained({ services, inactiveServices, volumes, networks }: Project): boolean {
  const all = new Map([...services, ...inactiveServices]);
  return [...all.values()].every(
    ({ value }) =>
      (value.image !== undefined || value.build !== undefined) &&
      Object.keys(value.depends_on ?? {}).every((name) => all.has(name)) &&
      Object.keys(value.networks ?? {}).every((name) => name === 'default' || networks.has(name)) &&
      (value.volumes ?? []).every(({ type, source }) => type !== 'volume' || !source || volumes.has(source)),
  );
}

/** A file that loads alone is still an override if its merge tags say so, or if no client could reach its services. */
function isOverride({ services }: Project, text: string): boolean {
  if (/:\s+!(reset|override)\b/.test(text)) return true;
  // The variables file is not chosen yet, and the loader drops a port that is invalid without its variable.
  return [...services.values()].every(({ origins }) =>
    origins.every(({ node }) => ACCESS_KEYS.every((key) => !node.entries?.has(key))),
  );
}

/** Whether the text has a command that passes both files to Compose, in this order. */
function combines(text: string, main: string, override: string): boolean {
  const commands = text.replace(/\\\r?\n/g, ' ').split(/[\n;&|`]/);
  return commands.some((command) => {
    const files = [...command.matchAll(/\s(?:-f|--file)[\s=]+["']?(?:\.\/)?([\w.-]+)/g)].map(([, file]) => file);
    return files[0] === main && files.includes(override);
  });
}

export interface ProductionEnv {
  readonly path: string;
  /** The variables that the Compose files use, and that only the default file sets. */
  readonly lacking: readonly string[];
  /** False if it lacks more of these variables than it sets, as the file of a frontend's build does. */
  readonly isLikely: boolean;
}

/** The production file that could replace `files.env`. One that has nothing for the Compose files belongs to the application. */
export function productionEnvOf(files: FileChoice, directory: ProjectDirectory): ProductionEnv | undefined {
  const { source, read } = directory;
  const [first = ''] = files.compose;
  const places = dirname(first) === join(source, 'deploy') ? [dirname(first), source] : [source];
  const paths = places
    .flatMap((place) => ENV_FILES.map((name) => join(place, name)))
    .filter((path) => read(path).kind === 'file');
  const defaults = (files.env !== null && variablesIn(files.env, read)) || [];
  const candidates = paths.flatMap((path) => {
    const names = variablesIn(path, read);
    // The run then reports the syntax error, instead of deploying the development values.
    if (names === null) return { path, lacking: [], isLikely: true };
    const { variables } = load({ ...files, env: path }, directory).project;
    const envFiles = envFilesOf(files.compose, directory);
    const isUsed = (name: string): boolean =>
      variables.has(name) || (envFiles.includes(files.env ?? '') && defaults.includes(name));
    const set = names.filter(isUsed);
    const lacking = defaults.filter((name) => variables.has(name) && !set.includes(name));
    return set.length > 0 || envFiles.includes(path) ? { path, lacking, isLikely: lacking.length <= set.length } : [];
  });
  return candidates.find(({ isLikely }) => isLikely) ?? candidates[0];
}

/** The other files that loading these Compose files reads or misses, which are mostly those of `env_file`. */
export const envFilesOf = (compose: readonly string[], directory: ProjectDirectory): readonly string[] =>
  load({ compose, env: null }, directory).paths.filter((path) => !compose.includes(path));

/**
 * The services whose data stays behind if a stack changes from one choice of files to the other, and the new files add
 * a volume. The controller holds such a deployment.
 */
export function servicesLeavingData(from: FileChoice, to: FileChoice, directory: ProjectDirectory): readonly string[] {
  const [before = [], after = []] = [from, to].map((files) => dataMountsOf(load(files, directory).project));
  const isIn = (mounts: typeof before, { source }: { readonly source: string }) =>
    mounts.some((one) => one.source === source);
  const added = after.filter((mount) => !isIn(before, mount));
  const left = before.filter(
    (mount) => !isIn(after, mount) && added.some(({ key, target }) => key === mount.key || target === mount.target),
  );
  return [...new Set(left.map(({ key }) => key))];
}

/** The writable volumes, and the directories of databases. Any other bind of a development file is usually source code. */
function dataMountsOf({ services, volumes }: Project) {
  return [...services].flatMap(([key, { value }]) => {
    const isStore = isDatabase({ image: value.image, labels: {} });
    const mounts = (value.volumes ?? []).flatMap(({ type, source, target, read_only: isReadOnly }) => {
      const isData = isStore ? !target.startsWith('/docker-entrypoint') : type === 'volume' && !isScratchPath(target);
      return source && isData && !isReadOnly ? { key, target, source: volumes.get(source)?.value.name ?? source } : [];
    });
    // A database without a mount gets a volume for its image's VOLUME.
    return isStore && mounts.length === 0 ? { key, target: key, source: `${key} (image)` } : mounts;
  });
}

function load({ compose, env }: FileChoice, { source, read }: ProjectDirectory) {
  const paths: string[] = [];
  const record: ReadEntry = (path) => {
    paths.push(path);
    return read(path);
  };
  const reader = createReader({ directory: source, read: record });
  return { project: loadProject({ name: 'project', compose: [...compose], env }, source, reader), paths };
}

function textOf(path: string, read: ReadEntry): string {
  const entry = read(path);
  return entry.kind === 'file' ? decodeText(entry.bytes) : '';
}

/** Null if the file cannot be parsed. */
function variablesIn(path: string, read: ReadEntry): readonly string[] | null {
  const entry = read(path);
  const values = entry.kind === 'file' && valuesIn(entry.bytes);
  return values ? Object.keys(values) : null;
}
