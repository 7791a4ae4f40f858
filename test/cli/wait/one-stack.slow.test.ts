import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { aProjectWithController } from '../support/deploy-controller.ts';

const filesOf = (tag: string) => ({
  'compose.yaml': `services: {web: {image: "web:${tag}"}, worker: {image: "worker:finishes-12s", restart: always}}`,
  'compose.override.yaml': '{}',
});

/** A stack with a worker that recycles itself, beside one that keeps crashing. */
async function aSharedCluster() {
  const project = await aProjectWithController(filesOf('1'));
  const { harness, deploy, put, run } = project;
  Object.assign(harness.context, { env: { ...harness.context.env, SKEP_RELEASES_FILE: 'output' } });
  await deploy();
  await run('update', 'demo', '--set', 'spec.stacks[0].watch=1m');
  await put('other', { 'compose.yaml': 'services: {web: {image: "web:crashes-12s"}}' });
  await run('deploy', 'demo', 'other', '--yes');
  /** Returns what watch.sh passes to `--stack`. */
  async function release(tag: string): Promise<string> {
    await put('My.Shop', filesOf(tag));
    expect(await deploy()).toMatchObject({ code: 0 });
    return /RELEASES=demo\/(.*)\n$/.exec(readFileSync(join(harness.dir, 'output'), 'utf8'))?.[1] ?? '';
  }
  return { ...project, release, wait: (...argv: string[]) => run('wait', 'demo', '--stack', ...argv) };
}

describe('skep wait --stack', () => {
  it('evaluates only that stack, also with --well-for', async () => {
    const { wait } = await aSharedCluster();
    expect(await wait('myshop', '--well-for', '50s', '--timeout', '5s')).toMatchObject({ code: 0 });
    expect(await wait('other', '--well-for', '50s', '--timeout', '5s')).toMatchObject({ code: 1 });
    for (const argv of [['shop'], ['myshop', '--for', 'Ready'], ['myshop@12']])
      expect(await wait(...argv), `${argv}`).toMatchObject({ code: 2 });
  });

  it('fails for a release that is undone in its watch, but not for the releases before and after it', async () => {
    const { wait, release, stack } = await aSharedCluster();
    const [earlier, broken] = [await release('2'), await release('crashes-20s')];
    expect(await wait(broken)).toMatchObject({ code: 1, output: expect.stringContaining('failed or was undone') });
    expect(await wait(earlier)).toMatchObject({ code: 0 });
    expect(await wait(await release('3'), '--timeout', '5s')).toMatchObject({ code: 0 });
    expect(stack()?.deployment?.phase).toBe('done');
    expect(await wait(broken)).toMatchObject({ code: 1 });
  });
});
