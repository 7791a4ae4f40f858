import { describe, expect, it } from 'vitest';
import { makeForecast } from '../../../../src/controller/plan/forecast/forecast.ts';
import { planCluster } from '../../../../src/controller/plan/plan-cluster.ts';
import type { MachineId, SwarmId } from '../../../../src/model/ids.ts';
import type { Intent } from '../../../../src/model/record.ts';
import type { Recovery } from '../../../../src/model/recovery.ts';
import { anInfrastructure, START } from '../../../support/planner/builders.ts';
import { checkRow, engineOf, type Row, silent, withRecord } from '../../../support/planner/guard-rows.ts';
import { aSituation, FACTS, type Situation, seen, withMachine, withMember } from '../../../support/planner/worlds.ts';

/** Guards of recovery and of the stop for a backup, each seen to fail when it was taken out. */

const M1 = 'demo-managers-0001' as MachineId;
const M2 = 'demo-managers-0002' as MachineId;
const M3 = 'demo-managers-0003' as MachineId;
const M4 = 'demo-managers-0004' as MachineId;
const W1 = 'demo-web-0001' as MachineId;
const SWARM = 'swarm1' as SwarmId;
const STOPPED = { state: 'stopped', engine: null } as const;
const OLD = { swarmId: SWARM, removes: [] as readonly MachineId[] };

const three = aSituation({ managers: 3, web: 1 }, { managers: 3, workers: { web: 1 } });
const without = (at: Situation, ...ids: readonly string[]): Situation => ({
  ...at,
  machines: at.machines.filter((m) => !ids.includes(m.id)),
});
const said = (at: Situation, over: Pick<Intent, 'kind'> & Partial<Intent>): Situation => {
  const intent: Intent = { id: 'i1', by: 'ann', at: START, reason: null, until: START + 60_000, ...over };
  return withRecord(at, { intents: [...at.record.intents, intent] });
};
const agreed = (at: Situation, recovery: Recovery, over: Partial<Intent> = {}): Situation =>
  said(at, { kind: 'recover', recovery, ...over });
const goOn = (at: Situation, over: Partial<Recovery> = {}, until = START + 60_000): Situation =>
  agreed(at, { how: 'survivor', survivor: M3, ...OLD, ...over } as Recovery, { until });
/** M3 was told to go on alone, and what was agreed is over. */
const expired = (at: Situation): Situation => goOn(at, { removes: [M2], isBegun: true } as Partial<Recovery>, START);

const alone = without(three, M1, M2);
const five = aSituation({ managers: 5, web: 1 }, { managers: 5, workers: { web: 1 } });
const twoOfFive = without(five, M1, M2, 'demo-managers-0005');
const inactive = (at: Situation, id: string): Situation =>
  engineOf(at, id, { swarm: 'inactive', nodeId: null, isManager: false });

