import { describe, expect, it } from 'vitest';
import { effectiveSpec, pauseHold } from '../../../../src/controller/plan/lifecycle/effective-spec.ts';
import { planCluster } from '../../../../src/controller/plan/plan-cluster.ts';
import type { Declared } from '../../../../src/model/declared.ts';
import {
  aDesired,
  anObserved,
  aRecord,
  aSpec,
  SOURCE,
  type SpecOptions,
  START,
} from '../../../support/planner/builders.ts';
import { FACTS } from '../../../support/planner/worlds.ts';

const record = aRecord({ spec: aSpec({ workers: { web: 1 } }) });
const document = (overrides: SpecOptions, behind?: string): Declared => ({
  ...{ kind: 'document', desired: aDesired(overrides) },
  ...(behind !== undefined && { behind }),
});
const more: SpecOptions = { workers: { web: 2 } };
const elsewhere: SpecOptions = { ...more, spec: { provider: 'local' } };
const absence = { firstMissedAt: null, settled: false, settlesAt: null, suspicion: null };
const error = { path: 'demo.yaml', line: 3, column: 5, message: 'no such field' };

/** How many workers the spec in force declares, and why it is not the document. */
function inForce(declared: Declared) {
  const { desired, holds } = effectiveSpec(declared, record);
  return [desired.pools[1]?.count, ...holds.map(({ reason, why }) => `${reason}: ${why}`)];
}

describe('the effective spec', () => {
  it.each<[string, Declared, ReturnType<typeof inForce>]>([
    ['is the declared spec', document(more), [2]],
    ['is the last accepted one while the spec is missing', { kind: 'absent', absence }, [1]],
    ['is the last accepted one under an older commit', document(more, 'it is older'), [1, 'SourceBehind: it is older']],
    [
      'is the last accepted one when the spec changes an immutable field',
      document(elsewhere),
      [1, 'SpecInvalid: spec.provider: "simulated" → "local" cannot be changed on a running cluster'],
    ],
    [
      'is the last accepted one while two specs claim the name, and both are reported',
      { kind: 'conflict', places: [SOURCE, { ...SOURCE, line: 9 }] },
      [1, 'NameConflict: 2 cluster specs have this name: demo.yaml:1, demo.yaml:9'],
    ],
    [
      'is the last accepted one while the spec file has errors',
      { kind: 'broken', errors: [error] },
      [1, 'SpecInvalid: the spec file has errors (1), first at demo.yaml:3:5: no such field'],
    ],
  ])('%s', (_, declared, expected) => expect(inForce(declared)).toEqual(expected));
});

describe('a Docker version that is known to damage swarms', () => {
  const engine = (version: string | null, provider: 'simulated' | 'local' = 'simulated'): SpecOptions => ({
    spec: { provider, engine: { version } },
  });
  const kept = (from: SpecOptions, to: SpecOptions) =>
    effectiveSpec(document(to), aRecord({ spec: aSpec(from) })).holds.map(({ why }) => why);

  it('is rejected, and the last valid spec stays in effect', () => {
    expect(kept(engine('28.5.2'), engine('29.2.1'))).toEqual([expect.stringMatching(/^spec.engine.version: .*29.7.0/)]);
    expect(kept(engine(null), engine('29.6'))).toHaveLength(1);
    expect(kept(engine('28.5.2'), engine('29.5.3'))).toEqual([]);
  });

  it('is allowed when already in effect, because the cluster may need more machines', () =>
    expect(kept(engine('29.2.1'), { ...engine('29.2.1'), workers: { web: 2 } })).toEqual([]));

  it('is not checked when the image determines the version', () =>
    expect(kept(engine(null, 'local'), engine('29.2.1', 'local'))).toEqual([]));

  it('cannot be used to create a cluster', () => {
    const born = (version: string) =>
      planCluster(document(engine(version)), anObserved({ record: { ok: true, value: null } }), FACTS);
    expect(born('29.2.1')).toMatchObject({ batch: [], holds: [{ reason: 'SpecInvalid' }] });
    expect(born('29.7.2')).toMatchObject({ batch: [{ kind: 'write-record' }], holds: [] });
  });
});

describe('a pause', () => {
  const held = (declared: Declared) =>
    pauseHold(declared, effectiveSpec(declared, record).desired, record, { facts: FACTS, now: START })?.why;
  it('declared in a spec applies even if the rest of that spec is rejected', () => {
    const why = 'spec.paused is true in demo.yaml';
    expect(held(document({ spec: { paused: true } }))).toBe(why);
    expect(held(document({ spec: { paused: true } }, 'it is older'))).toBe(why);
    expect(held(document(more, 'it is older'))).toBeUndefined();
  });
});
