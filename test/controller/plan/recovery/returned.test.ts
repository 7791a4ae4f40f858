import { describe, expect, it } from 'vitest';
import { makeForecast } from '../../../../src/controller/plan/forecast/forecast.ts';
import { adoptedRecord, labellingSteps, withLabels } from '../../../../src/controller/plan/lifecycle/adoption.ts';
import { planCluster } from '../../../../src/controller/plan/plan-cluster.ts';
import { expand } from '../../../../src/model/desired.ts';
import { lostManagersIn } from '../../../../src/model/hosts/lost.ts';
import type { UnreachableCause } from '../../../../src/model/hosts/unreachable-cause.ts';
import type { MachineId, SwarmId } from '../../../../src/model/ids.ts';
import type { InfrastructureView, Machine, Observed, ReturnedMachine } from '../../../../src/model/observed.ts';
import type { ClusterRecord } from '../../../../src/model/record.ts';
import type { Recovery } from '../../../../src/model/recovery.ts';
import { describeStep } from '../../../../src/model/step.ts';
import type { SwarmView } from '../../../../src/model/swarm/swarm-view.ts';
import { aHostsSpec, hostsSeen } from '../../../support/hosts/hosts-world.ts';
import { SOURCE, START } from '../../../support/planner/builders.ts';
import { silent } from '../../../support/planner/guard-rows.ts';
import { FACTS } from '../../../support/planner/worlds.ts';

/** Servers of somebody's own whose managers are lost: m2 and m3 of m1 to m3. */

const SWARM = 'swarm1' as SwarmId;
const [M1, M2, M3] = ['m1' as MachineId, 'm2' as MachineId, 'm3' as MachineId];
const desired = expand(aHostsSpec(), SOURCE);
const declared = { kind: 'document', desired } as const;
const OFF = { kind: 'no-answer' } as const;
const LOST = [M2, M3].map((machine) => ({ machine, swarm: SWARM }));

interface World {
  readonly record?: Partial<ClusterRecord>;
  /** Missing: the hosts that are lost are there, and silent. */
  readonly returned?: readonly ReturnedMachine[];
  readonly look?: Partial<Observed>;
}

function world({ record, returned, look }: World): Observed {
  const seen = hostsSeen(desired.spec, ['m1', 'm2', 'm3', 'w1', 'w2']);
  const swarm = (seen.swarm.ok && seen.swarm.value) as SwarmView;
  const adopted = adoptedRecord(desired, swarm, FACTS, START);
  const labelled = withLabels(seen, labellingSteps(desired, seen));
  const { value } = seen.infrastructure as { readonly value: InfrastructureView };
  const isLost = (id: string): boolean => id === 'm2' || id === 'm3';
  const machines = returned
    ? value.machines.filter(({ id }) => !isLost(id))
    : value.machines.map((m) => (isLost(m.id) ? { ...m, engine: null, silence: OFF } : m));
  const members = swarm.members.filter(({ hostname }) => !isLost(hostname));
  return {
    ...labelled,
    ...(returned && { swarm: { ok: true, value: { ...(labelled.swarm as { value: SwarmView }).value, members } } }),
    record: { ok: true, value: { ...adopted, ...record } },
    infrastructure: { ok: true, value: { ...value, machines, ...(returned && { returned, benched: [M2, M3] }) } },
    ...look,
  };
}

const planned = (at: World) => planCluster(declared, world(at), FACTS).batch;
const intent = (recovery: Recovery) =>
  ({
    intents: [{ id: 'i', kind: 'recover', by: 'ann', at: START, reason: null, until: START + 900_000, recovery }],
  }) as const;

