// stage-release: assembles a release for one system in DIR/skep, from this clone or npm package as it is built now. `skep install` runs it.
//
// Usage: node build/stage-release.mjs TARGET DIR      TARGET: linux-x64 or linux-arm64
// Node and SQLite come from npm's registry, as build/release/package-lock.json names them. Unlike `npm run release`, it also runs on macOS.
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { sourcesOf, stageArchive } from './pack-archive.mjs';
import { installParts } from './release-parts.mjs';

const root = fileURLToPath(new URL('..', import.meta.url));
const [target, into] = process.argv.slice(2);
const parts = join(into, 'parts');
try {
  // The download takes a minute, so this check comes first.
  const missing = sourcesOf('controller').filter((name) => !existsSync(join(root, name)));
  if (missing.length > 0) throw new Error(`${root} lacks ${missing.join(', ')}`);
  stageArchive({ tree: root, modules: root, kind: 'controller', target, into, ...installParts(target, root, parts) });
} catch (error) {
  console.error(error.message.split('\n')[0]);
  process.exitCode = 1;
} finally {
  rmSync(parts, { recursive: true, force: true });
}
