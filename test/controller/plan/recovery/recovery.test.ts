import { describe, expect, it } from 'vitest';
import { planCluster } from '../../../../src/controller/plan/plan-cluster.ts';
import { founderName } from '../../../../src/controller/plan/pools/machines.ts';
import { splitBrainRisks } from '../../../../src/controller/plan/recovery/old-managers.ts';
import { isRecoveryForSwarm } from '../../../../src/controller/plan/recovery/recovery.ts';
import type { MachineId, SwarmId } from '../../../../src/model/ids.ts';
import type { Machine } from '../../../../src/model/observed.ts';
import type { Intent } from '../../../../src/model/record.ts';
import type { Recovery } from '../../../../src/model/recovery.ts';
import { aDesired, anInfrastructure, START } from '../../../support/planner/builders.ts';
import { engineOf, silent, withRecord } from '../../../support/planner/guard-rows.ts';
import { nodesIn } from '../../../support/planner/rollout-worlds.ts';
import {
  aNode,
  aSituation,
  FACTS,
  JOINING,
  type Situation,
  seen,
  withMachine,
  withMember,
} from '../../../support/planner/worlds.ts';

/** What is done once somebody agreed to it, and what people are told meanwhile. */

const M1 = 'demo-managers-0001' as MachineId;
const M2 = 'demo-managers-0002' as MachineId;
const W1 = 'demo-web-0001' as MachineId;
const SWARM = 'swarm1' as SwarmId;
const OTHER = 'swarm9' as SwarmId;
const OUT = { swarm: 'inactive', nodeId: null, isManager: false } as const;
const ABOUT = { swarmId: SWARM, removes: [] };
const SURVIVOR: Recovery = { how: 'survivor', survivor: M1, ...ABOUT };
const RESTORE: Recovery = { how: 'restore', machine: M1, address: '10.88.0.13', restored: SWARM, ...ABOUT };
const START_OVER: Recovery = { how: 'start-over', ...ABOUT };

const three = aSituation({ managers: 3, web: 1 }, { managers: 3, workers: { web: 1 } });
const only = (at: Situation, ...ids: readonly string[]): Situation => ({
  ...at,
  machines: at.machines.filter((m) => ids.includes(m.id)),
});
const intent = (kind: Intent['kind'], over: Partial<Intent> = {}): Intent => ({
  ...{ id: kind, kind, by: 'ann', at: START, reason: null, until: START + 60_000 },
  ...over,
});
const planned = (at: Situation, intents: readonly Intent[], look = {}) => {
  const { batch, holds, waits } = planCluster(at.declared, seen(withRecord(at, { intents }), look), FACTS);
  return { batch, said: [...holds.map((h) => `${h.reason}: ${h.why}`), ...waits.map((w) => w.what)] };
};
const agreed = (at: Situation, recovery: Recovery, over: Partial<Intent> = {}) =>
  planned(at, [intent('recover', { recovery, ...over })], silent);

describe('a recovery approval', () => {
  it.each<[string, Recovery, SwarmId | null, boolean]>([
    ['applies to the swarm that it names', SURVIVOR, SWARM, true],
    ['applies to no other swarm', SURVIVOR, OTHER, false],
    ['also applies to the swarm that a backup restores', { ...RESTORE, restored: OTHER }, OTHER, true],
    ['applies to no third swarm after a restore', { ...RESTORE, restored: OTHER }, 'swarm3' as SwarmId, false],
  ])('%s', (_, recovery, swarmId, expected) =>
    expect(isRecoveryForSwarm(recovery, { ...three.record, swarmId })).toBe(expected),
  );

  it('is valid until completion when it has no expiry, and is ignored when it specifies no action', () => {
    expect(agreed(only(three, M1, W1), SURVIVOR, { until: null }).batch).toMatchObject([{ kind: 'force-new-cluster' }]);
    const { batch } = planned(only(three, M1, W1), [intent('recover')], silent);
    expect(batch).toMatchObject([{ why: 'the approved recovery was for another swarm', next: { intents: [] } }]);
  });

  it('is not acted on so late that old managers would be started before the swarm responds', () => {
    const late = agreed(only(three, M1, W1), SURVIVOR, { until: START + 59_999 });
    expect(late).toEqual({ batch: [], said: [expect.stringContaining('too late')] });
  });

  it('is removed from the record on completion, and other intents remain', () => {
    const retry = intent('retry', { until: null });
    expect(planned(three, [retry, intent('recover', { recovery: SURVIVOR })]).batch).toMatchObject([
      { why: 'the swarm is reachable', next: { intents: [retry], recoveredAt: START } },
    ]);
  });
});

it('a node that the recovered swarm does not list is retained while its disk contents are unknown', () => {
  const createdAt = START - 3_600_000;
  const health = [{ kind: 'bad', machine: W1, pool: 'web', at: START - 60_000 }] as const;
  const unlisted = {
    ...three,
    swarm: { ...three.swarm, members: three.swarm.members.filter((m) => m.hostname !== W1) },
  };
  const lost = withMachine(unlisted, W1, { engine: null, localData: null, createdAt });
  const after = (recoveredAt: number) => planned(withRecord(lost, { health, recoveredAt }), []);
  expect(after(createdAt).batch).toContainEqual(expect.objectContaining({ kind: 'remove-machine', machine: W1 }));
  const oneTimeoutAgo = START - 600_000;
  expect(after(oneTimeoutAgo).batch).toEqual([]);
  expect(after(oneTimeoutAgo).said).toContainEqual(expect.stringContaining('LocalDataHeld'));
});