describe('a manager that returns after it was declared lost', () => {
  const back = (as: ReturnedMachine['as'], look?: Partial<Observed>) =>
    planned({ record: { lost: LOST }, returned: [{ id: M2, as }], ...(look && { look }) });

  it('leaves its old swarm immediately, and blocks nothing else if it cannot leave', () => {
    const steps = ['set w1 to Active, with its labels', 'remove m2 from the swarm'];
    expect(back('member').map(describeStep)).toEqual(expect.arrayContaining(steps));
    expect(back('stopped').map(describeStep)).toEqual(expect.arrayContaining(steps));
  });

  it('is only stopped while the recovered swarm is unreachable, because its disk may hold the last copy of the state', () => {
    expect(back('member', silent)).toMatchObject([{ kind: 'stop-machine', machine: M2 }]);
    expect(back('stopped', silent)).toEqual([]);
  });

  it('is treated like any other machine once it has no state of the old swarm', () => {
    expect(back('free')).toMatchObject([{ kind: 'write-record', next: { lost: [{ machine: M3 }] } }]);
  });

  it('rejoins, and becomes a manager again', () => {
    const { batches } = makeForecast(
      declared,
      world({ record: { lost: LOST }, returned: [{ id: M2, as: 'member' }] }),
      FACTS,
    );
    const steps = batches.flat().map(describeStep);
    expect(steps.filter((step) => step.includes('m2'))).toEqual([
      'remove m2 from the swarm',
      'join m2 to the swarm as a worker',
      'promote m2',
      'set m2 to Active, with its labels',
    ]);
  });
});

describe('an abandoned swarm that has no successor yet', () => {
  const word1 = intent({ how: 'start-over', swarmId: SWARM, removes: [M1, M2, M3] });
  const NONE = { swarm: { ok: true, value: null } } as const;
  /** All managers were silent when the operator agreed. */
  function planNow(
    returned: readonly ReturnedMachine[],
    over: Partial<ClusterRecord> = {},
    look: Partial<Observed> = NONE,
  ) {
    const given = { ...word1, swarmId: null, givenUp: [SWARM], founder: M1, firstReadyAt: null, ...over };
    const seen = world({ record: given, returned, look });
    const { value } = seen.infrastructure as { readonly value: InfrastructureView };
    const machines = value.machines.filter(({ pool }) => pool !== 'managers');
    return planCluster(declared, { ...seen, infrastructure: { ok: true, value: { ...value, machines } } }, FACTS).batch;
  }

  it.each(['member', 'stopped'] as const)(
    'is reinstated when one of its managers returns (%s), and none is stopped',
    (as) => {
      const batch = planNow([{ id: M2, as }]);
      expect(batch).toMatchObject([{ kind: 'write-record', next: { swarmId: SWARM, intents: [] } }]);
      const [step] = batch;
      const next = step?.kind === 'write-record' ? step.next : null;
      expect(next).not.toHaveProperty('givenUp');
      expect(next && lostManagersIn(next)).toEqual([]);
    },
  );

  it('is reinstated even after the approval on the record has expired', () => {
    const lost = [M1, M2, M3].map((machine) => ({ machine, swarm: SWARM }));
    expect(planNow([{ id: M3, as: 'stopped' }], { intents: [], lost })).toMatchObject([
      { kind: 'write-record', next: { swarmId: SWARM } },
    ]);
  });

  it('is neither reinstated nor stopped while a new swarm may have been initialized unobserved', () => {
    const steps = planNow([{ id: M2, as: 'member' }], { founder: 'm4' as MachineId }, silent);
    expect(steps.filter(({ kind }) => kind === 'stop-machine' || kind === 'leave')).toEqual([]);
    expect(steps.filter((step) => step.kind === 'write-record' && step.next.swarmId !== null)).toEqual([]);
  });

  it('is reinstated even if a worker that missed its abandonment is still in it', () => {
    expect(planNow([{ id: M2, as: 'member' }], {}, silent)).toMatchObject([
      { kind: 'write-record', next: { swarmId: SWARM } },
    ]);
  });

  it('retains such a worker until a new swarm can be initialized, so that its tasks continue to run', () => {
    const late = (founder: Machine['engine']) => {
      const record = { ...word1, swarmId: null, givenUp: [SWARM], founder: M1, recoveredAt: START } as const;
      const lost = { ...record, intents: [], lost: LOST };
      const seen = world({ record: lost, returned: [], look: silent });
      const { value } = seen.infrastructure as { readonly value: InfrastructureView };
      const machines = value.machines.map((m) => (m.id === M1 ? { ...m, engine: founder } : m));
      const plan = planCluster(
        declared,
        { ...seen, infrastructure: { ok: true, value: { ...value, machines } } },
        FACTS,
      );
      return plan.batch.map(describeStep).filter((step) => step.includes('from the swarm'));
    };
    const engine = { version: '28.5.2', swarm: 'inactive', nodeId: null, isManager: false, error: null } as const;
    expect(late(engine)).toEqual(['remove w1 from the swarm', 'remove w2 from the swarm']);
    // The new swarm may have begun there already.
    expect(late(null)).toEqual([]);
    expect(late({ ...engine, swarm: 'active', isManager: true })).toEqual([]);
  });

  it('frees a server that has none of its state, so that a new swarm can be initialized there', () => {
    expect(planNow([{ id: M2, as: 'free' }])).toMatchObject([
      { kind: 'write-record', next: { swarmId: null, intents: [{ recovery: { removes: [M1, M3] } }] } },
    ]);
  });
});

