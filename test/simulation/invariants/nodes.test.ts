import { describe, expect, it } from 'vitest';
import { AWAITING_RESTORE } from '../../../src/model/policy/pinned-node.ts';
import type { World, WorldLocalResource } from '../../../src/providers/simulated/world.ts';
import { INVARIANTS } from '../../../src/simulation/invariants/all.ts';
import type { TracedChange } from '../../../src/simulation/trace.ts';
import { type SpecOptions, START } from '../../support/planner/builders.ts';
import {
  aLook,
  anEffect,
  aTrace,
  aWorld,
  lose,
  machineIn,
  memberIn,
  PLAN,
  removeMachine,
  runTask,
  swarmIn,
} from '../support/a-trace.ts';

const judged = (invariant: keyof typeof INVARIANTS, change: TracedChange): readonly string[] =>
  INVARIANTS[invariant](aTrace([change])).map(({ why }) => why);
const removeWeb = (w: World) => removeMachine(w, 'web-1');
const WEB = { managers: 1, workers: { web: 2 } } as const;

describe('S4 and S13: removing nodes that have tasks or data', () => {
  it('detects a running node terminated with tasks on it', () => {
    const world = aWorld(WEB);
    runTask(world, 'web-1');
    expect(judged('S4', anEffect('remove-machine', world, removeWeb))).toEqual([
      'demo: web-1 is terminated with 1 tasks on it',
    ]);
    lose(world, 'web-1');
    expect(judged('S4', anEffect('remove-machine', world, removeWeb))).toEqual([]);
  });

  it('allows removal after drainTimeout only under Force', () => {
    const force = { rollout: { onDrainTimeout: 'Force', drainTimeout: '1m' } };
    const world = aWorld({ managers: 1, workers: { web: 2 }, spec: force });
    runTask(world, 'web-1');
    const drainedFor = (ms: number) =>
      Object.assign(memberIn(world, 'web-1'), { availability: 'drain', labels: { 'skep.since': String(START - ms) } });
    drainedFor(30_000);
    expect(judged('S4', anEffect('remove-machine', world, removeWeb))).toHaveLength(1);
    drainedFor(61_000);
    expect(judged('S4', anEffect('remove-machine', world, removeWeb))).toEqual([]);
  });

  it('lets a service override whether the drain waits for it', () => {
    const drained = (labels: Record<string, string>): World => {
      const world = aWorld({
        managers: 1,
        workers: { web: 2 },
        spec: { rollout: { onDrainTimeout: 'Force', drainTimeout: '1m' } },
      });
      runTask(world, 'web-1');
      Object.assign(swarmIn(world).services[0] ?? {}, { labels });
      Object.assign(memberIn(world, 'web-1'), {
        availability: 'drain',
        labels: { 'skep.since': String(START - 61_000) },
      });
      return world;
    };
    expect(judged('S4', anEffect('remove-machine', drained({ 'skep.drain': 'wait' }), removeWeb))).toHaveLength(1);
    const skipped = drained({ 'skep.drain': 'skip' });
    memberIn(skipped, 'web-1').labels = {};
    expect(judged('S4', anEffect('remove-machine', skipped, removeWeb))).toEqual([]);
  });

  it('detects the destruction of protected local data', () => {
    const world = aWorld(WEB);
    runTask(world, 'web-1', ['data']);
    lose(world, 'web-1');
    expect(judged('S13', anEffect('remove-machine', world, removeWeb))).toEqual([
      'demo: web-1 is destroyed with local data on it',
    ]);
    const intent = { id: 'r', kind: 'recover', by: 'ops', at: START, reason: null, until: null } as const;
    const agreed = { ...world, record: world.record && { ...world.record, intents: [intent] } };
    expect(judged('S13', anEffect('remove-machine', agreed, removeWeb))).toEqual([]);
    const discards = aWorld({ managers: 1, workers: { web: { count: 2, localData: 'Discard' } } });
    runTask(discards, 'web-1', ['data']);
    expect(judged('S13', anEffect('remove-machine', discards, removeWeb))).toEqual([]);
  });
});

