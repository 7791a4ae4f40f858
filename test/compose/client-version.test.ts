import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { runProgram } from '../../src/base/run-program.ts';
import { readClientMajor } from '../../src/compose/client-version.ts';

it('asks the docker client for its version again only after a failure or an upgrade', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'skep-client-'));
  onTestFinished(async () => {
    vi.unstubAllEnvs();
    await rm(directory, { recursive: true });
  });
  vi.stubEnv('PATH', directory);
  const calls = join(directory, 'calls');
  const majors: number[] = [];
  for (const output of ['', 'Docker version 24.0.9', 'Docker version 29.10.2']) {
    await writeFile(join(directory, 'docker'), `#!/bin/sh\necho >>${calls}\necho '${output}'\n`, { mode: 0o755 });
    for (let reads = 0; reads < 2; reads++)
      majors.push(await readClientMajor(runProgram, new AbortController().signal));
  }
  expect(majors).toEqual([Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY, 24, 24, 29, 29]);
  expect(await readFile(calls, 'utf8')).toHaveLength(4);
});
