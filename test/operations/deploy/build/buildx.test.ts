import { existsSync } from 'node:fs';
import { chmod } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import { expect, it } from 'vitest';
import { bake } from '../../../../src/operations/deploy/build/buildx.ts';
import { createCliHarness } from '../../../cli/support/cli-context.ts';
import { put } from '../../../cli/support/status-builder.ts';

/** Like buildx, it reports a cancellation as an error. It exits by itself after 30 s. */
const DOCKER = `#!/bin/sh
trap 'echo "ERROR: context canceled" >&2; sleep 0.2; touch exited; exit 1' TERM
echo started >&2
for _ in $(seq 300); do sleep 0.1; done
`;

it('a canceled build does not print the error with which buildx exits', async () => {
  const { dir, context } = await createCliHarness();
  await put(dir, 'bin/docker', DOCKER);
  await chmod(join(dir, 'bin/docker'), 0o755);
  const cancel = new AbortController();
  const lines: string[] = [];
  function write(line: string): void {
    lines.push(line);
    cancel.abort();
  }
  const file = { text: '{}', env: {}, networks: null };
  const building = bake(
    { file, targets: ['web'], directory: dir, privileges: [], hasEntitlements: false },
    {
      env: { PATH: join(dir, 'bin') + delimiter + process.env.PATH },
      signal: cancel.signal,
      clock: { ...context.clock, sleep: () => new Promise(() => {}) },
      stderr: { ...context.stderr, isTTY: false, write },
      warn() {},
      isTerminal: false,
    },
  );
  await expect(building).rejects.toThrow('aborted');
  await expect.poll(() => existsSync(join(dir, 'exited')), { timeout: 20_000 }).toBe(true);
  expect(lines).toEqual(['started\n']);
});
