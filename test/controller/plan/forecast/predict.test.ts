import { describe, expect, it } from 'vitest';
import { predictState } from '../../../../src/controller/plan/forecast/predict.ts';
import type { MachineId, NodeId, SwarmId } from '../../../../src/model/ids.ts';
import type { Machine, Observed } from '../../../../src/model/observed.ts';
import type { Step } from '../../../../src/model/step.ts';
import { DEFAULT_SWARM_SECURITY } from '../../../../src/model/swarm/swarm-security.ts';
import type { Member } from '../../../../src/model/swarm/swarm-view.ts';
import { aDesired, aMachineRequest, aRecord, START } from '../../../support/planner/builders.ts';
import { engineOf, silent } from '../../../support/planner/guard-rows.ts';
import {
  ADMITTED,
  aSituation,
  type Situation,
  seen,
  withMachine,
  withMember,
} from '../../../support/planner/worlds.ts';

/** The world as the forecast imagines it once steps were taken and everything on its way arrived. */

const [M1, M2, W1, W2] = ['managers-0001', 'managers-0002', 'web-0001', 'web-0002'].map((n) => `demo-${n}`) as [
  MachineId,
  MachineId,
  MachineId,
  MachineId,
];
const base = aSituation({ managers: 2, web: 2 }, {});
const spec = { provider: 'local', local: { preloadImages: ['shop:1', 'api:1'] } };
const desired = aDesired({ managers: 3, workers: { web: 2 }, spec });
const STOPPED = { state: 'stopped', engine: null } as const;
const DOWN = { state: 'down' } as const;
const UNREACHABLE = { manager: { leader: true, reachability: 'unreachable' } } as const;
const FOLLOWS = { leader: false, reachability: 'reachable' } as const;
const why = '';

interface Imagined {
  readonly world: Observed;
  readonly machines: readonly Machine[];
  readonly members: readonly Member[];
  readonly machine: (id: MachineId) => Machine | undefined;
  readonly member: (hostname: MachineId) => Member | undefined;
}
function imagined(at: Situation, steps: readonly Step[], look: Partial<Observed> = {}, wanted = desired): Imagined {
  const world = predictState(seen(at, look), steps, wanted);
  const machines = world.infrastructure.ok ? world.infrastructure.value.machines : [];
  const members = world.swarm.ok ? (world.swarm.value?.members ?? []) : [];
  return {
    world,
    machines,
    members,
    machine: (id) => machines.find((m) => m.id === id),
    member: (hostname) => members.find((m) => m.hostname === hostname),
  };
}
const about = (kind: 'start-machine' | 'stop-machine' | 'leave' | 'remove-machine', machine: MachineId): Step => ({
  kind,
  machine,
  why,
});
const node = (machine: MachineId) => `n-${machine}` as NodeId;
const change = (kind: 'promote' | 'demote', machine: MachineId): Step => ({
  kind,
  node: node(machine),
  version: 10,
  hostname: machine,
  why,
});
const forget: Step = { kind: 'write-record', next: aRecord(), seenRevision: 1, why };

