import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { outputOf, PluginError } from './command.js';

const MARKER = '.skep/initialised';
const IS_MODULE_FILE = /\.(tf|tofu)(\.json)?$/;

/** Works in the module's directory from now on: paths are short there, which sockets need. */
export function enterModule(directory) {
  if (!directory)
    throw new PluginError('refused', 'specify a module directory instead of tofu: see docs/guides/clouds.md');
  process.chdir(directory);
  try {
    mkdirSync('.skep', { recursive: true });
  } catch ({ message }) {
    throw new PluginError('refused', `skep must be able to write to the module directory: ${message}`);
  }
}

/** Whether `tofu init` ran since the module's files changed. */
export const isInitialised = () => existsSync(MARKER) && readFileSync(MARKER, 'utf8') === hashOfFiles();

export async function initialise(folder) {
  const hash = hashOfFiles();
  if (isInitialised()) return;
  await outputOf(folder, 'init', '-input=false', '-no-color');
  replaceFile(MARKER, hash);
}

function hashOfFiles() {
  const hash = createHash('sha256');
  for (const file of moduleFiles('.')) hash.update(`${file}\n`).update(readFileSync(file));
  return hash.digest('hex');
}

function moduleFiles(folder) {
  const entries = readdirSync(folder, { withFileTypes: true }).sort((a, b) => (a.name < b.name ? -1 : 1));
  return entries.flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return entry.name.startsWith('.') ? [] : moduleFiles(path);
    return IS_MODULE_FILE.test(entry.name) ? [path] : [];
  });
}

/** OpenTofu reads this file by itself, so whoever runs it by hand in the directory has the same machines as skep. */
const VALUES = 'machines.auto.tfvars.json';

/** What the machines were asked for with. Only a help: without the file, skep takes the machines for like the new ones. */
export const valuesOfMachines = () => (existsSync(VALUES) ? JSON.parse(readFileSync(VALUES, 'utf8')).machines : {});

export const keepValues = (machines) => replaceFile(VALUES, `${JSON.stringify({ machines }, null, 2)}\n`);

function replaceFile(path, text) {
  const next = `${path}.${process.pid}`;
  writeFileSync(next, text);
  renameSync(next, path);
}