const UNREACHABLE = { manager: { leader: false, reachability: 'unreachable' } } as const;
const withAutolock = (at: Situation): Situation => withRecord(at, { security: { autolock: true, rootRotations: 0 } });
const SURVIVOR: readonly Row[] = [
  {
    guard: 'a lone survivor forces a new cluster immediately',
    at: goOn(alone),
    look: silent,
    steps: ['force-new-cluster'],
  },
  {
    guard: 'a responding old manager is left unchanged, and stays in the swarm',
    at: goOn(twoOfFive),
    look: silent,
    steps: ['force-new-cluster'],
  },
  {
    guard: 'an old manager without the swarm state does not block the recovery',
    at: goOn(inactive(twoOfFive, M4)),
    look: silent,
    steps: ['force-new-cluster'],
  },
  {
    guard: 'S3: the recovery waits while a stopped manager may return',
    at: goOn(withMachine(without(three, M1), M2, STOPPED)),
    look: silent,
    steps: [],
    held: 'QuorumLost',
  },
  {
    guard: 'S3: the recovery waits while a running manager does not respond',
    at: goOn(withMachine(without(five, M1, M4, 'demo-managers-0005'), M2, { engine: null })),
    look: silent,
    steps: [],
    held: 'QuorumLost',
  },
  {
    guard: 'S3: the recovery waits and leaves the others unchanged while a manager could not be observed',
    at: goOn(withMachine(without(five, M1, 'demo-managers-0005'), M2, { state: 'unknown', engine: null })),
    look: silent,
    steps: [],
    held: 'QuorumLost',
  },
  {
    guard: 'a manager that is declared lost by name is recorded first, so that it cannot return',
    at: goOn(withMachine(without(three, M1), M2, STOPPED), { removes: [M2] }),
    look: silent,
    steps: ['write-record'],
  },
  {
    guard: 'a manager that is declared lost retains its disk until the swarm responds',
    at: goOn(withMachine(without(three, M1), M2, STOPPED), { removes: [M2], isBegun: true }),
    look: silent,
    steps: ['force-new-cluster'],
  },
  {
    guard: 'S3: a lost manager is not started when the survivor is unreachable beyond the approval',
    at: expired(withMachine(withMachine(without(three, M1), M2, STOPPED), M3, { engine: null })),
    look: silent,
    steps: [],
    held: 'QuorumLost',
  },
  {
    guard: 'a later intent without effect does not allow a lost manager to start',
    at: goOn(expired(withMachine(withMachine(without(three, M1), M2, STOPPED), M3, { engine: null })), {}, START),
    look: silent,
    never: 'start-machine',
  },
  {
    guard: 'the old managers return when the survivor is permanently gone',
    at: expired(withMachine(without(three, M1, M3), M2, STOPPED)),
    look: silent,
    steps: ['write-record'],
  },
  {
    guard: 'a lost manager is stopped again when it was started manually',
    at: goOn(without(five, M1, M4, 'demo-managers-0005'), { removes: [M2] }),
    look: silent,
    steps: ['stop-machine'],
  },
  {
    guard: 'a lost manager is removed once the swarm responds, before any other step',
    at: goOn(withMember(withMachine(without(three, M1), M2, STOPPED), M2, { manager: null, state: 'down' }), {
      removes: [M2],
    }),
    steps: ['remove-machine'],
  },
  {
    guard: 'a lost manager is not removed when its return restored the swarm, because it is in Raft',
    at: goOn(withMember(withMachine(three, M2, STOPPED), M2, UNREACHABLE), { removes: [M2] }),
    steps: ['write-record'],
  },
  {
    guard: 'a machine that was created but never started blocks nothing',
    at: goOn(withMachine(without(three, M1), M2, { ...STOPPED, neverStarted: true })),
    look: silent,
    steps: ['force-new-cluster'],
  },
  {
    guard: 'a manually promoted worker counts as an old manager',
    at: goOn(withMachine(engineOf(alone, W1, { isManager: true }), W1, { state: 'unknown' })),
    look: silent,
    steps: [],
    held: 'QuorumLost',
  },
  {
    guard: 'no recovery runs when enough managers respond to elect a leader',
    at: goOn(without(three, M1)),
    look: silent,
    steps: [],
    waits: /are electing a leader/,
  },
  {
    guard: 'a stopped survivor is started',
    at: goOn(withMachine(alone, M3, STOPPED)),
    look: silent,
    steps: ['start-machine'],
  },
  {
    guard: 'a survivor that no longer exists is rejected',
    at: goOn(without(three, M1, M2, M3)),
    look: silent,
    steps: [],
    held: 'QuorumLost',
  },
  {
    guard: 'a survivor that is not a manager is rejected',
    at: goOn(engineOf(alone, M3, { isManager: false })),
    look: silent,
    steps: [],
    held: 'QuorumLost',
  },
  {
    guard: 'a locked survivor is unlocked first',
    at: goOn(engineOf(alone, M3, { swarm: 'locked' })),
    look: silent,
    steps: [],
    held: 'Locked',
  },
  {
    guard: 'Docker cannot force a new cluster from keys that autolock encrypts',
    at: goOn(withAutolock(alone)),
    look: silent,
    steps: [],
    held: 'QuorumLost',
  },
  {
    guard: 'Docker can force a new cluster from unlocked keys',
    at: goOn(withAutolock(alone), { isUnlocked: true }),
    look: silent,
    steps: ['force-new-cluster'],
  },
  {
    guard: 'a locked engine rereads its keys when it restarts',
    at: goOn(engineOf(withAutolock(alone), M3, { swarm: 'locked', nodeId: null, isManager: false }), {
      isUnlocked: true,
    }),
    look: silent,
    steps: ['stop-machine'],
  },
  {
    guard: 'a survivor with an expired certificate leaves its swarm first, because Docker requires that',
    at: goOn(engineOf(alone, M3, { swarm: 'error', error: 'not valid after', nodeId: null, isManager: false })),
    look: silent,
    steps: ['stop-machine'],
  },
  {
    guard: 'a survivor with an expired certificate then recovers from the state on its disk',
    at: goOn(engineOf(inactive(alone, M3), M3, { holdsSwarm: true })),
    look: { swarm: { ok: true, value: null } },
    steps: ['force-new-cluster'],
  },
  {
    guard: 'an approval for another swarm is ignored',
    at: goOn(alone, { swarmId: 'swarm0' as SwarmId }),
    look: silent,
    steps: ['write-record'],
  },
  {
    guard: 'an expired approval is ignored',
    at: agreed(alone, { how: 'survivor', survivor: M3, ...OLD } as Recovery, { until: START }),
    look: silent,
    steps: ['write-record'],
  },
  { guard: 'the recovery is complete when the swarm responds', at: goOn(three), steps: ['write-record'] },
  {
    guard: 'a pause holds the recovery',
    at: said(goOn(alone), { kind: 'pause' }),
    look: silent,
    never: 'force-new-cluster',
    held: 'Paused',
  },
];

