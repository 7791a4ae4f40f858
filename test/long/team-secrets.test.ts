import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { parseDocument } from 'yaml';
import { startTeamSite, type TeamSite } from '../support/hosts/team-site.ts';
import { buildRelease } from '../support/released-source.ts';
import { removeFolder } from '../support/remove-folder.ts';
import { type Actor, PRODUCTION_ENV, skepIn } from '../support/team.ts';

/** The secrets of a stack that skep 0.10.0 has released on one server, under a writing client. Each test continues the one before. */

const worker = {
  build: { dockerfile_inline: 'FROM scratch\nADD base.tar /\nCMD ["/entry", "sleep", "100000"]\n' },
  env_file: 'worker.env',
  stop_grace_period: '1s',
  deploy: { endpoint_mode: 'dnsrr', update_config: { monitor: '1s' } },
};
const WORKER_ENV = 'QUEUE_TOKEN=swordfish4\n';

let release: ReturnType<typeof buildRelease>;
let site: TeamSite;
let ben: Actor;
let stopWriting: () => Promise<readonly string[]>;

const tasks = () => Promise.all(['shop_web', 'shop_worker'].map((service) => site.tasksOf(service)));
const workerVariables = () =>
  site.hosts.docker('s1', 'service', 'inspect', '--format', '{{.Spec.TaskTemplate.ContainerSpec.Env}}', 'shop_worker');

beforeAll(async () => {
  release = buildRelease('91779550');
  site = await startTeamSite('team-sec', ['s1'], { services: { worker }, release });
  site.ana.write('worker.env', WORKER_ENV);
  await site.ana.type('echo worker.env | tee -a .gitignore .dockerignore');
  await site.ana.type('skep deploy --yes', { SKEP: skepIn(release.directory) });
  await site.ana.type('git commit -qam "Deploy the shop" && git push -q');
  ben = await site.clone('ben');
  stopWriting = site.startWriting();
});
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') await site.printControllerLogs();
});
afterAll(async () => {
  await stopWriting?.();
  await site?.down();
  if (release) await removeFolder(release.directory);
});

it('keeps every task and every secret at the upgrade', async () => {
  const before = await tasks();
  await site.ana.type(`skep install prod --archive ${await site.archive()} --min-ready 5s --yes-i-know prod`);
  await ben.type('skep wait prod --for Deployed --timeout 2m && skep secrets prod --save ../saved');
  const saved = await ben.type('cat ../saved/shop/.env ../saved/shop/worker.env');
  expect([await tasks(), saved]).toEqual([before, PRODUCTION_ENV + WORKER_ENV]);
});

it('lets a colleague add a variable and rotate a key', async () => {
  const values = { KEY: 'swordfish3', MAIL_TOKEN: 'swordfish5' };
  await ben.type('skep deploy --yes --no-build --secret KEY --secret MAIL_TOKEN', values);
  expect([await site.page(), await workerVariables()]).toEqual(['1 swordfish3', expect.stringContaining('swordfish5')]);
});

it('releases the revert of a commit that drops a reference', async () => {
  const before = await workerVariables();
  const compose = parseDocument(await ben.type('cat compose.yaml'));
  compose.deleteIn(['services', 'worker', 'env_file']);
  ben.write('compose.yaml', compose.toString());
  await ben.type('git commit -qam "Drop the env file" && git push -q');
  expect([(await site.job()).code, await workerVariables()]).toEqual([0, expect.not.stringContaining('swordfish')]);
  await ben.type('git revert --no-edit HEAD && git push -q');
  expect([(await site.job()).code, await workerVariables()]).toEqual([0, before]);
});

it('does not bring back a wrong value that was rolled back', async () => {
  await ben.type('skep deploy --yes --no-build --secret KEY', { KEY: 'minnow1' });
  await ben.type('skep rollback prod --yes-i-know prod');
  expect(await site.job()).toMatchObject({ code: 1, text: expect.stringContaining('--secret .env:KEY') });
  const repair = await ben.type('skep deploy --yes --no-build --secret .env:KEY', { KEY: 'swordfish6' });
  expect([await site.page(), repair]).toEqual(['1 swordfish6', expect.stringContaining('restart web: variable KEY\n')]);
});

it('still releases from a job with skep 0.10, and has lost no acknowledged write', async () => {
  const before = await workerVariables();
  await ben.pushVersion('2');
  const { code, text } = await site.job({ SKEP: skepIn(release.directory) });
  expect([code, await site.page(), await workerVariables()], text).toEqual([0, '2 swordfish6', before]);
  const rows = await stopWriting();
  expect(rows.length).toBeGreaterThan(0);
  expect(await site.rowsOn('s1')).toEqual(expect.arrayContaining([...rows]));
});
