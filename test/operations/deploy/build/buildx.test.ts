import { existsSync } from 'node:fs';
import { chmod } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { bake, bakeLayout } from '../../../../src/operations/deploy/build/buildx.ts';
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

/** Its first build fails, and only its history has the error. The record is in the format of buildx 0.34. */
const DOCKER_WITH_HISTORY = `#!/bin/sh
case "$2 $3 $5" in
  'history ls ') echo '{"name":"shop","ref":"default/default/s8f7","status":"Error"}' ;;
  'history inspect s8f7') echo "$ERROR" ;;
  bake*) [ -e failed ] || { touch failed; exit 1; }
    while [ "$1" != --metadata-file ]; do shift; done; echo '{}' >"$2" ;;
esac
`;

it.each([
  ['failed to prepare extraction snapshot "extract-1": parent snapshot sha256:b does not exist', 'fulfilled'],
  ['failed to compute cache key', 'rejected'],
])('on a terminal, a build whose first attempt ends in %j is %s', async (ERROR, status) => {
  const { dir, context } = await createCliHarness();
  await put(dir, 'bin/docker', DOCKER_WITH_HISTORY);
  await chmod(join(dir, 'bin/docker'), 0o755);
  const file = { text: '{}', env: {}, networks: null };
  const env = { PATH: join(dir, 'bin') + delimiter + process.env.PATH, ERROR };
  const building = bake(
    { file, targets: ['web'], directory: dir, privileges: [], hasEntitlements: false },
    { ...context, env, stderr: { ...context.stderr, isTTY: true }, warn() {}, isTerminal: true },
  );
  expect(await Promise.allSettled([building])).toMatchObject([{ status }]);
});

it('the repeated build of an export shows no progress on a terminal', async () => {
  const { dir, context } = await createCliHarness();
  await put(dir, 'bin/docker', '#!/bin/sh\n');
  await chmod(join(dir, 'bin/docker'), 0o755);
  let now = 0;
  /** Only the first sleep ends. */
  async function sleep(ms: number): Promise<void> {
    if (now > 0) await new Promise(() => {});
    now += ms;
  }
  const clock = { ...context.clock, monotonic: () => now, sleep };
  const showProgress = vi.fn();
  const file = { text: '{}', env: {}, networks: null };
  const builder = { ...context, env: { PATH: join(dir, 'bin') }, clock, warn() {}, isTerminal: true, showProgress };
  await bakeLayout({ file, targets: ['web'], directory: dir, privileges: [], hasEntitlements: false }, dir, builder);
  expect(showProgress).not.toHaveBeenCalled();
});
