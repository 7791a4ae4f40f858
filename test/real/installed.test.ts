import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { scriptText } from '../../src/install/managers/server-scripts.ts';
import { SKEP } from '../../src/model/commands.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import {
  footprintOf,
  leaderAmong,
  reportOn,
  shopEnvOn,
  typeOnLaptop,
  UNIT,
  writeShop,
} from '../support/hosts/installed.ts';
import { type ManagersSite, startManagersSite } from '../support/hosts/managers.ts';
import { runAdvice } from '../support/run-advice.ts';

const MANAGERS = ['m1', 'm2', 'm3'];

describe("skep on the swarm's own managers", () => {
  let site: ManagersSite;
  let before: { readonly spec: string; readonly servers: readonly string[] };
  let advice = '';
  const snapshot = async () => ({
    spec: site.read('clusters/prod.yaml'),
    servers: await Promise.all(MANAGERS.map((name) => footprintOf(site, name))),
  });
  const versions = () => Promise.all(MANAGERS.map(async (name) => (await reportOn(site, name))?.version));

  beforeAll(async () => {
    site = await startManagersSite('installed', MANAGERS);
    advice = await site.adopt();
    writeShop(site, 'one');
    before = await snapshot();
  });
  afterAll(() => site?.down());

  it('is installed by the command that adopt suggests', async () => {
    const type = typeOnLaptop(site, '--archive', await site.archive(), '--yes-i-know', 'prod');
    advice = (await runAdvice(advice, SKEP.install('prod'), type)).text;
    expect(advice).toContain(`manages prod from ${await leaderAmong(site, MANAGERS)}`);
  });

  it('sends its status compressed', async () => {
    const script = scriptText('report', { FILES: 'prod.json', KNOWN_FILE: '', KNOWN_DIGEST: '' });
    const output = await site.hosts.on(await leaderAmong(site, MANAGERS), 'sh', '-c', script);
    const [, compressed = ''] = /^prod\.json\.gz=(.*)/m.exec(output) ?? [];
    expect(JSON.parse(gunzipSync(Buffer.from(compressed, 'base64')).toString()).metadata.name).toBe('prod');
  });

  it('runs exec and logs over the connections that it opens while it fetches the status', async () => {
    await typeOnLaptop(site)('skep wait prod --for Deployed --timeout 2m');
    const script = 'echo logged >/proc/1/fd/1; seq 100000; exit 3';
    const { code, stdout, text } = await site.skep('exec', 'prod', 'shop_web', '--', 'sh', '-c', script);
    expect([code, stdout.trimEnd().split('\n').length], text.slice(-500)).toEqual([3, 100_000]);
    expect(await site.skep('logs', 'prod', 'shop_web')).toMatchObject({ code: 0, stdout: 'logged\n' });
  });

  it('deploys a change after the leader is killed', async () => {
    const leader = await leaderAmong(site, MANAGERS);
    await site.hosts.on(leader, 'sh', '-c', `systemctl kill --signal KILL ${UNIT}; systemctl stop ${UNIT}`);
    writeShop(site, 'two');
    const pushed = await runAdvice(advice, SKEP.push('prod'), typeOnLaptop(site));
    expect(pushed.text).toContain('changed shop.yaml');
    await runAdvice(pushed.text, SKEP.waitUntilDeployed('prod'), typeOnLaptop(site, '--timeout', '2m'));
    expect(await shopEnvOn(site, leader)).toContain('VERSION=two');
    expect(await leaderAmong(site, MANAGERS)).not.toBe(leader);
  });

  it('is upgraded to a newer release, the leader last', async () => {
    for (const name of MANAGERS) await site.hosts.on(name, 'systemctl', 'start', UNIT);
    await eventually('every manager runs skep', 120_000, async () => (await versions()).every(Boolean));
    const leader = await leaderAmong(site, MANAGERS);
    const archive = await site.archive((release) => {
      const manifest = join(release, 'package.json');
      const { version, ...rest } = JSON.parse(readFileSync(manifest, 'utf8'));
      writeFileSync(manifest, JSON.stringify({ ...rest, version: version.replace(/\d+$/, '99') }));
    });
    const type = typeOnLaptop(site, '--archive', archive, '--min-ready', '2s', '--yes-i-know', 'prod');
    const { text } = await type('skep install prod');
    expect([...text.matchAll(/Upgrading (\w+)/g)].at(-1)?.[1]).toBe(leader);
    expect(await versions()).toEqual(MANAGERS.map(() => expect.stringMatching(/\.99$/)));
    await leaderAmong(site, MANAGERS);
  });

  it('is uninstalled, and leaves the servers and the spec as they were', async () => {
    const refused = await site.skep('rm', 'prod');
    expect(refused.code).toBe(2);
    await runAdvice(refused.text, SKEP.uninstall('prod'), typeOnLaptop(site, '--yes-i-know', 'prod'));
    expect(await snapshot()).toEqual(before);
    expect(await shopEnvOn(site, 'm1')).toContain('VERSION=two');
  });
});
