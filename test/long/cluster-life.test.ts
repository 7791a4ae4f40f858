import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { parse } from 'yaml';
import { REMEDIATION_COMMANDS } from '../../src/model/commands.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { setCutOff } from '../support/hosts/failures.ts';
import { type GrowingSite, POLL, startGrowingSite } from '../support/hosts/growing-site.ts';
import { reportOn } from '../support/hosts/installed.ts';
import { composeFileOf, endStep, HOST, supplyServer } from '../support/hosts/shop.ts';
import { startWritingClient } from '../support/hosts/writing-client.ts';
import { startAcmeLab } from '../support/real-cluster/acme-lab.ts';
import { CADDY } from '../support/real-cluster/routed-cluster.ts';
import { runAdvice } from '../support/run-advice.ts';

/**
 * Types the commands of docs/guides/first-server.md, more-servers.md and ci.md under a writing client, with skep's
 * default timings, and prints each step's outage. The test adds only what replaces the internet: local images, a package
 * repository, a restic server and Pebble. Each test continues the one before, and the last three reinstall a manager or cut it off.
 */

let site: GrowingSite;
let lab: Awaited<ReturnType<typeof startAcmeLab>>;
let client: ReturnType<typeof startWritingClient>;
let records: string[] = [];
/** The rows that the client had written when the backup started. */
let backedUp: readonly string[] = [];
const lost = new Set<string>();

const writeProject = (version: string): void => site.write('compose.yaml', composeFileOf({ version }));
const supply = (server: string) => supplyServer(site, lab, server);
const rowsLostIn = async (step: string) => (await endStep(client, step, lost)).missing;

const tasks = (via: string) => site.on(via, 'docker service ps -qf desired-state=running shop_db shop_web');

function setRecords(servers: readonly string[]): Promise<void> {
  records = servers.map(site.hosts.addressOf);
  return lab.addRecord(HOST, records);
}

beforeAll(async () => {
  site = await startGrowingSite('cluster-life', ['s1', 's2', 's3', 's4', 's5', 's7'], ['s4']);
  lab = await startAcmeLab([site.hosts.addressOf('s1')], site.neighbor(1));
  await Promise.all([lab.startPebble(90 * 24 * 3_600), setRecords(['s1']), ...['s1', 's2', 's3', 's5'].map(supply)]);
  // An address that is reserved for documentation, so that a single server gets firewall rules too.
  await site.on('s1', 'ip link add public type bridge && ip address add 203.0.113.11/32 dev public');
  writeProject('v1');
  site.write('.env', 'DB_PASSWORD=made-up-password\n');
  site.write('.gitignore', '.env\n');
  site.write('release.sh', readFileSync(new URL('../../manifests/ci/release.sh', import.meta.url), 'utf8'));
  await site.type("sh -c 'git init -q && git add . && git commit -qm project'");
});
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.error((await site.attempt('skep explain prod')).text);
});
afterAll(async () => {
  await client?.stop();
  lab?.stop();
  await site?.down();
});

it('serves a site from its first server', async () => {
  await site.init(`skep init ${site.login('s1')}`, ['s1']);
  // Only a stack that builds an image is released by default.
  const entry = { name: 'shop', format: 'Compose', edition: 2, released: true, compose: ['stacks/shop/compose.yaml'] };
  site.editSpec((spec) => spec.setIn(['spec', 'stacks'], [entry]));
  site.editSpec((spec) => spec.setIn(['spec', 'https'], { image: CADDY, acme: lab.acme }));
  await site.type(`skep deploy --route ${HOST}=web:8080 --acme-email you@${HOST}`);
});

it('takes the first backup', async () => {
  client = startWritingClient({ host: HOST, roots: lab.roots, addresses: () => records });
  await rowsLostIn('Start');
  backedUp = [...client.acknowledged];
  await site.type(`skep backup prod --to ${await site.startRepository()}`);
  expect(await rowsLostIn('Backup')).toEqual([]);
});

