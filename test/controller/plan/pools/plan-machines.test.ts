import { describe, expect, it } from 'vitest';
import { nodesOf } from '../../../../src/controller/plan/nodes.ts';
import { type MachineCounts, planMachines } from '../../../../src/controller/plan/pools/machines.ts';
import { isInfrastructureSettled, type Situation as PlannersView } from '../../../../src/controller/plan/situation.ts';
import type { Desired } from '../../../../src/model/desired.ts';
import type { MachineId } from '../../../../src/model/ids.ts';
import type { Machine, SharedInfrastructure } from '../../../../src/model/observed.ts';
import type { Intent } from '../../../../src/model/record.ts';
import type { Member } from '../../../../src/model/swarm/swarm-view.ts';
import { aDesired, anInfrastructure } from '../../../support/planner/builders.ts';
import { plannersView } from '../../../support/planner/rollout-worlds.ts';
import { aSituation, JOINING, type Situation, withMachine, withMember } from '../../../support/planner/worlds.ts';

const W1 = 'demo-web-0001';
const SPEC = { managers: 1, workers: { web: 1 } } as const;
const base = withMachine(aSituation({ managers: 1, web: 1 }, SPEC), W1, { address: '10.88.0.0' });
const LOCAL = { provider: 'local', local: { publish: ['8080:80'] } } as const;

type Over = Partial<PlannersView> & Partial<Pick<MachineCounts, 'counted'>>;
const planned = (at: Situation, shared: Partial<SharedInfrastructure> = {}, over: Over = {}) => {
  const infrastructure = anInfrastructure(at.machines);
  const seen = { ...infrastructure, shared: { ...infrastructure.shared, ...shared } };
  const { counted, ...rest } = over;
  const view = plannersView(at, { desired: aDesired(SPEC), infrastructure: seen, ...rest });
  return planMachines(view, { counted: counted ?? view.nodes, surge: new Map() });
};
const without = (at: Situation, ...ids: readonly string[]): Situation => ({
  ...at,
  machines: at.machines.filter((m) => !ids.includes(m.id)),
});

describe('the shared infrastructure', () => {
  it.each<[string, Partial<SharedInfrastructure>, readonly string[]]>([
    ['is left alone when it is ready', {}, []],
    ['is created', { state: 'absent' }, ['the shared infrastructure does not exist yet']],
    ['is repaired', { state: 'partial', differences: ['no network', 'no volume'] }, ['no network; no volume']],
    [
      'is repaired when the provider does not report what is missing',
      { state: 'partial' },
      ['part of the infrastructure is missing'],
    ],
  ])('%s', (_, shared, whys) => expect(planned(base, shared).steps.map((s) => s.why)).toEqual(whys));

  it('lists confirmed changes only when there are any', () => {
    expect(planned(base, { state: 'absent' }).steps[0]).not.toHaveProperty('confirmed');
  });

  describe('with a destructive change', () => {
    const held = ['a1', 'b2'].map((digest) => ({ digest, what: 'x', why: 'y', differences: [digest] }));
    const told = (differences: readonly string[], ...words: readonly Pick<Intent, 'kind' | 'change'>[]) => {
      const intents = words.map((intent, id) => ({
        id: `${id}`,
        by: 'ann',
        at: 1,
        reason: null,
        until: null,
        ...intent,
      }));
      const at = { ...base, record: { ...base.record, intents } };
      const { steps, holds } = planned(at, { state: 'partial', differences, held });
      const asked = steps.map((step) => (step.kind === 'ensure-infrastructure' ? (step.confirmed ?? []) : step.kind));
      return [asked, holds.map(({ change }) => change)];
    };

    it('is left alone until an operator confirms the change', () => {
      expect(told(['a1', 'b2'])).toEqual([[], ['a1', 'b2']]);
      expect(told(['a1', 'b2'], { kind: 'confirm-change', change: 'a1' })).toEqual([[['a1']], ['b2']]);
      expect(told(['a1', 'b2'], { kind: 'confirm', change: 'a1' })).toEqual([[], ['a1', 'b2']]);
    });

    it('has its other differences repaired', () => {
      expect(told(['a1', 'b2', 'no volume'])).toEqual([[[]], ['a1', 'b2']]);
    });
  });

  const BOTH = ['10.88.0.0', '10.88.0.1'];
  const publish = (
    at: Situation,
    forwardTo: readonly string[] | null,
    spec: Readonly<Record<string, unknown>> = LOCAL,
  ) => planned(at, { forwardTo }, { desired: aDesired({ ...SPEC, spec }) }).steps;
  const member = (change: Partial<Member>) => withMember(base, W1, change);
  it.each<[string, () => Situation, readonly string[]]>([
    ['ready nodes', () => base, BOTH],
    ['no drained node', () => member({ availability: 'drain' }), ['10.88.0.1']],
    ['no node that is down', () => member({ state: 'down' }), ['10.88.0.1']],
    ['no node that was not admitted', () => member(JOINING), ['10.88.0.1']],
    [
      'no machine without a member',
      () => ({ ...base, swarm: { ...base.swarm, members: base.swarm.members.slice(0, 1) } }),
      ['10.88.0.1'],
    ],
    ['no machine without an address', () => withMachine(base, W1, { address: null as never }), ['10.88.0.1']],
  ])('forwards published ports to %s', (_, at, forwardTo) => {
    expect(publish(at(), ['elsewhere'])).toMatchObject([{ kind: 'ensure-infrastructure', forwardTo }]);
    expect(publish(at(), null)).toMatchObject([{ forwardTo }]);
    expect(publish(at(), [...forwardTo].reverse())).toEqual([]);
  });

  it('retains its forwarding targets while the swarm is unreachable, because the tasks still run', () => {
    const silent = { desired: aDesired({ ...SPEC, spec: LOCAL }), swarm: null };
    expect(planned(base, { forwardTo: ['10.88.0.1', '10.88.0.0'] }, silent).steps).toEqual([]);
    expect(planned(base, { state: 'partial', forwardTo: BOTH }, silent).steps).toMatchObject([{ forwardTo: BOTH }]);
  });

  it('has no forwarding targets before a swarm exists, or when no port is published', () => {
    expect(publish(base, ['elsewhere'], { provider: 'local' })).toEqual([]);
    expect(publish(base, ['elsewhere'], {})).toEqual([]);
    expect(publish(base, ['elsewhere'], { local: LOCAL.local })).toEqual([]);
    expect(planned(base, { state: 'absent' }, { swarm: null }).steps).toMatchObject([{ forwardTo: [] }]);
  });
});

