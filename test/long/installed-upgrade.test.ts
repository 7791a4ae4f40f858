import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ON_SERVER } from '../../src/model/commands.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { leaderAmong, reportOn, shopEnvOn, typeOnLaptop, writeShop } from '../support/hosts/installed.ts';
import { type ManagersSite, startManagersSite } from '../support/hosts/managers.ts';
import { runAdvice } from '../support/run-advice.ts';

const MANAGERS = ['m1', 'm2', 'm3'];
const { version: OLD } = JSON.parse(readFileSync(new URL('../../package.json', import.meta.url), 'utf8'));

const CRASH_AT_START = `if (process.argv[2] === 'run') throw new Error('planted crash');`;
const CRASH_AS_LEADER = `if (process.argv[2] === 'run') {
  const { existsSync, readFileSync } = await import('node:fs');
  setInterval(() => {
    const file = '/var/lib/skep-controller/status/_copy.json';
    const { role, version } = existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : {};
    if (role === 'leader' && version.startsWith('9.')) throw new Error('planted crash');
  }, 500).unref();
}`;

describe('upgrading skep on the managers', () => {
  let site: ManagersSite;

  /** @param fault code that runs when the release's main module is loaded */
  async function upgradeTo(version: string, fault = ''): Promise<readonly string[]> {
    const archive = await site.archive((release) => {
      const manifest = join(release, 'package.json');
      writeFileSync(manifest, JSON.stringify({ ...JSON.parse(readFileSync(manifest, 'utf8')), version }));
      appendFileSync(join(release, 'dist/bundle/main.js'), `\n${fault}\n`);
    });
    return ['install', 'prod', '--archive', archive, '--min-ready', '5s', '--yes-i-know', 'prod'];
  }
  const allRun = (version: string) =>
    eventually(`all managers run ${version}`, 60_000, async () => {
      const reports = await Promise.all(MANAGERS.map((name) => reportOn(site, name)));
      const isHealthy = reports.every((report) => report?.version === version && report.problem === null);
      return isHealthy && reports.some((report) => report?.role === 'leader');
    });

  beforeAll(async () => {
    site = await startManagersSite('inst-upgrade', MANAGERS);
    await site.adopt();
    writeShop(site, 'one');
    await site.install();
  });
  afterAll(() => site?.down());

  it('rolls back a release that crashes at start, without touching the leader', async () => {
    const leader = await leaderAmong(site, MANAGERS);
    const term = (await reportOn(site, leader))?.term;
    const { code, text } = await site.skep(...(await upgradeTo('9.0.0', CRASH_AT_START)));
    const [, failed = ''] = /The upgrade failed\. (\w+): the new release exited/.exec(text) ?? [];
    expect([code, failed, text]).toEqual([1, MANAGERS.find((name) => name !== leader), text]);
    const log = await runAdvice(text, ON_SERVER.showControllerLog(), (line) => site.hosts.on(failed, 'sh', '-c', line));
    expect(log).toContain('planted crash');
    await allRun(OLD);
    expect(await reportOn(site, leader)).toMatchObject({ role: 'leader', term });
  });

  it('rolls back on the server, even if the laptop is switched off', async () => {
    const running = site.start(await upgradeTo('9.0.1', `setTimeout(() => { ${CRASH_AT_START} }, 4_000).unref();`));
    const server = await eventually('a standby is upgraded', 60_000, async () => {
      const links = await Promise.all(
        MANAGERS.map((name) => site.hosts.on(name, 'readlink', '/opt/skep-controller/current')),
      );
      return MANAGERS.find((_, i) => links[i]?.includes('9.0.1')) ?? null;
    });
    // The command closes its SSH connections, and runs no rollback of its own.
    running.child.kill('SIGTERM');
    expect((await running.result).text).toContain('Interrupted');
    await eventually('the link is back', 60_000, async () =>
      (await site.hosts.on(server, 'readlink', '/opt/skep-controller/current')).includes(OLD),
    );
    await allRun(OLD);
  });

  it('rolls back all managers if the release crashes only as the leader', async () => {
    const { code, text } = await site.skep(...(await upgradeTo('9.0.2', CRASH_AS_LEADER)));
    expect([code, text]).toEqual([1, expect.stringContaining('The upgrade failed')]);
    await allRun(OLD);
  });

  it('upgrades the standbys first, and does not deploy local edits', async () => {
    const leader = await leaderAmong(site, MANAGERS);
    writeShop(site, 'two');
    const { text } = await typeOnLaptop(site, ...(await upgradeTo('9.1.0')))('skep');
    const order = [...text.matchAll(/Upgrading (\w+)/g)].map(([, name]) => name);
    expect(order).toEqual([...MANAGERS.filter((name) => name !== leader), leader]);
    await allRun('9.1.0');
    expect(await shopEnvOn(site, 'm1')).toContain('VERSION=one');
    expect((await site.hosts.on(leader, 'ls', '/opt/skep-controller/releases')).split('\n')).toHaveLength(2);

    await typeOnLaptop(site)('skep push');
    await typeOnLaptop(site, '--timeout', '2m')('skep wait prod --for Deployed');
    expect(await shopEnvOn(site, 'm1')).toContain('VERSION=two');
  });
});