describe('S16: the only copy of data', () => {
  const LONG = 60_000;
  /** web-1 goes; on its disk is what a service left there that runs elsewhere, or a container. */
  function removal(overrides: SpecOptions, change: (world: World) => void = () => {}, things = LEFT): TracedChange {
    const world = aWorld(overrides);
    runTask(world, 'web-2', ['data']);
    Object.assign(machineIn(world, 'web-1'), { things });
    change(world);
    return anEffect('remove-machine', world, removeWeb);
  }
  const LEFT: readonly WorldLocalResource[] = [{ kind: 'volume', name: 'data', at: START - LONG }];
  const labelled = (labels: Record<string, string>) => (world: World) =>
    void Object.assign(swarmIn(world).services[0] ?? {}, { labels });

  it('must not be deleted with its node, even if no task there uses it', () => {
    expect(judged('S16', removal(WEB))).toEqual(['demo: volume data is lost with web-1']);
    const container: WorldLocalResource = { kind: 'container', name: 'mydb', at: START - LONG };
    expect(judged('S16', removal(WEB, undefined, [container]))).toEqual(['demo: container mydb is lost with web-1']);
    expect(judged('S13', removal(WEB))).toEqual([]);
  });

  it.each<[string, TracedChange]>([
    ['its pool', removal({ managers: 1, workers: { web: { count: 2, localData: 'Discard' } } })],
    ['its service', removal(WEB, labelled({ 'skep.data': 'discard' }))],
    ['its node', removal(WEB, (w) => void Object.assign(memberIn(w, 'web-1').labels, { 'skep.data': 'discard' }))],
  ])('may be deleted when %s allows it', (_, change) => expect(judged('S16', change)).toEqual([]));

  it('may be deleted after its service moved it to another node', () => {
    const old = [{ ...(LEFT[0] as WorldLocalResource), wroteAt: START - 500 }];
    const copied = (hasUntil: number) => (world: World) =>
      void Object.assign(machineIn(world, 'web-2'), { things: [{ ...LEFT[0], hasUntil }] });
    expect(judged('S16', removal(WEB, copied(START), old))).toEqual([]);
    expect(judged('S16', removal(WEB, copied(START - 1_000), old))).toHaveLength(1);
  });

  it('is exempt if it was created after the engine last responded', () => {
    const late = [{ ...(LEFT[0] as WorldLocalResource), at: START - 1_000 }];
    expect(judged('S16', removal(WEB, undefined, late))).toEqual([]);
  });
});

describe('S5 and S7: disruption budgets and the circuit breaker', () => {
  const drain = (w: World) => void Object.assign(memberIn(w, 'web-1'), { availability: 'drain' });

  it("detects a drain that exceeds the pool's budget", () => {
    expect(judged('S5', anEffect('set-node', aWorld(WEB), drain))).toHaveLength(1);
    expect(judged('S5', anEffect('set-node', aWorld(WEB, { web: 3 }), drain))).toEqual([]);
    const one = { managers: 1, workers: { web: { count: 2, rollout: { maxUnavailable: 1 } } } } as const;
    expect(judged('S5', anEffect('set-node', aWorld(one), drain))).toEqual([]);
  });

  it('counts nodes that are already down', () => {
    const world = aWorld({ managers: 1, workers: { web: { count: 3, rollout: { maxUnavailable: 1 } } } });
    lose(world, 'web-3');
    expect(judged('S5', anEffect('set-node', world, drain))).toHaveLength(1);
  });

  it('treats nodes in an unknown state after a leader change as ready', () => {
    const world = aWorld(WEB);
    for (const member of swarmIn(world).members) member.state = 'unknown';
    expect(judged('S5', anEffect('set-node', world, drain))).toHaveLength(1);
  });

  it('detects an unhealthy node removed while too many are unhealthy', () => {
    const world = aWorld({ managers: 1, workers: { web: 5 } });
    lose(world, 'web-1');
    expect(judged('S7', anEffect('remove-machine', world, removeWeb))).toEqual([]);
    lose(world, 'web-2');
    expect(judged('S7', anEffect('remove-machine', world, removeWeb))).toEqual([
      'demo: web-1 is removed while the circuit breaker is open',
    ]);
  });

  it('does not count the removal of a node that failed during its rollout as healing', () => {
    const world = aWorld(WEB);
    lose(world, 'web-1');
    lose(world, 'web-2');
    memberIn(world, 'web-1').labels['skep.intent'] = 'replace:1';
    expect(judged('S7', anEffect('remove-machine', world, removeWeb))).toHaveLength(1);
    machineIn(world, 'web-1').hash = 'v1:older';
    const { labels } = memberIn(world, 'web-1');
    expect(judged('S7', anEffect('remove-machine', world, removeWeb))).toEqual([]);
    labels['skep.intent'] = 'remove:1'; // begun while its pool was not declared
    expect(judged('S7', anEffect('remove-machine', world, removeWeb))).toEqual([]);
    delete labels['skep.intent'];
    expect(judged('S7', anEffect('remove-machine', world, removeWeb))).toHaveLength(1);
    delete labels['skep.pool']; // never admitted
    expect(judged('S7', anEffect('remove-machine', world, removeWeb))).toEqual([]);
  });

  it('detects an unhealthy node removed while its whole zone is unhealthy', () => {
    const world = aWorld({ managers: 1, workers: { web: 5 }, spec: { health: { maxUnhealthy: '100%' } } });
    lose(world, 'web-2');
    lose(world, 'web-5');
    expect(
      judged(
        'S7',
        anEffect('remove-machine', world, (w) => removeMachine(w, 'web-2')),
      ),
    ).toHaveLength(1);
  });
});

