import { execFileSync } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { runCli } from '../../src/cli/run-cli.ts';
import { MANIFEST } from '../../src/operations/deploy/project-copy.ts';
import { originOf } from '../../src/operations/deploy/project-origin.ts';
import { remoteOf } from '../../src/spec-files/git-remote.ts';
import { createInstalledHarness, specOf } from './support/fake-managers.ts';
import { aReleasedProject } from './support/released-project.ts';
import { aStatus, put } from './support/status-builder.ts';

const COMPOSE = 'services: {web: {image: "web:1"}}\n';

/** A laptop in the project `shop`. Every stack has a service `web`, and those named `shop…` are copies of that project. */
async function aLaptop(...stacks: readonly string[]) {
  const entries = stacks.map((name) => `{name: ${name}, compose: [stacks/${name}/compose.yaml]}`);
  const harness = await createInstalledHarness(`  stacks: [${entries}]\n`);
  const { dir, context, managers } = harness;
  await put(dir, 'compose.yaml', `name: shop\n${COMPOSE}`);
  const recordOrigin = (stack: string, origin: object) =>
    put(
      dir,
      `clusters/stacks/${stack}/${MANIFEST}`,
      Object.fromEntries(Object.entries(origin).map(([key, value]) => [`/${key}`, value])),
    );
  for (const stack of stacks) {
    await put(dir, `clusters/stacks/${stack}/compose.yaml`, COMPOSE);
    await recordOrigin(stack, originOf(stack.startsWith('shop') ? dir : '/elsewhere', join(dir, 'clusters'), null));
  }
  const services = stacks.map((stack) => ({ name: `${stack}_web`, stack, running: 1, declared: 1 }));
  managers.status = aStatus('prod', { services });
  managers.fileSet = { sequence: 1, git: null, pushed: { files: {}, commit: null, by: 'ada', at: 0, digest: 'd' } };
  const unreachable = { ok: false, problem: { kind: 'unreachable', what: 'm1', detail: 'refused' } };
  Object.assign(context, { provider: async () => ({ reach: async () => unreachable, close: async () => {} }) });

  /** `effect` has the command that the leader received, and this computer's output apart from the resolver's. */
  async function type(line: string) {
    const code = await harness.run(...line.split(' '));
    const sent = managers.sessions.map(({ script }) => script.replaceAll("'", '')).join();
    return { code, sent, stderr: harness.stderr.text(), effect: sent + harness.output().replace(/Using .*/, '') };
  }
  return { ...harness, type, recordOrigin, services };
}

const SEARCH = 'where shop_web runs';
const refusal = (text: string) => ({ code: 2, sent: '', stderr: expect.stringContaining(text) });
const withCluster = (line: string): string => line.replace(/^\S+/, '$& prod');

describe.each<[line: string, effect: string, kind?: 'reads' | 'replaces data']>([
  ['logs web', SEARCH, 'reads'],
  ['ps -o json web', 'shop_web <', 'reads'],
  ['explain web', 'explain prod shop_web <', 'reads'],
  ['exec web -- ls', SEARCH],
  ['forward web 80', SEARCH],
  ['restart web', 'restart prod shop_web <'],
  ['backup web', 'backup prod shop_web <'],
  ['backups web', 'backups prod shop_web <'],
  ['retry --job web', 'retry prod --job=shop_web <'],
  ['retry --job=web', 'retry prod --job=shop_web <'],
  ['set-image web web:2', 'stacks/shop/compose.yaml'],
  ['restore web', 'restore prod shop_web <', 'replaces data'],
  ['move web web', 'move prod shop_web web <', 'replaces data'],
])('skep %s', (line, effect, kind) => {
  const resolved = {
    effect: expect.stringContaining(effect),
    stderr: expect.stringContaining('Using shop_web in cluster prod.'),
  };

  it('needs the name of the only cluster only if it replaces data', async () => {
    expect(await (await aLaptop('shop')).type(line)).toMatchObject(kind === 'replaces data' ? refusal('') : resolved);
  });

  it("needs the name of one of two clusters, and prefers the project's stack to another", async () => {
    const { dir, type } = await aLaptop('blog', 'shop');
    await put(dir, 'clusters/test.yaml', specOf('test'));
    expect(await type(line)).toMatchObject(refusal(kind === 'replaces data' ? '' : 'declares prod, test'));
    expect(await type(withCluster(line))).toMatchObject(resolved);
  });

  it('chooses between production and staging only if it just reads', async () => {
    const { type } = await aLaptop('blog', 'shop-staging', 'shop');
    expect(await type(withCluster(line))).toMatchObject(
      kind === 'reads' ? resolved : refusal('Specify shop-staging_web or shop_web.'),
    );
  });
});

