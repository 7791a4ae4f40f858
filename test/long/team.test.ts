import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { parse, parseDocument } from 'yaml';
import { DEFAULT_RESTIC_IMAGE } from '../../src/model/cluster-spec/backups-schema.ts';
import { buildOnce } from '../support/engine/build-once.ts';
import { makeKey } from '../support/hosts/sshd.ts';
import { startTeamSite, type TeamSite } from '../support/hosts/team-site.ts';
import type { Actor } from '../support/team.ts';

/** A team and its pipeline on one server with an installed controller, under a writing client. Each test continues the one before. */

let site: TeamSite;
let ben: Actor;
let cyd: Actor;
let stopWriting: () => Promise<readonly string[]>;
let rows: readonly string[] = [];

beforeAll(async () => {
  site = await startTeamSite('team-long', ['s1', 's2']);
  await site.ana.type('skep deploy --yes && git commit -qam "Deploy the shop" && git push -q');
  stopWriting = site.startWriting();
});
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') await site.printControllerLogs();
});
afterAll(async () => {
  await stopWriting?.();
  await site?.down();
});

it('releases from two new shallow clones, and names their commits in the history', async () => {
  for (const version of ['2', '3']) {
    await site.ana.pushVersion(version);
    const { code, text, changes } = await site.job({ FILES: 'compose.yaml' });
    expect([code, changes, await site.page()], text).toEqual([0, '', `${version} swordfish1`]);
    expect(text).not.toContain('swordfish');
  }
  const history = await site.ana.type('skep deployments prod');
  expect(history).toContain((await site.ana.type('git rev-parse HEAD')).slice(0, 7));
});

it('lets a colleague without .env release, and rotate a secret', async () => {
  ben = await site.clone('ben');
  await ben.pushVersion('4');
  await ben.type('skep deploy --yes');
  expect(await site.page()).toBe('4 swordfish1');
  const rotation = await ben.type('skep deploy --yes --no-build --secret KEY', { KEY: 'swordfish3' });
  expect([await site.page(), rotation]).toEqual(['4 swordfish3', expect.stringContaining('--save DIRECTORY')]);
});

it('refuses a stale clone before it builds, and keeps the rotated secret once it has pulled', async () => {
  const { code, text } = await site.ana.attempt('skep deploy --yes');
  expect([code, text.includes('Building')], text).toEqual([1, false]);
  expect(await site.ana.type('git pull -q && skep deploy --yes')).toContain('Yours differs in KEY');
  expect(await site.page()).toBe('4 swordfish3');
});

it('ends with the newer of two runs at once', async () => {
  await site.ana.pushVersion('5');
  await ben.type('git pull -q');
  await ben.pushVersion('6');
  const [, raced] = await Promise.all([site.ana, ben].map((actor) => actor.attempt('skep deploy --yes')));
  // Both use one builder here, so the other build can take the image's tag. skep then advises another run.
  const newer = raced?.text.includes('Another build has replaced') ? await ben.attempt('skep deploy --yes') : raced;
  expect([newer?.code, await site.page()], newer?.text).toEqual([0, '6 swordfish3']);
});

it('stays rolled back until a run builds, and has lost no acknowledged write', async () => {
  await ben.type('skep rollback prod --yes-i-know prod');
  const rolledBack = await site.page();
  expect(rolledBack).toMatch(/^[45] /);
  expect([(await ben.attempt('skep deploy --yes --no-build')).code, await site.page()]).toEqual([1, rolledBack]);
  await ben.pushVersion('7');
  await ben.type('skep deploy --yes');
  expect(await site.page()).toBe('7 swordfish3');
  rows = await stopWriting();
  expect(rows.length).toBeGreaterThan(0);
  expect(await site.rowsOn('s1')).toEqual(expect.arrayContaining([...rows]));
});