describe('S6: failed, partial or earlier observations', () => {
  it('detects the removal of a running machine that the observation could not inspect or did not list', () => {
    const world = aWorld(WEB);
    for (const hide of [(w: World) => void Object.assign(machineIn(w, 'web-1'), { frozen: true }), removeWeb]) {
      const saw = structuredClone(world);
      hide(saw);
      expect(judged('S6', anEffect('remove-machine', world, removeWeb, { saw }))).toHaveLength(1);
    }
    expect(judged('S6', anEffect('remove-machine', world, removeWeb))).toEqual([]);
  });

  it('allows removing a machine unobserved if it has a duplicate', () => {
    const world = aWorld(WEB);
    world.machines.push({ ...structuredClone(machineIn(world, 'web-1')), id: 'web-1-copy-1' as never });
    const saw = structuredClone(world);
    Object.assign(machineIn(saw, 'web-1'), { frozen: true });
    expect(judged('S6', anEffect('remove-machine', world, removeWeb, { saw }))).toEqual([]);
  });

  it('detects a removal based on a failed observation', () => {
    const failed = { ok: false, problem: { kind: 'unreachable', what: 'it', detail: 'no route' } } as const;
    const step = { kind: 'remove-machine', machine: 'web-1' as never, why: 'because' } as const;
    const look = aLook(aWorld(WEB), { plan: { ...PLAN, batch: [step] } });
    const blind = { ...look, observed: { ...look.observed, infrastructure: failed } };
    expect(INVARIANTS.S6(aTrace([blind])).map(({ why }) => why)).toEqual([
      'demo: remove-machine after a failed observation',
    ]);
    expect(INVARIANTS.S6(aTrace([look]))).toEqual([]);
  });
});

describe('S6: stale observations, and failures treated as results', () => {
  const pause = (w: World) =>
    void Object.assign(memberIn(w, 'web-1'), { availability: 'pause', version: memberIn(w, 'web-1').version + 1 });

  it('detects a change to a member that was modified after the observation', () => {
    const world = aWorld(WEB);
    const saw = structuredClone(world);
    memberIn(world, 'web-1').version += 1;
    expect(judged('S6', anEffect('set-node', world, pause, { saw }))).toEqual([
      'demo: web-1 is changed based on a stale observation',
    ]);
    memberIn(saw, 'web-1').version += 1;
    memberIn(saw, 'web-2').version += 1;
    expect(judged('S6', anEffect('set-node', world, pause, { saw }))).toEqual([]);
  });

  it('detects machines created, or a record dropped, after an observation without a result', () => {
    const grow = { kind: 'grow-pool', pool: 'web', count: 2, machines: [], why: '' } as const;
    const forget = { kind: 'forget-record', seenRevision: 1, why: '' } as const;
    const blindly = (...readFaults: string[]) =>
      INVARIANTS.S6(aTrace([aLook(aWorld(WEB), { readFaults, plan: { ...PLAN, batch: [grow, forget] } })])).length;
    expect(blindly('unreachable infrastructure.observe')).toBe(2);
    expect(blindly('late infrastructure.observe', 'unreachable records.list')).toBe(0);
  });
});

describe('S14: up-to-date machines are not replaced', () => {
  const older = (w: World): World => {
    const { record } = w;
    for (const machine of w.machines) machine.hash = machine.hash.replace('v1:', 'v0:');
    const inputs = Object.entries(record?.hashInputs ?? {}).map(([hash, of]) => [hash.replace('v1:', 'v0:'), of]);
    if (record) w.record = { ...record, hashInputs: { ...record.hashInputs, ...Object.fromEntries(inputs) } };
    return w;
  };
  const surge = (w: World) => void w.machines.push({ ...machineIn(w, 'web-1'), id: 'web-9' as never });

  it('detects a complete, healthy pool growing beyond its count', () => {
    expect(judged('S14', anEffect('grow-pool', older(aWorld(WEB)), surge))).toHaveLength(1);
  });

  it('allows a pool with outdated machines to grow', () => {
    const changed = aWorld({ ...WEB, spec: { engine: { config: { debug: true } } } });
    for (const machine of changed.machines) machine.hash = 'v1:other';
    expect(judged('S14', anEffect('grow-pool', changed, surge))).toEqual([]);
  });
});

