import { readdirSync, statSync, writeFileSync } from 'node:fs';
import { basename, join, sep } from 'node:path';
import type { Paths } from '../../model/paths.ts';

/** The JSON Schema that a new spec names for editors. */
export const EDITOR_SCHEMA_FILE = 'clusterspec.json';

/** What skep writes at the top of the state directory. A trailing `*` covers SQLite's journal files. */
const STATE_ENTRIES = [
  'cloud',
  EDITOR_SCHEMA_FILE,
  'docker-engine',
  'git',
  'history.sqlite*',
  'hosts',
  'intents',
  'lost',
  'orders',
  'owner',
  'region',
  'releases',
  'skep.log',
  'web-token',
  'worlds',
];
/** Status files may be committed. The lease is a live database. */
const LEASE = '_lease.sqlite*';

const matches = (pattern: string, name: string): boolean =>
  pattern.endsWith('*') ? name.startsWith(pattern.slice(0, -1)) : name === pattern;

/** For the controller: keeps `git add -A` from committing the web token, the history and the lease. */
export function ignoreInGit(paths: Paths): void {
  ignoreState(paths);
  writeIgnoreFile(paths.status, () => ['/.gitignore', `/${LEASE}`]);
}

/** For commands that may have created the state directory. Does nothing if it does not exist. */
export function ignoreState({ specs, status, state }: Paths): void {
  writeIgnoreFile(state, () => {
    const containsOthers = [specs, status].some((path) => `${path}${sep}`.startsWith(`${state}${sep}`));
    const isStateEntry = (name: string): boolean =>
      ['.gitignore', ...STATE_ENTRIES].some((pattern) => matches(pattern, name));
    if (!containsOthers && (basename(state) === '.skep' || readdirSync(state).every(isStateEntry))) return ['*'];
    // With `--state .`, ignoring everything would hide the operator's own files from git.
    return [...STATE_ENTRIES, ...(status === state ? [LEASE] : [])].map((name) => `/${name}`);
  });
}

/** Leaves an existing .gitignore alone, unless a crash or a full disk left it empty. */
function writeIgnoreFile(directory: string, patterns: () => readonly string[]): void {
  const path = join(directory, '.gitignore');
  try {
    if (statSync(path, { throwIfNoEntry: false })?.size) return;
    writeFileSync(path, ['# Created by skep: local state that must not be committed.', ...patterns(), ''].join('\n'));
  } catch {} // the directory is missing or not writable, so skep cannot store anything there either
}
