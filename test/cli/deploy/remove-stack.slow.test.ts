import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { SKEP } from '../../../src/model/commands.ts';
import { runAdvice } from '../../support/run-advice.ts';
import { specOf } from '../support/compose-project.ts';
import { aReleasedTeam, aTeam, composeWith, DEVELOPMENT_ENV, PRODUCTION_ENV, type Team } from '../support/team.ts';

const SPEC = 'clusters/demo.yaml';
const DB = '  db: {image: "postgres:17", volumes: ["pg:/var/lib/postgresql/data"]}\nvolumes: {pg: {}}\n';
const servicesOf = ({ sim }: Team) => sim.status().status.services?.map(({ name }) => name) ?? [];
const entriesOf = ({ spec }: Team) => spec().spec.stacks?.map(({ name }) => name) ?? [];

async function withStaging(policy = 'Confirm') {
  const team = await aReleasedTeam({ [SPEC]: `${specOf('demo')}  deletionPolicy: ${policy}\n` });
  const { code, output } = await team.ana.deploy({ name: 'staging' });
  expect(code, output).toBe(0);
  await team.ana.commit('Add staging');
  team.ana.git('push');
  return team;
}

describe('skep push --remove-stack', () => {
  it.each(['Confirm', 'Retain', 'Delete'])(
    'removes one stack with deletionPolicy %s, and sends no edit',
    async (policy) => {
      const team = await withStaging(policy);
      const { ana } = team;
      ana.write({ [SPEC]: `${ana.read(SPEC)}  alerts: {delay: 7m}\n` });
      const { code, output } = await ana.removeStack('staging', { answer: 'staging' });
      expect([code, entriesOf(team), servicesOf(team)], output).toEqual([0, ['shop'], ['shop_web']]);
      expect(team.specText()).not.toContain('7m');
      expect(ana.read(SPEC)).toMatch(/my comment.*name: shop.*7m/s);
      expect(ana.read(SPEC)).not.toContain('staging');
      expect(output).toMatch(/docker volume rm.*next release of staging brings it back/s);

      const sequence = team.sequence();
      expect([await ana.removeStack('staging', {}), team.sequence()]).toEqual([
        { code: 0, output: expect.stringContaining('nothing was removed') },
        sequence,
      ]);
      const purge = () => ana.secrets({ stack: 'staging', purge: true, yesIKnow: 'demo' });
      expect(await runAdvice(output, 'skep secrets demo staging --purge', purge)).toMatchObject({ code: 0 });
      await ana.push();
      expect([entriesOf(team), team.specText()]).toEqual([['shop'], expect.stringContaining('7m')]);
    },
  );

  it("removes another repository's stack, whose next release brings it back with its secrets", async () => {
    const team = await withStaging();
    const blog = team.clone('blog');
    blog.git('remote', 'set-url', 'origin', 'file:///blog');
    blog.git('checkout', '--orphan', 'blog');
    await blog.commit('Start the blog', { [SPEC]: specOf('demo') });
    expect([(await blog.removeStack('shop')).code, servicesOf(team)]).toEqual([0, ['staging_web']]);
    expect(blog.git('status', '--porcelain')).toBe('');
    const { code, output } = await team.runner().deploy();
    expect([code, entriesOf(team).sort(), team.released('.env')], output).toEqual([
      0,
      ['shop', 'staging'],
      PRODUCTION_ENV,
    ]);
  });

  it('leaves a copied stack removed once its own repository has deleted the entry, as printed', async () => {
    const team = await aReleasedTeam();
    const { ana } = team;
    const entry = '    - {name: mon, compose: [mon.yaml], format: Compose, env: mon.env}\n';
    await ana.commit('Add monitoring', {
      [SPEC]: ana.read(SPEC).replace(/^ *stacks:\n/m, `$&${entry}`),
      '.gitignore': `${ana.read('.gitignore')}mon.env\n`,
      'clusters/mon.yaml': 'services: {web: {image: "mon:$TAG"}}\n',
      'clusters/mon.env': 'TAG=1\n',
    });
    ana.git('push');
    await ana.push();
    await team.reconcile(5);
    expect(servicesOf(team)).toContain('mon_web');
    const blog = team.clone('blog');
    blog.git('remote', 'set-url', 'origin', 'file:///blog');
    blog.git('checkout', '--orphan', 'blog');
    await blog.commit('Start the blog', { [SPEC]: specOf('demo') });
    expect((await blog.removeStack('mon')).output).toContain('Delete its release workflow and its entry there');
    await ana.commit('Remove monitoring', { [SPEC]: ana.read(SPEC).replace(entry, '') });
    ana.git('push');
    const { code, output } = await team.runner().deploy({ env: { SKEP_PIPELINE: 'true' } });
    await ana.push();
    await team.reconcile(5);
    expect([code, entriesOf(team), servicesOf(team)], output).toEqual([0, ['shop'], ['shop_web']]);
  });

  it('changes nothing without the right confirmation, or while another entry depends on the stack', async () => {
    const team = await withStaging();
    const { ana } = team;
    const behind = team.clone('ben');
    await ana.commit('Depend', { [SPEC]: ana.read(SPEC).replace(/^( *)- name: staging\n/m, '$&$1  after: [shop]\n') });
    const refusal = (place: string) => ({
      code: 2,
      output: expect.stringContaining(`In ${place}, the entry of staging lists shop`),
    });
    expect(await ana.removeStack('shop')).toEqual(refusal('demo.yaml'));
    await ana.push();
    const sequence = team.sequence();
    expect(await behind.removeStack('shop')).toEqual(refusal("the controller's spec"));
    expect(await ana.removeStack('staging', {})).toEqual({
      code: 1,
      output: expect.stringContaining('--yes-i-know demo'),
    });
    expect(await ana.removeStack('staging', { answer: 'yes' })).toMatchObject({ code: 1 });
    expect(await ana.removeStack('staging', { yesIKnow: 'staging' })).toMatchObject({ code: 2 });
    expect([team.sequence(), ana.git('status', '--porcelain')]).toEqual([sequence, '']);
  });

  it.each(['Confirm', 'Retain'])('continues after a timeout with deletionPolicy %s', async (policy) => {
    const team = await withStaging(policy);
    const { code, output } = await team.ana.removeStack('staging', {
      yesIKnow: 'demo',
      onSleep: () => team.sim.clock.step(60_000),
    });
    await team.reconcile(3);
    expect([code, entriesOf(team), servicesOf(team)], output).toEqual([1, ['shop'], ['shop_web', 'staging_web']]);
    await runAdvice(output, SKEP.pushWithoutStack('demo', 'staging'), () => team.runner().removeStack('staging'));
    expect(servicesOf(team)).toEqual(['shop_web']);
  });

  it('names the hold that keeps the controller from accepting the spec', async () => {
    const team = await withStaging();
    const { ana } = team;
    await ana.commit('Upgrade', { [SPEC]: `${ana.read(SPEC)}  engine: {version: 29.1.0}\n` });
    await ana.push();
    const onSleep = () => team.sim.clock.step(300_000).then(() => team.reconcile());
    expect(await ana.removeStack('staging', { yesIKnow: 'demo', onSleep })).toEqual({
      code: 1,
      output: expect.stringMatching(/is not complete.*spec\.engine\.version/),
    });
  });

  it('removes a stack that was retained before deletionPolicy changed', async () => {
    const team = await withStaging('Retain');
    const { ana } = team;
    const retained = ana.git('show', `HEAD~:${SPEC}`);
    for (const text of [retained, retained.replace('Retain', 'Confirm')]) {
      await ana.commit('Edit the spec', { [SPEC]: `${text}\n` });
      await ana.push();
      await team.reconcile(3);
    }
    expect(servicesOf(team)).toContain('staging_web');
    const { code, output } = await ana.removeStack('staging');
    expect([code, servicesOf(team)], output).toEqual([0, ['shop_web']]);
  });

  it("removes retained services only after the proxy has dropped their routes, because it uses the stack's network", async () => {
    const team = await withStaging('Retain');
    const route = { stack: 'staging', host: 'staging.test', service: 'staging_web', state: 'Pending' };
    const seen: string[][] = [];
    async function onSleep(): Promise<void> {
      await team.reconcile();
      if (seen.length === 4) return;
      seen.push(servicesOf(team));
      const file = team.sim.status();
      const text = JSON.stringify({ ...file, status: { ...file.status, routes: [route] } });
      team.ana.write({ '../status/demo.json': text });
    }
    const { code, output } = await team.ana.removeStack('staging', { yesIKnow: 'demo', onSleep });
    expect([code, seen.at(-1), servicesOf(team)], output).toEqual([0, ['shop_web', 'staging_web'], ['shop_web']]);
  });

  it('stops if another run adds the entry again', async () => {
    const team = await withStaging('Retain');
    const ben = team.clone('ben');
    async function onSleep(): Promise<void> {
      await team.reconcile(2);
      await ben.push(true);
    }
    const result = await team.ana.removeStack('staging', { yesIKnow: 'demo', onSleep });
    expect([result, servicesOf(team)]).toEqual([
      { code: 1, output: expect.stringContaining('added its entry again') },
      ['shop_web', 'staging_web'],
    ]);
  });
});

