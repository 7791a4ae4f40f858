import { describe, expect, it } from 'vitest';
import { expand } from '../../../src/model/desired.ts';
import { clearedBy } from '../../../src/model/diagnosis.ts';
import type { ClusterName } from '../../../src/model/ids.ts';
import type { Intent } from '../../../src/model/record.ts';
import type { World } from '../../../src/providers/simulated/world.ts';
import { INVARIANTS } from '../../../src/simulation/invariants/all.ts';
import type { TracedCall, TracedFiles, TraceEntry } from '../../../src/simulation/trace.ts';
import { aSpec, SOURCE, type SpecOptions, START } from '../../support/planner/builders.ts';
import { aLook, anEffect, aTrace, aWorld, CLUSTER, memberIn, PLAN, removeMachine } from '../support/a-trace.ts';

const judged = (invariant: keyof typeof INVARIANTS, ...entries: TraceEntry[]): readonly string[] =>
  INVARIANTS[invariant](aTrace(entries)).map(({ why }) => why);
const WEB = { managers: 1, workers: { web: 2 } } as const;
const drain = (w: World) => void Object.assign(memberIn(w, 'web-1'), { availability: 'drain' });

describe('S8: unmanaged resources are left alone', () => {
  it('detects a change to a cluster of another owner', () => {
    const world = { ...aWorld(WEB), owner: 'theirs' };
    expect(judged('S8', anEffect('set-node', world, drain))).toEqual(['demo: it belongs to theirs']);
  });

  it('detects a change to, or removal of, an unmanaged or held node', () => {
    const stranger = aWorld(WEB);
    memberIn(stranger, 'web-1').outside = true;
    expect(judged('S8', anEffect('set-node', stranger, drain))).toEqual(['demo: the unmanaged node web-1 is changed']);
    const kept = aWorld(WEB);
    memberIn(kept, 'web-1').labels['skep.hold'] = 'mine';
    const said = ['demo: web-1 has the label skep.hold and is changed'];
    expect(judged('S8', anEffect('set-node', kept, drain))).toEqual(said);
    expect(
      judged(
        'S8',
        anEffect('remove-machine', kept, (w) => removeMachine(w, 'web-1')),
      ),
    ).toEqual(said);
    expect(judged('S8', anEffect('set-node', aWorld(WEB), drain))).toEqual([]);
  });

  it('detects a reconciliation that changes another cluster', () => {
    const world = aWorld(WEB);
    const look = aLook(world, { cluster: 'other' as never });
    expect(judged('S8', anEffect('set-node', world, drain, { look }))).toEqual([
      'demo: it is changed by a reconciliation of other',
    ]);
  });
});

describe('S9: a disallowed deletion', () => {
  const mark = (w: World) => {
    if (w.record) w.record = { ...w.record, deletion: { markedAt: START, because: 'gone' } };
  };
  const files = (at: number, names: readonly string[], vanished = false): TracedFiles => ({
    kind: 'files',
    at,
    names: names as never,
    removed: [],
    vanished,
  });
  function deletion(policy: string, more: Partial<SpecOptions['spec']> = {}, at = 60_000) {
    const world = { ...aWorld({ ...WEB, spec: { deletionPolicy: policy, ...more } }), at: START + at };
    const look = aLook(world, { listedAt: START + at, at });
    return anEffect('write-record', world, mark, { look, at });
  }
  const gone = [files(0, [CLUSTER]), files(10_000, [])];

  it.each([
    ['its deletionPolicy is Retain', [...gone, deletion('Retain')]],
    ['no operator confirmed it', [...gone, deletion('Confirm')]],
    ['it is paused', [...gone, deletion('Delete', { paused: true })]],
    ['its spec was present at the last scan', [...gone, files(50_000, [CLUSTER]), deletion('Delete')]],
    ['its spec was missing for only 20000 ms', [files(0, [CLUSTER]), files(40_000, []), deletion('Delete')]],
    ['the directory had vanished', [files(0, [CLUSTER]), files(10_000, [], true), deletion('Delete')]],
    [
      'another was deleted within the hour',
      [...gone, { ...deletion('Delete', {}, 50_000), cluster: 'other' as never }, deletion('Delete')],
    ],
  ] as const)('%s', (why, entries) =>
    expect(judged('S9', ...entries)).toContain(`demo: deletion marked although ${why}`),
  );

  it('accepts an allowed deletion, and detects one that was never marked', () => {
    expect(judged('S9', ...gone, deletion('Delete'))).toEqual([]);
    const forget = anEffect('forget-record', aWorld(WEB), (w) => void Object.assign(w, { record: null }));
    expect(judged('S9', forget)).toEqual(['demo: forget-record and no deletion is marked']);
  });
});

