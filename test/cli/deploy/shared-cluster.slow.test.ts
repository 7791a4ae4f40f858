import { describe, expect, it } from 'vitest';
import { isPending } from '../../../src/operations/preview/planned.ts';
import { aProject, specOf, WRITTEN } from '../support/compose-project.ts';
import { aProjectWithController } from '../support/deploy-controller.ts';
import { aReleasedTeam, composeWith, PRODUCTION_ENV, type Team } from '../support/team.ts';

const DB = { image: 'postgres:17' };
const BOTH = { networks: ['default', 'sites'] };

/** Returns a function that deploys these services as a stack, and returns only that run's output. */
async function aCluster() {
  const { put, harness } = await aProject();
  return async (name: string, services: object, flags: readonly string[] = [], sites: object = { external: true }) => {
    await put(name, { 'compose.yaml': JSON.stringify({ services, networks: { sites } }) });
    const [out, err] = [harness.stdout.text().length, harness.stderr.text().length];
    const code = await harness.run('deploy', 'prod', name, '--yes', ...flags);
    return [code, harness.stdout.text().slice(out) + harness.stderr.text().slice(err)];
  };
}

describe('a name on a shared network', () => {
  it('is only named for two web services, and refused once a later release exposes a database', async () => {
    const deploy = await aCluster();
    const services = { web: { image: 'web', ...BOTH }, db: DB };
    await deploy('shop', services);
    const [code, output] = await deploy('blog', services);
    expect([code, output]).toEqual([WRITTEN, expect.stringMatching(/name web resolves to blog_web .* shop_web/)]);
    expect(output).not.toContain('name db');

    const exposed = { ...services, db: { ...DB, ...BOTH } };
    const clash = expect.stringMatching(
      /blog_db on the network sites and to shop_db on the network shop_default.*shop_web/,
    );
    expect(await deploy('blog', exposed)).toEqual([2, clash]);
    expect(await deploy('blog', exposed, ['--force'])).toEqual([WRITTEN, clash]);
    expect(await deploy('blog', exposed)).toEqual([WRITTEN, clash]);
    const aliased = { app: services.web, cache: { image: 'cache', container_name: 'DB' } };
    expect(await deploy('wiki', aliased)).toEqual([
      2,
      expect.stringMatching(/name db resolves to wiki_cache .* blog_db/),
    ]);
  });

  it('is refused for a network that two stacks would create', async () => {
    const deploy = await aCluster();
    const app = { image: 'web', ...BOTH };
    await deploy('shop', { app }, [], { name: 'sites' });
    const refusal = expect.stringMatching(/compose.yaml:1:\d+: stack shop also declares/);
    expect(await deploy('blog', { app }, [], { name: 'sites' })).toEqual([2, refusal]);
    expect((await deploy('blog', { app }, [], { name: 'sites', external: true }))[0]).toBe(WRITTEN);
  });

  it('is refused for the staging stack of a released project', async () => {
    const shared = '  db: {image: redis}\nnetworks: {default: {name: sites, external: true}}\n';
    const { ana } = await aReleasedTeam({ 'compose.yaml': composeWith(0, shared) });
    expect(await ana.deploy({ name: 'staging' })).toEqual({
      code: 2,
      output: expect.stringMatching(/staging_db .* shop_db/),
    });
  });
});

describe('a simulated swarm', () => {
  it('lets only one stack create a network with a fixed name, which another can join as external', async () => {
    const { put, reconcile, stack } = await aProjectWithController();
    const fileWith = (more = '') => `services: {web: {image: web}}\nnetworks: {default: {name: sites${more}}}\n`;
    const entries = [];
    for (const name of ['shop', 'blog']) {
      entries.push({ name, format: 'Compose', compose: [`stacks/${name}.yaml`] });
      const spec = `${specOf('demo')}  stacks: ${JSON.stringify(entries)}\n`;
      await put('clusters', { 'prod.yaml': spec, [`stacks/${name}.yaml`]: fileWith() });
      await reconcile(20);
    }
    expect([stack('shop')?.state, stack('blog')?.because]).toEqual([
      'Healthy',
      expect.stringContaining('network sites'),
    ]);
    await put('clusters', { 'stacks/blog.yaml': fileWith(', external: true') });
    await reconcile(30);
    expect(stack('blog')?.state).toBe('Healthy');
  });
});

