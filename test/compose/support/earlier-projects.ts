import { readFileSync } from 'node:fs';
import { chmod, cp, mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parse } from 'yaml';
import { runProgram } from '../../../src/base/run-program.ts';
import { createRenderer } from '../../../src/compose/render.ts';
import { serializeStackFile } from '../../../src/compose/stack-file.ts';
import { type StackDeclaration, stacksSchema } from '../../../src/model/cluster-spec/stacks-schema.ts';
import { removeFolder } from '../../support/remove-folder.ts';

const VERSIONS = ['0.8', '0.9', '0.10', '0.11', '0.12'];
const fixtureOf = (version: string): string => new URL(`../../fixtures/v${version}/projects`, import.meta.url).pathname;
const read = (version: string, name: string): string => readFileSync(join(fixtureOf(version), name), 'utf8');

/**
 * Projects, their entries, and what each version translated them to. Any difference restarts users' services at an
 * upgrade. The entries of 0.8 have no edition. Those of 0.9 have edition 2, and use the projects of 0.8 too.
 * That of 0.10 adds `imageChecks` and `plainFiles`. That of 0.11 has health checks with Docker's default interval.
 * That of 0.12 has both answers about plain files, a profile, and a service without replicas.
 */
export const EARLIER_PROJECTS = VERSIONS.flatMap((version) =>
  stacksSchema
    .parse(parse(read(version, 'entries.yaml')))
    .map((entry) => ({ version, entry, translation: read(version, `${entry.name}.txt`) })),
);

/** Today's translation of one of these projects, with the hashes of its services. */
export async function translationOf(entry: StackDeclaration): Promise<string> {
  const specs = await mkdtemp(join(tmpdir(), 'skep-'));
  try {
    for (const version of VERSIONS) await cp(fixtureOf(version), specs, { recursive: true });
    await chmod(join(specs, 'odd/server.key'), 0o600); // git does not store this mode
    const renderer = createRenderer(specs, runProgram, () => Promise.reject(new Error('no file is encrypted')));
    const result = await renderer.render(entry.name, entry, join(specs, 'demo.yaml'), new AbortController().signal);
    if (!result.ok) throw new Error(result.problem);
    const { file, desired } = result.value;
    const hashes = desired.services.map(({ name, hash }) => `${name} ${hash}\n`).join('');
    return `${serializeStackFile(file).replaceAll(specs, '')}\n${hashes}`;
  } finally {
    await removeFolder(specs);
  }
}
