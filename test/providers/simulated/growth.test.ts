import { mkdtempSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { MachineId, NodeId } from '../../../src/model/ids.ts';
import { settle } from '../../../src/providers/simulated/advance.ts';
import { createSimulatedProvider } from '../../../src/providers/simulated/provider.ts';
import type { World } from '../../../src/providers/simulated/world.ts';
import { must } from '../../conformance/subject.ts';
import { createFakeClock } from '../../support/fake-clock.ts';
import { aMachineRequest, aRef } from '../../support/planner/builders.ts';
import { removeFolder } from '../../support/remove-folder.ts';
import { aWorld, found, signal } from './a-world.ts';

/** Counted, not timed: what a large world costs. */
describe('a simulated cluster', () => {
  /** How often its world was written while so many machines were made. */
  async function writesFor(count: number): Promise<number> {
    const dir = mkdtempSync(join(tmpdir(), 'skep-worlds-'));
    onTestFinished(() => removeFolder(dir));
    const { infrastructure } = createSimulatedProvider({ owner: 'me', clock: createFakeClock(), worlds: dir });
    const ref = aRef();
    must(await infrastructure.ensure(ref, { forwardTo: [] }, signal));
    const machines = Array.from({ length: count }, (_, i) => aMachineRequest(`m${i}` as MachineId));
    must(await infrastructure.resize(ref, { pool: 'web', count, machines }, signal));
    const world = JSON.parse(readFileSync(join(dir, 'demo.json'), 'utf8')) as World;
    expect(world.machines).toHaveLength(count);
    return world.revision;
  }

  it('needs as many writes for 100 new machines as for 10', async () => {
    expect(await writesFor(100)).toBe(await writesFor(10));
  });

  /** How often the scheduler and the leader look at a member while five tasks for each are placed. */
  async function looksFor(count: number): Promise<number> {
    const world = aWorld();
    await found(world, { managers: 1, workers: 1 });
    must(await world.acts.deployService(world.cluster, { name: 'web', replicas: 1 }));
    const large = structuredClone(world.worlds.read(world.cluster)) as World;
    const [swarm] = large.swarms;
    const [machine, member] = [large.machines.at(-1), swarm?.members.at(-1)];
    if (!swarm || !machine?.membership || !member) throw new Error('no worker');
    let looks = 0;
    for (let i = 0; i < count; i += 1) {
      const node = `node-${i}` as NodeId;
      large.machines.push({ ...machine, id: node as string as MachineId, membership: { ...machine.membership, node } });
      const other = { ...member, hostname: node };
      const get = (): NodeId => {
        looks += 1;
        return node;
      };
      swarm.members.push(Object.defineProperty(other, 'id', { get, enumerable: true }));
    }
    Object.assign(swarm.services[0] ?? {}, { replicas: count * 5 });
    settle(large);
    expect(swarm.tasks.filter(({ node }) => node !== null)).toHaveLength(count * 5);
    return looks;
  }

  it('needs three times the scheduler work for three times the members', async () => {
    expect((await looksFor(300)) / (await looksFor(100))).toBeLessThan(3.5);
  });
});
