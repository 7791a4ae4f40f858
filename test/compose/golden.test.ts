import { readFileSync } from 'node:fs';
import { chmod, cp, mkdtemp, readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { runProgram } from '../../src/base/run-program.ts';
import { createRenderer } from '../../src/compose/render.ts';
import { serializeStackFile } from '../../src/compose/stack-file.ts';
import { stacksSchema } from '../../src/model/cluster-spec/stacks-schema.ts';
import { removeFolder } from '../support/remove-folder.ts';

/**
 * Projects, their entries, and what each version translated them to. Any difference restarts users' services at an
 * upgrade. The entries of 0.8 have no edition. Those of 0.9 have edition 2, and use the projects of 0.8 too.
 */
const VERSIONS = ['0.8', '0.9'];
const fixtureOf = (version: string): string => new URL(`../fixtures/v${version}/projects`, import.meta.url).pathname;
const CASES = VERSIONS.flatMap((version) =>
  stacksSchema
    .parse(parse(readFileSync(join(fixtureOf(version), 'entries.yaml'), 'utf8')))
    .map((entry) => ({ version, entry })),
);

describe.each(CASES)('the project $entry.name, with an entry of skep $version', ({ version, entry }) => {
  it('is translated as by that version, byte for byte', async () => {
    const specs = await mkdtemp(join(tmpdir(), 'skep-'));
    onTestFinished(() => removeFolder(specs));
    for (const each of VERSIONS) await cp(fixtureOf(each), specs, { recursive: true });
    await chmod(join(specs, 'odd/server.key'), 0o600); // git does not store this mode
    const renderer = createRenderer(specs, runProgram, () => Promise.reject(new Error('no file is encrypted')));

    const result = await renderer.render(entry.name, entry, join(specs, 'demo.yaml'), new AbortController().signal);

    if (!result.ok) throw new Error(result.problem);
    const { file, desired } = result.value;
    const hashes = desired.services.map(({ name, hash }) => `${name} ${hash}\n`).join('');
    const text = `${serializeStackFile(file).replaceAll(specs, '')}\n${hashes}`;
    expect(text).toBe(await readFile(join(fixtureOf(version), `${entry.name}.txt`), 'utf8'));
  });
});