describe.each([
  'rollback shop',
  'rollback web',
  'deployments shop',
  'retry --stack=shop',
  'ps',
  'explain',
  'deployments',
  'backups',
])('skep %s', (line) => {
  it('gets the only cluster and no other change, also with staging', async () => {
    expect((await (await aLaptop('shop-staging', 'shop')).type(line)).sent).toContain(`${withCluster(line)} <`);
  });

  it('is refused with two clusters', async () => {
    const { dir, type } = await aLaptop('shop');
    await put(dir, 'clusters/test.yaml', specOf('test'));
    expect(await type(line)).toMatchObject(refusal('declares prod, test'));
  });
});

describe.each(['wait --stack=shp', 'secrets shp'])('skep %s', (line) => {
  it('looks for exactly that stack in the only cluster, also with staging', async () => {
    const short = await (await aLaptop('shop-staging', 'shop')).type(line);
    const long = await (await aLaptop('shop-staging', 'shop')).type(withCluster(line));
    expect([short.code, short.effect.trim()]).toEqual([long.code, long.effect.trim()]);
    expect(short.effect).toContain('shp');
  });

  it('is refused with two clusters', async () => {
    const { dir, type } = await aLaptop('shop');
    await put(dir, 'clusters/test.yaml', specOf('test'));
    expect(await type(line)).toMatchObject(refusal('declares prod, test'));
  });
});

it.each(['wait', 'rollback', 'retry', 'retry --nodes', 'secrets shop --purge'])(
  'skep %s gets no cluster',
  async (line) => {
    const { code, sent, stderr } = await (await aLaptop('shop')).type(line);
    expect([code, sent, stderr.includes('Using')]).toEqual([2, '', false]);
  },
);

