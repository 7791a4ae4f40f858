import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parseDocument } from 'yaml';
import { SKEP } from '../../src/model/commands.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { reportOn, shopEnvOn, typeOnLaptop, writeShop } from '../support/hosts/installed.ts';
import { type ManagersSite, startManagersSite } from '../support/hosts/managers.ts';
import { runAdvice } from '../support/run-advice.ts';

const SPEC = 'clusters/prod.yaml';
const POLL = { timeout: 180_000, interval: 3_000 };

describe('the loss of the only manager, after the promotion of a successor that has no controller', () => {
  let site: ManagersSite;
  const status = async () => (await site.skep('status', 'prod')).text;
  function editSpec(edit: (spec: ReturnType<typeof parseDocument>) => unknown): void {
    const spec = parseDocument(site.read(SPEC));
    edit(spec);
    site.write(SPEC, spec.toString());
  }

  beforeAll(async () => {
    site = await startManagersSite('lost-leader', ['s1', 's2'], { managers: 1 });
    await site.adopt();
    writeShop(site, 'one');
    await site.install();
  });
  afterAll(() => site?.down());

  it('is recovered as the guide says', async () => {
    await eventually('the stack is deployed', 90_000, () => shopEnvOn(site, 's1'));
    await site.hosts.on('s2', 'mv', '/usr/bin/setpriv', '/usr/bin/setpriv.off');
    editSpec((spec) => {
      spec.deleteIn(['spec', 'workers']);
      spec.deleteIn(['spec', 'hosts', 'machines', 0]);
      spec.setIn(['spec', 'hosts', 'machines', 0, 'pool'], 'managers');
    });
    await typeOnLaptop(site)(SKEP.push('prod'));
    await expect.poll(status, POLL).toContain('the installation failed');
    await site.powerOff('s1');
    await site.hosts.on('s2', 'mv', '/usr/bin/setpriv.off', '/usr/bin/setpriv');
    expect(await status()).toContain('managers.md#if-the-old-manager-is-lost-during-a-handover');

    editSpec((spec) => spec.deleteIn(['spec', 'controller']));
    const controller = site.start(['run']);
    try {
      await expect.poll(status, POLL).toContain(SKEP.resume('prod'));
      await runAdvice(await status(), SKEP.resume('prod'), typeOnLaptop(site));
      const recover = SKEP.recover('prod', { lost: ['s1'] });
      await expect.poll(status, POLL).toContain(recover);
      await runAdvice(await status(), recover, typeOnLaptop(site, '--yes-i-know', 'prod'));
      await typeOnLaptop(site, '--timeout', '4m')(SKEP.waitUntilReady('prod'));
    } catch (error) {
      process.stderr.write(`${await status()}\n${controller.text().slice(-6_000)}`);
      throw error;
    }
    controller.child.kill('SIGINT');
    await controller.result;

    await site.install();
    expect((await reportOn(site, 's2'))?.role).toBe('leader');
    writeShop(site, 'two');
    await typeOnLaptop(site)(SKEP.push('prod'));
    await expect.poll(() => shopEnvOn(site, 's2'), POLL).toContain('VERSION=two');
  });
});
