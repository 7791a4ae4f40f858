import { describe, expect, it } from 'vitest';
import { runExec } from '../../../src/cli/run-exec.ts';
import { SKEP } from '../../../src/model/commands.ts';
import { createCliHarness } from '../support/cli-context.ts';
import { specOf } from '../support/fake-managers.ts';
import { put } from '../support/status-builder.ts';
import { aCluster } from './a-cluster.ts';

/** Only the cluster `demo` has a status, with the service `shop_web`. */
async function withSpecs(...names: readonly string[]) {
  const harness = await aCluster({ w1: [{ name: 'shop_web.1.abc' }] }, ['w1']);
  for (const name of names) await put(harness.dir, `clusters/${name}.yaml`, specOf(name));
  return { ...harness, type: (line: string) => harness.run(...line.split(' ')) };
}

describe('with one cluster', () => {
  it.each([
    ['logs web', 'logs shop_web.1.abc'],
    ['logs -n 5 web.1 --node w1', 'logs --tail=5 shop_web.1.abc'],
    ['exec web -- ls -l', 'exec --interactive shop_web.1.abc ls -l'],
    ['exec -u root web df -h', 'exec --interactive --user=root shop_web.1.abc df -h'],
    ['exec web -- app --specs x', 'exec --interactive shop_web.1.abc app --specs x'],
    ['exec demo -- web ls', 'exec --interactive shop_web.1.abc ls'],
  ])('skep %s reaches the task', async (line, call) => {
    const { type, calls } = await withSpecs('demo');
    await type(line);
    expect(await calls()).toBe(`${call}\n`);
  });

  it('the separate entry point of skep exec finds it, also in another specs directory', async () => {
    const { dir, context, calls } = await withSpecs();
    await put(dir, 'ops/demo.yaml', specOf('demo'));
    await runExec(['exec', 'web', '--specs', 'ops', '--', 'sh'], context);
    expect(await calls()).toContain('shop_web.1.abc sh');
  });

  it.each(['web 0:80', 'web 0:81 0:80', 'demo web 0:80'])('skep forward %s opens the port', async (args) => {
    const { type, stdout, stderr, stop } = await withSpecs('demo');
    const running = type(`forward ${args}`);
    await expect.poll(() => stderr.text()).toContain('Open until');
    stop.abort();
    expect(await running).toBe(0);
    expect(stdout.text()).toContain('-> shop_web.1.abc:80 on w1');
  });

  it.each(['logs dmeo web', 'exec dmeo web -- ls', 'forward dmeo web 80'])(
    'skep %s reports the mistyped cluster',
    async (line) => {
      const { type, stderr } = await withSpecs('demo');
      expect(await type(line)).toBe(2);
      expect(stderr.text()).toContain('no status for dmeo');
    },
  );
});

describe('the first argument is the cluster', () => {
  it('if it has a status, although the specs declare only another cluster', async () => {
    const { type, calls } = await withSpecs('prod');
    await type('exec demo web ls');
    expect(await calls()).toContain('shop_web.1.abc ls');
  });

  it('if it has a spec, although a service has the same name', async () => {
    const { type, stderr } = await withSpecs('demo', 'web');
    expect(await type('exec web db ls')).toBe(2);
    expect(stderr.text()).toContain('no status for web');
  });
});

describe('an omitted cluster is not guessed', () => {
  it.each(['logs web', 'exec web -- ls', 'forward web 80'])('among several: skep %s', async (line) => {
    const { type, stderr, reached } = await withSpecs('demo', 'prod');
    expect(await type(line)).toBe(2);
    expect(stderr.text()).toContain('declares demo, prod');
    expect(reached).toEqual([]);
  });

  it('without a spec, but the help is still shown', async () => {
    const { run, stderr } = await createCliHarness();
    expect(await run('logs', 'web')).toBe(2);
    expect(stderr.text()).toContain(SKEP.init('root@SERVER'));
    expect(await run('logs', 'web', '--help')).toBe(0);
  });
});
