import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { IMAGES, type RealEngine, SERVICE_IMAGE, startEngine } from '../support/engine/real-engine.ts';
import { comeBackClosed } from '../support/hosts/come-back-closed.ts';
import { type EntryFault, type WatchedNetworks, watchNetworks } from '../support/hosts/watched-networks.ts';

/** CI has what only real networks show; the rest is tested there in virtual time. `test/long/networks.test.ts` plants many of each fault. */
const LONG = process.env.SKEP_TEST_LONG === '1';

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

  it.runIf(LONG)('raise no alert while every service is updated', async () => {
    const { hosts, look } = world;
    let isOver = false;
    const rolled = Promise.all(
      ['web', 'api'].map((name) => hosts.docker('m1', 'service', 'update', '-q', '--force', name)),
    );
    rolled.then(
      () => (isOver = true),
      () => (isOver = true),
    );
    // Looks are 3 s apart: two pass while skep looks.
    for (let after = 0; after < 3; after += isOver ? 1 : 0) expect((await look(1_000)).lost).toEqual([]);
    await rolled;
  });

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
      await world.until('mended', ({ steps }) => {
        acts += steps.filter((kind) => kind === 'mend-way').length;
        return acts === servers.length;
      });
      await well();
      expect(await Promise.all(servers.map(world.leadsTo))).toEqual(servers.map(() => 'w2'));
    }
    expect(await world.tasksOfApi()).toBe(tasks);
  });

  it.runIf(LONG)('have a lost DNS record repaired by one restart of its service', async () => {
    const tasks = await world.tasksOfApi();
    await world.loseName();
    await world.until('told', ({ lost }) =>
      lost.some((what) => /do not resolve api \(DNS record missing\)/.test(what)),
    );
    await well();
    expect(await world.tasksOfApi()).toBe(tasks + 1);
  });

  it('keep a rebooted server drained if its firewall now blocks a port', () => comeBackClosed(engine, world));

  it.runIf(LONG)('are reported before they run out of IP addresses', async () => {
    const { hosts, until } = world;
    await hosts.docker('m1', 'network', 'create', '-d', 'overlay', '--subnet', '10.99.0.0/29', 'tiny');
    const how = ['--detach', '--no-resolve-image', '--network', 'tiny', '--name', 'many', '--replicas', '6'];
    await hosts.docker('m1', 'service', 'create', ...how, SERVICE_IMAGE, 'sleep', '100000');
    const tiny = { name: 'tiny', size: 5, isFull: true };
    await until('full', ({ network }) => network?.low?.some((low) => `${low.name}` === 'tiny' && low.isFull) === true);
    expect((await world.look()).network?.low).toEqual([tiny]);
  });
});
