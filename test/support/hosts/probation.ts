import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';

/** Edits an unpacked release, so that an upgrade to it can be rolled back for one minute instead of ten. */
export function shortenProbation(directory: string): void {
  const file = join(directory, 'dist/bundle/writer-version.js');
  const text = readFileSync(file, 'utf8');
  expect(text).toContain('VERSION_PROBATION_MS = 6e5');
  // The bundler also puts the value where the constant is used.
  writeFileSync(file, text.replaceAll('6e5', '6e4'));
}
