import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../../src/base/random.ts';
import { MANAGERS, type MachineId } from '../../../src/model/ids.ts';
import type { Machine } from '../../../src/model/observed.ts';
import { createActions } from '../../../src/providers/simulated/actions.ts';
import { noFaults } from '../../../src/providers/simulated/faults.ts';
import { createSimulatedHosts } from '../../../src/providers/simulated/hosts/provider.ts';
import { createWorldStore } from '../../../src/providers/simulated/world-store.ts';
import { must } from '../../conformance/subject.ts';
import { createHostActs } from '../../simulation/search/operators/host-acts.ts';
import { createFakeClock } from '../../support/fake-clock.ts';
import { aHostsSpec } from '../../support/hosts/hosts-world.ts';
import { aRecord } from '../../support/planner/builders.ts';

const { signal } = new AbortController();
const M1 = 'm1' as MachineId;

/** Hosts m1 and w1 of nobody, and what a skep with a record of them sees. */
async function hosts() {
  const clock = createFakeClock();
  const worlds = createWorldStore({ at: 'memory', clock });
  const provider = createSimulatedHosts({ owner: 'me', clock, worlds, random: seededRandom(1), faults: noFaults });
  const spec = aHostsSpec({ more: '  engine: {version: "28.5.2"}' });
  const record = aRecord({ owner: 'me', spec, revision: 1 });
  const { cluster } = record;
  const acts = { ...createActions(worlds), ...createHostActs(worlds) };
  const standing = ['m1', 'w1'].map((name) => ({ name, zone: 'a', engineVersion: '26.1.5' }));
  must(await acts.standUp(cluster, 'me', standing, null));
  must(await provider.records.swap(cluster, null, record, signal));
  const ref = { cluster, spec, path: 'demo.yaml' };
  const options = { id: M1, pool: MANAGERS, zone: 'a', hash: 'v1:0' };
  const see = async (): Promise<readonly Machine[]> =>
    must(await provider.infrastructure.observe(ref, signal)).machines;
  const take = () => provider.infrastructure.resize(ref, { pool: MANAGERS, count: 1, machines: [options] }, signal);
  const { upgradeInPlace } = provider.infrastructure;
  if (!upgradeInPlace) throw new Error('no upgradeInPlace');
  return {
    clock,
    worlds,
    acts,
    cluster,
    see,
    take,
    upgradeInPlace: () => upgradeInPlace(ref, M1, signal),
    provider,
    ref,
  };
}

describe('a simulated host', () => {
  it('can be used once it is claimed, and keeps its data when it is released', async () => {
    const { see, take, acts, cluster, provider, ref, worlds } = await hosts();
    expect(await see()).toEqual([]);
    must(await take());
    expect(await see()).toMatchObject([{ id: 'm1', pool: MANAGERS, stale: { hindrance: null } }]);
    must(await acts.runContainer(cluster, M1, 'mine'));
    must(await provider.infrastructure.removeMachine(ref, M1, signal));
    expect(await see()).toEqual([]);
    expect(worlds.read(cluster)?.machines.find(({ id }) => id === M1)?.things).toMatchObject([{ name: 'mine' }]);
    expect((await take()).ok).toBe(false);
  });

  it('finishes an engine upgrade in the background, and keeps the old engine if it loses power meanwhile', async () => {
    const { clock, see, take, upgradeInPlace, acts, cluster } = await hosts();
    must(await take());
    void upgradeInPlace();
    await clock.step(5_000);
    expect((await see())[0]?.engine ?? null).toBeNull();
    must(await acts.killMachine(cluster, M1));
    must(await acts.powerOn(cluster, M1));
    await clock.step(5_000);
    expect(await see()).toMatchObject([{ engine: { version: '26.1.5' } }]);
    const second = upgradeInPlace();
    await clock.step(20_000);
    expect(await second).toMatchObject({ ok: true });
    expect(await see()).toMatchObject([{ engine: { version: '28.5.2' } }]);
  });
});
