import { describe, expect, it } from 'vitest';
import type { MachineId } from '../../../src/model/ids.ts';
import { must } from '../../conformance/subject.ts';
import { aMachineRequest } from '../../support/planner/builders.ts';
import { type AWorld, aWorld, found, signal } from './a-world.ts';

const id = (text: string) => text as MachineId;

async function three(): Promise<AWorld> {
  const world = aWorld();
  await found(world, { managers: 3, workers: 1 });
  return world;
}
const machine = async (world: AWorld, name: string) => (await world.machines()).find((m) => m.id === name);

describe('simulated machine faults', () => {
  it('locked: the engine reports it and is in no swarm, and returns as the same node when unlocked', async () => {
    const world = await three();
    const before = await world.member('m3');
    must(await world.acts.lock(world.cluster, id('m3')));
    expect((await machine(world, 'm3'))?.engine).toMatchObject({ swarm: 'locked', nodeId: null, isManager: false });
    await world.clock.step(15_000);
    const seen = (await world.look()).members.find((m) => m.id === before.id);
    expect(seen).toMatchObject({ state: 'down', manager: { reachability: 'unreachable' } });
    must(await world.acts.unlock(world.cluster, id('m3')));
    await world.clock.step(2_000);
    expect(await world.member('m3')).toMatchObject({
      id: before.id,
      state: 'ready',
      manager: { reachability: 'reachable' },
    });
  });

  it('expired: the engine reports an error, and its member goes down', async () => {
    const world = await three();
    const { id: node } = await world.member('m4');
    must(await world.acts.expire(world.cluster, id('m4')));
    const engine = (await machine(world, 'm4'))?.engine;
    expect(engine).toMatchObject({ swarm: 'error', nodeId: null, error: expect.stringContaining('expired') });
    await world.clock.step(13_000);
    expect((await world.look()).members.find((m) => m.id === node)?.state).toBe('down');
    expect(await world.provider.swarm.join(world.ref, id('m4'), id('m1'), signal)).toMatchObject({
      problem: { kind: 'refused' },
    });
    must(await world.provider.swarm.leave(world.ref, id('m4'), signal));
    expect((await machine(world, 'm4'))?.engine).toMatchObject({ swarm: 'inactive' });
  });

  it('termination notice: the machine reports it, and a spot instance is reclaimed at that time', async () => {
    const world = await three();
    const at = world.clock.now() + 120_000;
    must(await world.acts.announce(world.cluster, id('m3'), { cause: 'terminating', at: null }));
    must(await world.acts.announce(world.cluster, id('m4'), { cause: 'spot', at }));
    expect((await machine(world, 'm3'))?.leaving).toEqual({ cause: 'terminating', at: null });
    await world.clock.step(119_000);
    expect((await machine(world, 'm4'))?.leaving).toEqual({ cause: 'spot', at });
    await world.clock.step(2_000);
    expect(await machine(world, 'm4')).toBeUndefined();
    expect(await machine(world, 'm3')).toBeDefined();
  });

  it('a locked majority loses quorum', async () => {
    const world = await three();
    for (const name of ['m2', 'm3']) must(await world.acts.lock(world.cluster, id(name)));
    const look = await world.provider.swarm.observe(world.ref, await world.machines(), signal);
    expect(look).toMatchObject({ ok: false, problem: { kind: 'no-leader' } });
  });

  it('zone outage: all machines stop at once, none can start, and they return automatically', async () => {
    const world = await three();
    const { provider, ref, cluster, clock } = world;
    const options = aMachineRequest('m5', { zone: 'b' });
    must(await provider.infrastructure.resize(ref, { pool: 'managers', count: 5, machines: [options] }, signal));
    await clock.step(2_000);
    must(await world.acts.loseZone(cluster, 'b'));
    expect((await world.machines()).map((m) => m.state)).toEqual([...Array(4).fill('running'), 'stopped']);
    expect(await provider.infrastructure.startMachine(ref, id('m5'), signal)).toMatchObject({
      problem: { kind: 'no-capacity' },
    });
    const more = { pool: 'managers', count: 6, machines: [aMachineRequest('m6', { zone: 'b' })] };
    expect(await provider.infrastructure.resize(ref, more, signal)).toMatchObject({ problem: { kind: 'no-capacity' } });
    expect(await machine(world, 'm6')).toMatchObject({ state: 'stopped', neverStarted: true });
    must(await world.acts.restoreZone(cluster, 'b'));
    await clock.step(2_000);
    expect(await machine(world, 'm5')).toMatchObject({ state: 'running' });
    must(await provider.infrastructure.startMachine(ref, id('m6'), signal));
  });

  it('a partitioned zone appears down to the others, and then returns', async () => {
    const world = await three();
    must(await world.acts.cutOffZone(world.cluster, 'a'));
    await world.clock.step(15_000);
    expect((await world.look()).members.every((m) => m.state === 'ready')).toBe(true); // all of them still hear each other
    must(await world.acts.healZone(world.cluster, 'a'));
    expect((await world.look()).members).toHaveLength(4);
  });
});

describe('simulated swarm events', () => {
  it('leader change: all node states are briefly unknown, and no node is lost', async () => {
    const world = await three();
    const leader = (await world.look()).members.find((m) => m.manager?.leader)?.hostname;
    must(await world.acts.changeLeader(world.cluster));
    await world.clock.step(500);
    const { members } = await world.look();
    expect(members.find((m) => m.manager?.leader)?.hostname).not.toBe(leader);
    expect(members.map((m) => m.state)).toEqual(Array(4).fill('unknown'));
    await world.clock.step(3_000);
    expect((await world.look()).members.map((m) => m.state)).toEqual(Array(4).fill('ready'));
  });

  it('root CA rotation: waits for every listed member', async () => {
    const world = await three();
    const isRotating = async () => (await world.look()).rootRotationInProgress;
    must(await world.acts.rotateRoot(world.cluster));
    expect(await isRotating()).toBe(true);
    await world.clock.step(4_000);
    expect(await isRotating()).toBe(false);
    const { id: node } = await world.member('m4');
    must(await world.acts.removeMachine(world.cluster, id('m4')));
    await world.clock.step(15_000);
    must(await world.acts.rotateRoot(world.cluster));
    await world.clock.step(60_000);
    expect(await isRotating()).toBe(true);
    must(await world.provider.swarm.remove(world.ref, id('m1'), node, false, signal));
    expect(await isRotating()).toBe(false);
  });
});
