import { describe, expect, it } from 'vitest';
import { SKEP } from '../../../src/model/commands.ts';
import type { MachineId } from '../../../src/model/ids.ts';
import { formatUtcTime } from '../../../src/model/iso-time.ts';
import { problemsOf } from '../../../src/model/problems/collect.ts';
import { createCliBeside, said } from '../../cli/support/cli-with-controller.ts';
import { runAdvice } from '../../support/run-advice.ts';
import { app, labelled } from '../plan/data/data-cluster.ts';
import { aShop, DATABASE } from '../plan/data-moves/shop.ts';

/** An operator has moved a database, lost the destination, and restored the older backup. No node is due for removal. */
async function afterRestore(services: object = DATABASE) {
  const shop = await aShop(services, 2);
  const { sim } = shop;
  const cli = await createCliBeside(sim, { answer: 'yes' });
  const type = async (line: string) => expect(await cli.run(...line.split(' ').slice(1)), said(cli)).toBe(0);
  const from = shop.status().volumes?.[0]?.node ?? '';
  const to = shop.status().nodes.find(({ name, role }) => role === 'worker' && name !== from)?.name ?? '';
  await type(SKEP.move('demo', 'shop_db', to));
  const stop = formatUtcTime(sim.worlds.read(sim.cluster)?.record?.backups?.move?.stoppedAt ?? 0);
  const notices = () => (shop.status().notices ?? []).filter(({ kind }) => kind === 'MoveDiverged');
  await sim.acts.removeMachine(sim.cluster, to as MachineId);
  await shop.until(() => problemsOf(shop.status()).some(({ awaitsDataNode }) => awaitsDataNode));
  expect(notices()).toEqual([]);
  await type(SKEP.restoreLostNode('demo', to));
  await shop.untilReady();
  return { ...shop, cli, type, from, stop, notices };
}

describe('the source of a move whose service has run on other data', () => {
  it('has a notice with the time of each copy, until the service returns to its files', async () => {
    // The notice must not name this job, which sorts first.
    const labels = { 'skep.schedule': '0 4 * * *', 'skep.backup': 'none' };
    const cron = app('rows', labelled(labels, { replicas: 0, restart_policy: { condition: 'none' } }));
    const shop = await afterRestore({ cron, ...DATABASE });
    const [notice] = shop.notices();
    expect(shop.notices()).toHaveLength(1);
    expect(notice?.what).toContain(`${shop.from} has the writes of shop_db up to ${shop.stop}`);
    expect(notice?.what).toMatch(/restored data of .* either choice loses writes/);
    await runAdvice(notice?.nextSteps ?? [], SKEP.returnToSource('demo', 'shop_db', shop.from), shop.type);
    await shop.untilReady();
    expect(shop.notices()).toEqual([]);
  });

  it('has none once those files are deleted', async () => {
    const shop = await afterRestore();
    await runAdvice(shop.notices()[0]?.nextSteps ?? [], SKEP.listReplaced('demo'), shop.type);
    const [, id = ''] = /^(\w{8}) .* move /m.exec(said(shop.cli)) ?? [];
    await shop.type(SKEP.removeReplaced('demo', id));
    await shop.until(() => shop.notices().length === 0);
    expect(shop.status().volumes?.filter(({ moveSource }) => moveSource)).toEqual([]);
  });
});
