import { describe, expect, it } from 'vitest';
import type { LeavingNode } from '../../../../src/controller/plan/leaving-nodes.ts';
import { planDrainCancellations, planShrinking } from '../../../../src/controller/plan/members/removal.ts';
import { type Desired, expand } from '../../../../src/model/desired.ts';
import type { Member } from '../../../../src/model/swarm/swarm-view.ts';
import { aHostsSpec } from '../../../support/hosts/hosts-world.ts';
import { aDesired, aMember, aService, aTask, SOURCE, START } from '../../../support/planner/builders.ts';
import { engineOf, withMore } from '../../../support/planner/guard-rows.ts';
import { plannersView } from '../../../support/planner/rollout-worlds.ts';
import {
  ADMITTED,
  aSituation,
  draining,
  JOINING,
  type Situation,
  withMachine,
  withMember,
} from '../../../support/planner/worlds.ts';

/** The one thing that is done now about one node that has to go. */

const W1 = 'demo-web-0001';
const M3 = 'demo-managers-0003';
const DOWN = { state: 'down' } as const;
const STOPPED = { state: 'stopped', engine: null } as const;
const UNREACHABLE = { manager: { leader: false, reachability: 'unreachable' } } as const;
const PROMOTED = { role: 'manager', manager: null } as const;
const DEMOTED = { role: 'worker', manager: null } as const;
const base = aSituation({ managers: 3, web: 2 }, {});
const desired = aDesired({ managers: 3, workers: { web: 1 } });
const careless = aDesired({ managers: 3, workers: { web: { count: 1, localData: 'Discard' } } });
const nodes = (at: Situation, overrides: Desired = desired) => plannersView(at, { desired: overrides }).nodes;

/** What is done, e.g. `remove-machine`, the reason of a hold, or what is waited for. */
function leaving(at: Situation, id: string, over: Partial<LeavingNode> = {}, overrides: Desired = desired): string {
  const view = plannersView(at, { desired: overrides });
  const leavingNodes = view.nodes
    .filter(({ machine }) => machine.id === id)
    .map((node): LeavingNode => ({ node, why: 'test', intent: 'remove', ...over }));
  const { steps, holds, waits } = planShrinking(view, leavingNodes, true);
  return [...steps.map((s) => s.kind), ...holds.map((h) => h.reason), ...waits.map((w) => w.what)].join();
}
const replaced = { replaced: true, intent: 'replace' } as const;
/** W1 is in the swarm's list under its name alone: its engine names no member. */
const unnamed = (member: Partial<Member>, swarm: 'inactive' | 'active' = 'inactive') =>
  engineOf(withMember(base, W1, member), W1, { swarm, nodeId: null });
const holding = (at: Situation, localData: readonly string[]): Situation => ({
  ...at,
  swarm: { ...at.swarm, services: [aService('db', { localData })], tasks: [aTask('db', `n-${W1}`)] },
});

const ended = (at: Situation): Situation => {
  const tasks = at.swarm.tasks.map((task) => ({ ...task, state: 'complete' as const }));
  return { ...at, swarm: { ...at.swarm, tasks } };
};

