import { execSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { connect } from 'node:net';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { ok } from '../../../src/base/result.ts';
import { runCli } from '../../../src/cli/run-cli.ts';
import type { Provider } from '../../../src/providers/provider.ts';
import { aProject, specOf } from '../support/compose-project.ts';
import { aNode, aStatus, put, putStatus } from '../support/status-builder.ts';

const ANONYMOUS = 'a'.repeat(64);
const OVERRIDE = 'compose.skep.prod.shop.yaml';
const DIGEST = `sha256:${'d'.repeat(64)}`;
const COMPOSE = `name: shop
services:
  db: {image: postgres, volumes: ["./data:/var/lib/postgresql/data"]}
  web: {image: "web:2", volumes: ["uploads:/uploads", "./conf:/conf", "./app.db:/app.db"]}
  export: {image: "web:2", volumes: ["./data:/in:ro"]}
volumes: {uploads: null}
`;
const bind = (Source: string, Destination: string) => ({ Type: 'bind', Source, Destination });
const volume = (Name: string, Destination: string) => ({ Type: 'volume', Name, Source: '/var/lib', Destination });

function containersOf(project: string) {
  const container = (service: string, Image: string, Mounts: readonly object[]) => ({
    Image: service,
    Config: { Image, Labels: { 'com.docker.compose.project': project, 'com.docker.compose.service': service } },
    Mounts,
  });
  return [
    container('db', 'postgres', [bind('/srv/shop/data', '/var/lib/postgresql/data')]),
    container('web', 'web:2', [
      ...[volume(`${project}_uploads`, '/uploads'), volume(ANONYMOUS, '/var/cache')],
      ...[bind('/srv/shop/conf', '/conf'), bind('/srv/shop/app.db', '/app.db')],
    ]),
    container('export', 'web:1', [bind('/srv/shop/data', '/in')]),
  ];
}

/** A node `s1` whose engine has these containers. */
async function aSite(containers = containersOf('shop'), files = {}, status = {}, Volumes: readonly object[] = []) {
  const project = await aProject(
    { 'compose.yaml': COMPOSE, 'compose.override.yaml': 'services: {}', ...files },
    specOf('prod', 'provider: local'),
  );
  const { dir, context } = project.harness;
  const server = createServer(({ url = '' }, response) => {
    const [, id] = /containers\/(\d+)\/json/.exec(url) ?? [];
    const image = {
      RepoDigests: url.includes('/db/') ? [`mirror/postgres@sha256:0`, `postgres@${DIGEST}`] : [],
    };
    const list = url.includes('/volumes') ? { Volumes } : containers.map((_, Id) => ({ Id }));
    const body = id ? containers[Number(id)] : url.includes('/images/') ? image : list;
    response.setHeader('Api-Version', '1.51').setHeader('content-type', 'application/json').end(JSON.stringify(body));
  });
  await new Promise<void>((resolve) => server.listen(join(dir, 's1'), resolve));
  onTestFinished(() => void server.close());
  await putStatus(dir, aStatus('prod', { provider: 'local', nodes: [aNode('s1')], ...status }));
  const provider = async () =>
    ({ reach: async () => ok(connect(join(dir, 's1'))), async close() {} }) as unknown as Provider;
  const path = join(dir, 'My.Shop', OVERRIDE);
  return {
    ...project,
    deploy: (...flags: string[]) => runCli(['deploy', 'prod', 'My.Shop', ...flags], { ...context, provider }),
    override: () => (existsSync(path) ? readFileSync(path, 'utf8') : null),
  };
}

const ON_S1 = { placement: { constraints: ['node.hostname==s1'] } };

describe('skep deploy of a project that runs under Compose', () => {
  it('writes the override that keeps its directories, volumes and versions, and deploys with it', async () => {
    const site = await aSite();
    site.answers.push('y', 'y');
    await site.deploy();
    expect(parse(site.override() ?? '')).toEqual({
      services: {
        db: { image: `postgres:latest@${DIGEST}`, volumes: ['/srv/shop/data:/var/lib/postgresql/data'], deploy: ON_S1 },
        web: { volumes: ['web_var_cache:/var/cache', '/srv/shop/app.db:/app.db'], deploy: ON_S1 },
        export: { image: 'web:1', volumes: ['/srv/shop/data:/in:ro'], deploy: ON_S1 },
      },
      volumes: { web_var_cache: { external: true, name: ANONYMOUS } },
    });
    expect(site.output()).toContain('The stack gets your local ./conf');
    const [entry] = site.spec().stacks;
    expect([entry.compose.at(-1), entry.data]).toEqual([`stacks/shop/${OVERRIDE}`, undefined]);
  });

  it("prints a git add that stages the override in the project's repository, and the specs in theirs", async () => {
    const site = await aSite();
    const sh = (line = '') => execSync(line, { cwd: site.harness.dir }).toString();
    sh('git init -q My.Shop && git init -q clusters');
    await site.deploy('--yes');
    sh(/this version: (.*)/.exec(site.output())?.[1]);
    expect(sh('git -C My.Shop ls-files && git -C clusters ls-files prod.yaml')).toBe(`${OVERRIDE}\nprod.yaml\n`);
  });

  it('gives a service without a container the directory that the others keep', async () => {
    const site = await aSite(containersOf('shop').slice(0, 2));
    await site.deploy('--yes');
    expect(parse(site.override() ?? '').services.export).toEqual({ volumes: ['/srv/shop/data:/in:ro'], deploy: ON_S1 });
    expect(site.spec().stacks[0].data).toBeUndefined();
  });

  it("pins a vendor's image next to build, but no image that skep builds for another service", async () => {
    const compose = COMPOSE.replace('image: postgres,', 'image: docker.io/postgres, build: .,').replace(
      'web: {image',
      'web: {build: ., image',
    );
    const site = await aSite(containersOf('shop'), { 'compose.yaml': compose });
    await site.deploy();
    expect(site.output().match(/image: \S+/g)).toEqual([`image: postgres:latest@${DIGEST}`]);
  });

  it('keeps no anonymous volume that only hides a part of the source code', async () => {
    const Labels = { 'com.docker.compose.project': 'shop', 'com.docker.compose.service': 'app' };
    const volumes = ['/app/node_modules', '/app/media', '/cache'].map((target, i) => volume(`${i}`.repeat(64), target));
    const site = await aSite(
      [{ Image: 'app', Config: { Image: 'shop-app', Labels }, Mounts: [bind('/srv/shop', '/app'), ...volumes] }],
      { 'compose.yaml': 'name: shop\nservices: {app: {build: ., volumes: [".:/app", /app/node_modules, /cache]}}' },
    );
    await site.deploy();
    expect(site.output().match(/(?<=- )app_\S+/g)).toEqual(['app_app_media:/app/media', 'app_cache:/cache']);
    expect(site.output()).toContain("image's files at app:/app/node_modules.");
  });

  it('applies the override to no other stack or cluster', async () => {
    const site = await aSite(containersOf('shop'), { 'app.db': 'rows' });
    await site.deploy('--yes');
    await put(site.harness.dir, 'clusters/test.yaml', specOf('test'));
    await site.deploy('--yes', '--name', 'staging');
    await site.harness.run('deploy', 'test', 'My.Shop', '--yes');
    const filesIn = (cluster: string) =>
      parse(readFileSync(join(site.harness.dir, `clusters/${cluster}.yaml`), 'utf8')).spec.stacks.map(
        ({ compose }: { compose: string[] }) => compose.length,
      );
    expect([filesIn('prod'), filesIn('test')]).toEqual([[3, 2], [2]]);
  });

  it('has nothing to add in a second run', async () => {
    const site = await aSite();
    await site.deploy('--yes');
    const first = site.override();
    await site.deploy('--yes');
    expect([site.override(), site.output().match(/keeps its data and versions/g)?.length]).toEqual([first, 1]);
  });

  it('keeps a directory that --data names, and the volumes of a project with another name', async () => {
    const site = await aSite(containersOf('shop-old'));
    site.answers.push('y', 'y');
    await site.deploy('--data', 'conf');
    expect(parse(site.override() ?? '')).toMatchObject({
      services: { web: { volumes: expect.arrayContaining(['/srv/shop/conf:/conf']) } },
      volumes: { uploads: { external: true, name: 'shop-old_uploads' } },
    });
    expect(site.spec().stacks[0].data).toBeUndefined();
  });

  it('preserves an existing override, including what other services share through an alias', async () => {
    const existing = `# mine
x-deploy: &deploy {endpoint_mode: dnsrr}
services:
  db: {deploy: *deploy, volumes: ["./data:/var/lib/postgresql/data"]}
  cache: {image: "redis:7", deploy: *deploy}
`;
    const site = await aSite(containersOf('shop'), { [OVERRIDE]: existing });
    await site.deploy('--yes');
    const { db, cache } = parse(site.override() ?? '').services;
    expect([db.deploy, db.volumes.length, cache.deploy]).toEqual([
      { endpoint_mode: 'dnsrr', ...ON_S1 },
      1,
      { endpoint_mode: 'dnsrr' },
    ]);
    expect(site.override()).toContain('# mine');
  });

  it.each<[string, readonly string[], readonly string[], object]>([
    ['the operator declines', ['n'], [], {}],
    ['the operator declines the deployment', ['y', 'n'], [], {}],
    ['a check fails', [], ['--yes', '--route', 'shop.test=absent:80', '--acme-email', 'ada@shop.test'], {}],
    ['nobody can be asked', [], [], {}],
    ['--empty is given', [], ['--yes', '--empty'], {}],
    [
      'the stack runs already',
      [],
      ['--yes'],
      { services: [{ name: 'shop_db', stack: 'shop', running: 1, declared: 1 }] },
    ],
  ])('writes no override if %s', async (_, answers, flags, status) => {
    const site = await aSite(containersOf('shop'), {}, status);
    site.answers.push(...answers);
    await site.deploy(...flags);
    expect(site.override()).toBeNull();
  });

  it('leaves another environment alone after docker compose down of its own project', async () => {
    const left = [{ Name: 'shop_uploads', Labels: { 'com.docker.compose.project': 'shop' } }];
    const site = await aSite(containersOf('staging'), {}, {}, left);
    site.answers.push('y', 'y');
    await site.deploy();
    expect([site.override(), site.output().includes('staging')]).toEqual([null, false]);
  });

  it('does not choose between two similar projects', async () => {
    const site = await aSite([...containersOf('staging'), ...containersOf('production')]);
    site.answers.push('y');
    await site.deploy();
    expect(site.override()).toBeNull();
  });

  it('does not take the data of a project with another name without a question', async () => {
    const site = await aSite();
    await site.deploy('--yes', '--name', 'staging');
    expect(site.override()).toBeNull();
  });
});
