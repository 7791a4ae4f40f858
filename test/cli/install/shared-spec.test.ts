import { join } from 'node:path';
import { expect, it } from 'vitest';
import { waitUntilReady } from '../../../src/cli/aws/wait-ready.ts';
import { pathsOf } from '../../../src/cli/files/paths.ts';
import { INSTANCE_FILES } from '../../../src/install/aws/controller-state.ts';
import type { Launcher } from '../../../src/install/aws/launcher.ts';
import { routeFiles } from '../../../src/install/managers/routes.ts';
import type { ClusterSpec } from '../../../src/model/cluster-spec/schema.ts';
import { specHashOf } from '../../../src/model/desired.ts';
import { layerDigest } from '../../../src/model/installed/file-set.ts';
import { specIn } from '../../../src/spec-files/delivery/cluster-files.ts';
import { findClusterSpec } from '../../../src/spec-files/find-spec.ts';
import { gitIn } from '../../spec-files/delivery/support/git-origin.ts';
import { aBackup } from '../support/backup-cli.ts';
import { aRoute, createInstalledHarness, MANAGERS, RUNS_ON, specOf } from '../support/fake-managers.ts';
import { anInitSite } from '../support/init-site.ts';
import { aController, aStatus, put } from '../support/status-builder.ts';

const HEALTHY = {
  state: 'Healthy',
  because: '',
  running: 1,
  declared: 1,
  hash: 'files',
  commit: null,
  since: '2027-01-01T00:00:00Z',
} as const;

async function twoRepositories(settings = '') {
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
      specOf('prod', `${RUNS_ON}${settings}  stacks: [{name: ${name}, compose: [stacks/${name}.yaml]}]\n`),
    );
    await put(dir, `${name}/stacks/${name}.yaml`, 'services: {web: {image: web}}\n');
    await put(dir, `${name}/backup.env`, 'RESTIC_PASSWORD=x');
    gitIn(join(dir, name))('init', '--quiet');
    gitIn(join(dir, name))('remote', 'add', 'origin', `file:///${name}`);
    expect(await run('push', '--specs', name, '--state', `${name}-state`), output()).toBe(0);
  }
  const spec = () => specIn(managers.fileSet?.pushed?.files ?? {}, 'prod', dir)?.document.spec;
  function reconcile(): void {
    const current = spec();
    const specHash = current ? specHashOf(current) : null;
    managers.status = aStatus('prod', {
      specHash,
      observedSpecHash: specHash,
      stacks: current?.spec.stacks?.map(({ name }) => ({ name, ...HEALTHY })),
      ...(settings && { backups: [aBackup('shop_db')] }),
    });
  }
  reconcile();
  async function changeEntry(name: string): Promise<void> {
    const entry = `{name: ${name}, compose: [stacks/${name}.yaml], timeout: 7m}`;
    await put(dir, `${name}/prod.yaml`, specOf('prod', `${RUNS_ON}${settings}  stacks: [${entry}]\n`));
    expect(await run('push', '--specs', name, '--state', `${name}-state`), output()).toBe(0);
    reconcile();
  }
  return { ...harness, spec, changeEntry };
}

