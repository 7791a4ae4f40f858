import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { StatusFile } from '../../src/model/status/status.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { leaderAmong, reportOn, shopEnvOn, writeShop } from '../support/hosts/installed.ts';
import { MANAGERS_SERVICE_IMAGE as image, type ManagersSite, startManagersSite } from '../support/hosts/managers.ts';
import { buildRelease } from '../support/released-source.ts';
import { removeFolder } from '../support/remove-folder.ts';

const MANAGERS = ['m1', 'm2', 'm3'];
/** The commit of the last release, or of an earlier one. */
const RELEASE = process.env.SKEP_TEST_RELEASE ?? '91779550';
const versionIn = (directory: string): string =>
  JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8')).version;
const VERSION = versionIn(join(import.meta.dirname, '../..'));

/** The cases build on each other. */
describe('managers that run the last release', () => {
  let site: ManagersSite;
  let released = '';
  let oldArchive = '';
  let dataTask = '';

  async function succeed(args: readonly string[], program?: string): Promise<string> {
    const { code, text } = await site.start(args, {}, program).result;
    expect(code, text).toBe(0);
    return text;
  }
  const old = (...args: string[]) => succeed(args, join(released, 'bin/skep.js'));
  const install = (archive: string) => [
    'install',
    'prod',
    '--archive',
    archive,
    '--min-ready',
    '5s',
    '--yes-i-know',
    'prod',
  ];
  const tasksOf = (service: string) => site.hosts.docker('m1', 'service', 'ps', '--quiet', service);
  const runs = () => site.hosts.on('m1', 'cat', '/srv/gate/runs');

  /** The migration of a version ends once a file of that name exists. */
  function declare(version: string): void {
    const migrate = {
      ...{ image, volumes: ['/srv/gate:/gate'] },
      command: ['sh', '-c', `echo ${version} >>/gate/runs; until [ -e /gate/${version} ]; do sleep 1; done`],
      deploy: { mode: 'replicated-job', placement: { constraints: ['node.hostname==m1'] } },
    };
    const files = {
      image,
      command: ['sleep', '100000'],
      volumes: ['files:/data'],
      deploy: { labels: { 'skep.data': 'home' } },
    };
    writeShop(site, version, { services: { migrate, files }, volumes: { files: {} } });
  }

  /** The status of a leader with this version, once it has evaluated the stack. */
  async function statusUnder(version: string) {
    const leader = await leaderAmong(site, MANAGERS, 60_000);
    const report = await reportOn(site, leader);
    expect(report?.version).toBe(version);
    return eventually(`${leader} has reconciled`, 90_000, async () => {
      const text = await site.hosts.on(leader, 'cat', '/var/lib/skep-controller/status/prod.json');
      const { status } = JSON.parse(text) as StatusFile;
      return status.controller?.term === report?.term && status.stacks?.[0]?.state === 'RolledBack' && status;
    });
  }

  beforeAll(async () => {
    ({ directory: released, archive: oldArchive } = buildRelease(RELEASE));
    site = await startManagersSite('inst-last', MANAGERS);
    await site.hosts.on('m1', 'sh', '-c', 'mkdir -p /srv/gate && touch /srv/gate/one');
    await old(
      'adopt',
      site.hosts.addressOf('m1'),
      '-F',
      site.hosts.sshConfig,
      '--name',
      'prod',
      '--yes-i-know',
      'prod',
    );
    declare('one');
    await old(...install(oldArchive));
    await old('wait', 'prod', '--for', 'Deployed', '--timeout', '3m');
    dataTask = await tasksOf('shop_files');
  });
  afterAll(async () => {
    await site?.down();
    await removeFolder(released);
  });

  it('finish its deployment after an upgrade, and run the job once', async () => {
    declare('two');
    await old('push');
    await expect.poll(runs, { timeout: 90_000 }).toBe('one\ntwo');
    await succeed(install(await site.archive()));
    await site.hosts.on('m1', 'touch', '/srv/gate/two');
    await succeed(['wait', 'prod', '--for', 'Deployed', '--timeout', '3m']);
    expect([await runs(), await tasksOf('shop_files')]).toEqual(['one\ntwo', dataTask]);
    expect(await shopEnvOn(site, 'm1')).toContain('VERSION=two');
  });

  it('let it lead again after a rollback, and lose neither the rollback nor the place of the data', async () => {
    await succeed(['rollback', 'prod', 'shop', '--yes-i-know', 'prod']);
    const { volumes } = await statusUnder(VERSION);
    expect(volumes).toContainEqual(expect.objectContaining({ name: 'shop_files', state: 'Bound' }));
    const webTasks = await tasksOf('shop_web');

    await succeed(install(oldArchive));
    expect((await statusUnder(versionIn(released))).holds).toEqual([]);
    await succeed(install(await site.archive()));
    expect((await statusUnder(VERSION)).volumes).toEqual(volumes);
    expect(await shopEnvOn(site, 'm1')).toContain('VERSION=one');
    expect(await Promise.all([runs(), tasksOf('shop_files'), tasksOf('shop_web')])).toEqual([
      'one\ntwo',
      dataTask,
      webTasks,
    ]);
  });
});