it('the hold explains why each old manager may return', () => {
  const at = (change: Partial<Machine>) => splitBrainRisks(nodesIn(only(withMachine(three, M1, change), M1)), []);
  expect(at({})).toEqual([]);
  expect(at({ engine: null })).toEqual([`${M1} is running, but its engine is unreachable`]);
  expect(at({ engine: null, state: 'stopped' })).toEqual([`${M1} is stopped, and its disk holds the swarm state`]);
  expect(at({ engine: null, state: 'unknown' })).toEqual([`${M1} could not be observed`]);
});

describe('the survivor', () => {
  it.each<[string, Situation, string]>([
    ['is gone', only(three, W1), `QuorumLost: ${M1} should have become the only manager, but it no longer exists`],
    [
      'is not a manager',
      engineOf(only(three, M1, W1), M1, { isManager: false }),
      `QuorumLost: ${M1} should have become the only manager, but it is not a manager`,
    ],
    ['is unreachable', withMachine(only(three, M1, W1), M1, { engine: null }), `the engine of ${M1} is unreachable`],
  ])('is reported when it %s', (_, at, expected) => {
    expect(agreed(at, SURVIVOR)).toEqual({ batch: [], said: [expected] });
  });
});

describe('the machine for a backup', () => {
  const workers = only(three, W1);
  const made = (change: Partial<Machine>): Situation => withMachine(only(three, M1, W1), M1, change);

  it('is created like a manager, at the address where the workers expect one', () => {
    const [pool] = aDesired({ managers: 3 }).pools;
    const options = { id: M1, pool: 'managers', zone: 'a', hash: pool.machineHash, address: '10.88.0.13' };
    expect(agreed(workers, RESTORE).batch).toMatchObject([{ kind: 'grow-pool', count: 3, machines: [options] }]);
  });

  it('requires its infrastructure, which is otherwise left unchanged', () => {
    const shared = { ...anInfrastructure([]).shared, state: 'partial', forwardTo: ['10.88.0.5'] } as const;
    const infrastructure = { ok: true, value: anInfrastructure(workers.machines, { shared }) } as const;
    const { batch } = planned(workers, [intent('recover', { recovery: RESTORE })], { ...silent, infrastructure });
    expect(batch).toMatchObject([{ kind: 'ensure-infrastructure', forwardTo: ['10.88.0.5'] }]);
  });

  it('is started once, and is stopped only after its engine responds', () => {
    const fresh = made({ state: 'stopped', engine: null, neverStarted: true });
    expect(agreed(fresh, RESTORE).batch).toMatchObject([{ kind: 'start-machine', machine: M1 }]);
    expect(agreed(made({ engine: null }), RESTORE)).toEqual({
      batch: [],
      said: [`the engine of ${M1} is unreachable`],
    });
  });
});

describe('a new swarm', () => {
  const begun = (at: Situation) => {
    const { batch } = agreed(at, START_OVER);
    return batch[0]?.kind === 'write-record' ? batch[0].next : null;
  };
  const out = (at: Situation, id: string) => engineOf(at, id, OUT);

  it('is initialized on an existing manager, or else on one named in the record that abandons the old swarm', () => {
    expect(begun(out(out(only(three, M2, W1), M2), W1))?.founder).toBe(M2);
    const next = begun(out(only(three, W1), W1));
    expect(next?.founder).toBe(founderName(aDesired(), next?.revision ?? 0, new Set()));
    expect(next).toMatchObject({ givenUp: [SWARM], recoveredAt: START });
  });

  it('waits for a machine that could not be observed', () => {
    const at = withMachine(only(three, W1), W1, { state: 'unknown', engine: null });
    expect(agreed(at, START_OVER)).toEqual({ batch: [], said: [`${W1} is not reachable yet`] });
  });
});

describe('stopping a manager for a backup', () => {
  const stop = (at: Situation, machine: MachineId, over: Partial<Intent> = {}) =>
    planned(at, [intent('backup', { machine, ...over })]).batch[0];
  const one = aSituation({ managers: 1, web: 1 }, { workers: { web: 1 } });
  const second = aNode('managers', 2, { member: { ...JOINING, role: 'worker', manager: null } });

  it.each<[string, () => unknown, string]>([
    ['a request without an expiry', () => stop(three, M2, { until: null }), 'the backup finished or timed out'],
    ['a worker', () => stop(three, W1), `${W1} is the swarm leader, or is not a manager`],
    [
      'a manager that never joined',
      () => {
        const members = three.swarm.members.filter((m) => m.hostname !== M2);
        const four = aNode('managers', 4);
        const swarm = { ...three.swarm, members: [...members, four.member] };
        return stop({ ...three, machines: [...three.machines, four.machine], swarm }, M2);
      },
      `${M2} is the swarm leader, or is not a manager`,
    ],
    [
      'the only manager while a worker is in Raft with it',
      () => stop(withMember(one, W1, { role: 'manager', manager: { leader: false, reachability: 'reachable' } }), M1),
      'stopping a manager would lose the quorum',
    ],
    [
      'the only Raft member while a second manager joins',
      () => {
        const swarm = { ...one.swarm, members: [...one.swarm.members, second.member] };
        return stop({ ...one, machines: [...one.machines, second.machine], swarm }, M1);
      },
      'stopping a manager would lose the quorum',
    ],
  ])('is refused for %s', (_, found, why) => expect(found()).toMatchObject({ why, next: { intents: [] } }));
});