describe('a node that is due for removal', () => {
  it.each<[string, () => string, string]>([
    ['is drained first', () => leaving(base, W1), 'set-node'],
    [
      'waits while it is being promoted',
      () => leaving(withMember(base, W1, { role: 'manager' }), W1),
      `${W1} is removed once it has left the Raft cluster`,
    ],
    [
      'is removed from the node list by force when it was promoted and went down before joining Raft',
      () => leaving(withMember(base, W1, { ...PROMOTED, ...DOWN }), W1),
      'remove-member',
    ],
    [
      'is left alone after a failed promotion when it has skep.hold',
      () => leaving(withMember(base, W1, { ...PROMOTED, ...DOWN, labels: { 'skep.hold': 'mine' } }), W1),
      'Paused',
    ],
    [
      'is retained for its local data after a failed promotion',
      () => leaving(holding(withMember(base, W1, { ...PROMOTED, ...DOWN }), ['/data']), W1),
      'LocalDataHeld',
    ],
    [
      'is not retained after a failed promotion when its data may be discarded',
      () => leaving(holding(withMember(base, W1, { ...PROMOTED, ...DOWN }), ['/data']), W1, {}, careless),
      'remove-member',
    ],
    [
      'is removed when it joined and was never admitted',
      () => leaving(withMember(base, W1, JOINING), W1),
      'remove-machine',
    ],
    [
      'is drained when it was activated manually before admission',
      () => leaving(withMember(base, W1, { labels: {} }), W1),
      'set-node',
    ],
    [
      'is removed when all tasks that ran there before admission have exited',
      () => leaving(ended(holding(withMember(base, W1, JOINING), [])), W1),
      'remove-machine',
    ],
    [
      'is drained when it already runs tasks before admission',
      () => leaving(holding(withMember(base, W1, JOINING), []), W1),
      'set-node',
    ],
    [
      'is removed when its engine is unreachable and the swarm reports it as down',
      () => leaving(withMember(withMachine(base, W1, { engine: null }), W1, { ...draining('web'), ...DOWN }), W1),
      'remove-machine',
    ],
    [
      'is removed when it stopped after its drain',
      () => leaving(withMember(withMachine(base, W1, STOPPED), W1, draining('web')), W1),
      'remove-machine',
    ],
  ])('%s', (_, done, expected) => expect(done()).toBe(expected));
});

describe('a machine that is due for removal and reports no member ID', () => {
  const aged = (minutes: number) => withMachine(base, W1, { createdAt: START - minutes * 60_000 });
  /** How long a startup of a worker, and of others, may take. */
  const patient = (web: number, others: number): Desired =>
    aDesired({
      managers: 3,
      workers: { web: { count: 1, health: { startupTimeout: `${web}m` } } },
      spec: { health: { startupTimeout: `${others}m` } },
    });
  const pending = (at: Situation) =>
    engineOf({ ...at, swarm: { ...at.swarm, members: [] } }, W1, { swarm: 'pending', nodeId: null });
  it.each<[string, () => string, string]>([
    ['stays while it joins', () => leaving(pending(base), W1), `${W1} is still joining`],
    [
      'is removed when its join exceeds the startup timeout of its pool',
      () => leaving(pending(aged(5)), W1, {}, patient(5, 60)),
      'remove-machine',
    ],
    [
      'stays until the startup timeout',
      () => leaving(pending(aged(5)), W1, {}, patient(6, 1)),
      `${W1} is still joining`,
    ],
    [
      'stays until the startup timeout of the managers when its pool is gone',
      () => leaving(pending(aged(9)), W1, {}, aDesired({ managers: 3 })),
      `${W1} is still joining`,
    ],
    [
      'is removed after the startup timeout of the managers when its pool is gone',
      () => leaving(pending(aged(10)), W1, {}, aDesired({ managers: 3 })),
      'remove-machine',
    ],
    [
      'is removed when the failed join is why it is replaced',
      () => leaving(pending(base), W1, replaced),
      'remove-machine',
    ],
    ['is removed when it left the swarm', () => leaving(unnamed(DOWN), W1), 'remove-machine'],
    [
      'stays until the member with its name is down',
      () => leaving(unnamed({}), W1),
      `a swarm node named ${W1} is not down yet`,
    ],
    [
      'stays while it is unreachable and two members have its name',
      () => leaving(withMore(withMachine(base, W1, { engine: null }), aMember('twin', { hostname: W1 })), W1),
      `the engine of ${W1} is unreachable`,
    ],
    [
      'stays while a member with its name is in Raft',
      () => leaving(unnamed({ ...DOWN, ...UNREACHABLE }), W1),
      'MembershipUnsettled',
    ],
    [
      'stays while it considers itself a manager',
      () => leaving(engineOf({ ...base, swarm: { ...base.swarm, members: [] } }, W1, { isManager: true }), W1),
      'MembershipUnsettled',
    ],
  ])('%s', (_, done, expected) => expect(done()).toBe(expected));
});

