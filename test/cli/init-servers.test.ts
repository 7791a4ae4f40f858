import { execFileSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { parseDocument } from 'yaml';
import { ON_SERVER, SKEP } from '../../src/model/commands.ts';
import { fingerprint } from '../../src/model/hosts/host-key.ts';
import { FILE_SET_PATHS } from '../../src/model/installed/layout.ts';
import { isoTime } from '../../src/model/iso-time.ts';
import { evaluateReplacement } from '../../src/operations/init/replacement-progress.ts';
import { encodeFile } from '../../src/spec-files/delivery/cluster-files.ts';
import { runAdvice } from '../support/run-advice.ts';
import { aBackup } from './support/backup-cli.ts';
import { NOW } from './support/cli-context.ts';
import { aBareServer, anInitSite, hostKeyOf, layerOf } from './support/init-site.ts';
import { aNode, aStatus, put } from './support/status-builder.ts';

type Site = Awaited<ReturnType<typeof anInitSite>>;

const REPLACE = 'init s4 --replace s1';
const NEW_NODE = aNode('s4', { address: '10.0.0.4' });
const entriesOf = (site: Site) => site.sentSpec().spec.hosts?.machines.map(({ name, pool }) => `${name} ${pool}`);
const setFirstMember = ({ world }: Site, changes: object) => Object.assign(world.members[0] ?? {}, changes);

async function afterLoss(managers = ['s1', 's2', 's3']): Promise<Site> {
  const site = await anInitSite(managers);
  site.serverAt('s1').failure = 'no-answer';
  setFirstMember(site, { state: 'down' });
  return site;
}

const GIT_SOURCE = JSON.stringify({ url: 'git@git.test:shop', branch: 'main', path: 'clusters', knownHosts: '' });
const SOPS_FILE =
  'KEY=ENC[AES256_GCM,data:a,iv:b,tag:c,type:str]\nsops_mac=ENC[AES256_GCM,data:a]\nsops_version=3.9.0\n';

function giveController({ world }: Site, path: string, content: string): void {
  const files = { ...world.fileSet.pushed?.files, [path]: encodeFile(content) };
  world.fileSet = { ...world.fileSet, pushed: layerOf(files) };
}

describe('skep init --replace', () => {
  it.each([
    ['waits for the failover if the lost server still holds the lease', 's3', ['down', 'down'], 0, 'has replaced s1'],
    ['sees a loss that the swarm notices during that failover', 's3', ['unknown', 'down'], 0, 'has replaced s1'],
    ['sees a server that returns during that failover', 's3', ['down', 'ready'], 1, 'lists s1 as up'],
    ['changes nothing if that failover does not come', 's1', ['down', 'down'], 1, 'Nothing was changed'],
  ])('%s', async (_, nextLeader, [before, after], code, text) => {
    const site = await afterLoss();
    site.world.leader = 's1';
    setFirstMember(site, { state: before });
    const ended = site.type(REPLACE, 'yes');
    await expect.poll(site.output).toContain('Waiting for another manager');
    expect(site.world.changes).toEqual([]);
    site.world.leader = nextLeader;
    setFirstMember(site, { state: after });
    await site.clock.step(80_000);
    expect([await ended, site.output()]).toEqual([code, expect.stringContaining(text)]);
  });

  it.each([
    ['down', 0, 'has replaced s1'],
    ['ready', 1, 'lists s1 as up'],
    ['unknown', 1, 'again in a minute'],
  ])('waits until a new Raft leader has heard of the server, which is then %s', async (state, code, text) => {
    const site = await afterLoss();
    setFirstMember(site, { state: 'unknown' });
    const ended = site.type(REPLACE, 'yes');
    await expect.poll(site.clock.sleepers).toBe(1);
    setFirstMember(site, { state });
    await site.clock.step(80_000);
    expect([await ended, site.output()]).toEqual([code, expect.stringContaining(text)]);
  });

  it('says before its wait and in its last line that services are down, and prints no command that discards data', async () => {
    const site = await afterLoss();
    const at = isoTime(NOW);
    const volume = { node: 's1', contents: 'files', lastBackupAt: at, state: 'Unreachable' } as const;
    const nodes = [aNode('s1', { state: 'unknown' })];
    site.world.status = {
      nodes,
      volumes: [
        { ...volume, name: 'pg', users: ['shop_db'] },
        { ...volume, name: 'index', users: ['shop_search'], lastBackupAt: null },
      ],
      backups: [aBackup('shop_db', { node: 's1', restoreTo: 's2' })],
      holds: [
        { reason: 'LocalDataHeld', machine: 's1', what: 'replace s1', why: 'pg', release: 'discard it', since: at },
      ],
    };
    const outage = new RegExp(
      `no known backup: shop_search.*\n.*\n✗ Services are down.*: shop_db\\..*\n  ${SKEP.restoreLostNode('prod', 's1')}\n`,
    );
    const ended = site.type(REPLACE, 'yes');
    await expect.poll(site.stderr.text).toMatch(/prod {2}/);
    expect(site.stderr.text()).toMatch(outage);
    nodes.push(NEW_NODE);
    await site.clock.step(2_000);
    expect(await ended).toBe(0);
    expect(site.stdout.text()).toMatch(new RegExp(`${outage.source}$`));
    expect(site.output()).not.toContain('discard it');
  });

  it('is advised by the refusal without it, and exchanges the entry after one question', async () => {
    const site = await afterLoss();
    expect([await site.type('init s4', 'yes'), site.world.changes]).toEqual([1, []]);
    const code = await runAdvice(site.output(), SKEP.replaceServer('s4', 's1'), (line) =>
      site.type(line.slice(5), 'yes'),
    );
    expect(code, site.output()).toBe(0);
    expect(site.world.changes).toEqual(['install on s4', 'authorize on s4', 'push']);
    expect(entriesOf(site)).toEqual(['s4 managers', 's2 managers', 's3 managers']);
    expect(site.sentSpec().spec.hosts?.machines[0]).toMatchObject({
      ssh: 's4',
      address: '10.0.0.4',
      hostKey: hostKeyOf(4),
    });
    expect(site.stdout.text()).toMatch(/power s1 off.* DNS records.*s4 has replaced s1.*DNS records.*SSH keys on s4/s);
  });

  it("gives a lost worker's pool to the new server", async () => {
    const site = await anInitSite(['s1'], ['s2']);
    site.serverAt('s2').failure = 'no-answer';
    Object.assign(site.world.members[1] ?? {}, { state: 'down' });
    expect(await site.type('init s4 --replace s2', 'yes'), site.output()).toBe(0);
    expect(entriesOf(site)).toEqual(['s1 managers', 's4 workers']);
  });

  const failing = (name: string, failure: unknown) => (site: Site) => Object.assign(site.serverAt(name), { failure });
  it.each<[string, (site: Site) => unknown, string]>([
    ['the swarm lists the server as up', (site) => setFirstMember(site, { state: 'ready' }), 'lists s1 as up'],
    ['it is only partitioned from the swarm', failing('s1', undefined), 'its recorded host key'],
    ['it has its key, and rejects the login', failing('s1', 'login-refused'), 'its recorded host key'],
    ['its bastion is down', failing('s1', 'no-way'), 'no evidence'],
    [
      'the quorum is lost',
      (site) => [failing('s2', 'no-answer')(site), site.world.members.splice(0)],
      SKEP.recover('prod', { lost: ['s1', 's2'] }),
    ],
    ['no manager responds', (site) => ['s2', 's3'].map((name) => failing(name, 'no-way')(site)), 'no other manager'],
    ['the controller is too old', ({ world }) => Object.assign(world, { version: '0.11.0' }), 'skep 0.11.0'],
    [
      'the new manager has another processor',
      (site) => Object.assign(site.serverAt('s4'), { processor: 'aarch64' }),
      'aarch64',
    ],
  ])('changes nothing if %s', async (_, arrange, reason) => {
    const site = await afterLoss();
    arrange(site);
    const before = await site.localSpec();
    expect(await site.type(`${REPLACE} --yes-i-know prod --public-network`)).toBe(1);
    expect(site.stderr.text()).toContain(reason);
    expect([site.world.changes, await site.localSpec()]).toEqual([[], before]);
  });

  it('installs nothing on the named server itself if that still has its recorded host key', async () => {
    const site = await afterLoss();
    site.world.servers.s1 = aBareServer(1);
    expect([await site.type('init s1 --replace s1', 'yes'), site.world.changes]).toEqual([1, []]);
    expect(site.stderr.text()).toContain('its recorded host key');
  });

  it.each([
    ['git', 'git.json', GIT_SOURCE],
    ['sops', 'project/secrets.env', SOPS_FILE],
  ])('changes nothing if the controller needs %s, which the new manager lacks', async (missing, path, content) => {
    const site = await afterLoss();
    execFileSync('git', ['init', '-q'], { cwd: site.dir });
    giveController(site, path, content);
    site.serverAt('s4').missing = missing;
    expect([await site.type(REPLACE, 'yes'), site.world.changes]).toEqual([1, []]);
    expect(site.stderr.text()).toContain(`s4: ${missing} is missing`);
  });

  it('tells a clone from before the replacement to pull', async () => {
    const site = await afterLoss();
    const before = await site.localSpec();
    await site.type(REPLACE, 'yes');
    site.serverAt('s4').role = 'manager';
    site.world.members[0] = { ...site.serverAt('s4'), state: 'ready', labels: {} };
    await put(site.dir, 'clusters/prod.yaml', before);
    expect(await site.type(REPLACE, 'yes')).toBe(1);
    expect(site.stderr.text()).toMatch(/s4 is a manager, .* Pull the spec/);
  });

  it('ends with every hold that needs the operator', async () => {
    const site = await afterLoss();
    const hold = { what: 'restart other servers', why: 'no return', release: 'retry', since: isoTime(NOW) };
    site.world.status = {
      holds: [
        { ...hold, reason: 'CanaryFailed' },
        { ...hold, reason: 'OutsideWindow', isWished: true },
      ],
    };
    expect(await site.type(REPLACE, 'yes')).toBe(0);
    expect(site.stdout.text().match(/Held \(\w+\)/g)).toEqual(['Held (CanaryFailed)']);
  });

  it.each([
    ['init s4 --replace s9', 2],
    ['init s2 --replace s9', 2],
    ['init s3 s4 --replace s1', 2],
    ['init s2 --replace s1', 1],
  ])('refuses %s', async (line, code) => {
    const site = await afterLoss();
    expect([await site.type(line, 'yes'), site.world.changes]).toEqual([code, []]);
  });

  it('checks the lost server again when it continues an interrupted run, and then has nothing to repeat', async () => {
    const site = await afterLoss();
    site.world.isPushRefused = true;
    expect(await site.type(REPLACE, 'yes')).toBe(1);
    Object.assign(site.world, { isPushRefused: false, changes: [] });
    setFirstMember(site, { state: 'ready' });
    expect([await site.type(REPLACE, 'yes'), site.world.changes]).toEqual([1, []]);
    setFirstMember(site, { state: 'down' });
    expect([await site.type(REPLACE, 'yes'), await site.type(REPLACE)]).toEqual([0, 0]);
    expect(site.world.changes).toEqual(['authorize on s4', 'push']);
  });

  it("names the services that wait for a restore in alphabetical order, and not in Docker's", async () => {
    const site = await afterLoss();
    site.world.status = { backups: ['shop_web', 'shop_db'].map((name) => aBackup(name, { state: 'AwaitingRestore' })) };
    expect(await site.type(REPLACE, 'yes'), site.output()).toBe(0);
    expect(site.output()).toContain('Waiting for a restore: shop_db, shop_web.');
  });

  it('lists unrestored data and manual labels, and ends with the hold for that data', async () => {
    const site = await afterLoss();
    const at = isoTime(NOW - 14 * 3_600_000);
    const volume = {
      node: 's1',
      users: ['shop_db'],
      contents: 'files',
      lastBackupAt: null,
      state: 'Unreachable' as const,
    };
    const snapshot = { id: 'a1', at, bytes: 1, way: 'files' } as const;
    setFirstMember(site, { labels: { 'skep.pool': 'managers', disk: 'fast ssd' } });
    site.world.status = {
      volumes: [
        { ...volume, name: 'pg', lastBackupAt: at },
        { ...volume, name: 'logs' },
        { ...volume, name: 'uploads', state: 'Superseded' },
        { ...volume, name: 'uploads', state: 'Bound', node: 's2', lastBackupAt: at },
        { ...volume, name: 'exports', state: 'Superseded', users: [] },
        { ...volume, name: 'exports', state: 'Bound', node: 's2' },
        { ...volume, name: 'thumbnails', state: 'Superseded', contents: 'empty' },
      ],
      backups: [
        {
          service: 'shop_db',
          state: 'Good',
          because: '',
          lastGoodAt: at,
          bytes: 1,
          snapshot,
          node: 's1',
          restoreTo: 's2',
        },
      ],
      nodes: [aNode('s1', { state: 'unknown' }), NEW_NODE],
      holds: [
        { reason: 'LocalDataHeld', machine: 's1', what: 'replace s1', why: 'it has pg', release: 'restore', since: at },
      ],
    };
    expect(await site.type(REPLACE, 'yes'), site.output()).toBe(0);
    const parts = [
      'pg of shop_db: the last backup is 14h old',
      'logs of shop_db: no backup',
      'exports: no backup',
      'in use on other servers: uploads.',
      'Any other service may start with an empty volume',
      SKEP.restoreLostNode('prod', 's1'),
      'not copied: disk=fast ssd\n',
      'LocalDataHeld',
    ];
    for (const part of parts) expect(site.stdout.text()).toContain(part);
    expect(site.stdout.text()).not.toContain('thumbnails');
  });

  it('advises the restore of a waiting service that moved to the lost server after its backup', async () => {
    const site = await afterLoss();
    const at = isoTime(NOW);
    const backup = { service: 'shop_db', because: '', lastGoodAt: at, bytes: 1, node: 's3', restoreTo: 's2' };
    site.world.status = {
      volumes: [{ name: 'pg', node: 's1', users: ['shop_db'], contents: 'files', lastBackupAt: at, state: 'Lost' }],
      backups: [{ ...backup, state: 'AwaitingRestore', snapshot: { id: 'a1', at, bytes: 1, way: 'files' } }],
    };
    await site.type(REPLACE, 'no');
    expect(site.stdout.text()).toContain(`first run: ${SKEP.restore('prod')}\n`);
  });

  it('asks for firewall rules without the lost server before any change, and reads them at the end', async () => {
    const site = await afterLoss();
    const addresses = ['10.0.0.2', '10.0.0.3', '10.0.0.4'];
    site.serverAt('s2').admits = ['10.0.0.1', '10.0.0.2', '10.0.0.3'];
    expect([await site.type(REPLACE, 'yes', 'no'), site.world.changes]).toEqual([1, []]);
    expect(site.output()).toContain(ON_SERVER.limitSwarmPorts(addresses, 4789));
    await site.type(REPLACE, 'yes', 'yes');
    expect(site.stdout.text()).toMatch(/s2: its rules block 10.0.0.4\n {2}s3: it lacks the rules/);
    for (const name of ['s2', 's3', 's4']) site.serverAt(name).admits = ['10.0.0.1', ...addresses];
    await site.type(REPLACE);
    expect(site.stdout.text()).toContain('s2: its rules still admit 10.0.0.1');
    for (const name of ['s2', 's3', 's4']) site.serverAt(name).admits = addresses;
    await site.type(REPLACE);
    expect(site.stdout.text()).toMatch(/✓ The firewall rules .*\n$/);
  });

  it("asks for the lost server's name if a third server has its address", async () => {
    const site = await afterLoss();
    site.world.servers.s1 = aBareServer(9);
    expect([await site.type(REPLACE, 'yes', 'yes'), site.world.changes]).toEqual([1, []]);
    expect(await site.type(REPLACE, 's1', 'yes')).toBe(0);
  });

  it('advises no restore of data that is in use on a new server of the same name', async () => {
    const site = await afterLoss();
    site.serverAt('s4').hostname = 's1';
    await site.type(REPLACE, 'yes');
    site.world.status = {
      volumes: [{ name: 'pg', node: 's1', users: ['shop_db'], contents: 'files', lastBackupAt: null, state: 'Bound' }],
      backups: [aBackup('shop_db', { node: 's1' })],
    };
    expect([await site.type(REPLACE), site.output()]).toEqual([0, expect.not.stringContaining('✗')]);
  });

  it("gives the lost server's name to a server at another address", async () => {
    const site = await afterLoss();
    site.serverAt('s4').hostname = 's1';
    expect([await site.type(REPLACE, 'yes'), await site.type(REPLACE)], site.output()).toEqual([0, 0]);
    expect(site.sentSpec().spec.hosts?.machines[0]).toMatchObject({ name: 's1', ssh: 's4', address: '10.0.0.4' });
  });

  it('edits the spec and authorizes the keys for a controller that follows git, and finishes after the commit', async () => {
    const site = await afterLoss();
    const { world } = site;
    execFileSync('git', ['init', '-q'], { cwd: site.dir });
    const { 'project/prod.yaml': _, ...files } = world.fileSet.pushed?.files ?? {};
    const source = encodeFile(GIT_SOURCE);
    const commit = async () => layerOf({ 'project/prod.yaml': encodeFile(await site.localSpec()) });
    world.fileSet = { sequence: 9, pushed: layerOf({ ...files, 'git.json': source }), git: await commit() };
    expect([await site.type(REPLACE, 'yes'), site.stderr.text()]).toEqual([
      1,
      expect.stringContaining('Commit and push'),
    ]);
    expect([world.changes, entriesOf(site)?.[0]]).toEqual([
      ['install on s4', 'authorize on s4', 'push'],
      's1 managers',
    ]);
    world.fileSet = { ...world.fileSet, git: await commit() };
    expect(await site.type(REPLACE)).toBe(0);
  });

  it.each([
    ['the spec has not arrived', { specHash: 'old', nodes: [{ ...NEW_NODE, address: '10.0.0.1' }] }],
    ['the new node takes no tasks', { nodes: [{ ...NEW_NODE, state: 'joining' as const }] }],
    ['the lost node is neither removed nor held', { nodes: [aNode('s1', { state: 'unknown' }), NEW_NODE] }],
  ])('waits while %s', (_, changes) => {
    const target = { lost: 's1', successor: { name: 's4', address: '10.0.0.4' }, specHash: 'hash-1' };
    expect(evaluateReplacement(aStatus('prod', changes).status, target).kind).toBe('waiting');
  });
});

describe.each([
  ['its old name', 's1', 's1'],
  ['another name', 's9', 's1'],
  ['another name and an alias', 's9', 'alias'],
])('a manager that was reinstalled with %s', (_, hostname, ssh) => {
  const line = `init ${ssh} --replace s1`;
  async function afterReinstallation(): Promise<Site> {
    const site = await afterLoss();
    const server = aBareServer(1, { hostname, key: hostKeyOf(9) });
    Object.assign(site.world.servers, { s1: server, alias: server });
    return site;
  }

  it('replaces itself once the operator has accepted its fingerprint', async () => {
    const site = await afterReinstallation();
    expect([await site.type(line, 'no'), site.world.changes]).toEqual([1, []]);
    expect(site.output()).toContain(`${fingerprint(hostKeyOf(9))}, instead of ${fingerprint(hostKeyOf(1))}`);
    expect([await site.type(line, 'yes', 'yes'), await site.type(line)], site.output()).toEqual([0, 0]);
    expect(site.sentSpec().spec.hosts?.machines[0]).toMatchObject({ name: hostname, ssh, hostKey: hostKeyOf(9) });
  });

  it('needs skep trust in a script', async () => {
    const site = await afterReinstallation();
    const script = (command: string) => site.type(`${command} --yes-i-know prod`);
    expect([await script(line), site.world.changes]).toEqual([1, []]);
    await runAdvice(site.output(), SKEP.trust('prod', 's1'), (command) => script(command.slice(5)));
    expect(await script(line), site.output()).toBe(0);
    expect(site.sentSpec().spec.hosts?.machines[0]).toMatchObject({ name: hostname, hostKey: hostKeyOf(9) });
  });
});

describe('the third server', () => {
  const ONE_MANAGER = ['s1 managers', 's2 workers', 's3 workers'];

  it('makes three managers if the operator accepts the offer', async () => {
    const site = await anInitSite(['s1'], ['s2']);
    site.world.constraints = { shop_db: ['node.hostname==s2'], shop_agent: ['node.role==manager'] };
    site.world.status = { nodeLoss: [{ node: 's2', services: [{ name: 'shop_db', reason: 'Data' }] }] };
    expect(await site.type('init s3', 'y', 'yes'), site.output()).toBe(0);
    expect(site.stdout.text()).toContain('If s2 fails, shop_db');
    expect(entriesOf(site)).toEqual(['s1 managers', 's2 managers', 's3 managers']);
    expect(site.sentSpec().spec).toMatchObject({ managers: { count: 3 }, workers: [{ count: 0 }] });
  });

  it.each([
    ['init s3', ['', 'yes']],
    ['init s3 --yes-i-know prod', ['y']],
  ])('becomes a worker after %s with the answers %j, and the plan names the edit', async (line, answers) => {
    const site = await anInitSite(['s1'], ['s2']);
    expect([await site.type(line, ...answers), entriesOf(site)]).toEqual([0, ONE_MANAGER]);
    expect(site.stdout.text()).toContain('set pool: managers in the entries of s2 and s3');
  });

  it.each<[string, object, (site: Site) => unknown]>([
    ['node.role != manager', {}, ({ world }) => Object.assign(world.constraints, { db: ['node.role != manager'] })],
    [
      'skep.pool==workers',
      {},
      ({ world }) => Object.assign(world.constraints, { db: ['node.labels.skep.pool==workers'] }),
    ],
    ['label tier', { workers: [{ name: 'workers', count: 1, nodeLabels: { tier: 'db' } }] }, () => {}],
    ['availability is Drain', { managers: { count: 1, availability: 'Drain' } }, () => {}],
    ['processor aarch64', {}, (site) => Object.assign(site.serverAt('s2'), { processor: 'aarch64' })],
    [
      's2: sops is missing',
      {},
      (site) => {
        giveController(site, 'secrets.env', SOPS_FILE);
        giveController(site, FILE_SET_PATHS.sopsKey, 'AGE-SECRET-KEY-1');
        site.serverAt('s2').missing = 'sops';
      },
    ],
    ['s2 is down', {}, (site) => Object.assign(site.serverAt('s2'), { failure: 'no-answer' })],
    ['skep 0.11.0', {}, ({ world }) => Object.assign(world, { version: '0.11.0' })],
  ])('gets no offer, and the plan says: %s', async (obstacle, spec, arrange) => {
    const site = await anInitSite(['s1'], ['s2'], spec);
    arrange(site);
    await site.type('init s3', 'yes');
    expect([entriesOf(site), site.stdout.text()]).toEqual([ONE_MANAGER, expect.stringContaining(obstacle)]);
  });
});

it.each([
  ['203.0.113.2', true],
  ['10.0.0.2', false],
])('the plan for a server at %s warns of unencrypted traffic: %s', async (address, isWarned) => {
  const site = await anInitSite(['s1']);
  site.serverAt('s2').address = address;
  await site.type('init s2', 'no');
  expect([site.world.questions.length, site.stdout.text().includes('is unencrypted')]).toEqual([1, isWarned]);
});

describe('the summary of skep init', () => {
  it.each([
    [true, {}],
    [false, { stacks: [{ name: 'shop', compose: ['shop.yaml'] }] }],
  ])('advises the first deployment (%s) only if the cluster has no stack', async (isAdvised, spec) => {
    const site = await anInitSite(['s1'], [], spec);
    const compose = 'services: {web: {image: web}}\n';
    await put(site.dir, 'clusters/shop.yaml', compose);
    if (!isAdvised) giveController(site, 'project/shop.yaml', compose);
    await site.type('push');
    expect(await site.type('init s4', 'yes'), site.output()).toBe(0);
    expect(site.stdout.text().includes("Next, in the project's directory")).toBe(isAdvised);
  });
});

describe('skep push that retires a running manager', () => {
  it('authorizes the key of the retired one on its successor if it leads, because it adds that server', async () => {
    const site = await anInitSite(['s1', 's2', 's3']);
    for (const n of [1, 2, 3]) site.serverAt(`s${n}`).publicKey = hostKeyOf(n + 4);
    const spec = parseDocument(await site.localSpec());
    spec.setIn(['spec', 'hosts', 'machines', 2], { name: 's4', ssh: 's4', hostKey: hostKeyOf(4), pool: 'managers' });
    await put(site.dir, 'clusters/prod.yaml', String(spec));
    expect(await site.type('push'), site.output()).toBe(0);
    expect(site.world.authorized).toEqual(['s1', 's2', 's3']);
  });
});
