import { symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import type { ServiceAccess } from '../../../src/operations/services/access.ts';
import { readServiceDetails } from '../../../src/operations/services/details.ts';
import { aProject, specOf } from '../support/compose-project.ts';
import { aProjectWithController } from '../support/deploy-controller.ts';

it.each([[['validate']], [['plan', '--observed', 'status']]])(
  'skep %j warns about a published database',
  async (argv) => {
    const hosts = 'provider: hosts\n  hosts: {machines: [{name: s1, pool: managers, ssh: s1}]}';
    const { put, run } = await aProjectWithController();
    await put('clusters', {
      'live.yaml': `${specOf('live', hosts)}  stacks: [{name: shop, format: Compose, compose: [stacks/a.yaml]}]\n`,
      'stacks/a.yaml': 'services: {cache: {image: redis, ports: ["6379:6379"]}}',
    });
    expect(await run(...argv)).toEqual({ code: 0, output: expect.stringContaining('shop_cache publishes port 6379') });
  },
);

it.each([
  ['{}', true],
  ['{driver: overlay, driver_opts: {encrypted: "true"}}', false],
])('the first plan of a stack with the network %s warns of unencrypted traffic: %s', async (network, warns) => {
  const files = { 'compose.yaml': `services: {web: {image: web}}\nnetworks: {default: ${network}}` };
  const project = await aProject(files, specOf('prod').replace('count: 1', 'count: 3'));
  await project.deploy();
  expect(project.output()).toContain('Its entry in');
  expect(project.output().includes('between the nodes unencrypted')).toBe(warns);
});

describe('a link that leaves the checkout', () => {
  const SPEC = `${specOf('demo')}  stacks: [{name: shop, compose: [stacks/a.yaml], env: stacks/a.env}]\n`;
  const WARNING = 'stacks/a.env is a symbolic link';

  it('gets a warning, shows no value in a plan, and keeps working', async () => {
    const { put, path, harness, run, reconcile, stack } = await aProjectWithController({}, '0.1');
    await put('.', { 'runner.env': 'NOTE="swordfish"\n' });
    await put('clusters', { 'prod.yaml': SPEC, 'stacks/a.yaml': 'services: {web: {image: "web:1"}}' });
    await symlink(join(harness.dir, 'runner.env'), path('stacks/a.env'));
    await reconcile(12);
    expect(stack('shop')).toMatchObject({ state: 'Healthy', notices: [expect.stringContaining(WARNING)] });

    await put('clusters', { 'stacks/a.yaml': 'services: {web: {image: "web:v$NOTE"}}' });
    for (const format of ['text', 'markdown', 'json']) {
      const { code, output } = await run('plan', '--observed', 'status', '-o', format);
      expect([code, output.split(WARNING).length], output).toEqual([0, 2]);
      expect(output).toContain('web:v');
      expect(output).not.toContain('swordfish');
    }
  });

  it('has its images hidden in the status, in events and in the details of a service', async () => {
    const { put, path, harness, run, reconcile, stack, sim } = await aProjectWithController({}, '0.1');
    const compose = (tag: string) => `services: {web: {image: "web:${tag}"}, db: {image: "store:1"}}`;
    await put('.', { 'runner.env': 'NOTE=swordfish\nUSER=store\n' });
    await put('clusters', { 'prod.yaml': SPEC, 'stacks/a.yaml': compose('1') });
    await symlink(join(harness.dir, 'runner.env'), path('stacks/a.env'));
    await reconcile(12);
    for (const [text, state] of [
      [compose('v$NOTE'), 'Healthy'],
      ['services: [', 'Failed'],
      [compose('w$NOTE'), 'Healthy'],
    ] as const) {
      await put('clusters', { 'stacks/a.yaml': text });
      await reconcile(12);
      expect(stack('shop')?.state).toBe(state);
      const file = sim.status();
      const access = { file, services: sim.provider.services, clock: sim.clock } as ServiceAccess;
      const details = await readServiceDetails(access, 'shop_web', new AbortController().signal);
      expect(details?.image.running).toEqual(['***']);
      const shown = JSON.stringify([{ ...file.status, observation: null }, sim.events, details]);
      expect(shown.match(/.{0,80}swordfish/g)).toBeNull();
      expect(shown).toContain('store:1');
    }
    for (const command of ['status', 'explain']) expect((await run(command, 'demo')).output).toContain(WARNING);
  });

  it("changes no count and no code of a plan if its values are skep's own words", async () => {
    const { put, path, harness, run, reconcile } = await aProjectWithController({}, '0.1');
    await put('.', { 'runner.env': 'KEY=service-account.json\nMODE=seen,defaults\nSTAGE=prod\n' });
    await put('clusters', { 'prod.yaml': SPEC, 'stacks/a.yaml': 'services: {web: {image: web}, old: {image: web}}' });
    await symlink(join(harness.dir, 'runner.env'), path('stacks/a.env'));
    await reconcile(12);
    await put('clusters', { 'stacks/a.yaml': 'services: {web: {image: "web:2"}}' });
    const { output } = await run('plan', '--observed', 'status', '-o', 'json');
    expect(JSON.parse(output).plans[0]).toMatchObject({
      place: expect.stringContaining('prod.yaml'),
      summary: { takeAway: 1 },
      estimate: { basis: expect.stringMatching(/^(seen|defaults)$/) },
    });
  });

  it.each([
    ['app/a.env', false],
    ['.git/config', true],
  ])('is judged by the repository: %s', async (target, isOutside) => {
    const { put, path, harness, output } = await aProject({}, SPEC);
    await put('.', { '.git/HEAD': '', [target]: 'A=1', 'clusters/stacks/a.yaml': 'services: {web: {image: web}}' });
    await symlink(join(harness.dir, target), path('stacks/a.env'));
    expect([await harness.run('validate'), output().includes(WARNING)]).toEqual([0, isOutside]);
  });

  it('is not quoted in an error', async () => {
    const { put, path, harness, output, reconcile, stack } = await aProjectWithController({}, '0.1');
    await put('clusters', { 'prod.yaml': SPEC });
    await put('.', { token: 'services: {web: {image: web, ports: [swordfish]}}', 'clusters/stacks/a.env': '' });
    await symlink(join(harness.dir, 'token'), path('stacks/a.yaml'));
    expect(await harness.run('validate')).toBe(2);
    expect(output()).not.toContain('swordfi');
    await reconcile(3);
    expect(stack('shop')).toMatchObject({ state: 'Failed', because: expect.not.stringContaining('swordfi') });
  });
});
