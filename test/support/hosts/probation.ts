import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';

/** Edits an unpacked release, so that an upgrade to it can be rolled back for one minute instead of ten. */
export function shortenProbation(directory: string): void {
  const bundle = join(directory, 'dist/bundle');
  // The bundler chooses the chunk, and may put the value where the constant is used.
  const use = /(now - oldest\.since >= )\w+/;
  const files = readdirSync(bundle)
    .map((name) => join(bundle, name))
    .filter((file) => use.test(readFileSync(file, 'utf8')));
  expect(files).toHaveLength(1);
  for (const file of files)
    writeFileSync(
      file,
      readFileSync(file, 'utf8').replace(use, (_, start) => `${start}60_000`),
    );
}
