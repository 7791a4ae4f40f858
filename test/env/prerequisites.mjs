// The images and emulators that take minutes to build, and the rows that use them. A test builds whatever is still missing, but that
// counts toward its time limit, so the runner builds these first.
import { spawn } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { commandOf } from './test-table.mjs';

const TESTS = fileURLToPath(new URL('..', import.meta.url));

/** Each script of this directory, with the text by which a test or its support code asks for the result. The slowest come last. */
const PREREQUISITES = {
  'node-image --tar bookworm': /\bstartEngine\(/,
  'node-image --tar forky': /\bstartEngine\(/,
  'stand-ins moto': /\bstartMoto/,
  'stand-ins dynamodb-local': /\bstartDynamoDbLocal\b/,
  'stand-ins ministack': /\bstartMiniStack\b/,
  'stand-ins microburst': /\bstartMicroburst\b/,
  'stand-ins schemathesis': /'schemathesis'/,
  'instance-image': /instance-image'/,
  'host-packages': /'host-packages'/,
  buildx: /buildOnce\('buildx'/,
  'manager-image': /\bstartManagersSite\(/,
  'debian-13-image': /'debian-13-image'/,
  'database-image postgres-17': /'postgres-17'/,
  'database-image mysql-8.4': /'mysql-8\.4'/,
  'https-tools.sh': /https-tools\.sh'/,
  'host-packages-29.sh': /\bstartNewcomerSite\(/,
};
/** These list every emulator and database server, whichever a test uses. */
const CATALOGS = ['support/aws/stand-ins.ts', 'support/databases/servers.ts'].map((path) => join(TESTS, path));

/** The prerequisites that a row's files, or the support code that they import, ask for. */
export function prerequisitesOf(row) {
  const { project, file } = commandOf(row);
  if (!['real', 'long', 'stores', 'browser'].includes(project)) return [];
  const names = file ? [`../../${file}`] : readdirSync(join(TESTS, project));
  const paths = new Set(names.filter((name) => name.endsWith('.ts')).map((name) => join(TESTS, project, name)));
  if (project === 'stores') paths.add(join(TESTS, 'stores/both-stores.ts'));
  let text = '';
  for (const path of paths) {
    if (!path.startsWith(TESTS) || CATALOGS.includes(path)) continue;
    const source = readFileSync(path, 'utf8');
    text += source;
    for (const [, name] of source.matchAll(/^import (?!type )[^;]*?'(\.[^']+)'/gm))
      paths.add(join(dirname(path), name));
  }
  return Object.keys(PREREQUISITES).filter((command) => PREREQUISITES[command].test(text));
}

/**
 * Builds the prerequisites of these rows at the lowest priority: the images one after another, and the emulators beside them.
 * Returns a promise for each row, which resolves when its own have ended. A test repeats a build that failed, and reports the error.
 */
export function prepareRows(rows) {
  const needs = rows.map(prerequisitesOf);
  const queues = { images: Promise.resolve(), emulators: Promise.resolve() };
  const builds = {};
  for (const command of Object.keys(PREREQUISITES).filter((each) => needs.flat().includes(each))) {
    const kind = command.startsWith('stand-ins') ? 'emulators' : 'images';
    queues[kind] = queues[kind].then(() => build(...command.split(' ')));
    builds[command] = queues[kind];
  }
  return needs.map((commands) => Promise.all(commands.map((command) => builds[command])));
}

function build(script, ...args) {
  const child = spawn('nice', ['-n', '19', join(TESTS, 'env', script), ...args], {
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  return new Promise((resolve) => child.on('error', resolve).on('exit', resolve));
}