describe('S15: a cluster whose spec was not removed is left alone', () => {
  const mark = (w: World) => {
    if (w.record) w.record = { ...w.record, deletion: { markedAt: START, because: 'gone' } };
  };
  const files = (at: number, names: readonly ClusterName[], removed: readonly ClusterName[] = []): TracedFiles => ({
    ...{ kind: 'files', at, names, removed, vanished: false },
  });
  const deleted = (...intents: Intent[]) => {
    const world = { ...aWorld(WEB), at: START + 60_000 };
    if (world.record) world.record = { ...world.record, intents };
    return anEffect('write-record', world, mark, { look: aLook(world, { listedAt: START + 60_000 }), at: 60_000 });
  };
  const confirm: Intent = { id: 'c', kind: 'confirm', by: 'ann', at: START, reason: null, until: null };

  it('detects a deletion while the spec is merely hidden', () => {
    const hidden = [files(0, [CLUSTER]), files(10_000, [])];
    expect(judged('S15', ...hidden, deleted())).toEqual(['demo: it is deleted although its spec was not removed']);
    expect(judged('S15', ...hidden, deleted(confirm))).toEqual([]);
    expect(judged('S15', files(0, [CLUSTER]), files(10_000, [], [CLUSTER]), deleted())).toEqual([]);
  });
});

const call = (over: Partial<TracedCall>): TracedCall => ({
  kind: 'call',
  at: 0,
  by: 'one',
  term: 1,
  cluster: CLUSTER,
  method: 'swarm.promote',
  about: 'n-1',
  fault: null,
  ...over,
});

describe('S10: older terms', () => {
  it('detects a record of an older term replacing one of a newer term', () => {
    const world = aWorld(WEB);
    if (world.record) world.record = { ...world.record, term: 5 };
    const write = (term: number) =>
      anEffect('write-record', world, (w) => {
        if (w.record) w.record = { ...w.record, term };
      });
    expect(judged('S10', write(4))).toEqual(['demo: term 4 overwrites term 5']);
    expect(judged('S10', write(6))).toEqual([]);
  });

  it('detects an operation started under an older term', () => {
    const calls = [call({ at: 1, term: 2, by: 'two' }), call({ at: 2, term: 1 })];
    expect(judged('S10', ...calls)).toEqual(['one begins swarm.promote under term 1 after term 2']);
    expect(judged('S10', ...[...calls].reverse())).toEqual([]);
  });
});

describe('S11: secrets', () => {
  it('appear in no status, event or plan', () => {
    const status = { kind: 'status', at: 1, by: 'one', path: '/status/demo.json', text: '{"a":"hunter2"}' } as const;
    const said = { kind: 'said', at: 1, by: 'one', code: 'SKP101', data: { what: 'line: hunter2' } } as const;
    const look = aLook(aWorld(WEB), { plan: { ...PLAN, waits: [{ what: 'hunter2', recheckMs: 1 }] } });
    const found = INVARIANTS.S11(aTrace([status, said, look])).map(({ why }) => why);
    expect(found).toEqual(
      ['/status/demo.json', 'event SKP101', 'a plan'].map((where) => `hunter2 appears in ${where}`),
    );
    expect(judged('S11', { ...status, text: '{}' })).toEqual([]);
  });
});

