import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { exportReleases } from '../../../src/cli/wait/export-releases.ts';
import { createCliHarness } from '../support/cli-context.ts';
import { aStatus, put } from '../support/status-builder.ts';

it.each([
  ['the stack of a service that deploy.sh has changed', 'shop_web', 'demo/shop@a'],
  ['the stack of a service with that Compose name', 'worker web', 'demo/shop@a'],
  ['the stacks that its commit has changed or deployed, without services', '', 'demo/shop@a,demo/blog@a'],
])('a pipeline watches %s', async (_, SKEP_RELEASED_SERVICES, releases) => {
  const { dir, context } = await createCliHarness();
  const stacks = [
    { name: 'shop', hash: 'a', commit: 'later', services: [{ name: 'shop_web' }] },
    { name: 'wiki', hash: 'a', commit: 'earlier' },
    { name: 'blog', hash: 'a', commit: 'mine' },
  ];
  const deployments = [
    { stack: 'shop', commit: 'mine' },
    { stack: 'blog', commit: 'earlier' },
  ];
  const file = aStatus('demo');
  await put(dir, 'status/demo.json', { ...file, status: { ...file.status, stacks, deployments } });
  const awaited = { name: 'demo', target: { checkedOut: 'mine' } };
  await exportReleases([awaited], join(dir, 'status'), {
    ...context,
    env: { SKEP_RELEASES_FILE: 'output', SKEP_RELEASED_SERVICES },
  });
  expect(readFileSync(join(dir, 'output'), 'utf8')).toBe(`RELEASES=${releases}\n`);
});
