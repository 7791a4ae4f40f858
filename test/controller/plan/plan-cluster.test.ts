import { describe, expect, it } from 'vitest';
import { planCluster } from '../../../src/controller/plan/plan-cluster.ts';
import type { Absence, Declared } from '../../../src/model/declared.ts';
import type { Observed } from '../../../src/model/observed.ts';
import type { Plan } from '../../../src/model/plan.ts';
import type { Intent } from '../../../src/model/record.ts';
import { aDesired, aMember, anObserved, SOURCE, START } from '../../support/planner/builders.ts';
import { silent, withRecord } from '../../support/planner/guard-rows.ts';
import { aSituation, FACTS, type Situation, seen } from '../../support/planner/worlds.ts';

/** What is declared, what is on the record and what could be seen: which of these decides. */

const steady = aSituation({ managers: 1, web: 1 }, { workers: { web: 1 } });
const more = aSituation({ managers: 1, web: 1 }, { workers: { web: 2 } });
/** With a worker missing. */
const policy = (deletionPolicy: string) =>
  aSituation({ managers: 1, web: 1 }, { workers: { web: 2 }, spec: { deletionPolicy } });
const GONE: Absence = { firstMissedAt: 1, settled: true, settlesAt: null, suspicion: null };
const absent = (over: Partial<Absence> = {}): Declared => ({ kind: 'absent', absence: { ...GONE, ...over } });
const conflict: Declared = { kind: 'conflict', places: [SOURCE, { ...SOURCE, line: 9 }] };
const broken: Declared = { kind: 'broken', errors: [] };
const problem = (kind: 'unreachable' | 'unreadable') =>
  ({ ok: false, problem: { kind, what: 'it', detail: 'no answer' } }) as Observed['record'] &
    Observed['infrastructure'];
const unseen = { infrastructure: problem('unreachable') };
const confirm: Intent = { id: 'c', kind: 'confirm', by: 'ann', at: START - 10, reason: null, until: null };
const marked = (at: Situation) => withRecord(at, { deletion: { markedAt: START, because: 'ann said so' } });

/** Kinds of steps; reasons of holds; what is waited for. */
const told = ({ batch, holds, waits }: Plan) => [
  batch.map((s) => s.kind).join(' '),
  holds.map((h) => h.reason).join(' '),
  waits.map((w) => w.what).join('; '),
];
const planned = (at: Situation, declared = at.declared, look: Partial<Observed> = {}) =>
  told(planCluster(declared, seen(at, look), FACTS));
const born = (declared: Declared, look: Partial<Observed> = {}) => told(planCluster(declared, anObserved(look), FACTS));