const overAnew = (at: Situation): Situation => agreed(at, { how: 'start-over', ...OLD } as Recovery);
const worker = without(three, M1, M2, M3);
/** The old swarm is given up, and M3 is to go. */
const begunAnew = (at: Situation): Situation =>
  agreed(withRecord(at, { swarmId: null, givenUp: [SWARM], firstReadyAt: null }), {
    how: 'start-over',
    ...OLD,
    removes: [M3],
  });
const otherSwarm = (at: Situation): Situation => ({
  ...at,
  swarm: { ...at.swarm, id: 'swarm2' as SwarmId, members: at.swarm.members.filter((m) => m.hostname !== M3) },
});
const START_OVER: readonly Row[] = [
  { guard: 'every worker leaves the old swarm first', at: overAnew(worker), look: silent, steps: ['leave'] },
  {
    guard: 'the record then abandons the old swarm, with no other step',
    at: overAnew(inactive(worker, W1)),
    look: { swarm: { ok: true, value: null } },
    steps: ['write-record'],
  },
  {
    guard: 'a stopped worker is started so that it can leave',
    at: overAnew(withMachine(worker, W1, STOPPED)),
    look: silent,
    steps: ['start-machine'],
  },
  {
    guard: 'the swarm is not abandoned while a manager may return',
    at: overAnew(withMachine(without(three, M1, M2), M3, STOPPED)),
    look: silent,
    steps: [],
    held: 'QuorumLost',
  },
  {
    guard: 'a booting worker may still be in the old swarm',
    at: overAnew(withMachine(worker, W1, { state: 'booting', engine: null })),
    look: silent,
    steps: [],
    waits: /is not reachable yet/,
  },
  {
    guard: 'the swarm is not abandoned when a manager responds',
    at: overAnew(alone),
    look: silent,
    steps: ['write-record'],
  },
  {
    guard: 'a lost manager retains its disk, and does not leave with the others',
    at: agreed(withMachine(without(three, M1, M2), M3, STOPPED), { how: 'start-over', ...OLD, removes: [M3] }),
    look: silent,
    steps: ['leave'],
  },
  {
    guard: 'a lost manager is neither started nor counted while the new swarm is created',
    at: begunAnew(inactive(withMachine(without(three, M1, M2), M3, STOPPED), W1)),
    look: { swarm: { ok: true, value: null } },
    steps: ['grow-pool'],
  },
  {
    guard: 'a lost manager is removed when the new swarm responds',
    at: begunAnew(otherSwarm(withMachine(without(three, M1), M3, STOPPED))),
    steps: ['remove-machine'],
  },
  {
    guard: 'a lost manager is not removed when the old swarm responds',
    at: begunAnew(withMachine(without(three, M1), M3, STOPPED)),
    steps: ['write-record'],
  },
  {
    guard: 'a swarm is not abandoned without an approval for it',
    at: worker,
    look: silent,
    steps: [],
    held: 'QuorumLost',
  },
];

const NEW = 'demo-managers-new1' as MachineId;
const restore = (at: Situation): Situation =>
  agreed(at, { how: 'restore', machine: NEW, address: '10.88.0.13', restored: SWARM, ...OLD } as Recovery);
