import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { unpackRelease } from '../released-source.ts';
import type { Version } from './database-harness.ts';

const VERSION_0_6 = 'c8a07c68';

/** Loads the provider of skep 0.6 from the git history. */
export async function releasedProvider(): Promise<Version & { remove(): void }> {
  const directory = unpackRelease(VERSION_0_6, 'src', 'package.json');
  const { createEngine } = await import(join(directory, 'src/docker/engine.ts'));
  const { createServiceData } = await import(join(directory, 'src/providers/swarm/data/service-data.ts'));
  return {
    createEngine,
    createServiceData(options) {
      const { begin, look, end } = createServiceData(options);
      return { start: begin, observe: look, stop: end };
    },
    remove: () => rmSync(directory, { recursive: true, force: true }),
  };
}