describe('a staging branch', () => {
  it("changes only its own route and what its flags set, and its file retains the branch's other edits", async () => {
    const { ana, clone, spec, specText } = await aReleasedTeam();
    await ana.deploy({ routes: ['shop.test=web:8080'], acmeEmail: 'ana@shop.test' });
    await ana.commit('Add a route');
    ana.git('push');
    const ben = clone('ben');
    ben.git('checkout', '-b', 'staging');
    const edited = ben.read('clusters/demo.yaml').replace('8080', '3000');
    await ben.commit('Move the port', { 'clusters/demo.yaml': edited, '.env': PRODUCTION_ENV });
    const taken = await ben.deploy({ name: 'staging', routes: ['shop.test=web:3000'] });
    expect(taken).toEqual({ code: 2, output: expect.stringContaining('stack shop already has this domain') });
    const run = await ben.deploy({ name: 'staging', routes: ['staging.test=web:3000'], acmeEmail: 'ben@shop.test' });
    expect(run).toEqual({ code: 0, output: expect.stringContaining('does not send the changes to stacks.shop') });
    const { stacks = [], https } = spec().spec;
    expect([stacks.map(({ routes }) => routes?.[0]?.port), https?.acme?.email]).toEqual([
      [8080, 3000],
      'ben@shop.test',
    ]);
    expect(ben.read('clusters/demo.yaml')).toMatch(/my comment.*3000.*staging.test.*ben@shop.test/s);
    await ana.secrets({ save: 'saved' });
    expect(ana.read('saved/_cluster-spec.txt')).toBe(specText());
  });
});

describe('a second repository with only the settings', () => {
  it('adds its stack, which the first one neither plans to remove nor gets into its file', async () => {
    const { ana, clone, reconcile, spec } = await aReleasedTeam();
    const wiki = clone('wiki');
    wiki.git('remote', 'set-url', 'origin', 'file:///wiki');
    await wiki.commit('Start the wiki', {
      'clusters/demo.yaml': `${specOf('demo')}  stacks: [{name: wiki, format: Compose, compose: [stacks/wiki.yaml]}]\n`,
      'clusters/stacks/wiki.yaml': 'services: {web: {image: wiki}}\n',
    });
    await wiki.push();
    await reconcile(30);
    for (const one of [ana, wiki]) expect((await one.plan()).filter(isPending)).toEqual([]);
    const { code, output } = await ana.deploy({ registryAuth: true });
    expect([code, spec().spec.stacks], output).toMatchObject([0, [{ registryAuth: true }, { name: 'wiki' }]]);
    expect(ana.git('diff', '--unified=0').match(/^[+-] .*/gm)).toEqual(['+      registryAuth: true']);
  });
});

describe('a copied stack in a second repository', () => {
  it("is planned beside the first one's entry, and does not take its database for a renamed one", async () => {
    const db = 'db: {image: "postgres:17", volumes: ["pg:/var/lib/postgresql/data"]}\nvolumes: {pg: {}}\n';
    const settings = { 'clusters/demo.yaml': `${specOf('demo')}  deletionPolicy: Retain\n` };
    const { ana, clone, reconcile } = await aReleasedTeam({ ...settings, 'compose.yaml': composeWith(0, `  ${db}`) });
    await ana.deploy({ routes: ['shop.test=web:8080'], acmeEmail: 'ana@shop.test' });
    await reconcile(10);
    const news = clone('news');
    news.git('remote', 'set-url', 'origin', 'file:///news');
    news.git('checkout', '--orphan', 'news');
    await news.commit('Start the news', {
      ...settings,
      'compose.yaml': `name: news\nservices:\n  web: {image: news}\n  ${db}`,
    });
    const taken = await news.deploy({ routes: ['shop.test=web:80'], acmeEmail: 'ana@shop.test' });
    expect(taken).toEqual({ code: 2, output: expect.stringContaining('stack shop already has this domain') });
    const { output } = await news.deploy({ answers: ['n'] });
    expect(output).toMatch(/Deploy news to demo\?/);
    expect(output).not.toContain('shop_');
  });
});

describe('an interrupted release', () => {
  it('advises a wait for only its stack, and a rollback unless it is the first', async () => {
    const { ana } = await aReleasedTeam();
    await ana.commit('Change 1', { 'compose.yaml': composeWith(1) });
    const later = await ana.deploy({ isInterrupted: true });
    expect(later.output).toMatch(/To follow it: skep wait demo --stack=shop\. To undo it: /);
    const first = await ana.deploy({ name: 'staging', isInterrupted: true });
    expect(first.output).toMatch(/To follow it: skep wait demo --stack=staging$/m);
  });
});

describe('a release that loses races against other stacks', () => {
  async function releaseAnother({ destination, sequence }: Team): Promise<void> {
    const { files, commit = null } = (await destination.read())?.pushed ?? {};
    await destination.publish({
      layer: 'pushed',
      files: { ...files, [`releases/s${sequence()}.json`]: '' },
      commit,
      by: 'ci',
    });
  }

  it('succeeds as the last of ten, and gives up at its timeout', async () => {
    const team = await aReleasedTeam();
    await team.ana.commit('Change 1', { 'compose.yaml': composeWith(1) });
    const races = { beforePublish: () => releaseAnother(team), races: 9 };
    expect(await team.ana.deploy({ ...races, timeoutMs: 1 })).toEqual({
      code: 1,
      output: expect.stringContaining('Nothing was released'),
    });
    const { code, output } = await team.ana.deploy(races);
    expect([code, output.match(/Checking this release again/g)?.length], output).toEqual([0, 9]);
  });
});