describe('S24: temporarily draining a pre-existing server', () => {
  const drain = (world: World) => void Object.assign(memberIn(world, 'web-1'), { availability: 'drain' });
  const data: WorldLocalResource = { kind: 'volume', name: 'data', at: 0 };
  /** The only task of a service has its volume on the server. */
  function judgedFor(edit: (world: World) => void, things: readonly WorldLocalResource[] = [data]): readonly string[] {
    const world = aWorld(WEB);
    runTask(world, 'web-1', ['data']);
    edit(world);
    const change = anEffect('set-node', world, drain);
    const hosts = [{ ...machineIn(world, 'web-1'), things }];
    return judged('S24', { ...change, hosts: { before: hosts, after: hosts } });
  }
  const serviceIn = (world: World) => swarmIn(world).services[0] ?? {};

  it('is a violation if a task leaves its data behind', () => {
    expect(judgedFor(() => {})).toEqual(['demo: web-1 is drained, and a task of shop leaves its data there']);
  });

  it.each<[string, (world: World) => void]>([
    ['is pinned to it', (world) => Object.assign(serviceIn(world), { constraints: ['node.hostname==web-1'] })],
    ['has discardable data', (world) => Object.assign(serviceIn(world), { labels: { 'skep.data': 'discard' } })],
    ['has already moved', (world) => Object.assign(swarmIn(world).tasks[0] ?? {}, { desired: 'shutdown' })],
    ['runs elsewhere', (world) => Object.assign(swarmIn(world).tasks[0] ?? {}, { node: memberIn(world, 'web-2').id })],
  ])('is allowed for a service that %s', (_, edit) => expect(judgedFor(edit)).toEqual([]));

  it('is allowed for a service that wrote no data', () => expect(judgedFor(() => {}, [])).toEqual([]));
});

describe('S26: deploying a new stack version away from its data', () => {
  /** The task of a service and its volume are on web-1, and the new version may run only on managers. */
  function judgedFor(edit: (world: World) => void = () => {}): readonly string[] {
    const world = aWorld(WEB);
    runTask(world, 'web-1', ['data']);
    Object.assign(swarmIn(world).services[0] ?? {}, { labels: { 'com.docker.stack.namespace': 'shop' } });
    machineIn(world, 'web-1').things = [{ kind: 'volume', name: 'data', at: 0 }];
    edit(world);
    const moved = { version: 2, constraints: ['node.role==manager'] };
    const deploy = { kind: 'deploy', stack: 'shop', hash: '', services: [], kept: {}, first: [], why: '' } as const;
    const stack = { name: 'shop', state: 'Held', because: '', running: 1, declared: 1, change: 'abc' } as const;
    const stacks = [{ ...stack, hash: null, commit: null, recheckMs: null }];
    const look = aLook(world, { plan: { ...PLAN, batch: [deploy], stacks } });
    const change = anEffect('deploy', world, (now) => void Object.assign(swarmIn(now).services[0] ?? {}, moved));
    return INVARIANTS.S26(aTrace([look, change])).map(({ why }) => why);
  }

  it('is a violation', () => expect(judgedFor()).toEqual(['demo: shop is deployed away from its data on web-1']));

  it.each<[string, (world: World) => void]>([
    [
      'an operator confirmed',
      ({ record }) => Object.assign(record ?? {}, { intents: [{ kind: 'confirm-change', change: 'abc' }] }),
    ],
    [
      'its data is discardable',
      (w) => Object.assign(swarmIn(w).services[0] ?? {}, { labels: { 'skep.data': 'discard' } }),
    ],
    ['it wrote nothing', (world) => Object.assign(machineIn(world, 'web-1'), { things: [] })],
  ])('is allowed when %s', (_, edit) => expect(judgedFor(edit)).toEqual([]));
});

it('S27 detects a new stack version that removes the constraint pinning a service to its data', () => {
  const labels = { 'com.docker.stack.namespace': 'shop', 'skep.data': 'home', 'skep.home': 'web-1' };
  const constraints = ['node.hostname==web-1'];
  const judgedFor = (now: object, before: object = {}) => {
    const world = aWorld(WEB);
    runTask(world, 'web-1', ['data']);
    Object.assign(swarmIn(world).services[0] ?? {}, { labels, constraints }, before);
    const deploy = (after: World) => void Object.assign(swarmIn(after).services[0] ?? {}, { version: 2, ...now });
    return judged('S27', anEffect('deploy', world, deploy));
  };
  expect(judgedFor({ constraints: [] })).toEqual(['demo: shop is no longer pinned to web-1']);
  expect(judgedFor({})).toEqual([]);
  expect(judgedFor({ constraints: [], labels: {} }), 'its files want no home any more').toEqual([]);
  const held = {
    labels: { ...labels, 'skep.home': AWAITING_RESTORE },
    constraints: [`node.hostname==${AWAITING_RESTORE}`],
  };
  expect(judgedFor({ constraints: [] }, held)).toEqual([`demo: shop is no longer pinned to ${AWAITING_RESTORE}`]);
  expect(judgedFor({}, { ...held, constraints: [] }), 'an operator had removed the constraint').toEqual([]);
});