it.each([
  ['blog', 0],
  ['shop', 1],
])('a wait in shop, during which %s changes its entry, exits with %i', async (name, code) => {
  const { run, clock, output, changeEntry } = await twoRepositories();
  const waiting = run('wait', 'prod', '--well-for', '12s', '--specs', 'shop', '--state', 'shop-state');
  await expect.poll(output, { timeout: 30_000 }).toContain('must remain so');
  await clock.settle();
  await changeEntry(name);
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

it('skep status names an unsent edit in a new clone, but not the entries of other repositories', async () => {
  const { run, dir, output, context } = await twoRepositories();
  Object.assign(context.env, { SKEP_SPECS: 'shop' });
  const status = () => run('status');
  expect([await status(), output()]).toEqual([0, expect.not.stringMatching(/^prod: (?!pushed)/m)]);
  const entry = '{name: shop, compose: [stacks/shop.yaml]}';
  await put(dir, 'shop/prod.yaml', specOf('prod', `${RUNS_ON}  alerts: {delay: 7m}\n  stacks: [${entry}]\n`));
  expect([await status(), output()]).toEqual([0, expect.stringContaining("newer than the controller's alerts")]);
});

it('a first backup starts although another repository changes its entry during the wait', async () => {
  const to = 'rest:https://backup.example.test/';
  const { run, clock, output, managers, changeEntry } = await twoRepositories(
    `  backups: {to: "${to}", env: backup.env}\n`,
  );
  managers.status = aStatus('prod', { specHash: 'earlier', observedSpecHash: 'earlier' });
  const waiting = run('backup', 'prod', '--to', to, '--specs', 'shop', '--state', 'shop-state');
  await expect.poll(output).toContain('has not seen');
  await changeEntry('blog');
  await clock.step(400_000);
  expect(await waiting, output()).toBe(0);
});

it("the wait for a controller on AWS accepts another repository's later change", async () => {
  const { context, clock, managers, changeEntry } = await twoRepositories();
  await changeEntry('blog');
  const table: Record<string, object> = {
    [INSTANCE_FILES.leader]: { instance: 'i-1', files: 1 },
    'status/_controller.json': aController(),
    'status/prod.json': managers.status,
  };
  const account = {
    now: clock.now,
    table: () => ({ readFile: async (_: string, path: string) => JSON.stringify(table[path]) }),
    stack: async () => ({ status: 'UPDATE_COMPLETE', outputs: { Bucket: 'files' } }),
    bucket: () => ({ read: async () => ({ text: JSON.stringify(managers.fileSet), etag: '1' }) }),
    stacks: async () => new Map(),
    groups: async () => [],
  };
  const paths = pathsOf({ specs: 'shop', state: 'shop-state' }, context);
  const launcher = { ...context, cluster: 'prod', account, paths, report() {} } as unknown as Launcher;
  const spec = (await findClusterSpec('prod', paths)).document.spec as ClusterSpec;
  await expect(waitUntilReady(spec, 0, launcher)).resolves.toBeUndefined();
  table['status/prod.json'] = aStatus('prod', { specHash: 'earlier', observedSpecHash: 'earlier' });
  await expect(waitUntilReady(spec, 0, launcher)).rejects.toThrow('is not Ready');
});

async function pushBlog({ run, dir, context, output, localSpec }: Awaited<ReturnType<typeof anInitSite>>) {
  Object.assign(context.env, { PATH: process.env.PATH });
  await put(dir, 'blog/prod.yaml', `${await localSpec()}  stacks: [{name: blog, compose: [stacks/blog.yaml]}]\n`);
  await put(dir, 'blog/stacks/blog.yaml', 'services: {web: {image: web}}\n');
  gitIn(join(dir, 'blog'))('init', '--quiet');
  gitIn(join(dir, 'blog'))('remote', 'add', 'origin', 'file:///blog');
  expect(await run('push', '--specs', 'blog', '--state', 'blog-state'), output()).toBe(0);
}

it('skep init adds a server although another repository adds its entry during the wait', async () => {
  const site = await anInitSite(['s1']);
  const { type, clock, world, output } = site;
  world.status = { specHash: 'earlier', observedSpecHash: 'earlier' };
  const waiting = type('init s2 --timeout 20s', 'yes');
  await expect.poll(output).toContain('has not seen');
  await pushBlog(site);
  world.status = {};
  await clock.step(30_000);
  expect(await waiting, output()).toBe(0);
});

it('skep init --replace reports why the new node is missing, once the controller has the merged spec', async () => {
  const site = await anInitSite(['s1'], ['s2']);
  await pushBlog(site);
  site.serverAt('s2').failure = 'no-answer';
  Object.assign(site.world.members[1] ?? {}, { state: 'down' });
  site.world.status = { nodes: [] };
  const waiting = site.type('init s4 --replace s2 --timeout 1s', 'yes');
  await expect.poll(() => site.world.changes.join()).toContain('authorize on s4,push');
  // On a busy machine, the wait starts only after the first step.
  await expect.poll(() => site.clock.step(30_000).then(site.output)).toContain('is not complete');
  expect([await waiting, site.output()]).toEqual([1, expect.stringContaining('is not complete')]);
  expect(site.output()).not.toContain('has not seen');
});
