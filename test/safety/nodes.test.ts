import { describe, expect, it } from 'vitest';
import { ok } from '../../src/base/result.ts';
import type { MachineId } from '../../src/model/ids.ts';
import { indexRowOf } from '../../src/model/status/index-row.ts';
import { updateAlerts } from '../../src/notify/tracked-alerts.ts';
import { BACKUPS } from '../controller/plan/backups/support/backup-world.ts';
import { checkScenario } from '../simulation/search/run-schedule.ts';
import { aSpec } from '../support/planner/builders.ts';
import { aCluster, namesOf, type SimulatedController } from '../support/planner/healing.ts';

async function reconcile(sim: SimulatedController, passes: number, stepMs: number): Promise<void> {
  for (let pass = 0; pass < passes; pass++) await sim.pass().then(() => sim.clock.step(stepMs));
}

describe('a node with a volume', () => {
  it('is retained after its task has moved to another node, and the swarm has forgotten that', async () => {
    const spec = { managers: { count: 1, availability: 'Drain' } };
    const sim = await aCluster({ workers: { web: 2 }, spec });
    await sim.acts.deployService(sim.cluster, { name: 'db', replicas: 1, localData: ['pg'] });
    await sim.clock.step(5_000);
    const first = sim.worlds.read(sim.cluster)?.machines.find(({ things }) => things?.length)?.id as MachineId;
    await sim.acts.drainByHand(sim.cluster, first);
    await sim.clock.step(30_000);
    await sim.acts.editMember(sim.cluster, first, { availability: 'active' });
    await sim.worlds.change(sim.cluster, null, AbortSignal.any([]), ({ world }) => {
      for (const swarm of world?.swarms ?? []) swarm.tasks = swarm.tasks.filter(({ state }) => state === 'running');
    });
    sim.declare({ workers: { web: 1 }, spec });
    await reconcile(sim, 8, 15_000);
    expect(await namesOf(sim, 'web')).toContain(first);
    expect(sim.status().status.holds).toMatchObject([{ reason: 'LocalDataHeld' }]);
  });

  it('hands over every write of every user in a move', async () => {
    const sim = await aCluster({ workers: { web: 2 }, spec: { backups: BACKUPS } });
    Object.assign(sim.ports, { stores: { read: async () => ok({ to: BACKUPS.to, env: {}, image: 'restic' }) } });
    const [from = '', to = ''] = await namesOf(sim, 'web');
    const on = (node: string) => ({ replicas: 1, localData: ['pg'], constraints: [`node.hostname==${node}`] });
    for (const name of ['db', 'worker']) await sim.acts.deployService(sim.cluster, { name, ...on(from) });
    await sim.clock.step(10_000);
    const world = () => sim.worlds.read(sim.cluster);
    async function move(node: string, phase: string): Promise<void> {
      const at = sim.clock.now();
      sim.intents.push({
        id: `${at}`,
        kind: 'move',
        by: 'ada',
        at,
        reason: null,
        until: null,
        service: 'db',
        to: node,
        limitMs: 120_000,
      });
      await reconcile(sim, 2, 1_000);
      for (let pass = 0; pass < 200 && world()?.record?.backups?.move?.phase !== phase; pass++)
        await reconcile(sim, 1, 1_000);
    }
    await move(to, 'last-copy');
    await move(from, 'over');
    expect((await sim.world()).swarm?.services, 'a cancelled move').toMatchObject([on(from), on(from)]);
    await move(to, 'over');
    expect((await sim.world()).swarm?.services).toMatchObject([on(to), on(to)]);
    const volumeOn = (node: string) => world()?.machines.find(({ id }) => id === node)?.things?.[0];
    expect(volumeOn(to)?.hasUntil).toBeGreaterThanOrEqual(volumeOn(from)?.wroteAt ?? Number.POSITIVE_INFINITY);
  });
});

it('a rollout without a fault starts no alert', async () => {
  const sim = await aCluster({ workers: { web: 1 } });
  sim.declare({ workers: { web: 1 }, spec: { engine: { config: { debug: true } } } });
  for (let pass = 0; pass < 6; pass++) {
    await reconcile(sim, 1, 5_000);
    expect([sim.status().status.phase, updateAlerts([], [indexRowOf(sim.status())], 0)]).toEqual(['Updating', []]);
  }
});

it('a server whose overlay port is closed is reported, and is neither drained nor removed', async () => {
  const machines = ['m1', 'w1', 'w2'].map((name) => ({
    name,
    ssh: `${name}.example.com`,
    pool: name === 'm1' ? 'managers' : 'web',
  }));
  const { apiVersion, kind } = aSpec();
  const spec = { provider: 'hosts', managers: { count: 1 }, workers: [{ name: 'web', count: 2 }], hosts: { machines } };
  const { broken, trace } = await checkScenario({
    seed: 1,
    files: { 'alpha.yaml': JSON.stringify({ apiVersion, kind, metadata: { name: 'alpha', labels: {} }, spec }) },
    hosts: machines.map(({ name }) => ({ name, zone: 'a', engineVersion: '28.5.2' })),
    events: [
      { at: 30_000, what: { cluster: 0, kind: 'deploy', service: { name: 'shop', replicas: 3 } } },
      { at: 100_000, what: { cluster: 0, kind: 'network', how: 'closed', roll: 0.5, ms: 200_000 } },
    ],
    quietAt: 320_000,
  });
  expect(broken).toEqual([]);
  expect(trace.entries.some((entry) => entry.kind === 'status' && entry.text.includes('PacketsLost'))).toBe(true);
});
