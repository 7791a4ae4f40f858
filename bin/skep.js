#!/usr/bin/env node
// The launcher: says clearly what is missing, then hands over to the built program.
import { existsSync, statSync } from 'node:fs';
import module from 'node:module';
import { homedir } from 'node:os';
import { isAbsolute, join } from 'node:path';

const NEEDED = [20, 19];
const [major = 0, minor = 0] = process.versions.node.split('.').map(Number);
const main = new URL('../dist/bundle/main.js', import.meta.url);

if (major < NEEDED[0] || (major === NEEDED[0] && minor < NEEDED[1])) {
  console.error(`skep needs Node ${NEEDED.join('.')} or later; this is ${process.versions.node}.`);
  process.exitCode = 1;
} else if (!existsSync(main)) {
  console.error('skep is not built yet: run npm run build');
  process.exitCode = 1;
} else {
  enableCompileCache();
  const program = await import(main.href);
  process.exitCode = await program.main(process.argv.slice(2));
}

/**
 * Node 22 and later can keep compiled code. Its default place is the shared temporary directory, where another user could plant code,
 * so skep uses only a cache directory that belongs to this user. NODE_COMPILE_CACHE and NODE_DISABLE_COMPILE_CACHE take precedence.
 */
function enableCompileCache() {
  try {
    const caches =
      process.env.XDG_CACHE_HOME || join(homedir(), process.platform === 'darwin' ? 'Library/Caches' : '.cache');
    const { uid, mode } = statSync(caches);
    const isPrivate = isAbsolute(caches) && uid === process.getuid?.() && (mode & 0o002) === 0;
    if (isPrivate) module.enableCompileCache?.(join(caches, 'skep', 'compiled'));
  } catch {} // without a cache directory, skep only starts more slowly
}
