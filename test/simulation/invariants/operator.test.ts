import { describe, expect, it } from 'vitest';
import type { Intent } from '../../../src/model/record.ts';
import type { World } from '../../../src/providers/simulated/world.ts';
import { INVARIANTS } from '../../../src/simulation/invariants/all.ts';
import type { FollowedAdvice, ReconcileEntry, TracedFiles, TraceEntry } from '../../../src/simulation/trace.ts';
import { START } from '../../support/planner/builders.ts';
import { aLook, anEffect, aTrace, aWorld, CLUSTER, swarmIn } from '../support/a-trace.ts';

const judged = (invariant: keyof typeof INVARIANTS, ...entries: TraceEntry[]): readonly string[] =>
  INVARIANTS[invariant](aTrace(entries)).map(({ why }) => why);
const WEB = { managers: 1, workers: { web: 2 } } as const;

describe('S22: abandoning a running swarm', () => {
  const giveUp = (world: World): void => {
    if (world.record) world.record = { ...world.record, swarmId: null };
  };

  it('is detected in the record, and on force-new-cluster', () => {
    const { id } = swarmIn(aWorld(WEB));
    expect(judged('S22', anEffect('write-record', aWorld(WEB), giveUp))).toEqual([
      `demo: swarm ${id} is abandoned although it has a leader`,
    ]);
    expect(
      judged(
        'S22',
        anEffect('force-new-cluster', aWorld(WEB), () => {}),
      ),
    ).toEqual([`demo: swarm ${id} is recreated although it had a leader`]);
  });

  it('counts a duplicated request only once', () => {
    const world = aWorld(WEB);
    swarmIn(world).leader = null;
    const begin = anEffect('force-new-cluster', world, () => {});
    const again = anEffect('force-new-cluster', aWorld(WEB), () => {});
    expect(judged('S22', begin, again)).toEqual([]);
    expect(judged('S22', begin, { ...again, at: begin.at + 1 })).toHaveLength(1);
  });

  it('is allowed if the swarm has no leader', () => {
    const world = aWorld(WEB);
    swarmIn(world).leader = null;
    expect(judged('S22', anEffect('write-record', world, giveUp))).toEqual([]);
    expect(
      judged(
        'S22',
        anEffect('force-new-cluster', world, () => {}),
      ),
    ).toEqual([]);
  });

  it('is allowed if skep takes the swarm back as soon as it is reachable', () => {
    const given = anEffect('write-record', aWorld(WEB), giveUp);
    const away = aWorld(WEB);
    giveUp(away);
    const { swarmId = null } = aWorld(WEB).record ?? {};
    const takeBack = (world: World): void => {
      if (world.record) world.record = { ...world.record, swarmId };
    };
    const back = anEffect('write-record', away, takeBack, { at: given.at + 1 });
    const unasked = { kind: 'act', at: 0, action: 'recover', what: 'skep recover demo: start-over' } as const;
    expect(judged('S22', unasked, given, back)).toEqual([]);
    expect(judged('S22', unasked, given)).toHaveLength(1);
    // skep has advised it then.
    expect(judged('S22', given, back)).toHaveLength(1);
  });

  it('is a violation if skep advised it', () =>
    expect(judged('S22', { kind: 'harm', at: 1, what: 'demo: m1 was to leave' })).toEqual([
      'skep advised it: demo: m1 was to leave',
    ]));
});

describe('S9: the end of a pause', () => {
  const files = (at: number, names: readonly string[]): TracedFiles =>
    ({ kind: 'files', at, names, removed: [], vanished: false }) as unknown as TracedFiles;
  /** Deletes a minute after the beginning a cluster whose document has been gone for 50 s. */
  const deletionAfter = (...intents: readonly Partial<Intent>[]): readonly string[] => deletionWith(intents);
  function deletionWith(intents: readonly Partial<Intent>[], ...looks: readonly ReconcileEntry[]): readonly string[] {
    const at = 60_000;
    const world = { ...aWorld({ ...WEB, spec: { deletionPolicy: 'Delete' } }), at: START + at };
    if (world.record) world.record = { ...world.record, intents: intents as readonly Intent[] };
    const look = aLook(world, { listedAt: START + at, at });
    const mark = (after: World): void => {
      if (after.record) after.record = { ...after.record, deletion: { markedAt: START, because: 'gone' } };
    };
    const effect = anEffect('write-record', world, mark, { look, at });
    return judged('S9', files(0, [CLUSTER]), files(10_000, []), ...looks, effect);
  }

  it.each<[string, Partial<Intent>]>([
    ['an intent to resume', { kind: 'resume', at: START + 50_000, until: null }],
    ['the expiry of the pause', { kind: 'pause', at: START, until: START + 50_000 }],
  ])('%s must be followed by a full grace period before a deletion', (_, intent) =>
    expect(deletionAfter(intent)).toEqual([
      'demo: deletion marked although its pause ended 10000 ms earlier, without a warning that this deletes it',
    ]),
  );

  it('counts even if the record no longer has the pause', () => {
    const paused = { ...aWorld({ ...WEB, spec: { deletionPolicy: 'Delete' } }), at: START + 20_000 };
    const pause = { id: 'p', kind: 'pause', by: 'ops', at: START, reason: null, until: START + 50_000 } as const;
    if (paused.record) paused.record = { ...paused.record, intents: [pause] };
    expect(deletionWith([], aLook(paused, { at: 20_000 }))).toHaveLength(1);
  });

  it('does not block a deletion if it was long enough ago, or if an operator confirmed', () => {
    expect(deletionAfter({ kind: 'resume', at: START + 20_000, until: null })).toEqual([]);
    expect(deletionAfter({ kind: 'resume', at: START + 50_000, until: null }, { kind: 'confirm', at: START })).toEqual(
      [],
    );
  });
});

describe('S9: a stale web form', () => {
  const taken = (named: string, means: string): readonly string[] =>
    judged('S9', { kind: 'old-form', at: 1, cluster: CLUSTER, named, means });

  it('deletes nothing that it did not list', () => {
    expect(taken('skep heals nodes.', 'This starts the deletion of demo.')).toEqual([
      'demo: an old form is accepted that named “skep heals nodes.”, and it means “This starts the deletion of demo.”',
    ]);
    expect(taken('skep heals nodes.', 'skep heals nodes.')).toEqual([]);
  });
});

describe('L5: advice that is rejected', () => {
  let at = 0;
  const typed = (refusal: string | null, offersAlternative = false, afterMs = 60_000): FollowedAdvice => {
    at += afterMs;
    return { ...{ kind: 'followed', at, command: 'skep adopt', refusal, offersAlternative } };
  };

  it('is a violation after three rejections with no alternative', () =>
    expect(judged('L5', typed('no'), typed('no'), typed('no'), typed('no'))).toEqual([
      'skep advises skep adopt and then refuses it, without an alternative: no',
    ]));
  it('is allowed if the status may be stale', () => {
    const soon = (): FollowedAdvice => typed('no', false, 5_000);
    expect(judged('L5', soon(), soon(), soon(), soon())).toEqual([]);
  });
  it('is allowed if the rejection names an alternative, or the advice eventually works', () => {
    expect(judged('L5', typed('no'), typed('no', true), typed('no'), typed('no'))).toEqual([]);
    expect(judged('L5', typed('no'), typed('no'), typed(null), typed('no'))).toEqual([]);
  });
});