describe('the recipe for previews', () => {
  const manifest = (name: string) => fileURLToPath(new URL(`../../../manifests/ci/${name}`, import.meta.url));
  const pipeline = (name: string) => parse(readFileSync(manifest(name), 'utf8'));
  const LISTS = { type: 'string', multiple: true } as const;
  const [FLAG, TEXT] = [{ type: 'boolean' }, { type: 'string' }] as const;

  /** Runs preview.sh with a skep that only prints its arguments, and then those commands in the simulation. */
  async function job(team: Team, step: string, number: number, code = 0, changes = {}) {
    const runner = team.runner();
    runner.git('checkout', '-b', `pr-${number}`);
    await runner.commit(`Change ${code}`, { 'compose.yaml': composeWith(code, DB), ...changes });
    const variables = JSON.stringify(pipeline('github-preview.yml').env).replaceAll(/\$\{\{.*?\}\}/g, `${number}`);
    const env = {
      ...JSON.parse(variables),
      CLUSTER: 'demo',
      PREVIEW_ENV: DEVELOPMENT_ENV,
      SKEP: 'echo',
      PATH: process.env.PATH,
    };
    const lines = execFileSync('sh', [manifest('preview.sh'), step], { cwd: runner.directory, env, encoding: 'utf8' });
    for (const line of lines.trim().split('\n')) {
      const options = {
        yes: FLAG,
        replace: FLAG,
        build: FLAG,
        purge: FLAG,
        timeout: TEXT,
        name: TEXT,
        route: LISTS,
        file: LISTS,
        secret: LISTS,
        'remove-stack': TEXT,
        'yes-i-know': TEXT,
      };
      const { values, positionals } = parseArgs({ args: line.split(' '), options, allowPositionals: true });
      const [command, , stack] = positionals;
      const yesIKnow = values['yes-i-know'] ?? '';
      const { name, route: routes, file: files = [], secret: secrets = [], replace: isReplacing = false } = values;
      const buildMode = values.build ? 'build' : undefined;
      const result = await (command === 'deploy'
        ? runner.deploy({ name, routes, files, secrets, isReplacing, buildMode, env: { SKEP_PIPELINE: 'true' } })
        : command === 'push'
          ? runner.removeStack(values['remove-stack'] ?? '', { yesIKnow })
          : runner.secrets({ stack, yesIKnow, ...(values.purge && { purge: true }) }));
      expect(result.code, `${line}\n${result.output}`).toBe(0);
      // Nothing may be sent from an unmerged branch, and nobody commits or saves what the job writes.
      if (command === 'deploy') expect(result.output).not.toMatch(/skep push demo|git add|--save/);
    }
  }

  it('creates, updates and removes previews beside production, and the next one is not held', async () => {
    const team = await aReleasedTeam({ 'compose.yaml': composeWith(0, DB) });
    await team.ana.deploy({ routes: ['shop.test=web:8080'], acmeEmail: 'ana@shop.test' });
    await team.ana.commit('Add a route');
    team.ana.git('push');
    await job(team, 'release', 1, 1);
    await job(team, 'release', 2, 2);
    // A force push.
    await job(team, 'release', 1, 3);
    const main = await team.runner().deploy({ env: { SKEP_PIPELINE: 'true', GITHUB_ACTIONS: 'true' } });
    expect(main).toEqual({ code: 0, output: expect.not.stringContaining('::warning') });
    await job(team, 'remove', 1);
    await job(team, 'release', 3, 4);
    expect(entriesOf(team)).toEqual(['shop', 'shop-pr-2', 'shop-pr-3']);
    expect(servicesOf(team).join()).not.toContain('pr-1');
    const files = (await team.destination.read())?.pushed?.files ?? {};
    const preview = JSON.parse(Buffer.from(files['releases/shop-pr-3.json'] ?? '', 'base64').toString());
    expect(Buffer.from(preview.files['stacks/shop-pr-3/.env'], 'base64').toString()).toContain('minnow');
    expect([files['releases/shop-pr-1.json'], team.released('.env')]).toEqual([undefined, PRODUCTION_ENV]);
  });

  it("builds the pull request's code for a service that also names an image", async () => {
    const team = await aReleasedTeam();
    await team.ana.deploy({ routes: ['shop.test=web:8080'], acmeEmail: 'ana@shop.test' });
    const worker = '  worker: {build: ., image: acme/worker}\n';
    await job(team, 'release', 1, 1, { 'compose.yaml': composeWith(1, worker + DB) });
    const files = (await team.destination.read())?.pushed?.files ?? {};
    const { entry } = JSON.parse(Buffer.from(files['releases/shop-pr-1.json'] ?? '', 'base64').toString());
    expect(Object.keys(entry.built)).toEqual(['web', 'worker']);
  });

  it("releases a preview that builds nothing, and sends none of its branch's settings", async () => {
    const team = await aReleasedTeam();
    await team.ana.deploy({ routes: ['shop.test=web:8080'], acmeEmail: 'ana@shop.test' });
    await team.ana.commit('Add a route');
    team.ana.git('push');
    const changes = (tag: number) => ({
      'compose.yaml': `name: shop\nservices:\n  web: {image: "acme/shop:${tag}", env_file: .env}\n${DB}`,
      [SPEC]: `${team.ana.read(SPEC)}  alerts: {delay: 7m}\n`,
    });
    for (const tag of [1, 2]) await job(team, 'release', 1, tag, changes(tag));
    expect(team.spec().spec.stacks).toMatchObject([{ name: 'shop' }, { name: 'shop-pr-1', released: true }]);
    expect(team.specText()).not.toContain('7m');
  });

  it.each([
    ['builds', composeWith(1, DB)],
    ['builds nothing', `name: shop\nservices:\n  web: {image: "acme/shop:1", env_file: .env}\n${DB}`],
  ])("sends no setting to a cluster that lacks the project's other stacks, for a preview that %s", async (_, text) => {
    const spec = `${specOf('demo')}  https: {acme: {email: ana@shop.test}}\n`;
    const team = await aTeam({ [SPEC]: spec });
    const changes = { 'compose.yaml': text, [SPEC]: `${spec}  alerts: {delay: 7m}\n` };
    for (const code of [1, 2]) await job(team, 'release', 1, code, changes);
    expect(team.spec().spec.stacks).toMatchObject([{ name: 'shop-pr-1', released: true }]);
    expect(team.specText()).not.toContain('7m');
  });

  it.each(['shop', 'shop-pr-', ''])('refuses the name "%s"', (STACK) => {
    const env = { PATH: process.env.PATH, CLUSTER: 'demo', STACK, SKEP: 'echo' };
    expect(spawnSync('sh', [manifest('preview.sh'), 'remove'], { env, encoding: 'utf8' })).toMatchObject({
      status: 2,
      stdout: '',
    });
  });

  it('has one concurrency group for the release and the removal, and skips forks', () => {
    const { concurrency, jobs } = pipeline('github-preview.yml');
    expect([concurrency, Object.keys(jobs), jobs.preview.if]).toEqual([
      expect.stringContaining('pull_request.number'),
      ['preview'],
      'github.event.pull_request.head.repo.full_name == github.repository',
    ]);
    const { '.skep preview': shared, ...gitlabJobs } = pipeline('gitlab-preview.yml');
    expect(shared.resource_group).toContain('$CI_MERGE_REQUEST_IID');
    const sameProject = expect.stringContaining('$CI_MERGE_REQUEST_SOURCE_PROJECT_ID == $CI_MERGE_REQUEST_PROJECT_ID');
    const job = { extends: '.skep preview', rules: [{ if: sameProject }] };
    expect(Object.values(gitlabJobs)).toMatchObject([job, job]);
  });
});

