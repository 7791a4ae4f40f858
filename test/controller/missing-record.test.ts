import { describe, expect, it } from 'vitest';
import { ok } from '../../src/base/result.ts';
import { planCluster } from '../../src/controller/plan/plan-cluster.ts';
import type { ProviderKind } from '../../src/model/ids.ts';
import type { Machine } from '../../src/model/observed.ts';
import { TRAITS } from '../../src/model/provider-traits.ts';
import { must, signal } from '../conformance/subject.ts';
import { aDesired, aMachine, anObserved } from '../support/planner/builders.ts';
import { expectConverged, namesOf, recordOf } from '../support/planner/healing.ts';
import { createSimulatedController } from '../support/planner/simulated-controller.ts';
import { FACTS } from '../support/planner/worlds.ts';

describe('a cluster whose record is lost', () => {
  async function loseRecord() {
    const sim = createSimulatedController();
    const { spec } = sim.declare({ managers: 1, workers: { web: 1 } });
    await sim.keep();
    const ref = { cluster: sim.cluster, spec, path: 'demo.yaml' };
    const [machines, { revision, swarmId }] = [await namesOf(sim), await recordOf(sim)];
    must(await sim.provider.records.swap(sim.cluster, revision, null, signal));
    const rebuilds = () => sim.events.filter(({ code }) => code === 'SKP214');
    return { sim, ref, machines, swarmId, rebuilds };
  }
  async function hold() {
    const lost = await loseRecord();
    const { sim, ref, machines } = lost;
    for (const id of machines) must(await sim.provider.infrastructure.stopMachine(ref, id, false, signal));
    for (let i = 0; i < 5; i++) {
      await sim.pass();
      await sim.clock.step(600_000);
    }
    expect(sim.status().status).toMatchObject({ phase: 'Held', holds: [{ reason: 'SwarmUnreachable' }] });
    expect(await namesOf(sim)).toEqual(machines);
    return lost;
  }

  it('gets a record that names its swarm from the first write, and an event about the lost pause', async () => {
    const { sim, swarmId, rebuilds } = await loseRecord();
    await sim.pass();
    expect(await recordOf(sim)).toMatchObject({ revision: 1, swarmId });
    await sim.keep();
    expect(rebuilds()).toMatchObject([{ data: { what: expect.stringContaining('pause') } }]);
  });

  it('is not taken for a new cluster while one of its nodes is down', async () => {
    const { sim } = await loseRecord();
    for (const id of await namesOf(sim, 'web')) await sim.acts.removeMachine(sim.cluster, id);
    await sim.pass();
    await sim.pass();
    expect(sim.status().status.phase).not.toBe('Creating');
    await sim.keep();
    await expectConverged(sim, 1, 1);
  });

  it('is held while its swarm cannot be observed, and continues with its machines once a manager is started', async () => {
    const { sim, ref, machines } = await hold();
    for (const id of await namesOf(sim, 'managers'))
      must(await sim.provider.infrastructure.startMachine(ref, id, signal));
    await sim.clock.step(60_000);
    await sim.keep();
    await expectConverged(sim, 1, 1);
    expect(await namesOf(sim)).toEqual(machines);
  });

  it('is created again once an operator has deleted its machines', async () => {
    const { sim, machines, rebuilds } = await hold();
    for (const id of machines) await sim.acts.removeMachine(sim.cluster, id);
    await sim.keep();
    await expectConverged(sim, 1, 1);
    expect(rebuilds()).toEqual([]);
  });
});

const inactive = { version: '28.5.2', swarm: 'inactive', nodeId: null, isManager: false, error: null } as const;

it.each<[ProviderKind, string, Partial<Machine>, boolean]>([
  ['aws', 'is silent', { engine: null }, true],
  ['cloud', 'is silent', { engine: null }, true],
  ['local', 'is stopped', { engine: null, state: 'stopped' }, true],
  ['local', 'has swarm state on its disk', { engine: { ...inactive, holdsSwarm: true } }, true],
  ['cloud', 'has a volume', { engine: inactive, localData: [{ kind: 'volume', name: 'db' }] }, true],
  ['cloud', 'is empty', { engine: inactive, localData: [] }, false],
  ['local', 'never started', { engine: null, state: 'stopped', neverStarted: true }, false],
  ['hosts', 'is silent', { engine: null }, false],
])('without a record on %s, a machine that %s decides whether skep holds', (provider, _, machine, isHeld) => {
  const base = aDesired();
  const { namedBy, recordLocation } = TRAITS[provider];
  const desired = { ...base, namedBy, spec: { ...base.spec, spec: { ...base.spec.spec, provider } } };
  const infrastructure = ok({ ...must(anObserved().infrastructure), machines: [aMachine('m1', machine)] });
  expect(planCluster({ kind: 'document', desired }, anObserved({ infrastructure }), FACTS)).toMatchObject(
    isHeld
      ? { batch: [], holds: [{ why: expect.stringContaining(recordLocation) }] }
      : { batch: [{ kind: 'write-record' }], holds: [] },
  );
});
