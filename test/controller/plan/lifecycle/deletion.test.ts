import { describe, expect, it } from 'vitest';
import { planDeletion } from '../../../../src/controller/plan/lifecycle/deletion.ts';
import { activePauses } from '../../../../src/controller/plan/lifecycle/deletion-due.ts';
import { evaluateDeletion } from '../../../../src/controller/plan/lifecycle/may-be-deleted.ts';
import type { Absence } from '../../../../src/model/declared.ts';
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

describe('a cluster whose document is gone', () => {
  it.each<[string, () => unknown, object]>([
    ['goes under the policy Delete', () => judged(recordOf(DELETE)), { kind: 'allowed' }],
    [
      'is kept under the policy Retain',
      () => judged(recordOf({ deletionPolicy: 'Retain' }, ann)),
      { kind: 'retained' },
    ],
    ['is held under the policy Confirm', () => judged(recordOf(CONFIRM)), held(/no operator has confirmed/)],
    [
      'is held under it whatever else was said',
      () => judged(recordOf(CONFIRM, said('retry', 'ann'))),
      held(/no operator/),
    ],
    [
      'goes by the last intent',
      () => judged(recordOf(CONFIRM, ann, bob)),
      { because: 'spec removed; confirmed by bob' },
    ],
    [
      'is held when too many went',
      () => judged(recordOf(DELETE), {}, { deletionsLastHour: 1 }),
      held(/1 clusters .* 1 allowed/),
    ],
    [
      'goes then, too, by an intent',
      () => judged(recordOf(DELETE, ann), {}, { deletionsLastHour: 1 }),
      { kind: 'allowed' },
    ],
    ['is held when that is suspicious', () => judged(recordOf(DELETE), { suspicion: ALL_GONE }), held(/all are gone/)],
    ['goes then, too, by an intent', () => judged(recordOf(DELETE, ann), { suspicion: ALL_GONE }), { kind: 'allowed' }],
  ])('%s', (_, verdict, expected) => expect(verdict()).toMatchObject(expected));

  it.each([
    ['nobody confirmed', () => judged(recordOf(CONFIRM)), 'put the document back'],
    ['too many went', () => judged(recordOf(DELETE), {}, { deletionsLastHour: 1 }), 'put the document back'],
    ['it is suspicious', () => judged(recordOf(DELETE), { suspicion: ALL_GONE }), 'bring them back'],
  ])(
    'names what harms nothing first when it is held because %s, then what a confirmation does',
    (_, verdict, first) => {
      const release = `${first}; or delete the cluster: skep confirm ${aRecord().cluster}`;
      expect(verdict()).toMatchObject({ kind: 'held', hold: { release } });
    },
  );

  it('is held whatever an operator confirmed while skep cannot look where the document was, and nobody is asked to', () => {
    const suspicion = { why: 'clusters: permission denied', cure: 'put that right', isBlind: true } as const;
    const hold = { what: 'delete demo', why: suspicion.why, release: suspicion.cure, reason: 'DeletionHeld' };
    for (const intents of [[], [ann]])
      expect(judged(recordOf(CONFIRM, ...intents), { suspicion })).toEqual({ kind: 'held', hold });
  });

  it.each([
    ['as long as it takes', START + 700, 700],
    ['a second, when it could have been', START - 700, 1_000],
    ['a while, when nobody can tell', null, 5_000],
  ])('waits for the grace to end %s', (_, settlesAt, recheckMs) => {
    expect(judged(recordOf(DELETE, ann), { settled: false, settlesAt })).toMatchObject(wait(recheckMs));
  });

  it.each<[string, ClusterRecord, RegExp, boolean]>([
    [
      'is deleted',
      recordOf(DELETE),
      /^this cluster will be deleted at 2023-11-14 22:13:50 UTC unless its file comes back; to retain it without a spec: skep pause demo$/,
      true,
    ],
    [
      'is deleted by an intent',
      recordOf(CONFIRM, ann),
      /^this cluster will be deleted at 2023-11-14 22:13:50 UTC/,
      true,
    ],
    [
      'is held',
      recordOf(CONFIRM),
      /^its file is missing; from 2023-11-14 22:13:50 UTC on its deletion is held.*no operator/,
      false,
    ],
    ['is kept', recordOf({ deletionPolicy: 'Retain' }), /22:13:50 UTC on skep retains/, false],
  ])('says meanwhile when it %s', (_, record, what, isDeletion) => {
    const verdict = judged(record, { settled: false, settlesAt: START + 30_000 });
    expect(verdict).toMatchObject({ kind: 'wait', wait: { what: expect.stringMatching(what) } });
    expect(verdict.kind === 'wait' && verdict.wait.deletesAt === START + 30_000).toBe(isDeletion);
  });

  it('names a time until its listing is due, and none that is long over when an intent comes late', () => {
    for (const [lateMs, when] of [
      [2_000, /will be deleted in a moment unless/],
      [500, /will be deleted at .* unless/],
    ] as const) {
      const verdict = judged(recordOf(CONFIRM, ann), { settled: false, settlesAt: START - lateMs });
      expect(verdict).toMatchObject({ wait: { what: expect.stringMatching(when) } });
    }
  });

  it('offers no intent while nobody can see whether the document is there, and heeds none', () => {
    for (const record of [recordOf(DELETE), recordOf(DELETE, ann)]) {
      const verdict = judged(record, { settled: false, settlesAt: null, suspicion: ALL_GONE });
      expect(verdict).toMatchObject({ kind: 'held', hold: { why: 'all are gone', release: 'bring them back' } });
    }
  });
});

describe('a pause', () => {
  const pause = (until: number | null) => said('pause', 'ann', { until });
  it.each([
    ['is in force until somebody resumes', [pause(null)], true],
    ['is over then', [pause(null), said('resume', 'ann')], false],
    ['is in force whatever else was said since', [pause(null), said('retry', 'ann')], true],
    ['is in force again when it is said again', [pause(null), said('resume', 'ann'), pause(null)], true],
    ['is in force before its time runs out', [pause(START + 1)], true],
    ['is over when its time ran out', [pause(START)], false],
  ])('%s', (_, intents, isActive) => {
    expect(activePauses(recordOf({}, ...intents), START).length > 0).toBe(isActive);
  });

  it('is not shortened by that of somebody else, and can be by whoever said it', () => {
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
    ['what carried them', left(0, 1), ['destroy-carriers']],
    ['the record', left(0, 0), ['forget-record']],
  ])('takes away %s', (_, infrastructure, kinds) => {
    expect(planDeletion(aRecord(), 'ann said so', infrastructure).batch.map((step) => step.kind)).toEqual(kinds);
  });

  it('says why with each machine', () => {
    expect(planDeletion(aRecord(), 'ann said so', left(1, 1))).toMatchObject({
      batch: [{ machine: 'm0', why: 'ann said so' }],
      holds: [],
    });
  });

  it('that failed says what stops it, and is tried all the same', () => {
    const { shared, ...rest } = left(0, 1);
    const stuck = { why: 'somebody has an interface in its VPC', release: 'take it away' };
    expect(planDeletion(aRecord(), 'ann said so', { ...rest, shared: { ...shared, stuck } })).toMatchObject({
      batch: [{ kind: 'destroy-carriers' }],
      holds: [{ reason: 'StackNeedsHuman', ...stuck }],
    });
  });

  it('waits for the operator where nobody knows whether the machines are gone', () => {
    const { machines, shared, ...rest } = left(2, 1);
    const stuck = { why: 'the cloud lists none of its machines any more', release: 'correct the credentials' };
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