describe('missing machines', () => {
  const names = (at: Situation, over: Over = {}) =>
    planned(at, {}, over).steps.flatMap((s) => (s.kind === 'grow-pool' ? s.machines.map((m) => m.id) : []));

  it('never reuse the name of an existing machine or swarm member', () => {
    const [name] = names(without(base, W1));
    const there = { ...(base.machines[1] as Machine), id: name as MachineId, pool: 'other' };
    expect(names({ ...without(base, W1), machines: [...without(base, W1).machines, there] })).not.toContain(name);
    expect(names(without(withMember(base, W1, { hostname: name as string }), W1))).not.toContain(name);
  });

  it('include the founder only before a swarm exists', () => {
    const founder = 'demo-managers-first' as MachineId;
    const born = without({ ...base, record: { ...base.record, founder, firstReadyAt: null } }, 'demo-managers-0001');
    expect(names(born)).not.toContain(founder);
    expect(names({ ...born, record: { ...born.record, swarmId: null } })).toContain(founder);
  });

  it('wait for the quorum and the infrastructure', () => {
    const three = aSituation({ managers: 3, web: 1 }, { managers: 3, workers: { web: 1 } });
    const desired = aDesired({ managers: 3, workers: { web: 1 } });
    expect(names(without(three, W1), { desired })).toHaveLength(1);
    expect(names(without(three, W1, 'demo-managers-0002', 'demo-managers-0003'), { desired })).toEqual([]);
    expect(planned(without(base, W1), { state: 'absent' }).steps.map((s) => s.kind)).toEqual(['ensure-infrastructure']);
  });

  it('are counted together with leaving machines', () => {
    const spec = { managers: 1, workers: { web: 3 } } as const;
    const three = aSituation({ managers: 1, web: 3 }, spec);
    const nodes = nodesOf(anInfrastructure(three.machines), three.swarm);
    const counted = nodes.filter((n) => n.machine.id !== W1);
    const { steps } = planned(three, {}, { desired: aDesired(spec), nodes, counted });
    expect(steps).toMatchObject([{ kind: 'grow-pool', pool: 'web', count: 4 }]);
  });
});

it('a provider that creates machines itself creates and removes none until the infrastructure matches the spec', () => {
  const provider = { ...aDesired(SPEC), namedBy: 'provider' } as const;
  const partial = { ...anInfrastructure([]).shared, state: 'partial' } as const;
  const at = anInfrastructure([], { shared: partial });
  expect([
    isInfrastructureSettled(provider, at),
    isInfrastructureSettled(aDesired(SPEC), at),
    isInfrastructureSettled(provider, anInfrastructure([])),
  ]).toEqual([...[false, true, true]]);
  const kinds = (desired: Desired) => planned(without(base, W1), partial, { desired }).steps.map((s) => s.kind);
  expect(kinds(provider)).toEqual(['ensure-infrastructure']);
  expect(kinds(aDesired(SPEC))).toEqual(['ensure-infrastructure', 'grow-pool']);
});
