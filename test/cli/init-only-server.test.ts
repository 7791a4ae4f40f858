import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse, parseDocument, stringify } from 'yaml';
import { SKEP } from '../../src/model/commands.ts';
import { encodeFile } from '../../src/spec-files/delivery/cluster-files.ts';
import { runAdvice } from '../support/run-advice.ts';
import { aBareServer, anInitSite, hostKeyOf, layerOf } from './support/init-site.ts';
import { aNode, aStatus, put, putStatus } from './support/status-builder.ts';

type Site = Awaited<ReturnType<typeof anInitSite>>;

const REPLACE = 'init s4 --replace s1';
const CREATED = (name = 's4') => `create a swarm on ${name} with 10.77.0.0/16`;
const SHOP = {
  ...{
    name: 'shop',
    format: 'Compose',
    released: true,
    compose: ['stacks/shop/compose.yaml'],
    env: 'stacks/shop/.env',
  },
  routes: [{ host: 'shop.test', service: 'web', port: 80 }],
};
const BACKUPS = { to: 'rest:http://store/', env: 'prod-backup.env' };
const COMPOSE = {
  name: 'shop',
  services: {
    web: { build: '.', env_file: ['web.env', 'public.env'], volumes: ['uploads:/uploads', 'tmp:/tmp'] },
    db: { image: 'postgres:17', volumes: ['db:/var/lib/postgresql/data'] },
    search: { image: 'search', volumes: ['index:/index'] },
    files: { image: 'files', volumes: ['uploads:/uploads'], deploy: { labels: { 'skep.backup': 'files' } } },
  },
  volumes: { uploads: null, db: null, index: null, tmp: null },
};

async function editSpec(site: Site, changes: object): Promise<void> {
  const document = parseDocument(await site.localSpec());
  for (const [field, value] of Object.entries(changes))
    if (value === undefined) document.deleteIn(['spec', field]);
    else document.setIn(['spec', field], value);
  await put(site.dir, 'clusters/prod.yaml', String(document));
}

async function aShop(workers: readonly string[] = []): Promise<Site> {
  const site = await anInitSite(['s1'], workers);
  const https = { acme: { email: 'you@shop.test' } };
  await editSpec(site, { stacks: [SHOP], https, backups: BACKUPS, swarm: { addressPools: ['10.77.0.0/16'] } });
  site.world.version = '0.13.0';
  await put(site.dir, 'clusters/prod-backup.env', 'RESTIC_PASSWORD=made-up\n');
  await put(site.dir, 'compose.yaml', stringify(COMPOSE));
  await put(site.dir, 'public.env', 'A=1\n');
  for (const args of ['init -q', 'add public.env']) execFileSync('git', args.split(' '), { cwd: site.dir });
  return site;
}

async function afterLoss(workers: readonly string[] = []): Promise<Site> {
  const site = await aShop(workers);
  site.serverAt('s1').failure = 'no-answer';
  return site;
}

/** Stands for the steps from the creation of the swarm on. */
async function installOn(site: Site, ssh: string): Promise<void> {
  const server = Object.assign(site.serverAt(ssh), { role: 'manager' as const, isInstalled: true });
  const pushed = layerOf({ 'project/prod.yaml': encodeFile(await site.localSpec()) });
  Object.assign(site.world, {
    members: [{ ...server, state: 'ready', labels: {} }],
    leader: server.hostname,
    fileSet: { sequence: 1, git: null, pushed },
    changes: [],
  });
}

async function expectRefusal(site: Site, reason: string, line = REPLACE, code = 1): Promise<void> {
  const before = await site.localSpec();
  site.world.changes.length = 0;
  expect(await site.type(`${line} --yes-i-know prod`), site.output()).toBe(code);
  expect(site.stderr.text()).toContain(reason);
  expect([site.world.changes, await site.localSpec()]).toEqual([[], before]);
}

