import { describe, expect, it } from 'vitest';
import { planDeletion } from '../../../../src/controller/plan/lifecycle/deletion.ts';
import { activePauses } from '../../../../src/controller/plan/lifecycle/deletion-due.ts';
import { evaluateDeletion } from '../../../../src/controller/plan/lifecycle/may-be-deleted.ts';
import type { Absence } from '../../../../src/model/declared.ts';
import { clearedBy } from '../../../../src/model/diagnosis.ts';
import type { ClusterRecord, Intent } from '../../../../src/model/record.ts';
import { aMachine, anInfrastructure, aRecord, aSpec, START } from '../../../support/planner/builders.ts';
import { FACTS } from '../../../support/planner/worlds.ts';

const ALL_GONE = { why: 'all are gone', cure: 'bring them back' };
const GONE: Absence = { firstMissedAt: 1, settled: true, settlesAt: null, suspicion: null };
const said = (kind: Intent['kind'], by: string, over: Partial<Intent> = {}): Intent => ({
  ...{ id: `${kind}-${by}`, kind, by, at: START, reason: null, until: null },
  ...over,
});
const recordOf = (spec: object, ...intents: Intent[]): ClusterRecord =>
  aRecord({ spec: aSpec({ spec: { ...spec } }), intents });
const judged = (record: ClusterRecord, absence: Partial<Absence> = {}, facts = {}) =>
  evaluateDeletion(record, { ...GONE, ...absence }, { ...FACTS, ...facts }, START);
const wait = (recheckMs: number) => ({ kind: 'wait', wait: { recheckMs } });
const held = (why: RegExp) => ({ kind: 'held', hold: { reason: 'DeletionHeld', why: expect.stringMatching(why) } });

const DELETE = { deletionPolicy: 'Delete' };
const CONFIRM = { deletionPolicy: 'Confirm' };
const ann = said('confirm', 'ann');
const bob = said('confirm', 'bob');

describe('a cluster whose spec was removed', () => {
  it.each<[string, () => unknown, object]>([
    ['is deleted under the Delete policy', () => judged(recordOf(DELETE)), { kind: 'allowed' }],
    [
      'is retained under the Retain policy',
      () => judged(recordOf({ deletionPolicy: 'Retain' }, ann)),
      { kind: 'retained' },
    ],
    ['is held under the Confirm policy', () => judged(recordOf(CONFIRM)), held(/no operator has confirmed/)],
    [
      'is held under the Confirm policy regardless of other intents',
      () => judged(recordOf(CONFIRM, said('retry', 'ann'))),
      held(/no operator/),
    ],
    [
      'is deleted according to the latest intent',
      () => judged(recordOf(CONFIRM, ann, bob)),
      { because: 'spec removed; confirmed by bob' },
    ],
    [
      'is held when too many clusters were deleted',
      () => judged(recordOf(DELETE), {}, { deletionsLastHour: 1 }),
      held(/1 clusters .* the limit is 1/),
    ],
    [
      'is deleted on confirmation even if too many clusters were deleted',
      () => judged(recordOf(DELETE, ann), {}, { deletionsLastHour: 1 }),
      { kind: 'allowed' },
    ],
    [
      'is held when the removal is suspicious',
      () => judged(recordOf(DELETE), { suspicion: ALL_GONE }),
      held(/all are gone/),
    ],
    [
      'is deleted on confirmation even if the removal is suspicious',
      () => judged(recordOf(DELETE, ann), { suspicion: ALL_GONE }),
      { kind: 'allowed' },
    ],
  ])('%s', (_, verdict, expected) => expect(verdict()).toMatchObject(expected));

  it.each([
    ['no operator confirmed', () => judged(recordOf(CONFIRM)), 'restore the cluster spec'],
    [
      'too many clusters were deleted',
      () => judged(recordOf(DELETE), {}, { deletionsLastHour: 1 }),
      'restore the cluster spec',
    ],
    ['the removal is suspicious', () => judged(recordOf(DELETE), { suspicion: ALL_GONE }), 'bring them back'],
  ])('suggests the harmless remedy before the confirmation when it is held because %s', (_, verdict, first) => {
    const release = `${first}; or delete the cluster: skep confirm ${aRecord().cluster}`;
    expect(verdict()).toMatchObject({ kind: 'held', hold: { release } });
  });

  it('is held despite any confirmation, and requests none, while skep cannot read the spec source', () => {
    const suspicion = { why: 'clusters: permission denied', cure: 'put that right', isBlind: true } as const;
    const hold = { what: 'delete demo', why: suspicion.why, ...clearedBy(suspicion.cure), reason: 'DeletionHeld' };
    for (const intents of [[], [ann]])
      expect(judged(recordOf(CONFIRM, ...intents), { suspicion })).toEqual({ kind: 'held', hold });
  });

  it.each([
    ['when it is due to expire', START + 700, 700],
    ['after a second when it is overdue', START - 700, 1_000],
    ['after five seconds when its expiry is unknown', null, 5_000],
  ])('rechecks the grace period %s', (_, settlesAt, recheckMs) => {
    expect(judged(recordOf(DELETE, ann), { settled: false, settlesAt })).toMatchObject(wait(recheckMs));
  });

  it.each<[string, ClusterRecord, RegExp, boolean]>([
    [
      'will be deleted',
      recordOf(DELETE),
      /^this cluster will be deleted at 2023-11-14 22:13:50 UTC unless its spec file is restored; to retain it without a spec: skep pause demo$/,
      true,
    ],
    [
      'will be deleted after a confirmation',
      recordOf(CONFIRM, ann),
      /^this cluster will be deleted at 2023-11-14 22:13:50 UTC/,
      true,
    ],
    [
      'will be held',
      recordOf(CONFIRM),
      /^its spec file is missing; after 2023-11-14 22:13:50 UTC, its deletion is held.*no operator/,
      false,
    ],
    ['will be retained', recordOf({ deletionPolicy: 'Retain' }), /22:13:50 UTC, skep retains/, false],
  ])('reports during the grace period when it %s', (_, record, what, isDeletion) => {
    const verdict = judged(record, { settled: false, settlesAt: START + 30_000 });
    expect(verdict).toMatchObject({ kind: 'wait', wait: { what: expect.stringMatching(what) } });
    expect(verdict.kind === 'wait' && verdict.wait.deletesAt === START + 30_000).toBe(isDeletion);
  });

  it('reports a deletion time until its listing is due, but no past time when an intent arrives late', () => {
    for (const [lateMs, when] of [
      [2_000, /will be deleted in a moment unless/],
      [500, /will be deleted at .* unless/],
    ] as const) {
      const verdict = judged(recordOf(CONFIRM, ann), { settled: false, settlesAt: START - lateMs });
      expect(verdict).toMatchObject({ wait: { what: expect.stringMatching(when) } });
    }
  });

  it('neither suggests nor honors a confirmation while it is unknown whether the spec exists', () => {
    for (const record of [recordOf(DELETE), recordOf(DELETE, ann)]) {
      const verdict = judged(record, { settled: false, settlesAt: null, suspicion: ALL_GONE });
      expect(verdict).toMatchObject({ kind: 'held', hold: { why: 'all are gone', release: 'bring them back' } });
    }
  });
});