it('is rebuilt by the guide, from git and the two saved files alone', async () => {
  const { engine, hosts } = site;
  const tar = await buildOnce('data-image', 'restic');
  const store = hosts.addressOf('s1').replace(/\d+$/, '200');
  const entrypoint = ['--change', 'ENTRYPOINT ["/entry"]'];
  await engine.docker('import', ...entrypoint, tar, 'store');
  const serve = ['store', 'rclone', 'serve', 'restic', '--addr', ':8000', '/data'];
  await engine.docker('run', '-d', '--name', 'store', '--network', 'hosts-1', '--ip', store, ...serve);
  for (const server of hosts.names) {
    await engine.docker('cp', tar, `${server}:/restic.tar`);
    await hosts.docker(server, 'import', ...entrypoint, '/restic.tar', DEFAULT_RESTIC_IMAGE);
  }
  await ben.type(`skep backup prod --to rest:http://${store}:8000/ --backup-password-saved`);
  await ben.type('git add . && git commit -qm "Back up" && git push -q');
  const backupEnv = readFileSync(join(ben.directory, 'clusters/prod-backup.env'), 'utf8');
  await ben.type('skep secrets prod --save ../saved');
  await site.powerOff('s1');

  cyd = await site.clone('cyd');
  await cyd.type('rm clusters/prod.yaml');
  await site.init(cyd, 's2');
  const lost = parse(await cyd.type('git show HEAD:clusters/prod.yaml')).spec;
  const spec = parseDocument(await cyd.type('cat clusters/prod.yaml'));
  for (const field of ['stacks', 'backups']) spec.setIn(['spec', field], lost[field]);
  cyd.write('clusters/prod.yaml', spec.toString());
  cyd.write('clusters/prod-backup.env', backupEnv);
  await cyd.type('cp ../saved/shop/.env .');
  const waiting = await cyd.attempt('skep deploy --secret .env --yes');
  expect(waiting, waiting.text).toMatchObject({ code: 1, text: expect.stringContaining('skep restore prod') });
  await cyd.type('skep restore prod --yes-i-know prod && skep wait prod --for Deployed');
  await cyd.type('git commit -qam "Rebuild the server" && git push -q');
  expect(await site.page('s2')).toBe('7 swordfish3');
  expect(await site.rowsOn('s2')).toEqual(expect.arrayContaining([...rows]));
});

it('keeps its release at skep install --git, and then releases from two more jobs', async () => {
  const { hosts } = site;
  const url = `root@${hosts.addressOf('s2')}:/srv/shop.git`;
  const key = join(cyd.directory, '../deploy-key');
  makeKey(key);
  await hosts.on('s2', 'git', 'init', '--quiet', '--bare', '--initial-branch', 'main', '/srv/shop.git');
  await hosts.on('s2', 'sh', '-c', `echo '${readFileSync(`${key}.pub`, 'utf8').trim()}' >>/host/authorized`);
  // Each push also goes to this mirror, which the controller can reach.
  await cyd.type(
    `for url in $(git remote get-url origin) ${url}; do git remote set-url --add --push origin $url; done`,
  );
  await cyd.type('git push -q');
  const tasks = await site.tasksOf('shop_web', 's2');
  await cyd.type(
    `skep install prod --git ${url} --git-key-file ${key} --archive ${await site.archive()} --yes-i-know prod`,
  );
  await cyd.type('skep wait prod --for Deployed');
  expect(await site.tasksOf('shop_web', 's2')).toBe(tasks);

  for (const version of ['8', '9']) {
    await cyd.pushVersion(version);
    const { code, text, changes } = await site.job();
    expect([code, changes, await site.page('s2')], text).toEqual([0, '', `${version} swordfish3`]);
  }
  const head = (await cyd.type('git rev-parse HEAD')).trim();
  const status = () => hosts.on('s2', 'cat', '/var/lib/skep-controller/status/prod.json');
  await expect.poll(async () => JSON.parse(await status()).status.source.commit, { interval: 2_000 }).toBe(head);
  expect(await cyd.type('skep wait prod --for Deployed && skep deployments prod')).toContain(head.slice(0, 7));
  expect(await site.page('s2')).toBe('9 swordfish3');
});
