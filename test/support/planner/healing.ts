import { expect } from 'vitest';
import type { MachineId } from '../../../src/model/ids.ts';
import type { ClusterRecord } from '../../../src/model/record.ts';
import type { SpecOptions } from './builders.ts';
import { createSimulatedController } from './simulated-controller.ts';

/** What tests of healing ask of a kept cluster in a simulated world. */

export type SimulatedController = ReturnType<typeof createSimulatedController>;

export async function aCluster(
  overrides: SpecOptions = { managers: 3, workers: { web: 2 } },
): Promise<SimulatedController> {
  const sim = createSimulatedController();
  sim.declare(overrides);
  await sim.keep();
  return sim;
}

export const namesOf = async (sim: SimulatedController, pool?: string): Promise<readonly MachineId[]> =>
  (await sim.world()).machines
    .filter((m) => pool === undefined || m.pool === pool)
    .map((m) => m.id)
    .sort();
export const one = async (sim: SimulatedController, pool: string): Promise<MachineId> => {
  const [id] = await namesOf(sim, pool);
  if (!id) throw new Error(`no machine in ${pool}`);
  return id;
};
/** All steps that were begun so far, in order. */
export const stepsOf = (sim: SimulatedController): readonly string[] =>
  sim.events.filter((e) => e.code === 'SKP302').map((e) => String(e.data?.what).split(' (')[0] ?? '');

/** As declared, with nothing left over: no Down member, no dead peer, no stopped machine. */
export async function expectConverged(sim: SimulatedController, managers: number, workers: number): Promise<void> {
  const { machines, swarm } = await sim.world();
  expect(sim.status().status.because).toBe('everything is as declared.');
  expect(machines.map((m) => m.state)).toEqual(Array(managers + workers).fill('running'));
  expect(swarm?.members.map((m) => m.hostname).sort()).toEqual(machines.map((m) => m.id).sort());
  expect(swarm?.members.every((m) => m.state === 'ready' && m.availability === 'active')).toBe(true);
  expect(swarm?.members.filter((m) => m.manager?.reachability === 'reachable')).toHaveLength(managers);
  expect(sim.worlds.read(sim.cluster)?.swarms).toHaveLength(1);
  expect(sim.worlds.read(sim.cluster)?.swarms[0]?.peers).toHaveLength(managers);
}

export async function recordOf({ provider, cluster }: SimulatedController): Promise<ClusterRecord> {
  const read = await provider.records.read(cluster, new AbortController().signal);
  if (!read.ok || !read.value) throw new Error('no record');
  return read.value;
}

/** Makes passes for this long, also when the cluster rests in between; at most one every two seconds, so that the test is fast. */
export async function reconcileFor(sim: SimulatedController, ms: number): Promise<void> {
  const end = sim.clock.now() + ms;
  while (sim.clock.now() < end) {
    const { nextMs } = await sim.pass();
    await sim.clock.step(Math.max(2_000, Math.min(nextMs ?? 5_000, 5_000)));
  }
  await sim.pass();
}

export const holdsOf = (sim: SimulatedController): readonly string[] => sim.status().status.holds.map((h) => h.reason);
export const removals = (sim: SimulatedController): readonly string[] =>
  stepsOf(sim).filter((s) => s.startsWith('remove machine'));