describe('skep init --replace for a running only manager', () => {
  const volume = { node: 's1', state: 'Bound', contents: 'files', lastBackupAt: null } as const;
  const volumes = [
    { ...volume, name: 'db', users: ['shop_db'] },
    { ...volume, name: 'uploads', users: ['shop_web', 'shop_files'] },
    { ...volume, name: 'thumbnails', users: ['shop_web'] },
    { ...volume, name: 'index', users: ['shop_search'], node: 's2' },
    { ...volume, name: 'queue', users: ['shop_mail'] },
    { ...volume, name: '/srv/mail', users: ['shop_mail'] },
  ];

  it('prints the steps of the exchange, with one move for each group of services', async () => {
    const site = await aShop();
    site.world.status = { volumes };
    await expectRefusal(site, 'bigger-server.md');
    expect(site.stderr.text().match(/(?<=^ +)skep .*/gm)).toEqual([
      SKEP.init('s4', 'prod'),
      SKEP.move('prod', 'shop_db', 'NEW'),
      SKEP.move('prod', 'shop_files', 'NEW'),
      SKEP.push('prod'),
      SKEP.waitUntilReady('prod'),
    ]);
    expect(site.stderr.text()).toMatch(
      /bind mount.*shop_mail.*DNS.*delete the entry of s1.*skep push.*Commit.*skep wait/s,
    );
  });

  it('prints what remains once the new server has joined, and first an upgrade and backups if they are needed', async () => {
    const site = await aShop(['s2']);
    site.world.status = { volumes, nodes: [aNode('s1'), aNode('s2')] };
    site.world.version = '0.12.0';
    await editSpec(site, { backups: undefined });
    await expectRefusal(site, 'set pool: managers in that of s2', 'init s2 --replace s1');
    expect(
      site.stderr
        .text()
        .match(/(?<=^ +)skep .*/gm)
        ?.slice(0, 3),
    ).toEqual([SKEP.install('prod'), SKEP.firstBackup('prod', 'REPOSITORY'), SKEP.move('prod', 'shop_db', 's2')]);
  });

  it('repeats the addition of the new server if that was interrupted after the edit of the spec', async () => {
    const site = await aShop(['s2']);
    site.world.status = { volumes, nodes: [aNode('s1')] };
    await expectRefusal(site, 'bigger-server.md', 'init s2 --replace s1');
    const commands = site.stderr.text().match(/(?<=^ +)skep .*/gm);
    expect(commands?.slice(0, 2)).toEqual([SKEP.init('s2', 'prod'), SKEP.move('prod', 'shop_db', 's2')]);
  });

  it('names the edit of its SSH destination before the change of DNS, if that is the domain of a route', async () => {
    const site = await aShop();
    site.world.servers['shop.test'] = site.serverAt('s1');
    await put(site.dir, 'clusters/prod.yaml', (await site.localSpec()).replace('ssh: s1', 'ssh: shop.test'));
    await expectRefusal(site, 'bigger-server.md');
    expect(site.stderr.text()).toMatch(/replace shop.test with the IP address of s1.*Point your DNS/s);
  });

  describe('whose entry the operator has deleted', () => {
    async function afterEdit(): Promise<Site> {
      const site = await aShop(['s2']);
      const [, successor] = parse(await site.localSpec()).spec.hosts.machines;
      await editSpec(site, { workers: [], hosts: { machines: [{ ...successor, pool: 'managers' }] } });
      return site;
    }

    it('advises the push that remains, and no recovery', async () => {
      const site = await afterEdit();
      await expectRefusal(site, SKEP.push('prod'), 'init s2 --replace s1');
      expect(site.output()).not.toMatch(/quorum|skep recover/);
    });

    it('does not report it as replaced while its data keeps it a manager', async () => {
      const site = await afterEdit();
      await site.type('push');
      site.serverAt('s2').role = 'manager';
      for (const member of site.world.members) Object.assign(member, { role: 'manager', reachability: 'reachable' });
      const since = new Date(0).toISOString();
      const hold = { reason: 'LocalDataHeld', machine: 's1', what: 'replace s1', why: 'data', release: '', since };
      const nodes = [aNode('s1'), aNode('s2', { address: '10.0.0.2' })];
      Object.assign(site.world, { leader: 's2', status: { nodes, holds: [hold] } });
      await expectRefusal(site, 'Leave it on', 'init s2 --replace s1');
    });
  });

  it('refuses the server itself', async () => {
    const site = await aShop();
    site.serverAt('s1').isInstalled = true;
    await expectRefusal(site, 'so it is not lost', 'init s1 --replace s1');
  });
});

