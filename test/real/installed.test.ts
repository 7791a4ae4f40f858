import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { SKEP } from '../../src/model/commands.ts';
import { footprintOf, leaderAmong, shopEnvOn, typeOnLaptop, UNIT, writeShop } from '../support/hosts/installed.ts';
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

  it('is uninstalled, and leaves the servers and the spec as they were', async () => {
    const refused = await site.skep('rm', 'prod');
    expect(refused.code).toBe(2);
    await runAdvice(refused.text, SKEP.uninstall('prod'), typeOnLaptop(site, '--yes-i-know', 'prod'));
    expect(await snapshot()).toEqual(before);
    expect(await shopEnvOn(site, 'm1')).toContain('VERSION=two');
  });
});