it('grows to three managers, and says that the site still depends on the first', async () => {
  const servers = ['s1', 's2', 's3'];
  const printed = await site.init(`skep init ${site.login('s2')} ${site.login('s3')}`, servers);
  await setRecords(servers);
  expect(await rowsLostIn('Growth')).toEqual([]);
  await site.expectManagers(servers);
  expect(printed).toMatch(/If s1 fails, .*shop_db.*shop_web/s);
});

it('serves the backup after the loss of the first server, with one command', async () => {
  await site.engine.docker('kill', 's1');
  await setRecords(['s2', 's3']);
  await expect.poll(() => site.nodes('s2'), POLL).toContain('s1 Down');
  await site.type('skep restore prod --lost-node s1');
  const missing = await rowsLostIn('Loss and restore');
  expect(missing.filter((row) => backedUp.includes(row))).toEqual([]);
});

it('has its fault tolerance again after a second command', async () => {
  const servers = ['s2', 's3', 's4'];
  const before = await tasks('s2');
  await Promise.all([site.init(`skep init ${site.login('s4')} --replace s1`, servers), supply('s4')]);
  await setRecords(servers);
  expect(await rowsLostIn('Replacement')).toEqual([]);
  expect(await tasks('s4')).toBe(before);
  await site.expectManagers(servers);
  expect(await site.nodes('s2')).not.toContain('s1');
  expect(await site.type('skep status prod --all')).toContain('fault tolerance 1');
});

it("takes a release from a pipeline's clone, which has no secrets", async () => {
  writeProject('v2');
  await site.type("sh -c 'git add . && git commit -qm v2 && git clone -q . ~/job'");
  await site.type("sh -c 'cd ~/job && test ! -e .env && sh release.sh </dev/null'");
  expect(await rowsLostIn('Release')).toEqual([]);
  expect(await client.request('/cgi-bin/app?version')).toBe('v2\n');
});

it('retires the running server that has the database, and ends healthy', async () => {
  const [retired = ''] = await site.serversRunning('shop_db', ['s2', 's3']);
  const staying = ['s2', 's3', 's4'].filter((server) => server !== retired);
  const servers = [...staying, 's5'];
  await setRecords(staying);
  for (const service of ['shop_db', 'shop_web']) {
    if ((await site.serversRunning(service, [retired])).length === 0) continue;
    await site.type(`skep move prod ${service} s4`);
    expect(await rowsLostIn(`Move of ${service}`)).toEqual([]);
  }
  const before = await tasks('s4');
  const { machines } = parse(site.read('clusters/prod.yaml')).spec.hosts;
  const index = machines.findIndex(({ name }: { name: string }) => name === retired);
  const entry = { name: 's5', ssh: site.login('s5'), address: site.hosts.addressOf('s5'), pool: 'managers' };
  site.editSpec((spec) => spec.setIn(['spec', 'hosts', 'machines', index], entry));
  await site.type('skep trust prod');
  const pushed = await site.type('skep push prod');
  await site.limitPorts(pushed, [...servers, retired]);
  await site.type('skep wait prod');
  await site.limitPorts(pushed, servers);
  await setRecords(servers);
  await eventually('every manager has a controller', 240_000, () => site.expectManagers(servers).then(() => true));
  expect(await rowsLostIn('Retirement')).toEqual([]);
  expect(await tasks('s4')).toBe(before);
  expect(await site.nodes('s4')).not.toContain(retired);
  const conditions = async () => JSON.parse(await site.type('skep status prod -o json 2>/dev/null')).status.conditions;
  await expect.poll(conditions, POLL).toContainEqual(expect.objectContaining({ type: 'Healthy', status: 'True' }));
});

/** Gives the server an empty disk and a new host key, and returns all managers. */
async function reinstall(server: string, hostname: string): Promise<readonly string[]> {
  const managers = site.hosts.names.filter((name) => records.includes(site.hosts.addressOf(name)));
  await site.hosts.reinstall(server, { hostname });
  await supply(server);
  await expect.poll(() => site.nodes(managers[0] ?? ''), POLL).toContain(`${server} Down Unreachable`);
  return managers;
}

