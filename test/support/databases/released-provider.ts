import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Version } from './database-bench.ts';

const VERSION_0_6 = 'c8a07c68';
const root = fileURLToPath(new URL('../../..', import.meta.url));

/** Loads the provider of skep 0.6 from the git history. */
export async function releasedProvider(): Promise<Version & { remove(): void }> {
  const directory = mkdtempSync(join(tmpdir(), 'skep-0.6-'));
  const unpack = `git archive ${VERSION_0_6} src package.json | tar -x -C "$0"`;
  execFileSync('sh', ['-ec', unpack, directory], { cwd: root });
  symlinkSync(join(root, 'node_modules'), join(directory, 'node_modules'));
  return {
    ...(await import(join(directory, 'src/docker/engine.ts'))),
    ...(await import(join(directory, 'src/providers/swarm/data/service-data.ts'))),
    remove: () => rmSync(directory, { recursive: true, force: true }),
  };
}