describe('a pending machine', () => {
  it('is predicted to respond, outside any swarm and without its preloaded images', () => {
    const grow: Step = {
      kind: 'grow-pool',
      pool: 'web',
      count: 3,
      machines: [aMachineRequest('new', { pool: 'web' })],
      why,
    };
    const engine = { version: '', swarm: 'inactive', nodeId: null, isManager: false, error: null };
    const { machines } = imagined(base, [grow]);
    expect(machines.map((m) => m.id)).toEqual([M1, M2, W1, W2, 'new']);
    expect(machines.at(-1)).toEqual({
      ...{ id: 'new', pool: 'web', zone: 'a', hash: 'v1:0', address: 'new', createdAt: START, detail: null },
      ...{ state: 'running', neverStarted: false, engine: { ...engine, missingImages: ['shop:1', 'api:1'] } },
    });
    const simulated = aDesired({ spec: { local: spec.local } });
    expect(imagined(base, [grow], {}, simulated).machines.at(-1)?.engine?.missingImages).toEqual([]);
  });

  it('is predicted to return as the same member while it boots or its engine is unreachable', () => {
    const { machine, member } = imagined(
      withMachine(withMember(base, M1, { ...DOWN, ...UNREACHABLE }), M1, { engine: null, state: 'booting' }),
      [forget],
    );
    expect(machine(M1)).toMatchObject({ state: 'running', engine: { swarm: 'active', nodeId: node(M1) } });
    expect(machine(M1)?.engine).toMatchObject({ isManager: true });
    expect(machine(M1)?.engine?.missingImages).toBeUndefined();
    expect(member(M1)).toMatchObject({ state: 'ready', manager: { leader: true, reachability: 'reachable' } });
  });

  it('is never one that is stopped or terminated', () => {
    const at = withMachine(withMember(withMember(base, M1, UNREACHABLE), W1, DOWN), W1, STOPPED);
    const { machine, member } = imagined(withMember(at, W2, { state: 'unknown' }), [forget]);
    expect(machine(W1)).toMatchObject(STOPPED);
    expect([W1, W2].map((id) => member(id)?.state)).toEqual(['down', 'ready']);
    expect(member(M1)).toMatchObject(UNREACHABLE);
  });

  it('is not predicted when the machines could not be observed', () => {
    const look = { infrastructure: silent.swarm };
    expect(imagined(base, [forget], look).world).toEqual(seen({ ...base, record: aRecord() }, look));
  });
});

describe('a predicted machine', () => {
  it('returns as the same member when it is started, with a new start time', () => {
    const at = withMachine(withMember(base, W1, DOWN), W1, { ...STOPPED, neverStarted: true });
    const { machine, member } = imagined(at, [about('start-machine', W1)]);
    expect(machine(W1)).toMatchObject({ state: 'running', neverStarted: false, engine: { nodeId: node(W1) } });
    expect(member(W1)?.state).toBe('ready');
  });

  it('is a member when it is started while the swarm is unreachable, unless it never ran', () => {
    const at = [M1, M2, W1].reduce((next, id) => withMachine(next, id, STOPPED), base);
    const starts = [M1, M2, W1].map((id) => about('start-machine', id));
    const { machine } = imagined(withMachine(at, M2, { neverStarted: true }), starts, silent);
    expect([M1, M2, W1].map((id) => [machine(id)?.engine?.swarm, machine(id)?.engine?.isManager])).toEqual([
      ['active', true],
      ['inactive', false],
      ['active', false],
    ]);
  });

  it('remains stopped after it is stopped', () => {
    expect(imagined(base, [about('stop-machine', W1)]).machine(W1)).toMatchObject(STOPPED);
  });

  it('has an image once it is loaded, and still lacks the others', () => {
    const at = engineOf(engineOf(base, W1, { missingImages: ['shop:1', 'api:1'] }), W2, { missingImages: ['shop:1'] });
    const { machine } = imagined(at, [{ kind: 'load-image', machine: W1, image: 'shop:1', why }]);
    expect([W1, W2].map((id) => machine(id)?.engine?.missingImages)).toEqual([['api:1'], ['shop:1']]);
  });

  it('leaves a down member when it is removed, matched by engine-reported ID or by name', () => {
    const renamed = withMember(base, W1, { hostname: 'renamed' });
    const { machines, members } = imagined(withMachine(renamed, W2, { engine: null }), [
      about('remove-machine', W1),
      about('remove-machine', W2),
    ]);
    expect(machines.map((m) => m.id)).toEqual([M1, M2]);
    expect(members.map((m) => m.state)).toEqual(['ready', 'ready', 'down', 'down']);
  });

  it('is in no swarm after it leaves, and retains its images', () => {
    const at = engineOf(base, M1, { missingImages: ['api:1'] });
    const left = { swarm: 'inactive', nodeId: null, isManager: false, missingImages: ['api:1'] };
    expect(imagined(at, [about('leave', M1)], silent).machine(M1)?.engine).toMatchObject(left);
  });
});

