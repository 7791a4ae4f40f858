import { writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { aReleasedProject } from '../support/released-project.ts';

it("replaces production's secret with an empty file only with --force", async () => {
  const { put, deploy, releasedEnv } = await aReleasedProject();
  await put('My.Shop', { '.env': '\n' });
  const { code, output } = await deploy('--secret', '.env');
  expect([code, output, releasedEnv()]).toEqual([2, expect.stringContaining('add --force'), 'KEY=swordfish1\n']);
  expect([(await deploy('--secret', '.env', '--force')).code, releasedEnv()]).toEqual([0, '\n']);
});

it('keeps the image that skep set-image gave to a pulled service, in a run that builds nothing', async () => {
  const { run, deploy, put, release } = await aReleasedProject();
  await run('set-image', 'demo', 'myshop_cache', 'memcached:2');
  await put('My.Shop', { '.env': 'KEY=swordfish2\n' });
  const { code, output } = await deploy('--no-build', '--secret', '.env');
  expect([code, release().entry.built?.cache], output).toEqual([0, 'memcached:2']);
  await put('My.Shop', {
    'compose.yaml': 'services: {web: {build: ., env_file: .env}, cache: {image: "memcached:3"}}',
  });
  expect([(await deploy('--no-build')).code, release().entry.built?.cache]).toEqual([0, undefined]);
});

it('publishes nothing in a run that changes nothing, and so asks nothing', async () => {
  const { run, reconcile, release } = await aReleasedProject();
  const before = release();
  await reconcile();
  const { code, output } = await run('deploy', 'demo', 'My.Shop');
  expect([code, output, release()]).toEqual([0, expect.stringContaining('Nothing changed'), before]);
});

it('replaces a damaged release as its error advises, but never one of a later format', async () => {
  const { deploy, releaseFile, releasedEnv } = await aReleasedProject();
  writeFileSync(releaseFile, '{"format":2}');
  expect(await deploy('--replace')).toMatchObject({ code: 1, output: expect.stringContaining('Upgrade') });
  writeFileSync(releaseFile, '{"format":1,"fil');
  expect(await deploy()).toMatchObject({ code: 1, output: expect.stringMatching(/damaged.*--replace.*--secret/) });
  const { code, output } = await deploy('--replace', '--secret', '.env');
  expect([code, releasedEnv()], output).toEqual([0, 'KEY=swordfish1\n']);
});

it('carries a secret that the release does not read, and names it when a later one does', async () => {
  const { put, deploy, release } = await aReleasedProject();
  const withToken = 'services: {web: {build: ., secrets: [token]}}\nsecrets: {token: {file: token.txt}}';
  await put('My.Shop', { 'compose.yaml': withToken });
  await deploy('--secret', 'token.txt', '--timeout', '0s');
  await put('My.Shop', { 'compose.yaml': 'services: {web: {build: .}}' });
  await deploy('--timeout', '0s');
  expect(release().entry.privateFiles).toEqual(['stacks/myshop/.env', 'stacks/myshop/token.txt']);
  await put('My.Shop', { 'compose.yaml': withToken });
  expect((await deploy('--timeout', '0s')).output).toContain('reads again: token.txt');
});