describe('a pause', () => {
  const pause = (until: number | null) => said('pause', 'ann', { until });
  it.each([
    ['is in effect until an operator resumes', [pause(null)], true],
    ['ends when an operator resumes', [pause(null), said('resume', 'ann')], false],
    ['stays in effect regardless of other intents', [pause(null), said('retry', 'ann')], true],
    ['is in effect again when it is requested again', [pause(null), said('resume', 'ann'), pause(null)], true],
    ['is in effect until it expires', [pause(START + 1)], true],
    ['ends when it expires', [pause(START)], false],
  ])('%s', (_, intents, isActive) => {
    expect(activePauses(recordOf({}, ...intents), START).length > 0).toBe(isActive);
  });

  it("can be shortened by the operator who requested it, but not by another operator's pause", () => {
    const bobs = said('pause', 'bob', { until: START + 1 });
    const [longest] = activePauses(recordOf({}, pause(null), bobs), START);
    expect(longest).toMatchObject({ by: 'ann', until: null });
    expect(activePauses(recordOf({}, bobs, pause(null)), START)[0]).toMatchObject({ by: 'ann' });
    expect(activePauses(recordOf({}, pause(null), pause(START + 1)), START)).toMatchObject([{ until: START + 1 }]);
    expect(activePauses(recordOf({}, pause(null), bobs, said('resume', 'bob')), START)).toEqual([]);
  });
});

describe('a deletion', () => {
  const left = (machines: number, leftovers: number) => {
    const infrastructure = anInfrastructure(Array.from({ length: machines }, (_, i) => aMachine(`m${i}`)));
    return { ...infrastructure, shared: { ...infrastructure.shared, leftovers } };
  };
  it.each([
    ['all machines together', left(2, 3), ['remove-machine', 'remove-machine']],
    ['the infrastructure', left(0, 1), ['destroy-infrastructure']],
    ['the record', left(0, 0), ['forget-record']],
  ])('removes %s', (_, infrastructure, kinds) => {
    expect(planDeletion(aRecord(), 'ann said so', infrastructure).batch.map((step) => step.kind)).toEqual(kinds);
  });

  it('gives the reason with each machine removal', () => {
    expect(planDeletion(aRecord(), 'ann said so', left(1, 1))).toMatchObject({
      batch: [{ machine: 'm0', why: 'ann said so' }],
      holds: [],
    });
  });

  it('reports what blocks it after a failure, and is still retried', () => {
    const { shared, ...rest } = left(0, 1);
    const stuck = { why: 'somebody has an interface in its VPC', release: 'take it away' };
    expect(planDeletion(aRecord(), 'ann said so', { ...rest, shared: { ...shared, stuck } })).toMatchObject({
      batch: [{ kind: 'destroy-infrastructure' }],
      holds: [{ reason: 'StackNeedsHuman', ...stuck }],
    });
  });

  it('waits for an operator when it is unknown whether the machines are gone', () => {
    const { machines, shared, ...rest } = left(2, 1);
    const stuck = { why: 'the cloud no longer lists any of its machines', release: 'correct the credentials' };
    const [one, two] = machines;
    const infrastructure = {
      ...{ ...rest, shared: { ...shared, stuck } },
      machines: [one, two].flatMap((each, i) => (each ? [{ ...each, state: i === 0 ? 'running' : 'unknown' }] : [])),
    } as typeof rest & { machines: typeof machines; shared: typeof shared };
    expect(planDeletion(aRecord(), 'ann said so', infrastructure)).toMatchObject({
      batch: [{ machine: 'm0' }],
      holds: [{ reason: 'StackNeedsHuman', ...stuck }],
    });
  });
});