describe('a predicted swarm', () => {
  const none = { swarm: { ok: true, value: null } } as const;
  const options = { ...desired.swarm, ...desired.swarmOptions };
  const alone = [M1, M2, W1, W2].reduce(
    (at, id) => engineOf(at, id, { swarm: 'inactive', nodeId: null, isManager: false }),
    base,
  );
  const paused = { state: 'ready', availability: 'pause', labels: {}, address: '10.88.0.1' };

  it('starts with its founder as the leader, and new nodes join as paused workers', () => {
    const steps: readonly Step[] = [
      { kind: 'init-swarm', machine: M1, options, why },
      { kind: 'join', machine: W1, through: M1, why },
    ];
    const { machine, members } = imagined(alone, steps, none);
    expect(members).toMatchObject([
      { hostname: M1, role: 'manager', manager: { leader: true, reachability: 'reachable' }, ...paused },
      { hostname: W1, role: 'worker', manager: null, ...paused },
    ]);
    const engines = [M1, M2, W1].map((id) => machine(id)?.engine);
    expect(engines.map((e) => [e?.nodeId, e?.isManager])).toEqual([
      [members[0]?.id, true],
      [null, false],
      [members[1]?.id, false],
    ]);
  });

  it('gains a manager on promotion, and loses one on demotion', () => {
    const { machine, member } = imagined(base, [change('promote', W1), change('demote', M1)]);
    expect([M1, M2, W1, W2].map((id) => member(id)?.manager)).toEqual([null, FOLLOWS, FOLLOWS, null]);
    expect([M1, M2, W1, W2].map((id) => machine(id)?.engine?.isManager)).toEqual([false, true, true, false]);
  });

  it('has the options that were set', () => {
    const wanted = { ...desired.swarmOptions, taskHistoryLimit: 9 };
    const { world } = imagined(base, [{ kind: 'set-swarm', version: 10, options: wanted, why }]);
    expect(world.swarm).toMatchObject({ value: { id: 'swarm1', options: wanted } });
  });

  it('no longer lists a removed member', () => {
    const step: Step = { kind: 'remove-member', node: node(W1), hostname: W1, force: false, why };
    expect(imagined(base, [step]).members.map((m) => m.hostname)).toEqual([M1, M2, W2]);
  });

  it('no longer exists once the last machine has left an unreachable swarm', () => {
    const at = withMachine(base, W2, { ...STOPPED, neverStarted: true });
    const leaves = [M1, M2, W1].map((id) => about('leave', id));
    expect(imagined(at, leaves, silent).world.swarm).toEqual({ ok: true, value: null });
    expect(imagined(at, leaves.slice(1), silent).world.swarm).toEqual(silent.swarm);
    expect(imagined(at, leaves).world.swarm).toMatchObject({ value: { id: 'swarm1' } });
  });

  it('has one manager after force-new-cluster, and its other machines are admitted workers', () => {
    const swarmId = 'swarm7' as SwarmId;
    const more = aSituation({ managers: 2, web: 3 }, {}, { swarmId });
    const at = withMachine(more, 'demo-web-0003', STOPPED);
    const other = withMachine(engineOf(at, M2, { nodeId: null, swarm: 'inactive' }), W2, { pool: 'gone' });
    const force: Step = { kind: 'force-new-cluster', machine: M1, security: DEFAULT_SWARM_SECURITY, why };
    const { world, members } = imagined(withMachine(other, W1, { zone: 'b' }), [force], silent);
    expect(world.swarm).toMatchObject({ ok: true, value: { id: swarmId, through: M1, options } });
    const web = { ...ADMITTED('web'), 'skep.zone': 'b' };
    expect(members.map(({ id, role, labels, availability }) => [id, role, labels, availability])).toEqual([
      [node(M1), 'manager', ADMITTED('managers'), 'active'],
      [node(W1), 'worker', web, 'active'],
    ]);
  });
});