describe('a name', () => {
  it.each(['restart prod shop_web', 'restart prod unknown', 'rollback prod', 'backups prod web --from-cluster=old'])(
    'stays as it is in skep %s',
    async (line) => {
      expect(await (await aLaptop('shop')).type(line)).toMatchObject({
        sent: expect.stringContaining(`${line} <`),
        stderr: '',
      });
    },
  );

  it('that a service has in the swarm means that service', async () => {
    const { managers, services, type } = await aLaptop('shop');
    managers.status = aStatus('prod', { services: [...services, { name: 'web', running: 1, declared: 1 }] });
    expect(await type('restart web')).toMatchObject({
      sent: expect.stringContaining('restart prod web <'),
      stderr: 'Using cluster prod.\n',
    });
  });

  it.each([[['shop']], [['shop', 'shop-staging']]])(
    'of a removed service still lists its backups beside %j',
    async (stacks) => {
      const { managers, type } = await aLaptop(...stacks);
      managers.backedUp = null;
      expect(await type('backups prod web')).toMatchObject({ ...refusal('wrong password'), code: 1 });
      managers.backedUp = ['shop_web', 'web'];
      expect((await type('backups prod web')).sent).toContain('backups prod web <');
    },
  );

  it('is found among the declared services while the swarm does not respond', async () => {
    const { managers, type } = await aLaptop('shop');
    const stack = {
      name: 'shop',
      state: 'Healthy',
      because: '',
      running: 1,
      declared: 1,
      hash: 'h',
      commit: null,
      since: '',
    } as const;
    managers.status = aStatus('prod', { stacks: [{ ...stack, services: [{ name: 'shop_web' }] }] });
    expect((await type('logs web.2')).effect).toContain('where shop_web.2 runs');
  });

  it('is ambiguous in a directory that is not the project of any stack', async () => {
    expect(await (await aLaptop('blog', 'wiki')).type('logs web')).toMatchObject(refusal('blog_web or wiki_web'));
  });

  it('is ambiguous if another clone of the repository has deployed staging', async () => {
    const { dir, context, recordOrigin, type } = await aLaptop('shop', 'preview');
    execFileSync('sh', ['-c', 'git init -q && git remote add origin git@example.com:team/shop'], { cwd: dir });
    await recordOrigin('preview', originOf('/elsewhere', dir, await remoteOf(dir, context)));
    expect(await type('restart web')).toMatchObject(refusal('shop_web or preview_web'));
  });

  it("is narrowed by the controller's releases, also by one without a local entry, unless one is unreadable", async () => {
    const { harness, releaseFile, sim } = await aReleasedProject();
    const { dir, context, stderr } = harness;
    const { status, ...file } = sim.status();
    const services = [...(status.services ?? []), { name: 'other_web', stack: 'other', running: 1, declared: 1 }];
    await put(dir, 'status/demo.json', { ...file, status: { ...status, services } });
    async function backUp(): Promise<string> {
      const before = stderr.text().length;
      const paths = ['--specs=../clusters', '--status=../status', '--state=../.skep'];
      await runCli(['backup', 'web', '--no-wait', ...paths], { ...context, cwd: join(dir, 'My.Shop') });
      return stderr.text().slice(before);
    }
    expect(await backUp()).toContain('Using myshop_web');
    for (const release of [(await readFile(releaseFile, 'utf8')).replaceAll('myshop', 'other'), 'damaged']) {
      await put(dir, '.skep/releases/demo/other.json', release);
      expect(await backUp()).toContain('myshop_web or other_web');
    }
  });
});

