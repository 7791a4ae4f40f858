import { expect } from 'vitest';
import type { WorldService } from '../../../../src/providers/simulated/workload.ts';
import type { WorldSwarm } from '../../../../src/providers/simulated/world.ts';
import { aReleaseCluster } from './release-cluster.ts';

export const POSTGRES = { image: 'postgres:17', volumes: ['data:/var/lib/postgresql/data'] };

/** One simulated server with a healthy release of these services, and the entry that `skep deploy` writes. */
export async function aSingleServer(services: object, fields: object = {}, workers = 0) {
  const cluster = await aReleaseCluster();
  const { sim } = cluster;
  const entry = { name: 'shop', compose: ['shop.yaml'], format: 'Compose', edition: 2, onFailure: 'Rollback' };
  const declare = (more: object) =>
    sim.declare({ managers: 1, workers: workers ? { web: workers } : {}, spec: { stacks: [{ ...entry, ...more }] } });
  declare(fields);
  await cluster.deploy(services, 70_000);
  expect(cluster.stack()).toMatchObject({ state: 'Healthy' });

  const change = (key: string, edit: (swarm: WorldSwarm, service: WorldService) => void) =>
    sim.worlds.change(sim.cluster, null, cluster.signal, ({ world }) => {
      const [swarm] = world?.swarms ?? [];
      const service = swarm?.services.find(({ name }) => name === `shop_${key}`);
      if (swarm && service) edit(swarm, service);
    });
  return {
    ...cluster,
    change,
    declare,
    imageOf: async (key: string) => (await cluster.service(`shop_${key}`)).image,
    async restartEngine(how: 'reboot' | 'kill'): Promise<void> {
      for (const { id } of sim.worlds.read(sim.cluster)?.machines ?? [])
        await sim.acts.restartEngine(sim.cluster, id, how);
    },
    /** The service's running processes exit by themselves. */
    exit: (key: string, code: 0 | 1) =>
      change(key, ({ tasks }, { id }) => {
        const crashed = { state: 'failed', desired: 'shutdown', changesAt: null, crashedAt: cluster.clock.now() };
        for (const task of tasks.filter(({ service, state }) => service === id && state === 'running'))
          Object.assign(task, code === 0 ? { state: 'complete' } : crashed);
      }),
  };
}