describe('a cluster with a record', () => {
  it.each<[string, () => readonly string[], readonly (string | RegExp)[]]>([
    ['matches its spec', () => planned(steady), ['', '', '']],
    [
      'waits while the record cannot be fetched',
      () => planned(more, undefined, { record: problem('unreachable') }),
      ['', '', /^cannot read the cluster record/],
    ],
    [
      'is held when the record is unreadable',
      () => planned(more, undefined, { record: problem('unreadable') }),
      ['', /./, ''],
    ],
    [
      'waits while its machines cannot be observed',
      () => planned(more, undefined, unseen),
      ['', '', /^cannot observe the machines/],
    ],
    [
      'waits while its machines cannot be observed, even if it is due for deletion',
      () => planned(marked(steady), undefined, unseen),
      ['', '', /^cannot observe/],
    ],
    [
      'is deleted once it is marked, regardless of the spec',
      () => planned(marked(steady)),
      ['remove-machine remove-machine', '', ''],
    ],
    [
      'retains confirmations during the deletion',
      () => planned(withRecord(marked(steady), { intents: [confirm] })),
      [/^remove-machine/, '', ''],
    ],
    ['is left alone while two specs claim it', () => planned(more, conflict), ['', 'NameConflict', '']],
    ['is marked when it is due for deletion', () => planned(policy('Delete'), absent()), ['write-record', '', '']],
    [
      'is left alone when it is retained, even if nodes are missing',
      () => planned(policy('Retain'), absent()),
      ['', '', ''],
    ],
    [
      'grows while its deletion is held',
      () => planned(more, absent({ suspicion: { why: 'all are gone', cure: 'bring them back' } })),
      ['grow-pool', 'DeletionHeld', ''],
    ],
    [
      'grows while its deletion is pending',
      () => planned(more, absent({ settled: false })),
      ['grow-pool', '', /^its spec file is missing/],
    ],
    [
      'retains the deletion confirmation while it waits',
      () => planned(withRecord(steady, { intents: [confirm] }), absent({ settled: false })),
      ['', '', /missing/],
    ],
  ])('%s', (_, found, expected) => {
    expect(found()).toEqual(expected.map((text) => (typeof text === 'string' ? text : expect.stringMatching(text))));
  });

  it('is marked for deletion with a reason and a time', () => {
    const { batch } = planCluster(absent(), seen(policy('Delete')), FACTS);
    const deletion = { markedAt: START, because: 'spec removed; deletionPolicy is Delete' };
    expect(batch).toMatchObject([{ next: { deletion }, why: deletion.because }]);
  });

  it('retains the deletion confirmation while it is paused and its spec is missing', () => {
    const paused = aSituation({ managers: 1 }, { spec: { paused: true } });
    const said = withRecord(paused, { intents: [confirm] });
    expect(planned(said, absent())).toEqual(['', 'Paused', '']);
    expect(planned(said)).toEqual(['write-record', 'Paused', '']);
    const { batch } = planCluster(said.declared, seen(withRecord(said, { firstReadyAt: null })), FACTS);
    expect(batch).toMatchObject([{ next: { intents: [], firstReadyAt: null } }]);
    const changed = planCluster(said.declared, seen(withRecord(said, { specHash: 'of before' })), FACTS);
    expect(changed.batch).toMatchObject([{ why: 'the cluster spec was accepted', next: { intents: [] } }]);
  });

  it('warns an operator who might resume it that its spec is missing', () => {
    const pause: Intent = { ...confirm, id: 'p', kind: 'pause' };
    const facts = { ...FACTS, announced: { graceMs: 30_000, deletesAt: null } };
    const heldIn = (at: Situation, declared = at.declared) =>
      planCluster(declared, seen(withRecord(at, { intents: [pause] })), facts).holds[0];
    expect(heldIn(steady)).toMatchObject({ why: 'paused by ann', release: 'skep resume demo' });
    const timed = withRecord(steady, { intents: [{ ...pause, until: START + 60_000, reason: 'disks' }] });
    expect(planCluster(steady.declared, seen(timed), facts).holds[0]?.why).toBe(
      'paused by ann until 2023-11-14 22:14:20 UTC: disks',
    );
    expect(heldIn(policy('Retain'), absent())).toMatchObject({ release: 'skep resume demo' });
    expect(heldIn(policy('Delete'), absent())).toMatchObject({
      why: expect.stringMatching(/the cluster spec is missing, so skep deletes the cluster 30s after the pause ends/),
      release: 'restore the cluster spec, then skep resume demo',
      beginsDeletion: true,
    });
    expect(heldIn(policy('Confirm'), absent())).toMatchObject({
      why: 'paused by ann; and the cluster spec is missing',
    });
    expect(heldIn(policy('Confirm'), absent())).not.toHaveProperty('beginsDeletion');
  });

  it('is named in the commands that clear a hold, so that they run as printed', () => {
    const members = [...steady.swarm.members, aMember('gone', { state: 'down' })];
    const rotating = { ...steady, swarm: { ...steady.swarm, members, rootRotationInProgress: true } };
    const [hold] = planCluster(steady.declared, seen(rotating), FACTS).holds;
    expect(hold?.release).toContain('skep docker demo -- node rm --force gone');
  });

  it('has the deletion confirmation removed from its record even while other steps run', () => {
    const [survivor, swarmId] = [steady.swarm.through, steady.swarm.id];
    const recovery = { how: 'survivor', survivor, swarmId, removes: [] } as const;
    const recover: Intent = { ...confirm, id: 'r', kind: 'recover', recovery };
    const { batch } = planCluster(
      steady.declared,
      seen(withRecord(steady, { intents: [confirm, recover] }), {
        swarm: { ok: false, problem: { kind: 'no-leader', detail: 'x' } },
      }),
      { ...FACTS, unreachableSince: START - 600_000 },
    );
    expect(batch).toMatchObject([{ next: { intents: [recover] } }, { kind: 'force-new-cluster' }]);
  });
});

describe('a cluster without a record', () => {
  const document = (spec = {}): Declared => ({ kind: 'document', desired: aDesired({ spec }) });
  it.each<[string, () => readonly string[], readonly string[]]>([
    ['is accepted', () => born(document()), ['write-record', '', '']],
    ['is held while it is paused', () => born(document({ paused: true })), ['', 'Paused', '']],
    ['is held while two specs claim its name', () => born(conflict), ['', 'NameConflict', '']],
    ['is held while its file has errors', () => born(broken), ['', 'SpecInvalid', '']],
    ['needs no steps without a spec', () => born(absent()), ['', '', '']],
  ])('%s', (_, found, expected) => expect(found()).toEqual(expected));

  it('waits while it is unknown whether machines exist', () => {
    expect(born(document(), unseen)).toEqual(['', '', expect.stringMatching(/^cannot observe the machines/)]);
  });

  it('reports the locations of the specs that claim its name', () => {
    expect(planCluster(conflict, anObserved(), FACTS).holds[0]?.why).toMatch(/demo\.yaml:1, demo\.yaml:9$/);
  });
});

it('a failed observation is retried after two seconds', () => {
  expect(planCluster(more.declared, seen(more, { ...silent, ...unseen }), FACTS).waits).toMatchObject([
    { recheckMs: 2_000 },
  ]);
});
