import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { eventually, runningTasks } from '../support/engine/docker-oracle.ts';
import { SERVICE_IMAGE } from '../support/engine/real-engine.ts';
import { type RealCluster, startRealCluster } from '../support/real-cluster/real-cluster.ts';

/** `npm run test:long -- scaling` asks often enough for a p95. */
const ROUNDS = Number(process.env.SKEP_TEST_SCALING_ROUNDS ?? 1);

/** Reservations are not use: every local node reports all memory of the host, and these tasks sleep. */
describe('an autoscaled pool on real engines', () => {
  let c: RealCluster;
  const asked: number[] = [];

  beforeAll(async () => {
    c = await startRealCluster('sc', 1, {
      managers: 1,
      workers: { web: { count: { min: 1, max: 4 }, idleAfter: '3s' } },
    });
  });
  afterAll(async () => {
    if (ROUNDS > 1) console.log(`service made → machine made, ms: ${asked.sort((a, b) => a - b).join(', ')}`);
    await c?.down();
  });

  it.each(Array.from({ length: ROUNDS }, (_, i) => i + 1))(
    'scales to three nodes for three tasks that each reserve most of a node, and down when they are removed (round %i)',
    async () => {
      await c.untilReady(2);
      const first = await c.nodes('web');
      const total = Number(await c.swarm('info', '-f', '{{.MemTotal}}'));
      const how = ['--replicas', '3', '--reserve-memory', `${Math.floor(total * 0.6)}`];
      const where = ['--constraint', 'node.labels.skep.pool==web', '--detach', '--no-resolve-image'];
      await c.swarm('service', 'create', '--name', 'large', ...how, ...where, SERVICE_IMAGE, 'sleep', '100000');
      const manager = await c.node('managers');
      await eventually(
        'all tasks run',
        60_000,
        async () => (await runningTasks(c.engine, manager, 'large')).length === 3,
      );
      expect(new Set(await runningTasks(c.engine, manager, 'large')).size).toBe(3);
      const nodes = await c.nodes('web');
      expect(nodes).toHaveLength(3);
      const made = Date.parse(
        await c.swarm('service', 'inspect', '-f', '{{json .CreatedAt}}', 'large').then(JSON.parse),
      );
      for (const node of nodes.filter((name) => !first.includes(name))) {
        const { Created } = await c.engine.ask<{ Created: string }>(`/containers/${node}/json`);
        asked.push(Date.parse(Created) - made);
      }
      // It takes 1 to 3 s, and a busy machine is no reason to fail.
      expect(Math.max(...asked)).toBeLessThan(10_000);
      await c.swarm('service', 'rm', 'large');
      await c.until('the pool shrinks', (file) => file.status.nodes.length === 2);
    },
  );
});
