import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { SKEP } from '../../../src/model/commands.ts';
import type { StackSource } from '../../../src/model/stack-source.ts';
import { localReleaseStore } from '../../../src/spec-files/delivery/local-release-store.ts';
import { specOf } from '../../cli/support/compose-project.ts';
import { aProjectWithController } from '../../cli/support/deploy-controller.ts';
import { aCommit, aRelease, shopEntry, shopFiles } from '../../support/releases.ts';

/** A local controller, whose releases are published without `skep deploy`. */
async function aCluster() {
  const project = await aProjectWithController();
  const { dir } = project.harness;
  const paths = { specs: join(dir, 'clusters'), status: join(dir, 'status'), state: join(dir, '.skep') };
  const store = localReleaseStore('demo', paths);
  const stack = () => project.stack('shop');
  async function until(state: string): Promise<void> {
    for (let passes = 0; passes === 0 || stack()?.state !== state; passes++) {
      if (passes > 100) throw new Error(`shop is ${stack()?.state}: ${stack()?.because}`);
      await project.reconcile();
    }
  }
  return {
    ...project,
    paths,
    store,
    stack,
    until,
    status: () => project.sim.status().status,
    declare: (entry: string) => project.put('clusters', { 'prod.yaml': `${specOf('demo')}  stacks: [${entry}]\n` }),
    publish: async (source: StackSource) => store.publish(await store.read(), { stack: 'shop', source }),
    imageOf: (service: string) => stack()?.services?.find(({ name }) => name === service)?.image,
  };
}

async function aReleasedCluster() {
  const cluster = await aCluster();
  await cluster.publish(aRelease(1));
  await cluster.declare(shopEntry());
  await cluster.until('Healthy');
  return cluster;
}

describe('a released stack', () => {
  it('is converted from its copy without a deployment, and never falls back to the copy', async () => {
    const { put, path, declare, until, stack, store, publish, status } = await aCluster();
    await put('clusters', shopFiles(1));
    const built = 'built: {web: "example.com/web:1"}';
    await declare(shopEntry(built));
    await until('Healthy');
    const { deployments, observation } = status();
    const servicesIn = (saved: unknown) => (saved as { swarm: { value: { services: unknown } } }).swarm.value.services;

    await declare(shopEntry(`${built}, released: true`));
    await until('Held');
    expect(stack()?.because).toContain(SKEP.deploy('demo', 'shop'));
    const converted = (await store.read()).releaseOf('shop');
    expect(converted && (await publish(converted))).toBe('published');
    await rm(path('stacks'), { recursive: true });
    await until('Healthy');
    expect(status().deployments).toEqual(deployments);
    expect(servicesIn(status().observation)).toEqual(servicesIn(observation));
  });

  it('has the commit of each release in its history, its rollback targets and its events', async () => {
    const { publish, until, stack, status, run, sim } = await aReleasedCluster();
    await publish(aRelease(2, { commit: aCommit(2, { isDirty: true }), releasedBy: 'ana' }));
    await until('Deploying');
    await until('Healthy');
    const second = { commit: aCommit(2).commit, subject: 'Version 2', author: 'Ben', isDirty: true };
    expect(stack()?.release).toEqual({ ...second, releasedBy: 'ana' });
    expect(status().deployments).toMatchObject([{ ...second, releasedBy: 'ana' }, { subject: 'Version 1' }]);
    expect(stack()?.rollbackTargets).toMatchObject([{ commit: aCommit(1).commit, subject: 'Version 1' }]);
    expect((await run('deployments', 'demo')).output).toMatch(/22222222\+dirty +Ben, released by ana +Version 2/);
    expect(JSON.stringify(sim.events)).toContain('22222222+dirty “Version 2” by Ben, released by ana');
    expect(JSON.stringify([status(), sim.events])).not.toMatch(/hunter2/);
  });

  it('names a shipped image by its commit in text, and in full in its fields', async () => {
    const { publish, until, status, run, imageOf } = await aReleasedCluster();
    const image = '127.0.0.1:0/shop/amd64:0123456789abcdef';
    await publish(aRelease(2, {}, image));
    await until('Held');
    expect([imageOf('shop_web'), status().imageLabels]).toEqual([image, { [image]: '22222222' }]);
    for (const command of ['status', 'ps', 'deployments', 'explain'])
      expect((await run(command, 'demo')).output).not.toContain('127.0.0.1:0');
  });

  it('lists what has changed in a second release of the same commit', async () => {
    const { publish, until, run } = await aReleasedCluster();
    await publish(aRelease(2, { commit: aCommit(1) }));
    await until('Deploying');
    await until('Healthy');
    expect((await run('deployments', 'demo')).output).toMatch(/changed: shop_web.*\n.*Version 1/);
    expect(await run('exec', 'web', '--', 'true')).toMatchObject({
      code: 1,
      output: expect.stringContaining('demo is simulated'),
    });
  });

  it('is valid, planned and awaited in a clone that has no release', async () => {
    const { run } = await aReleasedCluster();
    const elsewhere = ['--state', 'other-state'];
    expect(await run('validate', 'clusters')).toMatchObject({ code: 0 });
    expect(await run('wait', 'demo', '--for', 'Deployed', ...elsewhere)).toMatchObject({ code: 0 });
    const plan = await run('plan', '--observed', 'status', '--detailed-exitcode', ...elsewhere);
    expect(plan, plan.output).toMatchObject({ code: 0 });
  });

  it('runs the image of skep set-image until the next release', async () => {
    const { run, publish, until, imageOf } = await aReleasedCluster();
    expect((await run('set-image', 'demo', 'shop_wbe', 'example.com/web:7')).code).toBe(2);
    expect((await run('set-image', 'demo', 'shop_web', 'example.com/web:7')).code).toBe(0);
    expect((await run('set-image', 'demo', 'shop_cache', 'memcached:2')).code).toBe(0);
    expect((await run('wait', 'demo', '--for', 'Deployed')).code).toBe(0);
    expect([imageOf('shop_web'), imageOf('shop_cache')]).toEqual(['example.com/web:7', 'memcached:2']);
    await publish(aRelease(2));
    await until('Deploying');
    expect(imageOf('shop_web')).toBe('example.com/web:2');
    expect((await run('set-image', 'demo', 'shop_web', 'example.com/web:7')).output).toContain('later release');
  });

  it('stays rolled back when only its entry changes', async () => {
    const { run, publish, declare, until, stack, status } = await aReleasedCluster();
    await publish(aRelease(2));
    await until('Deploying');
    await until('Healthy');
    const { code, output } = await run('rollback', 'demo');
    expect([code, output]).toEqual([0, expect.stringMatching(/11111111 “Version 1” by Ben.*skep deploy/s)]);
    // Edition 2 changes the order of web's updates, and so its hash.
    await declare(shopEntry('released: true, edition: 2'));
    await until('Held');
    expect(stack()?.because).toContain('rolled back');
    expect(status().services?.find(({ name }) => name === 'shop_web')?.image).toBe('example.com/web:1');
    await publish(aRelease(3));
    await until('Healthy');
  });

  it('is named by skep restore while it waits for its release', async () => {
    const { declare, until, run } = await aCluster();
    await declare(shopEntry());
    await until('Held');
    expect((await run('restore', 'demo')).output).toMatch(/stack shop is not deployed yet.*skep deploy demo/);
  });
});
