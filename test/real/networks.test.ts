import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { IMAGES, type RealEngine, startEngine } from '../support/engine/real-engine.ts';
import { comeBackClosed } from '../support/hosts/come-back-closed.ts';
import { type EntryFault, type WatchedNetworks, watchNetworks } from '../support/hosts/watched-networks.ts';

/** CI has what only real networks show; the rest is tested there in virtual time. `test/long/networks.test.ts` plants many of each fault. */
describe('the overlay networks of a swarm with repair enabled', () => {
  let engine: RealEngine;
  let world: WatchedNetworks;

  beforeAll(async () => {
    engine = await startEngine('nets', ['--images', IMAGES]);
    world = await watchNetworks(engine, { network: 'Mend' });
  });
  afterAll(async () => {
    await world?.end();
    await engine?.down();
  });

  const well = () => world.until('well', ({ lost, network }) => lost.length + (network?.faults.length ?? 0) === 0);

  it('have each lost forwarding entry repaired by one action, without a restart', async () => {
    const tasks = await world.tasksOfApi();
    const rounds: readonly (readonly ['m1' | 'w1', EntryFault])[][] = [
      [
        ['m1', 'no-neighbour'],
        ['w1', 'no-way'],
      ],
      [['m1', 'astray']],
    ];
    for (const faults of rounds) {
      for (const [server, how] of faults) await world.spoil(server, how);
      const servers = faults.map(([server]) => server);
      let acts = 0;
      await world.until('repaired', ({ steps }) => {
        acts += steps.filter((kind) => kind === 'repair-forwarding-entries').length;
        return acts === servers.length;
      });
      await well();
      expect(await Promise.all(servers.map(world.leadsTo))).toEqual(servers.map(() => 'w2'));
    }
    expect(await world.tasksOfApi()).toBe(tasks);
  });

  it('keep a rebooted server drained if its firewall now blocks a port', () => comeBackClosed(engine, world));
});
