// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are variables of Compose files
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { aProject, WRITTEN } from '../support/compose-project.ts';

/** A project whose repository tracks every file that it does not ignore. */
async function aRepository(web: object, files: Readonly<Record<string, string>> = {}, rest: object = {}) {
  const compose = JSON.stringify({ services: { web: { image: 'web', ...web } }, ...rest });
  const project = await aProject({ 'compose.yaml': compose, 'compose.override.yaml': '{}', ...files });
  for (const args of [
    ['init', '--quiet'],
    ['add', '.'],
  ])
    execFileSync('git', args, { cwd: join(project.harness.dir, 'My.Shop') });
  return project;
}
const DATA = { volumes: ['./data:/app/data'] };

describe('a writable ./data', () => {
  it('is delivered read-only if git tracks its files, and the plan says so', async () => {
    const { deploy, output, read, spec } = await aRepository(DATA, { 'data/units.csv': 'g' });
    expect(await deploy('--yes'), output()).toBe(WRITTEN);
    expect([read('stacks/myshop/data/units.csv'), spec().stacks[0].data]).toEqual(['g', undefined]);
    expect(output()).toContain('./data: a directory of the project is mounted read-only');
  });

  it('is refused if one of them is a database, also in a later run', async () => {
    const database = { 'data/store': 'SQLite format 3\0rows' };
    const first = await aRepository(DATA, { 'data/units.csv': 'g', ...database });
    expect([await first.deploy('--yes'), first.isUntouched()]).toEqual([2, true]);
    expect(first.output()).toContain('./data/store is a database');

    const later = await aRepository(DATA, { 'data/units.csv': 'g' });
    await later.deploy('--yes');
    await later.put('My.Shop', database);
    execFileSync('git', ['add', '.'], { cwd: join(later.harness.dir, 'My.Shop') });
    expect(await later.deploy('--yes')).toBe(2);
  });

  it.each<[string, object, Record<string, string>]>([
    ['git would ignore a new file', DATA, { '.gitignore': 'data/*\n!data/README\n' }],
    ['a database server writes it', { image: 'redis', volumes: ['./data:/data'] }, {}],
  ])('is data if %s', async (_, web, files) => {
    const { deploy, output } = await aRepository(web, { 'data/README': 'x', ...files });
    expect([await deploy('--yes'), output()]).toEqual([
      2,
      expect.stringContaining('These data directories have files'),
    ]);
  });

  it('is data if it has a file that git does not track', async () => {
    const { deploy, put } = await aRepository(DATA, { 'data/units.csv': 'g' });
    await put('My.Shop', { 'data/upload': 'x' });
    expect(await deploy('--yes')).toBe(2);
  });
});

describe('skep deploy', () => {
  it('gives a data directory the name of a volume only if no service mounts that', async () => {
    const [bind, rest] = ['./letsencrypt:/letsencrypt', { volumes: { letsencrypt: {} } }];
    expect(await (await aRepository({ volumes: [bind] }, {}, rest)).deploy('--yes')).toBe(WRITTEN);
    expect(await (await aRepository({ volumes: [bind, 'letsencrypt:/old'] }, {}, rest)).deploy('--yes')).toBe(2);
  });

  it('says what to do about a large file, and does not advise the :ro that its mount has', async () => {
    const { deploy, output, put } = await aRepository(
      { volumes: ['./data:/data:ro'] },
      { 'data/a.zip': 'x'.repeat(2 ** 20 + 1) },
    );
    expect([await deploy('--yes'), await deploy('--yes', '--data', './data')]).toEqual([2, 2]);
    expect(output()).toContain('data/a.zip is larger than 1 MiB: copy it into the image');
    expect(output()).not.toContain(':ro');
    await put('My.Shop', { 'compose.skep.yaml': 'services: {web: {volumes: !override ["/srv/data:/data:ro"]}}' });
    expect(await deploy('--yes')).toBe(WRITTEN);
  });

  it('advises a volume for a writable directory with a large file', async () => {
    const files = { 'index/words.bin': 'x'.repeat(2 ** 20 + 1) };
    const { deploy, output } = await aRepository({ volumes: ['./index:/srv/index'] }, files);
    expect([await deploy('--yes'), output()]).toEqual([2, expect.stringMatching(/words.bin.*--data .\/index/)]);
    expect([await deploy('--yes', '--data', './index'), output()]).toEqual([2, expect.stringContaining('--empty')]);
    expect(await deploy('--yes', '--data', './index', '--empty')).toBe(WRITTEN);
  });

  it('warns that a file is read-only unless servers only read it', async () => {
    const volumes = [
      './Caddyfile:/etc/caddy/Caddyfile',
      './conf:/etc/nginx/conf.d',
      './acme.json:/etc/traefik/acme.json',
    ];
    const { deploy, output } = await aRepository({ volumes }, { Caddyfile: ':80', 'acme.json': '{}' });
    await deploy('--yes');
    expect(output().match(/\S+ a \w+ of the project is mounted read-only/g)).toEqual([
      expect.stringContaining('./acme.json'),
    ]);
  });

  it('does not advise setting a variable in a file that git tracks', async () => {
    const web = { environment: ['KEY=${KEY:?}'] };
    const { deploy, output, put, harness } = await aRepository(web, { '.gitignore': '*.local\n' });
    expect(await deploy('--yes')).toBe(2);
    expect(output()).toContain('KEY requires a value: git tracks .env, so put no secret there');
    await put('My.Shop', { '.env': 'KEY=default' });
    Object.assign(harness.context.env, { KEY: 'hunter2' });
    await deploy();
    expect(output()).toContain('skep uses no shell variables: git tracks .env');
    expect(output()).not.toContain('set it in .env');
    await put('My.Shop', { '.env.local': 'KEY=hunter2' });
    expect(await deploy('--yes', '--env', '.env.local')).toBe(WRITTEN);
  });

  it("names --env for Compose's --env-file", async () => {
    const { deploy, output } = await aRepository({});
    expect([await deploy('--env-file', '.env'), output()]).toEqual([2, expect.stringMatching(/--env[ ?]/)]);
  });
});
