import { join } from 'node:path';
import { expect, it } from 'vitest';
import { routeFiles } from '../../../src/install/managers/routes.ts';
import { specHashOf } from '../../../src/model/desired.ts';
import { layerDigest } from '../../../src/model/installed/file-set.ts';
import { specIn } from '../../../src/spec-files/delivery/cluster-files.ts';
import { gitIn } from '../../spec-files/delivery/support/git-origin.ts';
import { aRoute, createInstalledHarness, MANAGERS, RUNS_ON, specOf } from '../support/fake-managers.ts';
import { aStatus, put } from '../support/status-builder.ts';

async function twoRepositories() {
  const harness = await createInstalledHarness();
  const { run, dir, managers, output, context } = harness;
  Object.assign(context.env, { PATH: process.env.PATH });
  const files = routeFiles(MANAGERS.map((name) => aRoute(name)));
  const pushed = { files, digest: layerDigest(files), commit: null, by: 'ada', at: 0 };
  managers.fileSet = { sequence: 1, git: null, pushed };
  for (const name of ['shop', 'blog']) {
    await put(
      dir,
      `${name}/prod.yaml`,
      specOf('prod', `${RUNS_ON}  stacks: [{name: ${name}, compose: [stacks/${name}.yaml]}]\n`),
    );
    await put(dir, `${name}/stacks/${name}.yaml`, 'services: {web: {image: web}}\n');
    gitIn(join(dir, name))('init', '--quiet');
    gitIn(join(dir, name))('remote', 'add', 'origin', `file:///${name}`);
    expect(await run('push', '--specs', name, '--state', `${name}-state`), output()).toBe(0);
  }
  const spec = () => specIn(managers.fileSet?.pushed?.files ?? {}, 'prod', dir)?.document.spec;
  function reconcile(): void {
    const current = spec();
    const specHash = current ? specHashOf(current) : null;
    managers.status = aStatus('prod', { specHash, observedSpecHash: specHash });
  }
  reconcile();
  return { ...harness, spec, reconcile };
}

it.each([
  ['blog', 0],
  ['shop', 1],
])('a wait in shop, during which %s changes its entry, exits with %i', async (name, code) => {
  const { run, dir, clock, output, reconcile } = await twoRepositories();
  const waiting = run('wait', 'prod', '--well-for', '12s', '--specs', 'shop', '--state', 'shop-state');
  await expect.poll(output, { timeout: 30_000 }).toContain('must remain so');
  await clock.settle();
  const entry = `{name: ${name}, compose: [stacks/${name}.yaml], timeout: 7m}`;
  await put(dir, `${name}/prod.yaml`, specOf('prod', `${RUNS_ON}  stacks: [${entry}]\n`));
  expect(await run('push', '--specs', name, '--state', `${name}-state`), output()).toBe(0);
  reconcile();
  await clock.step(20_000);
  expect(await waiting, output()).toBe(code);
});

it("a repository with only its own entry waits for the merged spec, and is asked before it removes another's", async () => {
  const { run, output, context, spec } = await twoRepositories();
  const merged = spec();
  expect(merged?.spec.stacks?.map(({ name }) => name)).toEqual(['shop', 'blog']);
  expect(await run('wait', 'prod', '--specs', 'shop', '--state', 'new-state'), output()).toBe(0);

  Object.assign(context, { isStdinTTY: true, ask: async () => 'n' });
  expect([await run('push', '--force', '--specs', 'shop'), spec()]).toEqual([1, merged]);
  Object.assign(context, { isStdinTTY: false });
  expect([await run('push', '--force', '--specs', 'shop'), spec()?.spec.stacks?.length]).toEqual([0, 1]);
});