describe('skep init --replace for a lost only manager', () => {
  const onOld = (changes: object) => (site: Site) => Object.assign(site.serverAt('s1'), changes);
  const onNew = (changes: object) => (site: Site) => Object.assign(site.serverAt('s4'), changes);
  const copied = { ...SHOP, released: false };

  it.each<[string, (site: Site) => unknown, string]>([
    ['it refuses the connection', onOld({ failure: 'connection-refused' }), 'no evidence that s1 is off'],
    ['its bastion is down', onOld({ failure: 'no-way' }), 'no evidence that s1 is off'],
    ['ssh reports no clear cause', onOld({ failure: 'unclear' }), 'no evidence that s1 is off'],
    ['it has its key, and rejects the login', onOld({ failure: 'login-refused' }), 'its recorded host key'],
    ['it serves a route', onOld({ isServing: true }), 'still serves shop.test at 10.0.0.1'],
    ['it has another key, and serves a route', onOld({ key: hostKeyOf(9), isServing: true }), 'still serves'],
    ['the backup credentials are missing', ({ dir }) => rm(join(dir, 'clusters/prod-backup.env')), 'prod-backup.env'],
    [
      'services would not wait for their data',
      (site) => editSpec(site, { backups: { ...BACKUPS, restoreBeforeStart: false } }),
      'restoreBeforeStart',
    ],
    [
      'a copied stack lacks a file',
      (site) => editSpec(site, { stacks: [copied] }),
      'clusters/stacks/shop/.env is missing',
    ],
    [
      'apt lacks the declared Docker',
      (site) => editSpec(site, { engine: { version: '28.5.2' } }),
      'Set spec.engine.version',
    ],
    ["the new server uses the swarm's addresses", onNew({ address: '10.77.0.4' }), 'spec.swarm.addressPools'],
    ['the new server is a worker of a swarm', onNew({ role: 'worker' }), 'is a worker of a swarm'],
    [
      'the new server has a swarm with services',
      (site) => [
        onNew({ role: 'manager' })(site),
        Object.assign(site.world, { hasRecord: false, constraints: { a: [] } }),
      ],
      'a swarm that is in use',
    ],
    ['a colleague has rebuilt the cluster there', onNew({ role: 'manager', isInstalled: true }), 'pull the spec'],
  ])('changes nothing if %s', async (_, arrange, reason) => {
    const site = await afterLoss();
    await arrange(site);
    await expectRefusal(site, reason);
  });

  it('rejects backup credentials without a password', async () => {
    const site = await afterLoss();
    await put(site.dir, 'clusters/prod-backup.env', '');
    await expectRefusal(site, 'clusters/prod-backup.env:1:1', REPLACE, 2);
  });

  it.each(['init s4 --replace s1', 'init s2 --replace s1', 'init s4'])(
    'names the guide for the loss of all managers if there are other servers: %s',
    async (line) => expectRefusal(await afterLoss(['s2']), 'disaster-recovery.md#if-skep-ran-on-the-managers', line),
  );

  it('is advised by a plain skep init, and changes nothing without the confirmation that the server is off', async () => {
    const site = await afterLoss();
    await expectRefusal(site, 'permanently lost', 'init s4');
    const code = await runAdvice(site.output(), SKEP.replaceServer('s4', 's1'), (line) =>
      site.type(line.slice(5), 'no'),
    );
    expect([code, site.world.changes, site.world.questions.length]).toEqual([1, [], 1]);
    expect(site.stdout.text()).toMatch(/start empty: shop_search\n.*power s1 off at its provider/s);
    expect(existsSync(join(site.dir, '.skep/pushed/prod'))).toBe(true);
  });

  it('warns if the domain is served elsewhere, the last status has other nodes, or there are no backups', async () => {
    const site = await afterLoss();
    site.serverAt('s3').isServing = true;
    site.world.records = ['10.0.0.3'];
    await putStatus(site.dir, aStatus('prod', { nodes: [aNode('s1'), aNode('s3')] }));
    await editSpec(site, { backups: undefined });
    await site.type(REPLACE, 'no');
    expect(site.stdout.text()).toMatch(
      /no backups.*start empty: shop_db, shop_files, shop_search, shop_web\n.*shop.test at 10.0.0.3.*also lists s3/s,
    );
  });

  it('counts a volume at the path of a cache as data if it does not hold only plain files', async () => {
    const site = await afterLoss();
    const web = (key: string) => `  ${key}: {image: web, volumes: ["${key}:/var/cache/web"]}\n`;
    await put(site.dir, 'clusters/blog.yaml', `services:\n${web('a')}${web('b')}volumes: {a: {}, b: {}}\n`);
    const blog = { name: 'blog', format: 'Compose', compose: ['blog.yaml'], plainFiles: { b: false } };
    await editSpec(site, { stacks: [blog], backups: undefined });
    await site.type(REPLACE, 'no');
    expect(site.output()).toContain('start empty: blog_b\n');
  });

  it("exchanges only the entry, sets the lost swarm's files aside, and creates a swarm with the spec's options", async () => {
    const site = await afterLoss();
    const stale = ['.skep/hosts/prod.json', '.skep/mirrored/prod', '.skep/pushed/prod.release', 'status/prod.json'];
    for (const file of [...stale, '.skep/pushed/production']) await put(site.dir, file, '');
    const { spec } = parse(await site.localSpec());
    await site.type(REPLACE, 'yes');
    expect(site.world.changes, site.output()).toEqual(['install on s4', CREATED()]);
    Object.assign(spec.hosts.machines[0], { name: 's4', ssh: 's4', address: '10.0.0.4', hostKey: hostKeyOf(4) });
    expect(parse(await site.localSpec()).spec).toEqual(spec);
    const remaining = [...stale, '.skep/pushed/prod', '.skep/pushed/production'];
    expect(remaining.filter((file) => existsSync(join(site.dir, file)))).toEqual(['.skep/pushed/production']);
  });

  it.each(['s4', 's1'])('checks the lost server again when it continues on a server called %s', async (hostname) => {
    const site = await afterLoss();
    site.serverAt('s4').hostname = hostname;
    await site.type(REPLACE, 'yes');
    onOld({ failure: undefined })(site);
    await expectRefusal(site, 's1 is running again');
    onOld({ failure: 'no-answer' })(site);
    await site.type(REPLACE, 'yes');
    expect(site.world.changes).toEqual([CREATED(hostname)]);
  });

  it('does not advise removing the DNS record that a repeated run needs to check the lost server', async () => {
    const site = await afterLoss();
    await site.type(REPLACE, 'yes');
    expect(site.stdout.text()).toContain('power s1 off at its provider');
    expect(site.stdout.text()).not.toMatch(/remove .* DNS records/);
    onOld({ failure: 'ssh-not-started' })(site);
    await expectRefusal(site, 'If you have deleted the DNS record of s1, create it again');
    onOld({ failure: 'no-answer' })(site);
    await site.type(REPLACE, 'yes');
    expect(site.world.changes).toEqual([CREATED()]);
  });

  it('is advised by a plain skep init after an interruption', async () => {
    const site = await afterLoss();
    await site.type(REPLACE, 'yes');
    site.world.leader = 's4';
    await expectRefusal(site, 'replaces a lost server', 'init s4');
    await runAdvice(site.output(), SKEP.replaceServer('s4', 's4', 'prod'), (line) => site.type(line.slice(5), 'yes'));
    expect(site.world.changes).toEqual([CREATED()]);
  });

  it("asks for the lost server's name if a third server has its address", async () => {
    const site = await afterLoss();
    site.world.servers.s1 = aBareServer(9);
    expect([await site.type(REPLACE, 'yes', 'yes'), site.world.changes]).toEqual([1, []]);
    await site.type(REPLACE, 's1', 'yes');
    expect(site.world.changes).toContain(CREATED());
  });

  it.each([
    ['s1', 's1', false],
    ['s9', 's1', false],
    ['s9', 'alias', false],
    ['s1', 's1', true],
    ['s9', 's1', true],
  ])('replaces a server that was reinstalled as %s at %s, in a script: %s', async (hostname, ssh, isScript) => {
    const site = await afterLoss();
    const server = aBareServer(1, { hostname, key: hostKeyOf(9) });
    Object.assign(site.world.servers, { s1: server, alias: server });
    const line = `init ${ssh} --replace s1`;
    await expectRefusal(site, SKEP.trust('prod', 's1'), line);
    if (isScript) await site.type('trust prod s1 --yes-i-know prod');
    await (isScript ? site.type(`${line} --yes-i-know prod`) : site.type(line, 'yes', 'yes'));
    expect(site.world.changes, site.output()).toContain(CREATED(hostname));
    expect(parse(await site.localSpec()).spec.hosts.machines).toMatchObject([
      { name: hostname, hostKey: hostKeyOf(9) },
    ]);
    await installOn(site, ssh);
    server.isServing = true;
    expect(await site.type(line), site.output()).toBe(0);
  });

  it('ends with what remains, in order', async () => {
    const site = await afterLoss();
    const blog = { name: 'blog', compose: ['blog.yaml'], after: ['shop'] };
    await put(site.dir, 'clusters/blog.yaml', 'services: {web: {image: web}}\n');
    await editSpec(site, { stacks: [SHOP, blog] });
    const stack = {
      state: 'Healthy',
      because: '',
      running: 1,
      declared: 1,
      hash: '',
      commit: null,
      since: '',
    } as const;
    await putStatus(site.dir, aStatus('prod', { nodes: [], stacks: [{ ...stack, name: 'wiki' }] }));
    await site.type(REPLACE, 'yes');
    await installOn(site, 's4');
    const start = site.stdout.text().length;
    expect([await site.type(REPLACE), site.world.changes], site.output()).toEqual([0, []]);
    const summary = site.stdout.text().slice(start);
    expect(summary.match(/(?<=^ +)skep .*/gm)).toEqual([
      'skep deploy prod --name shop --secret .env --secret web.env',
      SKEP.restore('prod'),
      SKEP.waitUntilDeployed('prod', 'blog'),
      SKEP.restore('prod'),
      SKEP.push('prod', { notifyFile: 'FILE' }),
      'skep install prod --git URL --branch BRANCH --git-key-file FILE',
    ]);
    expect(summary).toMatch(
      /must never start again.*other repositories.*wiki.*start empty: shop_search\n.*of blog have a backup.*The site is down.*notify.*DNS records of shop.test/s,
    );
  });

  it('leaves the installation to skep install if a file needs the age key', async () => {
    const site = await afterLoss();
    const encrypted =
      'A=ENC[AES256_GCM,data:a,iv:b,tag:c,type:str]\nsops_mac=ENC[AES256_GCM,data:a]\nsops_version=3.9.0\n';
    await put(site.dir, 'clusters/prod-backup.env', encrypted);
    onNew({ missing: 'sops' })(site);
    await expectRefusal(site, 's4: sops is missing');
    onNew({ missing: undefined })(site);
    await site.type(REPLACE, 'yes');
    await installOn(site, 's4');
    onNew({ isInstalled: false })(site);
    await expectRefusal(site, 'skep install prod --sops-key-file FILE');
  });
});