describe("the short name of another project's service", () => {
  const DATABASE =
    'services: {db: {image: "postgres:17", networks: [shared]}, worker: {image: "w:1", networks: [shared]}}\n';
  const NETWORK = 'networks: {shared: {external: true}}\n';

  /** In the project `shop`. Only the stack `blog` has the services `db` and `worker`. */
  async function besideBlog({ shop = COMPOSE, blog = DATABASE + NETWORK } = {}) {
    const laptop = await aLaptop('blog', 'shop');
    const more = ['db', 'worker'].map((key) => ({ name: `blog_${key}`, stack: 'blog', running: 1, declared: 1 }));
    laptop.managers.status = aStatus('prod', { services: [...laptop.services, ...more] });
    await put(laptop.dir, 'clusters/stacks/blog/compose.yaml', blog);
    await put(laptop.dir, 'clusters/stacks/shop/compose.yaml', shop);
    return laptop;
  }
  const used = (name: string) => ({ stderr: expect.stringContaining(`Using ${name} `) });

  it.each(['restart db', 'restore db', 'move db w1', 'set-image db db:2', 'retry --job db', 'exec db -- ls'])(
    'is refused in skep %s, which accepts the full name that it prints',
    async (line) => {
      const { type } = await besideBlog();
      expect(await type(withCluster(line))).toMatchObject(refusal('use its full name: blog_db'));
      expect((await type(withCluster(line).replace(' db', ' blog_db'))).effect).toMatch(
        /blog_db( w1)? <|blog_db runs|blog_db: /,
      );
    },
  );

  it.each(['logs db', 'ps db', 'backup db', 'forward db 5432'])('still works in skep %s', async (line) => {
    expect(await (await besideBlog()).type(line)).toMatchObject(used('blog_db'));
  });

  it('works in a directory whose project is unknown', async () => {
    const { recordOrigin, dir, type } = await besideBlog();
    await recordOrigin('shop', originOf('/elsewhere', dir, null));
    expect(await type('restart db')).toMatchObject(used('blog_db'));
  });

  it('is refused if the other project has the same layout and no git remote', async () => {
    const { recordOrigin, dir, context, type } = await besideBlog();
    execFileSync('sh', ['-c', 'git init -q && git remote add origin git@example.com:team/shop'], { cwd: dir });
    await recordOrigin('shop', originOf(dir, join(dir, 'clusters'), await remoteOf(dir, context)));
    await recordOrigin('blog', originOf('/blog', '/blog/clusters', null));
    expect(await type('restart db')).toMatchObject(refusal('blog_db'));
  });

  it('is refused if two other projects have it, and one has the same layout and no git remote', async () => {
    const { recordOrigin, dir, context, managers, services, type } = await aLaptop('blog', 'shop', 'wiki');
    const more = ['blog', 'wiki'].map((stack) => ({ name: `${stack}_db`, stack, running: 1, declared: 1 }));
    managers.status = aStatus('prod', { services: [...services, ...more] });
    execFileSync('sh', ['-c', 'git init -q && git remote add origin git@example.com:team/shop'], { cwd: dir });
    await recordOrigin('shop', originOf(dir, join(dir, 'clusters'), await remoteOf(dir, context)));
    await recordOrigin('blog', originOf('/blog', '/blog/clusters', null));
    expect(await type('restart db')).toMatchObject(refusal('blog_db'));
  });

  it("is refused in a clone whose remote has an SSH alias for the project's host", async () => {
    const { recordOrigin, dir, context, type } = await besideBlog();
    execFileSync('sh', ['-c', 'git init -q && git remote add origin git@example.com:team/shop'], { cwd: dir });
    await recordOrigin('shop', originOf(dir, join(dir, 'clusters'), await remoteOf(dir, context)));
    execFileSync('git', ['remote', 'set-url', 'origin', 'git@work:team/shop'], { cwd: dir });
    await writeFile(join(dir, 'ssh'), '#!/bin/sh\necho hostname example.com\n', { mode: 0o755 });
    Object.assign(context, { env: { ...context.env, PATH: `${dir}:${process.env.PATH}` } });
    expect(await type('restart db')).toMatchObject(refusal('blog_db'));
    expect(await type('restart web')).toMatchObject(used('shop_web'));
  });

  it('works for a stack under after', async () => {
    const { dir, type } = await besideBlog();
    const spec = await readFile(join(dir, 'clusters/prod.yaml'), 'utf8');
    await put(dir, 'clusters/prod.yaml', spec.replace('{name: shop,', '{name: shop, after: [blog],'));
    expect(await type('restart worker')).toMatchObject(used('blog_worker'));
  });

  it("works for a database that is itself on one of the project's networks", async () => {
    const shop = `services: {web: {image: "web:1", networks: [shared]}}\n${NETWORK}`;
    const { type } = await besideBlog({ shop });
    expect(await type('restart worker')).toMatchObject(refusal('blog_worker'));
    expect(await type('restart db')).toMatchObject(used('blog_db'));
    const blog = DATABASE.replace(', networks: [shared]', '') + NETWORK;
    expect(await (await besideBlog({ shop, blog })).type('restart db')).toMatchObject(refusal('blog_db'));
  });

  it("is refused by the controller's releases, although this clone lacks the other entry", async () => {
    const { harness, sim } = await aReleasedProject();
    const { dir, context, stderr } = harness;
    const { status, ...file } = sim.status();
    const services = [...(status.services ?? []), { name: 'other_mail', stack: 'other', running: 1, declared: 1 }];
    await put(dir, 'status/demo.json', { ...file, status: { ...status, services } });
    const paths = ['--specs=../clusters', '--status=../status', '--state=../.skep'];
    expect(await runCli(['restart', 'mail', ...paths], { ...context, cwd: join(dir, 'My.Shop') })).toBe(2);
    expect(stderr.text()).toContain('use its full name: other_mail');
  });
});

it('skep status names the cluster of a stack, whose status it then shows', async () => {
  const { type } = await aLaptop('shop');
  expect(await type('status shop')).toMatchObject(refusal('run: skep status prod'));
  expect((await type('status prod')).code).toBe(0);
});