describe('recovery without unreachable servers', () => {
  const agreed = { how: 'survivor', survivor: M1, swarmId: SWARM, removes: [M2, M3] } as const;

  it('is held until they are declared lost, and the remedy names them', () => {
    const at = world({ look: silent });
    const { holds, batch } = planCluster(declared, at, FACTS);
    expect(batch).toEqual([]);
    expect(holds.map(({ release }) => release)).toContainEqual(
      expect.stringContaining('skep recover demo --lost m2,m3'),
    );
  });

  it.each<[UnreachableCause, RegExp, string]>([
    [{ kind: 'login-refused' }, /^skep cannot log in to m3 \(no\); the engine of m2/, 'restore SSH access to m3'],
    [{ kind: 'host-key-changed' }, /^skep refuses to log in to m3/, 'skep trust demo m3'],
    [{ kind: 'no-way', through: 'ops@b' }, /^m3 can be reached only through the bastion ops@b/, 'start ops@b'],
    [{ kind: 'docker-silent' }, /^Docker does not respond on m3/, 'start Docker on m3'],
  ])('reports the SSH error first, and does not suggest a loss: %j', (silence, why, release) => {
    const seen = world({ look: silent });
    const { value } = seen.infrastructure as { readonly value: InfrastructureView };
    const machines = value.machines.map((m) => (m.id === M3 ? { ...m, detail: 'no', silence } : m));
    const at = { ...seen, infrastructure: { ok: true, value: { ...value, machines } } } as const;
    const [hold] = planCluster(declared, at, FACTS).holds;
    expect(hold).toMatchObject({ why: expect.stringMatching(why), release: expect.stringContaining(release) });
    expect(hold?.release).not.toContain('--lost');
  });

  it('names all unreachable managers, including one that was just started', () => {
    const seen = world({ look: { swarm: { ok: true, value: null } } });
    const { value } = seen.infrastructure as { readonly value: InfrastructureView };
    const machines = value.machines.flatMap((m) =>
      m.pool === 'managers' ? [{ ...m, engine: null, silence: OFF, createdAt: m.id === M2 ? START : 0 }] : [],
    );
    const at = { ...seen, infrastructure: { ok: true, value: { ...value, machines } } } as const;
    const releases = planCluster(declared, at, FACTS).holds.map(({ release }) => release);
    expect(releases).toContainEqual(expect.stringContaining('skep recover demo --lost m1,m2,m3'));
  });

  it('first records them as lost, and does not try to stop them', () => {
    expect(planned({ record: intent(agreed), look: silent })).toMatchObject([
      { kind: 'write-record', next: { intents: [{ recovery: { isBegun: true } }] } },
    ]);
  });

  it('then forces a new cluster, but only after stopping a server that has returned', () => {
    const begun = intent({ ...agreed, isBegun: true });
    expect(planned({ record: begun, returned: [], look: silent })).toMatchObject([
      { kind: 'force-new-cluster', machine: M1 },
    ]);
    expect(planned({ record: begun, returned: [{ id: M3, as: 'member' }], look: silent })).toMatchObject([
      { kind: 'stop-machine', machine: M3 },
    ]);
  });

  it('prints the command to run when the survivor is lost too', () => {
    const { intents } = intent({ ...agreed, isBegun: true });
    const seen = world({ record: { intents: intents.map((one) => ({ ...one, until: START - 1 })) }, returned: [] });
    const { value } = seen.infrastructure as { readonly value: InfrastructureView };
    const machines = value.machines.map((m) => (m.id === M1 ? { ...m, engine: null, silence: OFF } : m));
    const at = { ...seen, ...silent, infrastructure: { ok: true, value: { ...value, machines } } } as const;
    const releases = planCluster(declared, at, FACTS).holds.map(({ release }) => release);
    expect(releases).toContainEqual(
      expect.stringMatching(/only if they are permanently off: skep recover demo --lost m1$/),
    );
  });

  it('continues from a manager that was declared lost earlier when the survivor is lost too', () => {
    const first = intent({ ...agreed, isBegun: true }).intents;
    const second = { how: 'survivor', survivor: M2, swarmId: SWARM, removes: [M1] } as const;
    const seen = world({ returned: [{ id: M3, as: 'stopped' }], look: silent });
    const { value } = seen.infrastructure as { readonly value: InfrastructureView };
    const [m1] = value.machines.filter(({ id }) => id === M1) as [Machine];
    /** m2 is `engine`, m1 is silent, and the second agreement is on the record like this. */
    const next = (recovery: Recovery, m2: Partial<Machine>, swarm: Partial<Observed> = silent) => {
      const machines = [
        ...value.machines.filter(({ id }) => id !== M1),
        { ...m1, engine: null },
        { ...m1, id: M2, ...m2 },
      ];
      const record = { intents: [...first, ...intent(recovery).intents] };
      const look = { ...swarm, infrastructure: { ok: true, value: { ...value, machines } } } as const;
      const at = world({ record, look });
      return {
        batch: planCluster(declared, at, FACTS).batch,
        lost: lostManagersIn((at.record as { value: ClusterRecord }).value),
      };
    };
    const off = next(second, { state: 'stopped', engine: null });
    expect(off).toMatchObject({ batch: [{ kind: 'start-machine', machine: M2 }], lost: [{ machine: M3 }] });
    expect(next(second, {}).batch).toMatchObject([{ kind: 'write-record' }]);
    const begun = next({ ...second, isBegun: true }, {});
    expect(begun).toMatchObject({
      batch: [{ kind: 'force-new-cluster', machine: M2 }],
      lost: [{ machine: M3 }, { machine: M1 }],
    });
    const [step] = next({ ...second, isBegun: true }, {}, {}).batch;
    expect(step).toMatchObject({ next: { intents: [], lost: [{ machine: M3 }, { machine: M1 }] } });
  });

  it('remembers the lost servers once the swarm responds', () => {
    expect(planned({ record: intent({ ...agreed, isBegun: true }), returned: [] })).toMatchObject([
      { kind: 'write-record', next: { intents: [], recoveredAt: START, lost: LOST } },
    ]);
  });

  it('records no loss when the old managers return before a new cluster is forced', () => {
    const [step] = planned({ record: intent(agreed) });
    expect(step).toMatchObject({ kind: 'write-record', next: { intents: [] } });
    expect(step?.kind === 'write-record' && step.next.lost).toBeUndefined();
  });
});