const withNew = (at: Situation, change: Partial<Situation['machines'][number]>): Situation => {
  const base = three.machines[0];
  return base ? { ...at, machines: [...at.machines, { ...base, id: NEW, ...change }] } : at;
};
const inPlace = agreed(withMachine(without(three, M1, M2), M3, { engine: null }), {
  ...{ how: 'restore', machine: NEW, address: '10.88.0.13', restored: SWARM, ...OLD, removes: [M3] },
});
const RESTORE: readonly Row[] = [
  {
    guard: 'a machine that has the address is stopped, and retains its disk',
    at: inPlace,
    look: silent,
    steps: ['stop-machine'],
  },
  {
    guard: 'another machine is then created in its place',
    at: withMachine(inPlace, M3, STOPPED),
    look: silent,
    steps: ['grow-pool'],
  },
  {
    guard: 'a first manager is created, and the workers stay in their swarm',
    at: restore(worker),
    look: silent,
    steps: ['grow-pool'],
  },
  {
    guard: 'the engine is stopped before the backup is restored',
    at: inactive(restore(withNew(worker, {})), NEW),
    look: silent,
    steps: ['stop-machine'],
  },
  {
    guard: 'the engine stays stopped until the backup is restored',
    at: restore(withNew(worker, STOPPED)),
    look: silent,
    steps: [],
    waits: /is waiting for the backup/,
  },
];

const copy = (at: Situation, over: Partial<Intent> = {}): Situation =>
  said(at, { kind: 'backup', machine: M2, ...over });
const one = aSituation({ managers: 1, web: 1 }, { workers: { web: 1 } });
const BACKUP: readonly Row[] = [
  { guard: 'a manager that is not the leader is stopped', at: copy(three), steps: ['stop-machine'] },
  { guard: 'the leader is not stopped', at: copy(three, { machine: M1 }), steps: ['write-record'] },
  {
    guard: 'no manager is stopped while another is unreachable',
    at: copy(withMember(three, M3, UNREACHABLE)),
    steps: ['write-record'],
  },
  {
    guard: 'no manager is stopped while the swarm is unreachable',
    at: copy(three),
    look: silent,
    steps: ['write-record'],
  },
  { guard: 'the request is dropped when the manager is gone', at: copy(without(three, M2)), steps: ['write-record'] },
  {
    guard: 'no manager is stopped while another is being promoted',
    at: copy(withMember(three, W1, { role: 'manager' })),
    steps: [],
    waits: /change of the managers is in progress/,
  },
  {
    guard: 'the manager stays stopped while its state is read',
    at: copy(withMachine(withMember(three, M2, UNREACHABLE), M2, STOPPED)),
    steps: [],
    waits: /is being backed up until/,
  },
  {
    guard: 'L3: a changed spec is accepted during the backup',
    at: withRecord(copy(withMachine(withMember(three, M2, UNREACHABLE), M2, STOPPED)), { specHash: 'of before' }),
    steps: ['write-record'],
    waits: /is being backed up until/,
  },
  {
    guard: 'the manager does not stay stopped when another manager is lost',
    at: copy(withMachine(withMember(withMember(three, M2, UNREACHABLE), M3, UNREACHABLE), M2, STOPPED)),
    steps: ['write-record'],
  },
  {
    guard: 'the manager does not stay stopped longer than requested',
    at: copy(withMachine(three, M2, STOPPED), { until: START }),
    steps: ['write-record'],
  },
  {
    guard: 'neither of two managers can be stopped',
    at: copy(without(withoutMember(three, M3), M3)),
    steps: ['write-record'],
  },
  {
    guard: 'the only manager is stopped when that was approved',
    at: copy(one, { machine: M1 }),
    steps: ['stop-machine'],
  },
  {
    guard: 'the only manager stays stopped although the swarm is then unreachable',
    at: copy(withMachine(one, M1, STOPPED), { machine: M1 }),
    look: silent,
    steps: [],
    waits: /is being backed up until/,
  },
];

function withoutMember(at: Situation, id: string): Situation {
  return { ...at, swarm: { ...at.swarm, members: at.swarm.members.filter((m) => m.hostname !== id) } };
}

describe.each([
  ['recovery from a survivor', SURVIVOR],
  ['starting over', START_OVER],
  ['restoring a backup', RESTORE],
  ['stopping a manager for a backup', BACKUP],
] as const)('guards for %s', (_, rows) => {
  it.each(rows.map((row) => [row.guard, row] as const))('%s', (_guard, row) => checkRow(row));
});

