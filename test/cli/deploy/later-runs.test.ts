// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are variables of Compose files
import { execSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { mkdir, rename, rm, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { STACK_LABEL } from '../../../src/model/stack.ts';
import { aService, aSwarm } from '../../support/planner/builders.ts';
import { aProject, specOf, WRITTEN } from '../support/compose-project.ts';
import { aProjectWithController } from '../support/deploy-controller.ts';
import { aStatus, putStatus } from '../support/status-builder.ts';

const web = (more = '') => `services: {web: {image: "web:\${TAG:-latest}"${more}}}`;

/** Projects without the usual fixture's files, in any directory. */
async function aWorkspace(files: Readonly<Record<string, string>>) {
  const project = await aProject();
  const { harness } = project;
  await project.put('.', files);
  return {
    ...project,
    at: (path: string) => join(harness.dir, path),
    sh: (line: string) => execSync(line, { cwd: harness.dir }).toString(),
    deploy: (directory: string, ...flags: string[]) => harness.run('deploy', 'prod', directory, '--yes', ...flags),
    names: () => project.spec().stacks.map(({ name }: { name: string }) => name),
    entry: () => project.spec().stacks[0],
  };
}

describe('the files of a later skep deploy', () => {
  const LAYOUT = { 'shop/compose.yaml': web(), 'shop/compose.override.yaml': '{}', 'shop/compose.prod.yaml': '{}' };
  const CHOSEN = ['stacks/shop/compose.yaml', 'stacks/shop/compose.prod.yaml'];

  it('are those that were named, also after a rename, and a missing one is refused', async () => {
    const { deploy, entry, at, output } = await aWorkspace(LAYOUT);
    await deploy('shop', '-f', 'compose.yaml', '-f', 'compose.prod.yaml');
    expect([await deploy('shop'), entry().compose]).toEqual([WRITTEN, CHOSEN]);
    expect(output()).toMatch(/not used.*: compose\.override\.yaml/);
    await rename(at('shop/compose.yaml'), at('shop/compose.yml'));
    await deploy('shop');
    expect(entry().compose).toEqual(['stacks/shop/compose.yml', CHOSEN[1]]);
    await rm(at('shop/compose.prod.yaml'));
    expect([await deploy('shop'), entry().compose.length]).toEqual([2, 2]);
  });

  it('name a development override, with flags that leave it out', async () => {
    const { deploy, entry, output } = await aWorkspace(LAYOUT);
    await deploy('shop');
    const [, flags = ''] = /usually a development override.* add (.*)/.exec(output()) ?? [];
    await deploy('shop', ...flags.split(' '));
    expect(entry().compose).toEqual([CHOSEN[0]]);
  });

  it('leave out a default override if the operator says so, and otherwise end with a warning', async () => {
    const { harness, answers, entry } = await aWorkspace(LAYOUT);
    Object.assign(harness.context, { isStdinTTY: true });
    answers.push('n', 'y');
    expect([await harness.run('deploy', 'prod', 'shop'), entry().compose]).toEqual([WRITTEN, [CHOSEN[0]]]);
    const { deploy } = await aProjectWithController({ 'compose.yaml': web() });
    expect((await deploy()).output).toMatch(/Warning: compose\.override\.yaml is usually a development override.*\n$/);
    expect((await deploy()).output).toContain('usually a development override');
  });

  it('take --env, which the error for --env-file names', async () => {
    const { deploy, output } = await aWorkspace(LAYOUT);
    expect([await deploy('shop', '--env-file', 'a.env'), output()]).toEqual([
      2,
      expect.stringContaining('--env a.env'),
    ]);
  });

  it('name the shell variables that Compose would use, without their values', async () => {
    const { deploy, harness, output } = await aWorkspace({
      'shop/compose.yaml': web(', environment: [API_KEY, "SAME=${SAME}", "ESCAPED=$$OTHER"]'),
      'shop/.env': 'SAME=1',
    });
    Object.assign(harness.context.env, { TAG: 'seven', API_KEY: 'swordfish', SAME: '1', OTHER: 'x' });
    await deploy('shop');
    expect(output()).toContain('your shell sets TAG, API_KEY differently');
    expect(output()).not.toMatch(/seven|swordfish/);
  });

  it('warn if a service reads .env although the stack has another variables file', async () => {
    const files = { 'shop/compose.yaml': web(', env_file: .env'), 'shop/.env': 'A=1', 'shop/staging.env': 'A=2' };
    const { deploy, output } = await aWorkspace(files);
    await deploy('shop', '--env', 'staging.env');
    expect(output()).toContain('also reads .env');
  });
});

it('skep deploy shows every warning once for a copy that skep 0.8 wrote', async () => {
  const { deploy, put, read, output } = await aWorkspace({ 'shop/compose.yaml': web(', cpu_shares: 2') });
  await deploy('shop');
  const digests = Object.entries(JSON.parse(read('stacks/shop/.skep-copied.json'))).filter(([key]) => key[0] !== '/');
  await put('clusters/stacks/shop', { '.skep-copied.json': JSON.stringify(Object.fromEntries(digests)) });
  await deploy('shop');
  await deploy('shop');
  expect(output().match(/cpu_shares|earlier warning/g)).toEqual(['cpu_shares', 'cpu_shares', 'earlier warning']);
});

describe('a .env that sets COMPOSE_FILE', () => {
  const FILES = {
    'shop/.env': 'COMPOSE_FILE=deploy/compose.yaml\nCOMPOSE_PROJECT_NAME=store\nTAG=7',
    'shop/deploy/compose.yaml': web(),
  };

  it("is the stack's variables file, and names the stack", async () => {
    const { deploy, spec } = await aWorkspace(FILES);
    await deploy('shop');
    await deploy('shop');
    expect(spec().stacks).toMatchObject([{ name: 'store', env: 'stacks/store/.env' }]);
  });

  it('is refused next to a second .env, until --env chooses one', async () => {
    const { deploy, isUntouched } = await aWorkspace({ ...FILES, 'shop/deploy/.env': 'TAG=8' });
    expect([await deploy('shop'), isUntouched()]).toEqual([2, true]);
    expect(await deploy('shop', '--env', '.env')).toBe(WRITTEN);
  });

  it('changes neither the name nor the variables file of a stack that skep 0.8 deployed', async () => {
    const { deploy, spec, sh, output } = await aWorkspace(FILES);
    sh(`cp -R ${new URL('../../fixtures/v0.8/project-copy', import.meta.url).pathname}/. clusters`);
    const before = spec();
    expect([await deploy('shop'), await deploy('shop'), spec()]).toEqual([WRITTEN, WRITTEN, before]);
    expect(output()).toContain('To use it, add --name deploy --env .env');
    await deploy('shop', '--name', 'deploy', '--env', '.env');
    await deploy('shop');
    expect(spec().stacks).toMatchObject([{ name: 'deploy', env: 'stacks/deploy/.env' }]);
  });
});

describe('the stack of a later skep deploy', () => {
  it('has the name that was chosen, and must be named if there are several', async () => {
    const { deploy, names, output } = await aWorkspace({ 'shop/compose.yaml': web() });
    await deploy('shop', '--name', 'store');
    expect([await deploy('shop'), names()]).toEqual([WRITTEN, ['store']]);
    await deploy('shop', '--name', 'staging');
    expect(await deploy('shop')).toBe(2);
    expect(output()).toMatch(/store, staging.*--name/);
  });

  it('is another one if --file or --env selects another project, but never because the files changed their name', async () => {
    const { deploy, names, put } = await aWorkspace({
      ...{ 'repo/a/compose.yaml': web(), 'repo/b/compose.yaml': web() },
      ...{ 'shop/compose.yaml': web(), 'shop/staging.env': 'COMPOSE_PROJECT_NAME=staging' },
    });
    await deploy('repo', '-f', 'a/compose.yaml');
    await deploy('repo', '-f', 'b/compose.yaml');
    await deploy('shop');
    await put('shop', { 'compose.yaml': `name: renamed\n${web()}` });
    expect(await deploy('shop')).toBe(2);
    await deploy('shop', '--env', 'staging.env');
    expect(names()).toEqual(['a', 'b', 'shop', 'staging']);
  });

  it('is not replaced by another project of its name, unless that has moved', async () => {
    const files = ['shop/docker', 'shop/other/docker', 'blog/docker', 'clone/docker', 'archive/docker'];
    const { deploy, sh, names, read, output } = await aWorkspace(
      Object.fromEntries(files.map((directory) => [`${directory}/compose.yaml`, `${web()} # ${directory}`])),
    );
    const remotes = {
      shop: 'https://ci:swordfish@git.test/team/shop.git',
      clone: 'git@git.test:team/shop',
      blog: 'ssh://git@git.test:22/team/blog',
    };
    for (const [name, url] of Object.entries(remotes))
      sh(`git init -q ${name} && git -C ${name} remote add origin ${url}`);
    await deploy('shop/docker');
    const manifest = read('stacks/docker/.skep-copied.json');
    expect(manifest).not.toMatch(/swordfish|git\.test/);
    expect([await deploy('blog/docker'), await deploy('shop/other/docker')]).toEqual([2, 2]);
    expect([await deploy('clone/docker'), await deploy('archive/docker')]).toEqual([WRITTEN, WRITTEN]);
    expect(output()).toContain('last deployed from another directory');
    expect(await deploy('blog/docker')).toBe(2);
    await deploy('blog/docker', '--name', 'blog');
    expect([await deploy('blog/docker'), names()]).toEqual([WRITTEN, ['docker', 'blog']]);
    expect(read('stacks/docker/compose.yaml')).toContain('archive');
    sh('git -C shop remote set-url origin https://git.test/moved/shop');
    expect([await deploy('shop/docker', '--force'), await deploy('shop/docker')]).toEqual([WRITTEN, WRITTEN]);
  });

  it.each(['магазин', 'my_shop-'])('cannot be named after the directory %s', async (directory) => {
    const { deploy, output } = await aWorkspace({ [`${directory}/compose.yaml`]: web() });
    expect([await deploy(directory), output()]).toEqual([2, expect.stringContaining('--name')]);
  });
});

describe('a bind in a later skep deploy', () => {
  it.each([
    ['shop', ''],
    ['shop', ':ro'],
    ['clusters/stacks/shop', ''],
  ])('becomes a volume only with --data once it has delivered files (%s%s)', async (directory, mode) => {
    const { deploy, entry, at, output } = await aWorkspace({
      [`${directory}/compose.yaml`]: web(`, volumes: ["./site:/html${mode}"]`),
      [`${directory}/site/index.html`]: 'hello',
    });
    await deploy(directory);
    await rm(at(`${directory}/site`), { recursive: true });
    expect([await deploy(directory), entry().data]).toEqual([2, undefined]);
    expect(output()).toContain('--data ./site');
    expect([await deploy(directory, '--data', './site'), entry().data]).toEqual([WRITTEN, ['./site']]);
  });

  it('reports files that appear in a data directory, with advice that delivers them', async () => {
    const { deploy, put, harness, read, output } = await aWorkspace({
      'shop/compose.yaml': web(', volumes: ["./dags:/dags"]'),
    });
    await deploy('shop');
    await put('shop', { 'dags/report.py': 'print()' });
    await deploy('shop');
    expect(output()).toContain('./dags is a volume, so the services do not see its local files (report.py)');
    await put('shop', { 'compose.yaml': web(', volumes: ["./dags:/dags:ro"]') });
    await harness.run('update', 'prod', '--set', 'spec.stacks[0].data=[]');
    await deploy('shop');
    expect(read('stacks/shop/dags/report.py')).toBe('print()');
  });

  it('can change between a file and a directory', async () => {
    const { deploy, put, at, read } = await aWorkspace({
      'shop/compose.yaml': web(', volumes: ["./conf:/conf:ro"]'),
      'shop/conf/a': '1',
    });
    await deploy('shop');
    await rm(at('shop/conf/a'));
    await put('shop', { 'conf/a/b': '2' });
    expect([await deploy('shop'), read('stacks/shop/conf/a/b')]).toEqual([WRITTEN, '2']);
  });
});

describe('a port that two stacks declare', () => {
  it('blocks only the stack that does not have it', async () => {
    const ports = web(', ports: ["80:80"]');
    const { deploy, put, harness } = await aWorkspace({ 'shop/compose.yaml': ports, 'blog/compose.yaml': web() });
    await deploy('shop');
    await deploy('blog');
    await put('.', { 'blog/compose.yaml': ports, 'clusters/stacks/blog/compose.yaml': ports });
    const services = [aService('shop_web', { labels: { [STACK_LABEL]: 'shop' }, ports: ['80/tcp'] })];
    const observation = { swarm: { ok: true, value: aSwarm({ services }) } };
    await putStatus(harness.dir, aStatus('prod', { observation }));
    expect([await deploy('shop'), await deploy('blog')]).toEqual([WRITTEN, 2]);
  });
});

describe('skep deploy writes nothing', () => {
  it("if the stack publishes another stack's port", async () => {
    const ports = web(', ports: ["80:80"]');
    const { deploy, names, path } = await aWorkspace({
      'shop/compose.yaml': ports,
      'blog/compose.yaml': ports,
      'site/compose.yaml': web(),
    });
    await deploy('shop');
    expect(await deploy('blog')).toBe(2);
    expect(await deploy('site', '--route', 'site.test=web:8080', '--acme-email', 'ops@site.test')).toBe(2);
    expect([names(), existsSync(path('stacks/blog'))]).toEqual([['shop'], false]);
  });

  it.each(['prod.yaml', 'stacks/shop/compose.yaml'])('if %s changes during the question', async (name) => {
    const { deploy, put, harness, path, read, output } = await aWorkspace({ 'shop/compose.yaml': web() });
    await deploy('shop');
    await put('shop', { 'compose.yaml': web(', user: new'), 'compose.skep.yaml': '{}' });
    Object.assign(harness.context, {
      async ask() {
        writeFileSync(path(name), `${read(name)}\n# edited`);
        return 'y';
      },
    });
    await harness.run('deploy', 'prod', 'shop');
    expect(output()).toContain('changed while this command ran');
    expect([read(name).endsWith('# edited'), read('stacks/shop/compose.yaml').includes('new')]).toEqual([true, false]);
    expect(existsSync(path('stacks/shop/compose.skep.yaml'))).toBe(false);
  });

  it('after an interrupt, even if the answer was yes', async () => {
    const { harness, isUntouched } = await aWorkspace({ 'shop/compose.yaml': web() });
    Object.assign(harness.context, {
      async ask() {
        harness.stop.abort();
        return 'y';
      },
    });
    expect([await harness.run('deploy', 'prod', 'shop'), isUntouched()]).toEqual([1, true]);
  });

  it.each([
    ['stacks/shop', 'shop'],
    ['stacks/shop/conf', 'shop/conf'],
    ['stacks/shop/conf', 'nowhere'],
  ])('through a link from %s to %s', async (link, target) => {
    const { deploy, path, at, read } = await aWorkspace({
      'shop/compose.yaml': web(', volumes: ["./conf:/conf:ro"]'),
      'shop/conf/a': '1',
    });
    await mkdir(join(path(link), '..'), { recursive: true });
    await symlink(at(target), path(link));
    expect([await deploy('shop'), read('prod.yaml')]).toEqual([2, specOf('prod')]);
    expect([readFileSync(at('shop/conf/a'), 'utf8'), existsSync(at('shop/.skep-copied.json'))]).toEqual(['1', false]);
  });

  it('to a spec with a syntax error, which it shows', async () => {
    const { deploy, output } = await aProject({}, specOf('prod').replaceAll('  ', '\t'));
    expect([await deploy('--yes'), output()]).toEqual([2, expect.stringMatching(/prod\.yaml:\d+:\d+/)]);
  });
});
