import { describe, expect, it } from 'vitest';
import { pinnedNodeFromConstraints } from '../../../../src/model/policy/pinned-node.ts';
import { sourceOn, writesIn } from '../../../../src/providers/simulated/disk-contents.ts';
import { createCliBeside, said } from '../../../cli/support/cli-with-controller.ts';
import { app, labelled } from '../data/data-cluster.ts';
import { aShop, FILES } from '../data-moves/shop.ts';

/** Releases and commands that meet an operator's move, in a simulated cluster with two workers. */

const MINUTE = 60_000;
const DB = { db: app('rows', labelled(FILES)) };

async function twoWorkers(services: object = DB) {
  const shop = await aShop(services, 2);
  const { worlds, cluster, clock } = shop.sim;
  const world = () => worlds.read(cluster) ?? expect.fail('the cluster is gone');
  const from = shop.status().backups?.[0]?.node ?? '';
  const to = shop.first.find((id) => id.includes('web') && id !== from) ?? '';
  return {
    ...{ ...shop, from, to, world },
    move: () => world().record?.backups?.move,
    start: () => shop.ask('move', { service: 'shop_db', to, limitMs: 5 * MINUTE }),
    release: (files: object) => shop.commit('first', {}, {}, files),
    pin: (name = 'shop_db') =>
      pinnedNodeFromConstraints(world().swarms[0]?.services.find((one) => one.name === name) ?? { constraints: [] }),
    writesOn: (node: string) =>
      world()
        .machines.filter(({ id }) => id === node)
        .flatMap((machine) => Object.keys(writesIn(world(), machine, sourceOn(machine, 'shop_rows')))),
    async wait(ms: number) {
      const end = clock.now() + ms;
      await shop.until(() => clock.now() >= end);
    },
  };
}

describe('a slow deployment', () => {
  it.each(['copy', 'stop'])('that is running in the phase %s does not undo the switch', async (phase) => {
    const shop = await twoWorkers();
    const stacks = shop.sim.provider.stacks ?? expect.fail('the provider has no stacks');
    const { deploy } = stacks;
    const gate = { open: () => {}, isReached: false };
    const opened = new Promise<void>((resolve) => Object.assign(gate, { open: resolve }));
    stacks.deploy = async (...args) => {
      gate.isReached = true;
      await opened;
      return deploy(...args);
    };
    shop.start();
    await shop.untilPhase('copy');
    shop.release({ db: { ...DB.db, environment: { A: '1' } } });
    await shop.until(() => gate.isReached);
    // The deployment and the stop can start in the same reconciliation.
    if (phase === 'stop')
      await shop.sim.worlds.change(shop.sim.cluster, 'set-swarm', new AbortController().signal, ({ world }) => {
        const { backups } = world?.record ?? {};
        const move = { ...backups?.move, phase, stoppedAt: shop.sim.clock.now() };
        Object.assign(backups ?? {}, { move });
        Reflect.deleteProperty(backups ?? {}, 'work');
      });
    await shop.wait(MINUTE);
    gate.open();
    await shop.wait(2 * MINUTE);
    expect([shop.move()?.phase, shop.move()?.why, shop.pin()]).toEqual(['over', undefined, shop.to]);
  });
});

describe('a scheduled job beside a service whose compose file names its node', () => {
  const on = (node: string) => ({ placement: { constraints: [`node.hostname==${node}`] } });
  const labels = { 'skep.backup': 'files' };
  const job = (deploy: object = {}) =>
    app(
      'rows',
      labelled({ 'skep.schedule': '* * * * *' }, { replicas: 0, restart_policy: { condition: 'none' }, ...deploy }),
    );

  it('follows the move', async () => {
    const shop = await twoWorkers({ db: app('rows', labelled(labels)), cron: job() });
    shop.release({ db: app('rows', labelled(labels, on(shop.from))), cron: job() });
    await shop.wait(MINUTE);
    shop.release({ db: app('rows', labelled(labels, on(shop.to))), cron: job() });
    await shop.until(() => shop.status().stacks?.[0]?.state === 'Held');
    shop.start();
    await shop.wait(3 * MINUTE);
    expect([shop.pin(), shop.pin('shop_cron'), shop.writesOn(shop.from)]).toEqual([shop.to, shop.to, []]);
  });

  it('does not run on the emptied volume while the deployment of its own constraint is delayed', async () => {
    const shop = await twoWorkers({ db: app('rows', labelled(labels)), cron: job() });
    const files = (node: string, image = 'app:1') => ({
      db: app('rows', labelled(labels, on(node))),
      cron: { ...job(on(node)), image },
    });
    shop.release(files(shop.from));
    await shop.wait(2 * MINUTE);
    shop.release(files(shop.to, 'app:no-image'));
    await shop.wait(20_000);
    shop.start();
    await shop.wait(3 * MINUTE);
    expect([shop.pin(), shop.pin('shop_cron'), shop.writesOn(shop.from)]).toEqual([shop.to, shop.from, []]);
    shop.release(files(shop.to));
    await shop.until(() => shop.pin('shop_cron') === shop.to);
  });
});

describe('skep move during a move', () => {
  it('waits for that move if it has the same destination', async () => {
    const shop = await twoWorkers();
    shop.start();
    await shop.untilPhase('bring');
    const cli = await createCliBeside(shop.sim, { answer: 'yes' });
    expect(await cli.run('move', 'demo', 'shop_db', shop.to), said(cli)).toBe(0);
  });

  it('moves the service back if it has been switched, and is not running yet', async () => {
    const shop = await twoWorkers();
    shop.start();
    await shop.untilPhase('start');
    // The clock stands still, so no task starts.
    for (let i = 0; i < 3; i++) await shop.sim.pass();
    const cli = await createCliBeside(shop.sim, { answer: 'yes' });
    expect([await cli.run('move', 'demo', 'shop_db', shop.from), shop.pin()], said(cli)).toEqual([0, shop.from]);
  });

  it('warns of the outage if the source is being terminated', async () => {
    const shop = await twoWorkers();
    const { acts, cluster, clock } = shop.sim;
    shop.start();
    await shop.untilPhase('last-bring');
    await acts.announce(cluster, shop.from as never, { cause: 'spot', at: clock.now() + 2 * MINUTE });
    const cli = await createCliBeside(shop.sim, { answer: 'no' });
    await cli.run('move', 'demo', 'shop_db', shop.from);
    expect(said(cli)).toContain(`although ${shop.from} is being terminated`);
  });

  it('says that a cancellation starts nothing if the source is lost, and names the final snapshot', async () => {
    const shop = await twoWorkers();
    shop.start();
    await shop.untilPhase('last-bring');
    await shop.sim.acts.refuseDataWork(shop.sim.cluster, shop.to as never);
    await shop.sim.acts.removeMachine(shop.sim.cluster, shop.from as never);
    await shop.wait(MINUTE);
    const cli = await createCliBeside(shop.sim, { answer: 'no' });
    await cli.run('move', 'demo', 'shop_db', shop.from);
    expect(said(cli)).toContain(`leaves shop_db down until ${shop.from} is back`);
    expect(said(cli)).toContain(`snapshot ${shop.move()?.copied?.id}`);
  });
});
