import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';

const LOADER = `data:text/javascript,import { register } from 'node:module'; register('${new URL('../support/ts-loader.mjs', import.meta.url)}')`;
const SOURCE = new URL('../../src/base/run-program.ts', import.meta.url);

it('starting a process fails with a clear error when too many files are open', () => {
  const main = `
    import { openSync } from 'node:fs';
    import { runProgram } from ${JSON.stringify(String(SOURCE))};
    const { signal } = new AbortController();
    const run = () => runProgram('true', [], { env: {}, limitMs: 5_000 }, signal);
    await run();
    try { for (;;) openSync('/dev/null'); } catch {}
    const said = await run().catch((error) => error.message);
    process.stdout.write(String(said));
  `;
  const node = [process.execPath, '--import', LOADER, '--input-type=module', '-e', main];
  const ran = spawnSync('sh', ['-c', 'ulimit -n 100; exec "$@"', 'sh', ...node], {
    encoding: 'utf8',
    cwd: import.meta.dirname,
  });
  expect([ran.stdout, ran.stderr]).toEqual([expect.stringContaining('too many open files'), '']);
});

it('kills a process at its time limit, also after a garbage collection', () => {
  const main = `
    import { runProgram } from ${JSON.stringify(String(SOURCE))};
    const running = runProgram('sleep', ['20'], { env: {}, limitMs: 300 }, new AbortController().signal);
    setImmediate(gc);
    process.stdout.write(String((await running).code));
  `;
  const args = ['--expose-gc', '--import', LOADER, '--input-type=module', '-e', main];
  expect(spawnSync(process.execPath, args, { encoding: 'utf8', cwd: import.meta.dirname }).stdout).toBe('null');
});