describe('S12: backoff', () => {
  it('detects the same failure repeating within seconds', () => {
    const tries = (everyMs: number) =>
      Array.from({ length: 7 }, (_, i) => call({ at: i * everyMs, fault: 'unreachable' }));
    expect(judged('S12', ...tries(500))).toEqual(['one tries swarm.promote n-1 7 times in 10 s']);
    expect(judged('S12', ...tries(5_000))).toEqual([]);
    const look = aLook(aWorld(WEB), { at: 0 });
    const changed = aLook(aWorld(WEB), { at: 1_100, declared: { kind: 'conflict', places: [] } });
    expect(judged('S12', look, ...tries(500))).toHaveLength(1);
    expect(judged('S12', look, changed, ...tries(500))).toEqual([]);
  });

  it('detects reconciliations that repeat without time passing', () => {
    const looks = (stepMs: number) => Array.from({ length: 80 }, (_, i) => aLook(aWorld(WEB), { at: i * stepMs }));
    expect(judged('S12', ...looks(0))).toEqual(['one observes demo in a loop in which no time passes']);
    expect(judged('S12', ...looks(100))).toEqual([]);
  });

  it('detects the same successful request repeating endlessly', () => {
    const calls = (everyMs: number) => Array.from({ length: 130 }, (_, i) => call({ at: i * everyMs }));
    expect(judged('S12', ...calls(50))).toEqual(['one calls swarm.promote n-1 in a loop']);
    expect(judged('S12', ...calls(250))).toEqual([]);
  });

  it('detects a hold without a remediation, a wait without a reason, and a status without a next reconciliation', () => {
    const hold = { reason: 'Braked', what: 'it', why: 'because', ...clearedBy() } as const;
    expect(judged('S12', aLook(aWorld(WEB), { plan: { ...PLAN, holds: [hold] } }))).toHaveLength(1);
    expect(judged('S12', aLook(aWorld(WEB), { plan: { ...PLAN, waits: [{ what: '', recheckMs: 1 }] } }))).toHaveLength(
      1,
    );
    const text = (nextLookAt: string | null) =>
      JSON.stringify({ status: { because: 'it boots', nextLookAt, conditions: [{ type: 'Reconciling' }] } });
    const status = { kind: 'status', at: 1, by: 'one', path: '/status/demo.json' } as const;
    expect(judged('S12', { ...status, text: text(null) })).toEqual([
      '/status/demo.json waits without a next check time',
    ]);
    expect(judged('S12', { ...status, text: text('soon') })).toEqual([]);
  });
});