describe('a node that is being replaced', () => {
  const demoted = withMember(base, M3, { ...DEMOTED, ...DOWN });
  const full = withMember(aSituation({ managers: 4, web: 2 }, {}), M3, { ...DEMOTED, ...DOWN });
  const weak = withMember(full, 'demo-managers-0002', UNREACHABLE);
  const wait = `${M3} is removed once another manager has replaced it`;
  it.each<[string, () => string, string]>([
    [
      'stays for its local data',
      () => leaving(holding(withMember(base, W1, DOWN), ['pg']), W1, replaced),
      'LocalDataHeld',
    ],
    [
      'is removed with its local data when its pool discards that',
      () => leaving(holding(withMember(base, W1, DOWN), ['pg']), W1, replaced, careless),
      'remove-machine',
    ],
    [
      'is removed when it is a worker, even if managers are missing',
      () => leaving(withMember(weak, W1, DOWN), W1, replaced),
      'remove-machine',
    ],
    ['stays as a manager until the declared number of managers exist', () => leaving(demoted, M3, replaced), wait],
    [
      'is removed as a manager once the declared number of managers exist',
      () => leaving(full, M3, replaced),
      'remove-machine',
    ],
    ['stays as a manager while another is unreachable', () => leaving(weak, M3, replaced), wait],
    [
      'stays while the machine of another manager is stopped, which the swarm may not know yet',
      () => leaving(withMachine(full, 'demo-managers-0002', STOPPED), M3, replaced),
      wait,
    ],
    [
      'is removed as a manager that never joined',
      () =>
        leaving(
          engineOf({ ...base, swarm: { ...base.swarm, members: [] } }, M3, {
            nodeId: null,
            swarm: 'inactive',
            isManager: false,
          }),
          M3,
          replaced,
        ),
      'remove-machine',
    ],
    [
      'is removed as a manager that was never admitted',
      () => leaving(withMember(base, M3, { ...DEMOTED, ...JOINING }), M3, replaced),
      'remove-machine',
    ],
  ])('%s', (_, done, expected) => expect(done()).toBe(expected));
});

it('two replaced managers are both removed when only one slot is free, because one of them may be the last available server', () => {
  const ids = ['demo-managers-0002', M3];
  const out = (managers: number): string => {
    const at = ids.reduce((each, id) => withMember(each, id, DEMOTED), aSituation({ managers, web: 2 }, {}));
    const view = plannersView(at, { desired: aDesired({ managers: 5, workers: { web: 2 } }) });
    const leavingNodes = view.nodes.filter(({ machine }) => ids.includes(machine.id));
    const { steps, waits } = planShrinking(
      view,
      leavingNodes.map((node) => ({ node, why: 'test', ...replaced })),
      true,
    );
    return [...steps.map(({ kind }) => kind), ...waits.map(({ what }) => what)].join();
  };
  expect(out(6)).toBe('set-node,set-node');
  expect(out(5)).toMatch(/^(demo-managers-000. is removed once another manager has replaced it,?){2}$/);
});

it('a replaced manager on a listed server waits for its replacement only if an unused server is listed', () => {
  const demoted = withMember(base, M3, { ...DEMOTED, ...DOWN });
  const listing = (...ids: readonly string[]): Desired => {
    const listed = expand(aHostsSpec({ managers: ids }), SOURCE);
    const [managers, ...workers] = listed.pools;
    return { ...listed, pools: [{ ...managers, listed: managers.listed.slice(3) }, ...workers] };
  };
  expect(leaving(demoted, M3, replaced, listing(M3))).toBe('remove-machine');
  expect(leaving(demoted, M3, replaced, listing(M3, 'unused'))).toBe(
    `${M3} is removed once another manager has replaced it`,
  );
});

describe('a drain that is no longer needed', () => {
  const undone = (member: Partial<Member>, overrides = desired) =>
    planDrainCancellations(nodes(withMember(base, W1, member), overrides));

  it('is undone, which restores the pool settings and removes the skep drain labels', () => {
    const labels = { ...draining('web').labels, mine: 'yes' };
    expect(undone({ availability: 'drain', labels })).toMatchObject([
      { kind: 'set-node', node: `n-${W1}`, availability: 'active' },
    ]);
    const [step] = undone({ availability: 'drain', labels });
    expect(step?.kind === 'set-node' && step.labels).toEqual({ ...ADMITTED('web'), mine: 'yes' });
  });

  it('stays while the engine of a listed server is down, which an upgrade may have stopped', () => {
    const at = withMachine(withMember(base, W1, draining('web')), W1, { engine: null });
    expect(planDrainCancellations(nodes(at, expand(aHostsSpec(), SOURCE)))).toEqual([]);
    expect(planDrainCancellations(nodes(at))).toMatchObject([{ kind: 'set-node', availability: 'active' }]);
  });

  it.each<[string, Partial<Member>, Desired]>([
    ['not a skep drain', { availability: 'drain' }, desired],
    [
      'on a node with skep.hold',
      { ...draining('web'), labels: { ...draining('web').labels, 'skep.hold': 'mine' } },
      desired,
    ],
    ['in a pool that is no longer declared', draining('web'), aDesired({ managers: 3 })],
  ])('is left alone when it is %s', (_, member, overrides) => expect(undone(member, overrides)).toEqual([]));
});

