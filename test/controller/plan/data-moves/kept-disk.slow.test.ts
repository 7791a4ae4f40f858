import { describe, expect, it } from 'vitest';
import { SKEP } from '../../../../src/model/commands.ts';
import type { MachineId } from '../../../../src/model/ids.ts';
import { replaceContents, sourceOn, writesIn } from '../../../../src/providers/simulated/disk-contents.ts';
import { createCliBeside } from '../../../cli/support/cli-with-controller.ts';
import { postgres } from '../data/data-cluster.ts';
import { anAwsShop } from './aws-shop.ts';

/** An EC2 instance of a rollout's move is terminated, and its disk is kept. */

const MINUTE = 60_000;
const on = (constraint: string) => ({ db: postgres('rows', { deploy: { placement: { constraints: [constraint] } } }) });

describe('a kept disk of a move', () => {
  it.each([
    ['source', 'bring'],
    ['destination', 'over'],
  ] as const)('of the %s can be copied to the other node, where a failed move leaves it alone', async (side, phase) => {
    const shop = await anAwsShop(on('node.role==worker'), 1);
    const { from, to } = await shop.rollOutUntil(phase);
    const [lost, target] = side === 'source' ? [from, to] : [to, from];
    const rowsOn = (id: MachineId) => {
      const world = shop.world() ?? expect.fail('there is no world');
      const machine = world.machines.find((one) => one.id === id) ?? expect.fail(`there is no ${id}`);
      return writesIn(world, machine, sourceOn(machine, 'shop_rows'));
    };
    await shop.wait(side === 'source' ? 0 : 10_000);
    const writes = rowsOn(lost);
    await shop.sim.acts.removeMachine(shop.sim.cluster, lost);
    await shop.wait(3 * MINUTE);
    await shop.sim.worlds.change(shop.sim.cluster, 'set-swarm', new AbortController().signal, ({ world }) => {
      const machine = world?.machines.find(({ id }) => id === target);
      if (world && machine) replaceContents(world, machine, 'shop_rows', { hasUntil: world.at, writes });
    });
    shop.commit(2, {}, on(`node.hostname==${target}`));
    await shop.wait(MINUTE);
    const [stack] = shop.status().stacks ?? [];
    expect.soft(JSON.stringify(stack)).toContain(`confirm only if you have copied the data from vol-${lost}`);
    expect.soft(JSON.stringify(stack)).not.toContain(SKEP.move('demo', 'shop_db', target));

    const cli = await createCliBeside(shop.sim, { answer: 'yes' });
    expect(await cli.run('move', 'demo', 'shop_db', target)).toBe(1);
    await shop.wait(MINUTE);
    expect(await cli.run('confirm', 'demo', '--change', stack?.change ?? '')).toBe(0);
    await shop.until(() => shop.status().stacks?.[0]?.state === 'Healthy');
    expect(Object.keys(writes)).not.toEqual([]);
    expect(rowsOn(target)).toMatchObject(writes);
  });

  it('of the destination fails the verification at once', async () => {
    const shop = await anAwsShop(on('node.role==worker'), 1);
    const { from, to } = await shop.rollOutUntil('over');
    await shop.wait(10_000);
    await shop.sim.acts.removeMachine(shop.sim.cluster, to);
    await shop.wait(2 * MINUTE);
    const hold = shop.status().holds.find(({ machine }) => machine === from);
    expect(hold?.why).toContain(`${to} no longer exists`);
    expect(hold?.nextSteps?.[0]?.text).toContain(`vol-${to}`);
  });
});
