import fs, { cpSync, existsSync, readFileSync, rmSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { diskEntries } from '../../../src/compose/project/entries.ts';
import { readProject } from '../../../src/compose/read-project.ts';
import { checkSpec } from '../../../src/spec-files/save-spec.ts';
import { aProject, WRITTEN } from '../support/compose-project.ts';

/** Every file gets its content through a rename. `vi.mock` would miss the modules that earlier test files have loaded. */
async function withRenameHook(afterRename: () => void, run: () => Promise<unknown>): Promise<void> {
  const [{ renameSync }, { rename }] = [fs, fs.promises];
  const spies = [
    vi.spyOn(fs, 'renameSync').mockImplementation((from, to) => {
      renameSync(from, to);
      afterRename();
    }),
    vi.spyOn(fs.promises, 'rename').mockImplementation((from, to) => rename(from, to).then(afterRename)),
  ];
  syncBuiltinESMExports();
  await run().finally(() => {
    for (const spy of spies) spy.mockRestore();
    syncBuiltinESMExports();
  });
}

/** The versions that a controller would deploy from this directory: none, or those of the entry and of each file. */
function versionsIn(specs: string): string {
  const [stack] = checkSpec('prod.yaml', readFileSync(join(specs, 'prod.yaml'), 'utf8'), 'prod').spec.stacks ?? [];
  if (!stack) return 'no entry';
  const { errors, files } = readProject(stack, specs, diskEntries(specs));
  const texts = [stack.profiles, ...[...files.values()].map(({ bytes }) => bytes)].join();
  return errors.size > 0 ? 'none' : [...new Set(texts.match(/v\d/g))].join();
}

it('skep deploy leaves no mix of two versions wherever it is killed, and a second run completes it', async () => {
  const filesOf = (version: string) => ({
    'compose.yaml': `services: {web: {image: "web:${version}", volumes: ["./site:/site:ro"]}}`,
    ...{ 'compose.override.yaml': `{} # ${version}`, '.env': `A=${version}` },
    ...{ 'site/index.html': version, [`site/${version}.js`]: version },
  });
  const { deploy, put, path, harness } = await aProject(filesOf('v1'));
  await deploy('--yes', '--profile', 'v1');
  rmSync(join(harness.dir, 'My.Shop/site/v1.js'));
  await put('My.Shop', filesOf('v2'));
  const snapshots: string[] = [];
  const takeSnapshot = () => {
    snapshots.push(join(harness.dir, `killed-${snapshots.length}`));
    cpSync(path('.'), snapshots.at(-1) as string, { recursive: true });
  };
  await withRenameHook(takeSnapshot, () => deploy('--yes', '--profile', 'v2'));
  expect([...new Set(snapshots.map(versionsIn))]).toEqual(['v1', 'none', 'v2']);

  const specs = snapshots.find((snapshot) => versionsIn(snapshot) === 'none') as string;
  expect(await deploy('--yes', '--profile', 'v2', '--specs', specs)).toBe(WRITTEN);
  expect([versionsIn(specs), existsSync(join(specs, 'stacks/myshop/.skep-staging'))]).toEqual(['v2', false]);
});
