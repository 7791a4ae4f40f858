import { expect, it } from 'vitest';
import { ok } from '../../../../src/base/result.ts';
import { ON_SERVER, SKEP } from '../../../../src/model/commands.ts';
import type { MachineId } from '../../../../src/model/ids.ts';
import { startServiceUpdate } from '../../../../src/providers/simulated/updates.ts';
import type { WorldService } from '../../../../src/providers/simulated/workload.ts';
import { app, labelled } from '../data/data-cluster.ts';
import { anOperatedShop } from './operated-shop.ts';

/** A service or a job writes to the volume that a move has emptied on its source. */

const MINUTE = 60_000;
const web = (...constraints: string[]) =>
  app('uploads', labelled({ 'skep.backup': 'files' }, { placement: { constraints } }));

async function aShopWith(services: object) {
  const shop = await anOperatedShop(services);
  return {
    ...shop,
    /** Runs `docker service update`. */
    update: (name: string, change: (service: WorldService) => Partial<WorldService>, isRolling = false) =>
      shop.sim.worlds.change(shop.sim.cluster, null, AbortSignal.timeout(MINUTE), ({ world }) => {
        for (const swarm of world?.swarms ?? [])
          for (const service of swarm.services.filter((one) => one.name === name)) {
            Object.assign(service, change(service), { version: ++swarm.index });
            if (isRolling) startServiceUpdate(swarm, service);
          }
        return ok(undefined);
      }),
  };
}

it.each([false, true])(
  'the source stays after the service has run there again, with its pin changed by hand: %s',
  async (isRepinned) => {
    const shop = await aShopWith({ web: web() });
    shop.commit('second');
    await shop.untilPhase('over');
    const { from = '', to = '' } = shop.backups()?.move ?? {};
    await shop.wait(MINUTE);
    // A manual `docker stack deploy` removes the pin, and replaces the task.
    const unpinned = ({ labels: { 'skep.home': _, 'skep.deployed': __, ...labels }, forceUpdate }: WorldService) => ({
      constraints: [],
      labels,
      forceUpdate: forceUpdate + 1,
    });
    await shop.update('shop_web', isRepinned ? () => ({ constraints: [`node.hostname==${from}`] }) : unpinned, true);
    await shop.sim.clock.step(20_000);
    await shop.wait(5 * MINUTE);
    shop.commit('second', {}, {}, { web: web(`node.hostname==${to}`) });
    await shop.wait(MINUTE);
    await shop.type(SKEP.confirm('demo', shop.status().stacks?.[0]?.change ?? ''));
    await shop.wait(10 * MINUTE);
    expect([shop.running(), shop.machines()]).toEqual([['shop_web'], expect.arrayContaining([from])]);

    const removal = shop.status().holds[0]?.nextSteps?.find(({ command }) => command?.endsWith('--remove'))?.command;
    if (removal) await shop.type(removal);
    await shop.type(SKEP.retry('demo', 'rollout'));
    await shop.wait(3 * MINUTE);
    const [hold] = await shop.untilHeld();
    expect(hold?.release).toContain(ON_SERVER.removeVolume('shop_uploads'));
    await shop.sim.acts.removeVolume(shop.sim.cluster, from as MachineId, 'shop_uploads');
    await shop.until(() => !shop.machines().includes(from));
  },
);

it.each([
  ['stays if the job has run there unseen', true],
  ['is removed if the job has followed the data', false],
])('with a job of swarm-cronjob, the source %s', async (_, isHeld) => {
  const labels = { 'swarm.cronjob.enable': 'true', 'swarm.cronjob.schedule': '0 0 1 1 *' };
  const cron = app('uploads', {
    image: 'cron:1',
    ...labelled(labels, { replicas: 0, restart_policy: { condition: 'none' } }),
  });
  const shop = await aShopWith({ web: web(), cron });
  async function runJob() {
    await shop.update('shop_cron', ({ forceUpdate }) => ({ replicas: 1, forceUpdate: forceUpdate + 1 }));
    await shop.sim.clock.step(MINUTE);
    await shop.wait(30_000);
  }
  await runJob();
  shop.commit('second');
  await shop.untilPhase('last-bring');
  // The job cannot follow while its stack cannot be deployed.
  if (isHeld) shop.commit('second', {}, {}, { web: web('node.labels.typo==1'), cron });
  await shop.untilPhase('over');
  const { from = '' } = shop.backups()?.move ?? {};
  await shop.wait(20_000);
  await runJob();
  shop.commit('second');
  await shop.wait(15 * MINUTE);
  expect(shop.machines().includes(from)).toBe(isHeld);
});
