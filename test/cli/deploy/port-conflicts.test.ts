import type { ChildProcess } from 'node:child_process';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { expect, it, onTestFinished } from 'vitest';
import { aProjectWithController } from '../support/deploy-controller.ts';

const filesWith = (image: string, ...ports: string[]) => ({
  'compose.yaml': JSON.stringify({ services: { web: { image, ports } } }),
});

it('skep deploy renders the other stacks only for a port that its stack does not publish yet', async () => {
  const { put, run } = await aProjectWithController();
  const children: ChildProcess[] = [];
  const onSpawn = (message: unknown) => children.push((message as { process: ChildProcess }).process);
  subscribe('child_process', onSpawn);
  onTestFinished(() => void unsubscribe('child_process', onSpawn));
  async function deploy(name: string, image: string, ...ports: string[]) {
    await put(name, filesWith(image, ...ports));
    children.length = 0;
    const result = await run('deploy', 'demo', name, '--yes');
    return { ...result, rendersBlog: children.some(({ spawnargs }) => spawnargs.includes('blog')) };
  }
  expect(await deploy('blog', 'blog:1', '81:80')).toMatchObject({ code: 0 });
  expect(await deploy('shop', 'shop:1', '82:80')).toMatchObject({ code: 0, rendersBlog: true });
  expect(await deploy('shop', 'shop:2', '82:80')).toMatchObject({ code: 0, rendersBlog: false });
  const output = expect.stringContaining('port 81/tcp, which blog_web already has');
  expect(await deploy('shop', 'shop:2', '82:80', '81:80')).toEqual({ code: 2, output, rendersBlog: true });
});
