import { basename, delimiter, dirname, join, resolve } from 'node:path';
import type { ReadEntry } from '../compose/project/entries.ts';
import { createReader } from '../compose/project/reader.ts';

/** In the order in which Compose prefers them. */
export const MAIN_FILES = ['compose.yaml', 'compose.yml', 'docker-compose.yml', 'docker-compose.yaml'];
const OVERRIDE_FILES = [
  'compose.override.yml',
  'compose.override.yaml',
  'docker-compose.override.yml',
  'docker-compose.override.yaml',
];
/** For changes that apply only to the swarm. Compose does not read it. */
export const SWARM_OVERRIDE_FILE = 'compose.skep.yaml';
/** Names the directories and volumes of one server, which no other stack of the project may get. */
export const takeoverFileOf = (cluster: string, stack: string): string => `compose.skep.${cluster}.${stack}.yaml`;

/** The files that `docker compose` reads in a directory if none is named, and then skep's own override. */
export function defaultFilesIn(directory: string, read: ReadEntry): readonly string[] {
  const firstOf = (names: readonly string[]) =>
    names.map((name) => join(directory, name)).find((path) => read(path).kind !== 'missing') ?? [];
  const main = [firstOf(MAIN_FILES)].flat();
  return main.length === 0 ? [] : [...main, firstOf(OVERRIDE_FILES), firstOf([SWARM_OVERRIDE_FILE])].flat();
}

/** Absolute paths. */
export interface FileChoice {
  readonly compose: readonly string[];
  readonly env: string | null;
}

/** The Compose files and the variables file that `docker compose` would read in a directory, with these flags. */
export function findFiles(directory: string, named: Partial<FileChoice>, read: ReadEntry): FileChoice {
  const listed = named.compose ? null : listedComposeFiles(directory, named.env, read);
  if (listed) return { compose: listed, env: named.env ?? join(directory, '.env') };
  const compose = named.compose ?? defaultFilesIn(directory, read);
  return { compose, env: named.env ?? defaultEnvOf(compose, read) };
}

/** The files in `COMPOSE_FILE` of the variables file, which defaults to `.env`. Null if it is not set. */
export function listedComposeFiles(
  directory: string,
  env: string | null | undefined,
  read: ReadEntry,
): readonly string[] | null {
  const dialect = { inherited: () => undefined, earlier: {} };
  const values = createReader({ directory, read }).env(env ?? join(directory, '.env'), '', dialect);
  if (!values.COMPOSE_FILE) return null;
  return values.COMPOSE_FILE.split(values.COMPOSE_PATH_SEPARATOR || delimiter).map((file) => resolve(directory, file));
}

/** The `.env` next to the first Compose file. A directory of that name is a Python environment. */
export function defaultEnvOf([first]: readonly string[], read: ReadEntry): string | null {
  const path = first && join(dirname(first), '.env');
  return path && ['file', 'refused'].includes(read(path).kind) ? path : null;
}

export const isDefaultOverride = (path: string): boolean => OVERRIDE_FILES.includes(basename(path));

/** The file next to `path` that has its role under another default name, as after a rename to compose.yaml. */
export function renamedFileOf(path: string, read: ReadEntry): string | undefined {
  const names = [MAIN_FILES, OVERRIDE_FILES].find((group) => group.includes(basename(path))) ?? [];
  return names.map((name) => join(dirname(path), name)).find((other) => read(other).kind !== 'missing');
}
