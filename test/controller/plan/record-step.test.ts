import { describe, expect, it } from 'vitest';
import { nextRecord, type RecordUpdates, recordWriteReason } from '../../../src/controller/plan/record.ts';
import { situationOf } from '../../../src/controller/plan/situation.ts';
import type { MachineId } from '../../../src/model/ids.ts';
import type { Observed } from '../../../src/model/observed.ts';
import type { ClusterRecord, Intent, Source } from '../../../src/model/record.ts';
import { aDesired, anInfrastructure, SOURCE, type SpecOptions, START } from '../../support/planner/builders.ts';
import { silent } from '../../support/planner/guard-rows.ts';
import { aSituation, FACTS, seen } from '../../support/planner/worlds.ts';

const M1 = 'demo-managers-0001' as MachineId;
const M2 = 'demo-managers-0002' as MachineId;
const GONE = 'demo-managers-gone' as MachineId;
const SPEC: SpecOptions = { workers: { web: { count: 1, nodeLabels: { tier: 'web' } } } };
const steady = aSituation({ managers: 2, web: 1 }, SPEC);
const none = { swarm: { ok: true, value: null } } as const;

interface Case {
  readonly record?: Partial<ClusterRecord>;
  readonly spec?: SpecOptions;
  readonly source?: Partial<Source>;
  readonly look?: Partial<Observed>;
  readonly learnt?: Partial<RecordUpdates> & { readonly documented?: boolean };
  readonly machines?: typeof steady.machines;
}

/** What is written anew, and why; null: nothing. */
function written({ record: over, spec = SPEC, source, look, learnt, machines = steady.machines }: Case) {
  const record: ClusterRecord = { ...steady.record, ...over };
  const desired = aDesired(spec);
  const declared = { ...desired, source: { ...SOURCE, ...source } };
  const observed = seen({ ...steady, record, machines }, look);
  const infrastructure = anInfrastructure(machines);
  const at = situationOf(declared, record, infrastructure, observed, FACTS, learnt?.documented ?? true);
  const next = nextRecord(at, { ready: false, ...learnt });
  if (next === null) return null;
  const keys = new Set([...Object.keys(record), ...Object.keys(next)]) as Set<keyof ClusterRecord>;
  const changed = [...keys].filter((key) => JSON.stringify(next[key]) !== JSON.stringify(record[key]));
  return { why: recordWriteReason(record, next), ...Object.fromEntries(changed.map((key) => [key, next[key]])) };
}
const LEARNT = { why: 'observed state changed', revision: 2 };

describe('the record', () => {
  it('is not written for a commit that leaves the spec unchanged, unless the spec moved', () => {
    expect(written({})).toBeNull();
    expect(written({ source: { commit: 'c0ffee', line: 9 } })).toBeNull();
    const source = { ...SOURCE, path: 'new.yaml' };
    expect(written({ source })).toEqual({ ...LEARNT, source });
  });

  it('resets its counters when the spec changes, and retains the machine specs', () => {
    const spec = { workers: { web: { count: 2, nodeLabels: { rank: '1' } } } };
    const desired = aDesired(spec);
    const note = { machine: M1, pool: 'managers', at: START } as const;
    const record = {
      generation: 4,
      health: [
        { ...note, kind: 'bad' },
        { ...note, kind: 'startup' },
      ],
      corrections: { 'node x': { count: 3, at: START } },
      applied: { specHash: steady.record.specHash, labels: { web: ['tier', 'disk'], db: ['size'] } },
    } as const;
    const source = { ...SOURCE, commit: 'c0ffee' };
    expect(written({ record, spec, source, learnt: { samples: [{ kind: 'startup', ms: 5 }] } })).toEqual({
      why: 'the cluster spec was accepted',
      revision: 2,
      spec: desired.spec,
      specHash: desired.specHash,
      generation: 5,
      source,
      health: [{ ...note, kind: 'bad' }],
      corrections: {},
      // Nodes may carry the labels of both until the new ones are all there.
      applied: { specHash: null, labels: { managers: [], web: ['disk', 'rank', 'tier'], db: ['size'] } },
    });
    expect(written({ record, learnt: { applied: true } })).toEqual({
      ...LEARNT,
      applied: { specHash: steady.record.specHash, labels: { managers: [], web: ['tier'] } },
    });
  });

  it('drops a machine spec when its last machine is gone', () => {
    const hashInputs = { 'v1:old': { cpus: 1 }, 'v1:gone': { cpus: 2 }, ...steady.record.hashInputs };
    const machines = steady.machines.map((m) => (m.pool === 'web' ? { ...m, hash: 'v1:old' } : m));
    expect(written({ record: { hashInputs }, machines })).toEqual({
      ...LEARNT,
      hashInputs: { 'v1:old': { cpus: 1 }, ...steady.record.hashInputs },
    });
  });

  it('retains a rebalance intent until it is marked complete', () => {
    const asked: Intent = { id: 'r', kind: 'rebalance', by: 'ann', at: START, reason: null, until: null };
    expect(written({ record: { intents: [asked] } })).toBeNull();
    expect(written({ record: { intents: [asked] }, learnt: { isSpread: true } })).toEqual({ ...LEARNT, intents: [] });
  });
});

describe('the founder on the record', () => {
  const unborn = { swarmId: null, founder: GONE };
  it('is replaced by another manager if it is lost before a swarm exists, and its swarm is abandoned', () => {
    expect(written({ record: unborn, look: none })).toEqual({ ...LEARNT, founder: M1, givenUp: [GONE] });
    expect(written({ record: { ...unborn, givenUp: ['x'] }, look: none })).toMatchObject({ givenUp: ['x', GONE] });
    expect(written({ record: { ...unborn, founder: null }, look: none })).toEqual({ ...LEARNT, founder: M1 });
  });

  it('is unchanged while it exists, while no other manager could replace it, and once a swarm exists', () => {
    expect(written({ record: { ...unborn, founder: M2 }, look: none })).toBeNull();
    const machines = steady.machines.filter((m) => m.pool !== 'managers');
    expect(written({ record: unborn, look: none, machines })).toBeNull();
    expect(written({ record: unborn })).toEqual({ ...LEARNT, swarmId: 'swarm1' });
    expect(written({ record: { founder: GONE }, look: none })).toBeNull();
  });

  it('clears the abandoned founders once the swarm is known, whether or not it is reachable', () => {
    const givenUp = ['swarm0'];
    expect(written({ record: { swarmId: null, founder: M1, givenUp }, look: none })).toBeNull();
    expect(written({ record: { swarmId: null, founder: M1, givenUp } })).toEqual({
      ...{ ...LEARNT, swarmId: 'swarm1', givenUp: undefined },
    });
    expect(written({ record: { givenUp }, look: silent })).toEqual({ ...LEARNT, givenUp: undefined });
  });
});
