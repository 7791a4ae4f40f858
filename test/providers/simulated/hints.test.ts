import { describe, expect, it } from 'vitest';
import type { MachineId } from '../../../src/model/ids.ts';
import { createSimulatedProvider } from '../../../src/providers/simulated/provider.ts';
import { must, requestFor } from '../../conformance/subject.ts';
import { aRecord } from '../../support/planner/builders.ts';
import { aWorld, found, signal } from './a-world.ts';

function listen(world: ReturnType<typeof aWorld>, provider = world.provider) {
  const at: number[] = [];
  const stop = new AbortController();
  const begun = world.clock.now();
  provider.infrastructure.hints(() => at.push(world.clock.now() - begun), stop.signal);
  return { at, stop };
}

describe('hints of simulated worlds', () => {
  it('are emitted as soon as a machine has booted', async () => {
    const world = aWorld();
    must(await world.provider.infrastructure.ensure(world.ref, { forwardTo: [] }, signal));
    const machines = [requestFor(world.ref, 'aaa1')];
    must(await world.provider.infrastructure.resize(world.ref, { pool: 'managers', count: 1, machines }, signal));
    const { at } = listen(world);
    await world.clock.step(60_000);
    expect(at).toEqual([2_000]);
  });

  it("are emitted for an operator's action, and for the swarm's reaction", async () => {
    const world = aWorld();
    await found(world, { managers: 1, workers: 1 });
    const { at } = listen(world);
    must(await world.acts.killMachine(world.cluster, 'm2' as MachineId));
    await world.clock.step(60_000);
    expect(at).toEqual([0, 12_000]);
  });

  it('are not emitted for record writes, or for the worlds of other owners', async () => {
    const world = aWorld();
    const stranger = createSimulatedProvider({ owner: 'you', clock: world.clock, worlds: world.worlds });
    const mine = listen(world);
    const theirs = listen(world, stranger);
    must(await world.provider.records.swap(world.cluster, null, aRecord(), signal));
    expect(mine.at).toEqual([]);
    must(await world.provider.infrastructure.ensure(world.ref, { forwardTo: [] }, signal));
    expect(mine.at).toEqual([0]);
    expect(theirs.at).toEqual([]);
  });

  it('stop when their signal aborts, leaving no timer pending', async () => {
    const world = aWorld();
    await found(world, { managers: 1, workers: 1 });
    const { at, stop } = listen(world);
    must(await world.acts.killMachine(world.cluster, 'm2' as MachineId));
    stop.abort();
    await world.clock.step(60_000);
    expect(at).toEqual([0]);
    expect(world.clock.sleepers()).toBe(0);
  });
});