describe('L1, L2 and L3: liveness', () => {
  const desired = expand(aSpec({ name: CLUSTER, ...WEB }), SOURCE);
  function end(phase: string, conditions: readonly string[], world: World, holds: readonly object[] = []) {
    const status = {
      phase,
      holds,
      because: 'it boots',
      observedSpecHash: desired.specHash,
      conditions: conditions.map((type) => ({ type })),
    };
    const statuses = new Map([[CLUSTER, { metadata: { name: CLUSTER }, status } as never]]);
    return { at: 9, declared: new Map([[CLUSTER, desired.specHash]]), statuses, worlds: [world] };
  }
  const told = (invariant: 'L1' | 'L2', ...ask: Parameters<typeof end>) =>
    INVARIANTS[invariant](aTrace([], { end: end(...ask) })).map(({ why }) => why);

  it('L1 detects a cluster that keeps changing, stalls without a hold, or has an uninformative hold', () => {
    const world = aWorld(WEB);
    expect(told('L1', 'Ready', [], world)).toEqual([]);
    expect(told('L1', 'Updating', ['Reconciling'], world)).toEqual(['demo: it is still reconciling: it boots']);
    expect(told('L1', 'Pending', [], world)).toEqual(['demo: Pending without a hold: it boots']);
    const hold = { reason: 'Braked', why: 'because', release: 'they recover' };
    expect(told('L1', 'Held', [], world, [hold])).toEqual([]);
    expect(told('L1', 'Held', [], world, [{ ...hold, reason: 'Whatever' }])).toEqual([
      'demo: a hold lacks a reason or a remediation',
    ]);
  });

  it('L1 detects a node retained for data that it does not have', () => {
    const hold = {
      reason: 'LocalDataHeld',
      what: 'replace web-1',
      machine: 'web-1',
      why: 'because',
      release: 'it answers',
    };
    const world = aWorld(WEB);
    expect(told('L1', 'Held', [], world, [hold])).toEqual(['demo: web-1 is held for local data, but has none']);
    const machine = world.machines.find(({ id }) => id === 'web-1') ?? {};
    Object.assign(machine, { state: 'stopped' });
    expect(told('L1', 'Held', [], world, [hold])).toEqual([]);
    Object.assign(machine, { state: 'running', things: [{ kind: 'container', name: 'mydb', at: 0 }] });
    expect(told('L1', 'Held', [], world, [hold])).toEqual([]);
  });

  it('L2 detects a Ready cluster with leftover, missing or duplicate resources', () => {
    expect(told('L2', 'Ready', [], aWorld(WEB))).toEqual([]);
    expect(told('L2', 'Ready', [], aWorld(WEB, { web: 3 }))).toEqual(['demo is Ready and web has 3 of 2 machines']);
    const lost = aWorld(WEB);
    removeMachine(lost, 'web-1');
    expect(told('L2', 'Ready', [], lost)).toContain('demo is Ready and member web-1 has no machine');
    const copied = structuredClone(lost);
    for (const m of copied.swarms[0]?.members ?? []) if (m.hostname === 'web-1') m.hostname = 'web-1-copy-1';
    expect(told('L2', 'Ready', [], copied).join()).not.toContain('has no machine');
    const twice = anEffect('grow-pool', aWorld(WEB), (w) => void w.machines.push(...w.machines.slice(0, 1)));
    expect(judged('L2', twice)).toEqual(['demo: a machine is created twice']);
  });

  it('L1 detects a failed machine from an older spec that blocks a newer spec', () => {
    const world = aWorld(WEB);
    const [, machine] = world.machines;
    Object.assign(machine ?? {}, { hash: 'v1:older', membership: null });
    if (world.record) {
      const hashInputs = {
        ...world.record.hashInputs,
        'v1:older': { provider: 'simulated', engineConfig: { debug: true } },
      };
      world.record = { ...world.record, hashInputs };
    }
    const hold = { reason: 'Braked', why: 'because', release: 'they recover' };
    expect(told('L1', 'Held', [], world, [hold])).toEqual([
      'demo: web-1 is outdated and unused, and only self-healing mentions it: it boots',
    ]);
    expect(told('L1', 'Held', [], world, [hold, { ...hold, reason: 'Paused' }])).toEqual([]);
    Object.assign(machine ?? {}, { hash: world.machines[2]?.hash });
    expect(told('L1', 'Held', [], world, [hold])).toEqual([]);
  });

  it('L2 detects a forgotten cluster whose machines remain', () => {
    const world = aWorld(WEB);
    world.record = null;
    expect(told('L2', 'Deleted', [], world)).toEqual(['demo has no cluster record, but still has 3 machines']);
    world.machines = [];
    expect(told('L2', 'Deleted', [], world)).toEqual([]);
  });

  it('L3 detects a spec change that is not accepted, or a removal based on the old spec', () => {
    const changed = expand(aSpec({ name: CLUSTER, managers: 1, workers: { web: 1 } }), SOURCE);
    const declared = { kind: 'document', desired: changed } as const;
    const world = aWorld(WEB);
    expect(judged('L3', aLook(world, { declared }))).toEqual([
      'demo: a changed spec is not accepted by the next reconciliation',
    ]);
    const accept = {
      kind: 'write-record',
      next: { ...(world.record as never as object), specHash: changed.specHash } as never,
      seenRevision: 1,
      why: '',
    } as const;
    const remove = { kind: 'remove-machine', machine: 'web-1' as never, why: '' } as const;
    expect(judged('L3', aLook(world, { declared, plan: { ...PLAN, batch: [accept] } }))).toEqual([]);
    expect(judged('L3', aLook(world, { declared, plan: { ...PLAN, batch: [accept, remove] } }))).toEqual([
      'demo: remove-machine continues with the old spec although a new one exists',
    ]);
  });
});