it('nodes that are removed together are paused before the drain when moving twice could exhaust the restart attempts of a task', () => {
  const W2 = 'demo-web-0002';
  const drains = (restartMaxAttempts: number, at = aSituation({ managers: 3, web: 3 }, {})) => {
    const services = [aService('shop', { restartMaxAttempts })];
    const view = plannersView(
      { ...at, swarm: { ...at.swarm, services, tasks: [aTask('shop', `n-${W1}`)] } },
      { desired },
    );
    const leavingNodes = view.nodes
      .filter(({ machine }) => machine.id === W1 || machine.id === W2)
      .map((node): LeavingNode => ({ node, why: 'test', intent: 'remove' }));
    return planShrinking(view, leavingNodes, true).steps.map((s) => (s.kind === 'set-node' ? s.availability : s.kind));
  };
  const paused = { availability: 'pause', labels: draining('web').labels } as const;
  const one = withMember(aSituation({ managers: 3, web: 3 }, {}), W1, paused);
  expect(drains(0)).toEqual(['drain', 'drain']);
  expect(drains(3)).toEqual(['pause', 'pause']);
  expect(drains(3, one)).toEqual(['pause']);
  expect(drains(3, withMember(one, W2, paused))).toEqual(['drain', 'drain']);
});

describe('a node behind a load balancer that deregisters it on removal', () => {
  const PAUSED = { ...draining('web'), availability: 'pause' } as const;
  function planned(balancer: 'registered' | 'deregistering', member: Partial<Member>, hostPorts = ['80/tcp']) {
    const at = withMember(withMachine(base, W1, { balancer }), W1, member);
    const tasks = member.availability === 'drain' ? [] : [aTask('web', `n-${W1}`)];
    return { ...at, swarm: { ...at.swarm, services: [aService('web', { hostPorts })], tasks } };
  }
  const availabilityOf = (at: Situation) =>
    planShrinking(
      plannersView(at, { desired }),
      nodes(at).flatMap((node): LeavingNode[] =>
        node.machine.id === W1 ? [{ node, why: 'test', intent: 'remove' }] : [],
      ),
      true,
    ).steps.map((step) => step.kind === 'set-node' && step.availability);

  it('with a port in host mode is paused, removed, and drained only after the deregistration', () => {
    expect(availabilityOf(planned('registered', {}))).toEqual(['pause']);
    expect(leaving(planned('registered', PAUSED), W1)).toBe('remove-machine');
    const deregistering = planned('deregistering', PAUSED);
    expect(leaving(deregistering, W1)).toBe(`the load balancer deregisters ${W1}`);
    const machines = deregistering.machines.map(({ balancer: _, ...machine }) => machine);
    expect(availabilityOf({ ...deregistering, machines })).toEqual(['drain']);
  });

  it('is not removed ahead of its drain while its agent is down', () => {
    expect(leaving(withMachine(planned('registered', PAUSED), W1, { engine: null }), W1)).not.toBe('remove-machine');
  });

  it('is not removed ahead of its drain while it has local data', () => {
    const at = withMachine(planned('registered', PAUSED), W1, { localData: [{ kind: 'volume', name: 'pg' }] });
    expect(leaving(at, W1)).toBe('LocalDataHeld');
  });

  it('with the routing mesh is drained first, and its removal is not repeated during the deregistration', () => {
    expect(availabilityOf(planned('registered', {}, []))).toEqual(['drain']);
    expect(leaving(planned('registered', draining('web'), []), W1)).toBe('remove-machine');
    expect(leaving(planned('deregistering', draining('web'), []), W1)).toBe(`the load balancer deregisters ${W1}`);
  });
});