describe("main's job after an abandoned branch", () => {
  it('takes the route back with --replace, and annotates the setting that stays', async () => {
    const team = await aReleasedTeam();
    const { ana, spec } = team;
    await ana.deploy({ routes: ['shop.test=web:8080'], acmeEmail: 'ana@shop.test' });
    await ana.commit('Add a route');
    ana.git('push');
    ana.git('checkout', '-b', 'trial');
    const edited = `${ana.read(SPEC).replace('8080', '3000')}  alerts: {delay: 7m}\n`;
    await ana.commit('Move the port', { [SPEC]: edited, 'compose.yaml': composeWith(1) });
    await ana.deploy();
    const port = () => spec().spec.stacks?.[0]?.routes?.[0]?.port;
    const env = { SKEP_PIPELINE: 'true', GITHUB_ACTIONS: 'true' };
    expect([(await team.runner().deploy({ env })).code, port()]).toEqual([1, 3000]);
    const { code, output } = await team.runner().deploy({ env, isReplacing: true });
    expect([code, port()], output).toEqual([0, 8080]);
    expect(output).toMatch(/stacks.shop.routes: .*port: 3000.* → .*port: 8080/);
    expect(output.match(/^::warning .*/gm)).toEqual([
      expect.stringMatching(/keeps its alerts \(sent by ana.*skep status demo$/),
    ]);
  });

  it('says that the controller lacks a setting that the branch has removed', async () => {
    const { ana, runner } = await aReleasedTeam({ [SPEC]: `${specOf('demo')}  alerts: {delay: 7m}\n` });
    ana.git('checkout', '-b', 'trial');
    await ana.commit('Drop the delay', { [SPEC]: ana.read(SPEC).replace('  alerts: {delay: 7m}\n', '') });
    await ana.push();
    const { output } = await runner().deploy({ env: { SKEP_PIPELINE: 'true', GITHUB_ACTIONS: 'true' } });
    expect(output).toMatch(/^::warning .*The controller stays without alerts \(removed by ana/m);
  });

  it('annotates a stack that only the branch has, and one that was removed without a commit', async () => {
    const team = await aReleasedTeam();
    const { ana } = team;
    await ana.deploy({ name: 'staging' });
    await ana.commit('Add staging');
    ana.git('push');
    ana.git('checkout', '-b', 'trial');
    await ana.commit('Add monitoring', {
      [SPEC]: ana.read(SPEC).replace(/^ *stacks:\n/m, '$&    - {name: mon, compose: [mon.yaml], format: Compose}\n'),
      'clusters/mon.yaml': 'services: {web: {image: "mon:1"}}\n',
    });
    await ana.push();
    await ana.removeStack('staging');
    const { output } = await team.runner().deploy({ env: { SKEP_PIPELINE: 'true', GITHUB_ACTIONS: 'true' } });
    expect(output.match(/^::warning .*/gm)).toEqual([
      expect.stringContaining('keeps its stacks.mon (sent by ana'),
      expect.stringContaining("stacks.staging (the controller's was removed by"),
    ]);
  });
});
