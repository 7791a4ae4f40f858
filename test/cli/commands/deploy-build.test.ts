// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are variables of Compose files
import { execFileSync } from 'node:child_process';
import { appendFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { describeResult } from '../../../src/cli/deploy/describe-result.ts';
import { pathsOf } from '../../../src/cli/files/paths.ts';
import type { MachineId } from '../../../src/model/ids.ts';
import { shippedImageName } from '../../../src/model/shipped-images.ts';
import { bakeFileOf, privilegesOf } from '../../../src/operations/deploy/build/bake-file.ts';
import { resolveBuilds } from '../../../src/operations/deploy/build/build-sections.ts';
import { checkContexts } from '../../../src/operations/deploy/build/check-contexts.ts';
import { archFor } from '../../../src/operations/deploy/build/target-nodes.ts';
import type { BuildMode } from '../../../src/operations/deploy/choose-builds.ts';
import { draftDeployment } from '../../../src/operations/deploy/draft-deployment.ts';
import { planDeployment } from '../../../src/operations/deploy/plan-deployment.ts';
import { aProject, specOf } from '../support/compose-project.ts';
import { aController, put } from '../support/status-builder.ts';

const SHIPPED = shippedImageName('myshop', 'arm64', 'a'.repeat(16));
const PUSHED = `registry.example.com/web:live@sha256:${'b'.repeat(64)}`;

/** @param built the field of an entry from an earlier run. If omitted, there is no entry. */
async function aBuiltProject(services: object, built?: object, rest: object = {}) {
  const entry = { name: 'myshop', format: 'Compose', compose: ['stacks/myshop/compose.yaml'], built };
  const spec = specOf('prod') + (built ? `  stacks: [${JSON.stringify(entry)}]\n` : '');
  const files = { 'compose.yaml': JSON.stringify({ services, ...rest }), 'compose.override.yaml': '{}' };
  const project = await aProject(files, spec);
  if (built) await project.put('clusters/stacks/myshop', { '.skep-copied.json': '{}' });
  const { context, dir } = project.harness;
  const source = join(dir, 'My.Shop');
  const request = { cluster: 'prod', directory: source, files: [], profiles: [], data: [], open: [] };
  const draft = (buildMode?: BuildMode) =>
    draftDeployment({ ...request, isEmptyAccepted: false, isForced: false, buildMode }, pathsOf({}, context), context);
  return { ...project, source, draft };
}

describe('the services that skep deploy builds', () => {
  const VENDOR = { build: '.', image: 'registry.example.com/web:live' };
  const LOCAL = { build: '.', image: 'web' };
  it.each<[string, object, object | undefined, BuildMode | undefined, string]>([
    ['without an image', { build: '.' }, undefined, undefined, 'sent'],
    ['without an image, in an existing entry', { build: '.' }, {}, undefined, 'sent'],
    ['with a local name', LOCAL, undefined, undefined, 'sent'],
    ['with a local name, in an existing entry', LOCAL, {}, undefined, 'pulled'],
    ['with a local name, in an existing entry, after --build', LOCAL, {}, 'build', 'sent'],
    ["with a vendor's image", VENDOR, undefined, undefined, 'pulled'],
    ['with pull_policy: build', { ...VENDOR, pull_policy: 'build' }, undefined, undefined, 'sent'],
    ['with --push', VENDOR, {}, 'push', 'pushed'],
    ['that was sent before', VENDOR, { web: SHIPPED }, undefined, 'sent'],
    ['that got a digest from set-image', VENDOR, { web: PUSHED }, undefined, 'sent'],
  ])('include a service %s', async (_, web, built, mode, expected) => {
    const { builds } = await (await aBuiltProject({ web }, built)).draft(mode);
    const [target] = builds.targets;
    expect(target ? (target.pushTo ? 'pushed' : 'sent') : 'pulled').toBe(expected);
  });

  it('pass their image to the services that name it', async () => {
    const services = { web: LOCAL, worker: { image: 'web:latest' }, db: { image: 'postgres' } };
    expect((await (await aBuiltProject(services)).draft()).builds.targets).toEqual([
      { key: 'web', services: ['web', 'worker'] },
    ]);
  });

  it('keep their images with --no-build, and a removed one leaves the entry', async () => {
    const project = await aBuiltProject({ web: { build: '.' } }, { web: SHIPPED, old: SHIPPED });
    await project.deploy('--yes', '--no-build');
    expect(project.spec().stacks[0].built, project.output()).toEqual({ web: SHIPPED });
  });

  it('pass their image to a new service with --no-build too, instead of leaving it to be pulled', async () => {
    const { draft } = await aBuiltProject({ web: LOCAL, worker: { image: 'web' } }, { web: SHIPPED });
    expect((await draft('none')).entry.built).toEqual({ web: SHIPPED, worker: SHIPPED });
  });

  it('leave out a pulled one, which the result of every run names', async () => {
    const services = { web: { build: '.' }, api: VENDOR, db: { image: 'memcached' } };
    const { draft, harness } = await aBuiltProject(services, { web: SHIPPED });
    const lines = await describeResult(await planDeployment(await draft(), harness.context), []);
    expect(lines.at(-1)).toMatch(/are not deployed: api\. .*--build/);
  });

  it('get no data volume for the bind of their source code', async () => {
    const project = await aBuiltProject({ web: { build: 'conf', volumes: ['./conf:/srv/data'] } });
    expect((await project.draft()).entry.data).toBeUndefined();
  });
});

/** test/long/compose-builds.test.ts compares every key with Compose. */
describe('the input of buildx', () => {
  async function inputOf(services: object, files: Record<string, string> = {}, rest: object = {}, keys = ['web']) {
    const project = await aBuiltProject(services, undefined, rest);
    await project.put('My.Shop', files);
    const builds = resolveBuilds(await project.draft(), keys, { TAG: 'shell', FROM_SHELL: 'yes', TOKEN: 'hunter2' });
    const targets = keys.map((key) => ({ key, tag: `local:${key}`, arch: 'arm64' }));
    const { text, env } = bakeFileOf(builds, targets);
    return { source: project.source, builds, text, env, target: JSON.parse(text).target };
  }

  it.each([
    ['text', { value: 'text' }],
    ['key\0store', { file: expect.stringMatching(/key\.bin$/) }],
  ])("carries production's secret %j in a variable only if it is text", async (content, expected) => {
    const rest = { secrets: { key: { file: 'key.bin' } } };
    const project = await aBuiltProject({ web: { build: { secrets: ['key'] } } }, undefined, rest);
    await project.put('My.Shop', { 'key.bin': 'local' });
    const draft = await project.draft();
    const read = () => ({ kind: 'file', bytes: Buffer.from(content) }) as never;
    const builds = resolveBuilds({ ...draft, project: { ...draft.project, read } }, ['web'], {});
    expect(builds.get('web')?.secrets).toEqual([{ id: 'key', ...expected }]);
  });

  it("has the project's paths and variables, the nodes' platform, and no secret or other destination", async () => {
    const build = {
      context: 'conf',
      args: ['A=${TAG} $${HOME}', 'TAG', 'FROM_SHELL', 'UNSET'],
      secrets: [{ source: 'file', target: 'npmrc' }, 'variable'],
      tags: ['vendor/web'],
      'x-bake': { output: 'type=registry', 'cache-from': 'type=gha', 'cache-to': ['type=gha', 'type=registry,ref=a'] },
      additional_contexts: { base: 'service:base' },
    };
    const secrets = { file: { file: 'token.txt' }, variable: { environment: 'TOKEN' } };
    const { source, target, text, env } = await inputOf({ web: { build }, base: { build: '.' } }, {}, { secrets });
    expect(target.web).toMatchObject({
      context: join(source, 'conf'),
      contexts: { base: 'target:base' },
      secret: [`id=npmrc,type=file,src=${source}/token.txt`, 'id=variable,type=env,env=SKEP_BUILD_SECRET_0'],
      'cache-from': ['type=gha'],
      'cache-to': ['type=gha'],
      platforms: ['linux/arm64'],
      tags: ['local:web'],
    });
    expect(target.web.args).toEqual({ A: '1 $${HOME}', TAG: '1', FROM_SHELL: 'yes' });
    expect(target.base).toMatchObject({ context: source, tags: [], platforms: ['linux/arm64'] });
    expect([env, text]).toEqual([{ SKEP_BUILD_SECRET_0: 'hunter2' }, expect.not.stringMatching(/hunter2|registry/)]);
  });

  it.each<[string, object, object]>([
    ['FROM shop-app', { image: 'shop-app:latest' }, { 'shop-app': 'target:app' }],
    ['FROM nginx\nCOPY --from=docker.io/library/myshop-app /a /a', {}, { 'myshop-app': 'target:app' }],
    ['FROM shop-app', { image: 'shop-app', profiles: ['build'] }, { 'shop-app': 'target:app' }],
    ['FROM vendor/app', { image: 'vendor/app', profiles: ['build'] }, {}],
    ['FROM shop-app:1', { image: 'shop-app' }, {}],
    ['FROM node AS app\nFROM app', { image: 'app' }, {}],
  ])('for the Dockerfile %j and the service %j has the contexts %j', async (dockerfile, app, contexts) => {
    const services = { web: { build: 'conf' }, app: { build: '.', ...app } };
    const keys = 'profiles' in app ? ['web'] : ['web', 'app'];
    const { target } = await inputOf(services, { 'conf/Dockerfile': dockerfile }, {}, keys);
    expect(target.web.contexts).toEqual(contexts);
  });

  it('takes a secret that is not on this computer from memory', async () => {
    const secrets = { token: { file: 'production.txt' } };
    const draft = await (
      await aBuiltProject({ web: { build: { secrets: ['token'] } } }, undefined, { secrets })
    ).draft();
    const project = { ...draft.project, read: () => ({ kind: 'file', bytes: Buffer.from('swordfish') }) as const };
    const builds = resolveBuilds({ loaded: draft.loaded, project }, ['web'], {});
    expect(builds.get('web')?.secrets).toEqual([{ id: 'token', value: 'swordfish' }]);
  });

  it('comes with the privileges that the section declares, and no others', async () => {
    const build = {
      network: 'host',
      privileged: true,
      ssh: ['default', 'deploy=conf/key'],
      secrets: ['inside', 'outside'],
      cache_to: ['type=local,dest=../cache', 'type=local,dest=.cache'],
    };
    const secrets = { inside: { file: 'token.txt' }, outside: { file: '../token' } };
    const services = { web: { build }, plain: { build: '.' } };
    const { builds, source } = await inputOf(services, {}, { secrets }, ['web', 'plain']);
    const outside = [`fs.read=${join(source, '../token')}`, `fs.write=${join(source, '../cache')}`];
    expect([...builds.values()].map((one) => privilegesOf(one, source))).toEqual([
      ['security.insecure', 'network.host', 'ssh', ...outside],
      [],
    ]);
  });

  it("lacks a secret's owner and mode, about which the command warns", async () => {
    const build = { secrets: [{ source: 'token', uid: '1000', mode: '0400' }] };
    const project = await aBuiltProject({ web: { build } }, undefined, { secrets: { token: { file: 'token.txt' } } });
    await project.deploy('--yes');
    expect(project.output()).toMatch(/the build of web ignores secrets\.uid .*, secrets\.mode /);
  });

  it('lacks only keys about which the command warns', async () => {
    const build = { tags: ['a'], provenance: false, 'x-bake': { 'cache-from': 'type=gha', output: 'type=registry' } };
    const project = await aBuiltProject({ web: { build } });
    await project.deploy('--yes');
    expect(project.output()).toContain('the build of web ignores tags, x-bake.output.');
  });
});

describe('the architecture of a build', () => {
  const node = (arch: string, isRequired = true) => ({ machine: arch as MachineId, arch, isRequired });
  const MIXED = [node('amd64'), node('arm64')];

  it('is that of the nodes that run tasks, of platform, or of the last build', async () => {
    const draftOf = async (web: object, built?: object) => (await aBuiltProject({ web }, built)).draft();
    const plain = await draftOf({ build: '.' });
    expect(archFor('web', [node('amd64', false), node('arm64')], plain)).toBe('arm64');
    expect(() => archFor('web', MIXED, plain)).toThrow(/compose.yaml:1:\d+: .*compose.skep.yaml/);
    const declared = await draftOf({ build: '.', platform: 'linux/arm64/v8' });
    expect(archFor('web', MIXED, declared)).toBe('arm64');
    expect(() => archFor('web', [node('amd64')], declared)).toThrow('no node is arm64');
    expect(archFor('web', MIXED, await draftOf({ build: '.' }, { web: SHIPPED }))).toBe('arm64');
  });
});

describe('skep deploy refuses to build', () => {
  it.each<[string, object, readonly string[], number, string]>([
    ['a missing context', { build: 'nowhere' }, [], 2, 'does not exist'],
    ['a context outside the project', { build: '..' }, [], 2, 'outside of the project'],
    ['with an unknown key', { build: { arg: [] } }, [], 2, 'did you mean args'],
    ['with an invalid value', { build: { shm_size: 'much' } }, [], 2, 'build.shm_size must be a size'],
    ['from a missing service', { build: { additional_contexts: ['a=service:b'] } }, [], 2, 'b is not a service'],
    ['from its own image', { build: { additional_contexts: ['a=service:web'] } }, [], 2, 'need each other'],
    ['for a cluster without nodes', { build: '.' }, [], 1, 'skep wait prod'],
    ['with --push, but without a registry', { build: '.' }, ['--push'], 2, '--push needs'],
    ['with --no-build, and has no earlier image', { build: '.' }, ['--no-build'], 2, 'has not been built'],
  ])('%s', async (_, web, flags, code, text) => {
    const project = await aBuiltProject({ web });
    expect([await project.deploy('--yes', ...flags), project.output()]).toEqual([code, expect.stringContaining(text)]);
    expect(project.isUntouched()).toBe(true);
  });

  it('for a controller that would reject the entry', async () => {
    const project = await aBuiltProject({ web: { build: '.' } });
    await put(project.harness.dir, 'status/_controller.json', aController({ version: '0.8.0' }));
    expect([await project.deploy('--yes'), project.output()]).toEqual([1, expect.stringContaining('skep 0.8.0')]);
    expect(project.isUntouched()).toBe(true);
  });

  it('while its own directories are in the context, until the printed lines are added', async () => {
    const project = await aBuiltProject({ web: { build: '.' } });
    const { source, harness } = project;
    await project.put('My.Shop', { 'ops/prod.yaml': specOf('prod'), '.dockerignore': 'status\n' });
    const flags = [
      '--specs',
      join(source, 'ops'),
      '--status',
      join(source, 'status'),
      '--state',
      join(source, '.skep'),
    ];
    expect(await project.deploy('--yes', ...flags)).toBe(2);
    const [lines = ''] = /(?<=\.dockerignore:\n)(.+\n)+/.exec(project.output()) ?? [];
    expect(lines).toBe('/ops\n/.skep\n');
    appendFileSync(join(source, '.dockerignore'), lines);
    await project.deploy('--yes', ...flags);
    expect(harness.stderr.text()).toContain('has no running node');
  });

  it("a project that is the specs directory, until its context lacks the specs and others' secrets", async () => {
    const { harness, put, path, output } = await aProject({ 'compose.override.yaml': '{}' });
    await harness.run('deploy', 'prod', 'My.Shop', '--yes');
    const api = '  stacks: [{name: api, compose: [stacks/api.yaml], env: api.env}]\n';
    await put('clusters', {
      ...{ 'compose.yaml': 'services: {app: {build: ., env_file: app.env}}', 'app.env': 'A=1' },
      ...{ 'test.yaml': specOf('test') + api, 'stacks/api.yaml': 'services: {}', 'api.env': 'B=2' },
    });
    const deploy = (...flags: string[]) => harness.run('deploy', 'prod', 'clusters', '--yes', ...flags);
    expect(await deploy()).toBe(2);
    const lines = output().split('.dockerignore:\n')[1] ?? '';
    expect(lines).toBe('/prod.yaml\n/stacks/myshop\n/test.yaml\n/api.env\n');
    appendFileSync(path('.dockerignore'), lines);
    await deploy();
    expect(output()).toContain('has no running node');
    expect([await deploy('--state', 'clusters'), output()]).toEqual([
      2,
      expect.stringContaining("skep's state directory"),
    ]);
  });
});

it('warns of .git and every untracked private file in a build context, until the printed lines are added', async () => {
  const web = { build: { context: '.', secrets: ['npm'] }, env_file: ['app.env', 'defaults.env'] };
  const project = await aBuiltProject({ web }, undefined, { secrets: { npm: { file: 'npm-token' } } });
  const key = '-----BEGIN PRIVATE KEY-----';
  await project.put('My.Shop', {
    'app.env': 'PASSWORD=1',
    'defaults.env': 'DEBUG=0',
    'npm-token': 'a',
    'api/.env.production': 'A=1',
    'config/master.key': 'abc',
    'test/fixture.pem': key,
    'excluded/id_rsa': key,
    'node_modules/a/key.pem': key,
    '.dockerignore': 'excluded\n',
  });
  execFileSync('git', ['init', '-q', project.source]);
  execFileSync('git', ['-C', project.source, 'add', '.env', 'defaults.env', 'test']);
  async function check() {
    const plan = await planDeployment(await project.draft(), project.harness.context);
    return (await checkContexts(plan, resolveBuilds(plan, ['web'], {}), project.harness.context)).warning;
  }
  await project.deploy('--yes');
  expect(project.harness.stderr.text()).toMatch(/a build context contains private files.*unless the build reads it/);
  const lines = (await check()).slice(2);
  expect(lines.toSorted()).toEqual(
    ['.git', 'api/.env.production', 'app.env', 'conf/tls.pem', 'config/master.key', 'npm-token'].map(
      (name) => `/${name}`,
    ),
  );
  appendFileSync(join(project.source, '.dockerignore'), lines.join('\n'));
  expect(await check()).toEqual([]);
});

it('takes a file for private that a nested .gitignore names, in a project without a repository or a top-level one', async () => {
  const project = await aBuiltProject({ web: { image: 'web', volumes: ['./conf:/conf:ro'] } });
  rmSync(join(project.source, '.gitignore'));
  await project.put('My.Shop', { 'conf/.gitignore': 'local.ini' });
  await project.deploy('--yes');
  expect(project.read('stacks/myshop/.gitignore')).toContain('/conf/local.ini');
});

describe('skep set-image', () => {
  it("replaces a built image in the stack's entry", async () => {
    const project = await aBuiltProject({ web: { build: '.' } }, { web: SHIPPED, worker: SHIPPED });
    expect(await project.harness.run('set-image', 'prod', 'myshop_web', '1.4')).toBe(2);
    expect(await project.harness.run('set-image', 'prod', 'myshop_web', PUSHED)).toBe(0);
    expect(project.spec().stacks[0].built).toEqual({ web: PUSHED, worker: SHIPPED });
  });
});
