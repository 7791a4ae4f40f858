import { describe, expect, it } from 'vitest';
import { problemsOf } from '../../../src/model/problems/collect.ts';
import { aCluster, type SimulatedController } from '../../support/planner/healing.ts';

const PROXY = { name: 'proxy', replicas: 'global', constraints: ['node.labels.skep.pool==edge'] } as const;

/** The problems of services that remain after some minutes. */
async function settle(sim: SimulatedController): Promise<readonly string[]> {
  for (let i = 0; i < 20; i++) {
    await sim.pass();
    await sim.clock.step(15_000);
  }
  return problemsOf(sim.status().status).flatMap(({ source, reason }) => (source === 'service' ? reason : []));
}

async function aClusterWithProxy(): Promise<SimulatedController> {
  const sim = await aCluster({ managers: 1, workers: { edge: 1 } });
  await sim.acts.deployService(sim.cluster, { ...PROXY, constraints: [...PROXY.constraints] });
  expect(await settle(sim)).toEqual([]);
  expect(sim.status().status.services).toMatchObject([{ running: 1 }]);
  return sim;
}

describe('a global service', () => {
  it('is down from the time that no node is eligible until it runs again', async () => {
    const sim = await aClusterWithProxy();
    await sim.acts.deployService(sim.cluster, { ...PROXY, constraints: ['node.labels.teir==edge'] });
    expect(await settle(sim)).toEqual(['ServiceDown']);
    await sim.acts.deployService(sim.cluster, { ...PROXY, constraints: [...PROXY.constraints] });
    expect(await settle(sim)).toEqual([]);
  });

  it('is not down after its pool was scaled to zero', async () => {
    const sim = await aClusterWithProxy();
    sim.declare({ managers: 1, workers: { edge: 0 } });
    expect(await settle(sim)).toEqual([]);
    expect(sim.status().status).toMatchObject({ phase: 'Ready', services: [{ running: 0 }] });
  });
});
