import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { parse, parseDocument } from 'yaml';
import { shortenProbation } from '../support/hosts/probation.ts';
import { startTeamSite, type TeamSite } from '../support/hosts/team-site.ts';
import { buildRelease } from '../support/released-source.ts';
import { removeFolder } from '../support/remove-folder.ts';
import { skepIn } from '../support/team.ts';

/** One server on which skep 0.9.0 runs a stack of two built services, under a writing client. Each test continues the one before. */

/** No version changes its image. */
const worker = {
  build: { dockerfile_inline: 'FROM scratch\nADD base.tar /\nCMD ["/entry", "sleep", "100000"]\n' },
  environment: ['KEY'],
  deploy: { endpoint_mode: 'dnsrr', update_config: { monitor: '1s' } },
};

let release: ReturnType<typeof buildRelease>;
let site: TeamSite;
let stopWriting: () => Promise<readonly string[]>;
let before: Awaited<ReturnType<typeof tasks>>;

const tasks = async () => ({ web: await site.tasksOf('shop_web'), worker: await site.tasksOf('shop_worker') });
const entry = () => parse(site.read('clusters/prod.yaml')).spec.stacks[0];
const status = async () =>
  JSON.parse(await site.hosts.on('s1', 'cat', '/var/lib/skep-controller/status/prod.json')).status;

beforeAll(async () => {
  release = buildRelease('4105110e');
  site = await startTeamSite('team-up', ['s1'], { services: { worker }, release });
  await site.ana.type('skep deploy --yes', { SKEP: skepIn(release.directory) });
  await site.ana.type('git add . && git commit -qm "Deploy the shop" && git push -q');
  stopWriting = site.startWriting();
  before = await tasks();
});
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') await site.printControllerLogs();
});
afterAll(async () => {
  await stopWriting?.();
  await site?.down();
  if (release) await removeFolder(release.directory);
});

it('restarts no task at the upgrade, nor at a deployment of the same files', async () => {
  expect((await status()).controller.writer).toBe('0.9');
  const archive = await site.archive(shortenProbation);
  await site.ana.type(`skep install prod --archive ${archive} --min-ready 5s --yes-i-know prod`);
  await site.ana.type('skep wait prod --for Deployed --timeout 2m');
  expect([await tasks(), (await status()).holds]).toEqual([before, []]);

  await site.ana.type('skep deploy --yes');
  expect([await tasks(), await site.ana.type('git status --porcelain')]).toEqual([before, '']);
});

it('deploys as before: it writes the image into the entry, and sends an edited .env', async () => {
  const { built } = entry();
  await site.ana.pushVersion('2');
  await site.ana.type('skep deploy --yes');
  expect([await site.page(), (await tasks()).worker]).toEqual(['2 swordfish1', before.worker]);
  expect(entry().built).toEqual({ web: expect.not.stringContaining(built.web), worker: built.worker });

  site.ana.write('.env', site.read('.env').replace('swordfish1', 'swordfish3'));
  await site.ana.type('skep deploy --yes && git add . && git commit -qm "Deploy version 2" && git push -q');
  expect([await site.page(), entry().released]).toEqual(['2 swordfish3', undefined]);
});

it('restarts no task when the entry gains released: true', async () => {
  await expect.poll(async () => (await status()).controller.writer, { interval: 2_000 }).not.toBe('0.9');
  before = await tasks();
  const spec = parseDocument(site.read('clusters/prod.yaml'));
  spec.setIn(['spec', 'stacks', 0, 'released'], true);
  site.ana.write('clusters/prod.yaml', spec.toString());
  await site.ana.type('git commit -qam "Convert the shop" && git push -q && skep deploy --yes');
  expect([await tasks(), await site.page()]).toEqual([before, '2 swordfish3']);
});

it('then releases from a job, which restarts only the changed service, and has lost no acknowledged write', async () => {
  await site.ana.pushVersion('3');
  const { code, text, changes } = await site.job();
  expect([code, changes, await site.page()], text).toEqual([0, '', '3 swordfish3']);
  expect((await tasks()).worker).toBe(before.worker);
  const rows = await stopWriting();
  expect(rows.length).toBeGreaterThan(0);
  expect(await site.rowsOn('s1')).toEqual(expect.arrayContaining([...rows]));
});
