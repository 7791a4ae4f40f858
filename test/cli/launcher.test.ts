import { execFileSync } from 'node:child_process';
import { readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { aProject } from './support/compose-project.ts';

it("a release's launcher passes --env-file to skep, not to Node.js", async () => {
  const { harness, put } = await aProject();
  await put('bin', { 'skep.js': 'console.log(process.argv.slice(2).join(" "))' });
  symlinkSync(process.execPath, join(harness.dir, 'node'));
  const [line = ''] =
    /^exec .*/m.exec(readFileSync(new URL('../../build/pack-archive.mjs', import.meta.url), 'utf8')) ?? [];
  const args = ['-c', line, 'skep', 'deploy', '--env-file', 'missing.env'];
  expect(execFileSync('/bin/sh', args, { env: { here: harness.dir } }).toString()).toBe(
    'deploy --env-file missing.env\n',
  );
});
