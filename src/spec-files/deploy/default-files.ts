import { join } from 'node:path';
import type { ReadEntry } from '../../compose/project/entries.ts';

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

/** The files that `docker compose` reads in a directory if none is named, and then skep's own override. */
export function defaultFilesIn(directory: string, read: ReadEntry): readonly string[] {
  const firstOf = (names: readonly string[]) =>
    names.map((name) => join(directory, name)).find((path) => read(path).kind !== 'missing') ?? [];
  const main = [firstOf(MAIN_FILES)].flat();
  return main.length === 0 ? [] : [...main, firstOf(OVERRIDE_FILES), firstOf([SWARM_OVERRIDE_FILE])].flat();
}