describe('recovery bookkeeping', () => {
  const recordOf = (at: Situation, look = {}) => {
    const [step] = planCluster(at.declared, seen(at, look), FACTS).batch;
    return step?.kind === 'write-record' ? step.next : null;
  };

  it('removes the intent from the record when the recovery is complete', () => {
    expect(recordOf(goOn(three))?.intents).toEqual([]);
    expect(recordOf(copy(three, { until: START }))?.intents).toEqual([]);
  });

  it('retains the intent that forced a new cluster when a later intent has no effect', () => {
    const at = expired(withMachine(withMachine(without(three, M1), M2, STOPPED), M3, { engine: null }));
    expect(recordOf(goOn(at, {}, START), silent)?.intents).toEqual(at.record.intents);
  });

  it('initializes a new swarm like the first: no swarm ID, never Ready, one founder', () => {
    const next = recordOf(overAnew(inactive(worker, W1)), { swarm: { ok: true, value: null } });
    expect(next).toMatchObject({ swarmId: null, firstReadyAt: null, health: [], rollout: null });
    expect(next?.founder).toMatch(/^demo-managers-/);
    expect(next?.givenUp).toEqual([worker.record.swarmId]);
  });

  it('explains in the hold why each machine may return', () => {
    const at = goOn(withMachine(withMachine(without(five, M4), M2, STOPPED), M1, { engine: null }));
    const [hold] = planCluster(at.declared, seen(withMachine(at, 'demo-managers-0005', STOPPED), silent), FACTS).holds;
    expect(hold?.why).toContain(
      `${M1} is running, but its engine is unreachable; ${M2} is stopped, and its disk holds the swarm`,
    );
  });

  it('provisions the infrastructure before it creates a machine for a backup', () => {
    const at = restore(worker);
    const shared = { ...anInfrastructure([]).shared, state: 'absent', forwardTo: null } as const;
    const infrastructure = { ok: true, value: anInfrastructure(at.machines, { shared }) } as const;
    const { batch } = planCluster(at.declared, seen(at, { ...silent, infrastructure }), FACTS);
    expect(batch.map((s) => s.kind)).toEqual(['ensure-infrastructure']);
  });

  it('retains or changes the swarm ID to match the restored backup', () => {
    const other = agreed(worker, { how: 'restore', machine: NEW, address: 'a', ...OLD, restored: 'swarm9' as SwarmId });
    expect(recordOf(other, silent)).toMatchObject({ swarmId: 'swarm9', intents: [{ kind: 'recover' }] });
  });

  it('creates the machine for a backup at the address that the workers know', () => {
    const at = restore(worker);
    const [step] = planCluster(at.declared, seen(at, silent), FACTS).batch;
    expect(step).toMatchObject({ kind: 'grow-pool', machines: [{ id: NEW, address: '10.88.0.13' }] });
  });
});

describe('the forecast of a recovery', () => {
  const kindsOf = (at: Situation): readonly (readonly string[])[] => {
    const forecast = makeForecast(at.declared, seen(at, silent), FACTS);
    expect(forecast.isCut).toBe(false);
    return forecast.batches.map((batch) => [...new Set(batch.map((s) => s.kind))]);
  };

  it('with a survivor continues the swarm, then creates, joins and promotes managers one at a time', () => {
    const forecast = kindsOf(goOn(alone));
    expect(forecast.slice(0, 2)).toEqual([['force-new-cluster'], ['write-record']]);
    expect(forecast.flat().filter((kind) => kind === 'promote')).toHaveLength(2);
    expect(forecast.flat()).not.toContain('remove-machine');
  });

  it('with a new swarm removes the worker from the old swarm, abandons that swarm, and starts over', () => {
    const forecast = kindsOf(overAnew(worker));
    expect(forecast.slice(0, 2)).toEqual([['leave'], ['write-record']]);
    expect(forecast.flat()).toEqual(expect.arrayContaining(['init-swarm', 'join', 'promote']));
  });

  it.each([
    ['for a backup to be restored', restore(worker)],
    ['while the state of a manager is read', copy(three)],
  ])('stops where it waits for an operator: %s', (_, at) => {
    const forecast = makeForecast(
      at.declared,
      seen(at, at.machines.some((m) => m.pool === 'managers') ? {} : silent),
      FACTS,
    );
    expect([forecast.isCut, forecast.batches.at(-1)?.map((s) => s.kind)]).toEqual([true, ['stop-machine']]);
    expect(forecast.stop?.waits).toHaveLength(1);
  });
});