it('replaces a manager that was reinstalled under its name, and starts its database only with the restore', async () => {
  await client.stop();
  // The controller would wait five minutes for each dead manager.
  site.editSpec((spec) => spec.setIn(['spec', 'health', 'unhealthyAfter'], '60s'));
  const managers = await reinstall('s4', 's4');
  const printed = await site.init(`skep init ${site.login('s4')} --replace s4`, managers);
  expect(printed).toMatch(/Type yes to trust this key.*Waiting for a restore: shop_db/s);
  await site.expectManagers(managers);
  expect(await site.on('s4', 'docker ps -aqf name=^shop_')).toBe('');
  await site.type('skep restore prod');
  const rows = async () => (await client.request('/cgi-bin/app?rows')).split('\n');
  await expect.poll(rows, POLL).toEqual(expect.arrayContaining([...backedUp]));
});

it('replaces a manager that was reinstalled under another name, in a script only after skep trust', async () => {
  const managers = await reinstall('s5', 's6');
  const script = `skep init ${site.login('s5')} --replace s5 --yes-i-know prod --public-network </dev/null`;
  expect(await site.attempt(script)).toEqual({ code: 1, text: expect.stringContaining('skep trust prod s5') });
  await site.type('skep trust prod s5');
  expect(await site.type(script)).toContain('s6 has replaced s5');
  await site.expectManagers(managers, managers.with(2, 's6'));
  await site.type('skep wait prod --for Deployed');
  expect(await site.nodes('s4')).not.toContain('s5');
});

it('replaces a manager that is cut off with the database, and has it leave when the partition heals', async () => {
  const managers = site.hosts.names.filter((name) => records.includes(site.hosts.addressOf(name)));
  const [cutOff = ''] = await site.serversRunning('shop_db', managers);
  const survivors = managers.filter((server) => server !== cutOff);
  const servers = [...survivors, 's7'];
  const [lost = '', ...hostnames] = await Promise.all([cutOff, ...servers].map((one) => site.on(one, 'uname -n')));
  site.editSpec((spec) => spec.setIn(['spec', 'health', 'unhealthyAfter'], '60s'));
  await Promise.all([setCutOff(site, cutOff, true), setRecords(survivors), supply('s7')]);
  await expect.poll(() => site.nodes(survivors[0] ?? ''), POLL).toContain(`${lost} Down`);
  await site.type(`skep restore prod --lost-node ${lost}`);
  await site.init(`skep init ${site.login('s7')} --replace ${lost}`, servers);
  await site.type('skep wait prod --for Deployed');
  const before = await tasks('s7');
  expect(await site.serversRunning('shop_db', [cutOff])).toEqual([cutOff]);

  await setCutOff(site, cutOff, false);
  // Longer than a controller's lease, and than Raft needs to reconnect.
  await sleep(60_000);
  await site.expectManagers(servers, hostnames);
  expect(await site.nodes('s7')).not.toContain(lost);
  expect((await reportOn(site, cutOff))?.role).not.toBe('leader');
  expect(await tasks('s7')).toBe(before);
  expect((await client.request('/cgi-bin/app?rows')).split('\n')).toEqual(expect.arrayContaining([...backedUp]));

  // It left Raft without learning of that, so it still acts as a manager, and runs its old database.
  const { text } = await site.attempt('skep wait prod');
  await runAdvice(text, REMEDIATION_COMMANDS.leave(lost, 'hosts'), (line) =>
    site.on(cutOff, line.replace(` on ${lost}`, '')),
  );
  await eventually('the cluster is Ready', 240_000, () => site.type('skep wait prod'));
  expect(await site.serversRunning('shop_db', [cutOff])).toEqual([]);
  expect(await tasks('s7')).toBe(before);
});
