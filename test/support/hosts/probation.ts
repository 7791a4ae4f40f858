import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';

/** Edits an unpacked release, so that an upgrade to it can be rolled back for one minute instead of ten. */
export function shortenProbation(directory: string): void {
  const chunks = readdirSync(join(directory, 'dist/bundle')).map((name) => join(directory, 'dist/bundle', name));
  const file = chunks.find((chunk) => readFileSync(chunk, 'utf8').includes('VERSION_PROBATION_MS = ')) ?? '';
  const text = readFileSync(file, 'utf8');
  expect(text).toContain('VERSION_PROBATION_MS = 6e5');
  writeFileSync(file, text.replace('VERSION_PROBATION_MS = 6e5', 'VERSION_PROBATION_MS = 6e4'));
}
