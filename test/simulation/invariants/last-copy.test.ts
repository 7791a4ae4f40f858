import { describe, expect, it } from 'vitest';
import { fail, ok } from '../../../src/base/result.ts';
import { asideMarkOf } from '../../../src/controller/plan/moves/phase-work.ts';
import type { DataAction } from '../../../src/model/data/data-work.ts';
import type { Move } from '../../../src/model/data/move.ts';
import type { Hold } from '../../../src/model/hold.ts';
import type { World, WorldSnapshot } from '../../../src/providers/simulated/world.ts';
import { INVARIANTS } from '../../../src/simulation/invariants/all.ts';
import type { ReconcileEntry } from '../../../src/simulation/trace.ts';
import { START } from '../../support/planner/builders.ts';
import { aLook, anEffect, aTrace, aWorld, machineIn, memberIn, runTask } from '../support/a-trace.ts';

const writesUntil = (until: number) => ({ original: until });
const aSnapshot = (until: number, more: Partial<WorldSnapshot> = {}): WorldSnapshot => ({
  ...{ id: 'one', service: 'shop', at: until, bytes: 1, volumes: ['data'], writes: { data: writesUntil(until) } },
  ...more,
});

describe('S43: the last copy of a write', () => {
  /** web-1 has set its files aside, and is deleted. */
  function afterRemoval(change: (world: World) => void): number {
    const world = aWorld({ managers: 1, workers: { web: 2 } });
    runTask(world, 'web-2', ['data']);
    const replaced = { service: 'shop', mark: '_moved_1', source: 'data' };
    machineIn(world, 'web-1').things = [
      { kind: 'free', name: 'aside', at: START, replaced, writes: writesUntil(START) },
    ];
    change(world);
    const removal = anEffect('remove-machine', world, (after) => {
      after.machines = after.machines.filter(({ id }) => id !== 'web-1');
    });
    return INVARIANTS.S43(aTrace([removal])).length;
  }
  const onDestination = (until: number) => (world: World) => {
    machineIn(world, 'web-2').things = [{ kind: 'volume', name: 'data', at: START, writes: writesUntil(until) }];
  };

  it.each<[string, (world: World) => void, number]>([
    ['the destination has restored an older backup', onDestination(START - 1), 1],
    ['the destination has started empty', () => {}, 1],
    ['the destination has every write', onDestination(START), 0],
    ['a backup has every write', (world) => void Object.assign(world, { copies: [aSnapshot(START)] }), 0],
    ['the node is discarded', (w) => void Object.assign(memberIn(w, 'web-1').labels, { 'skep.data': 'discard' }), 0],
  ])('is judged when %s', (_, change, violations) => expect(afterRemoval(change)).toBe(violations));

  it.each([
    [START - 1, 1],
    [START, 0],
  ])('may be a snapshot of a move, unless a disk has it too: %#', (until, violations) => {
    const world = aWorld({ managers: 1, workers: { web: 2 } });
    world.copies = [aSnapshot(START, { isFinal: true })];
    onDestination(until)(world);
    const violationsOf = (act: DataAction) => {
      const start = anEffect('begin-data-work', world, (after) => {
        machineIn(after, 'web-2').helper = { id: 'work', service: 'shop', act, begunAt: 0, endsAt: 0, result: null };
      });
      return INVARIANTS.S43(aTrace([start])).length;
    };
    const tidy = { kind: 'aside', sources: ['data'], mark: '_moved_1' } as const;
    expect([violationsOf({ kind: 'forget', backups: ['one'] }), violationsOf(tidy)]).toEqual([violations, 0]);
    world.copies = [...world.copies, aSnapshot(START + 7 * 86_400_000, { id: 'two', isFinal: true, writes: {} })];
    expect(violationsOf(tidy)).toBe(violations);
    world.copies = [aSnapshot(START, { isFinal: false })];
    const ofRounds = { ...tidy, mark: asideMarkOf({ asked: START }) };
    expect([violationsOf(ofRounds), violationsOf({ ...ofRounds, keepsRounds: true })]).toEqual([violations, 0]);
  });
});

describe('S44: a move of a rollout', () => {
  function reconcileAt(minutes: number, isObserved = false, holds: readonly Hold[] = []): ReconcileEntry {
    const world = aWorld({ managers: 1 });
    const move = { service: 'shop', phase: 'bring', rollout: { lastRequest: 0 } } as Move;
    Object.assign(world.record ?? {}, { backups: { services: {}, move } });
    const entry = aLook(world, { at: minutes * 60_000 });
    const helper = isObserved ? ok(null) : fail({ kind: 'unreachable', what: 'web-2', detail: 'no login' } as const);
    return {
      ...entry,
      observed: { ...entry.observed, data: { helper, repositoryError: null } },
      plan: { ...entry.plan, holds },
    };
  }
  const violationsOf = (...entries: readonly ReconcileEntry[]) => INVARIANTS.S44(aTrace(entries)).length;

  it('must not be unobservable for an hour in a row without a hold', () => {
    expect(violationsOf(reconcileAt(0), reconcileAt(60))).toBe(1);
    expect(violationsOf(reconcileAt(0), reconcileAt(59))).toBe(0);
    expect(violationsOf(reconcileAt(0), reconcileAt(30, true), reconcileAt(60))).toBe(0);
    expect(violationsOf(reconcileAt(0), reconcileAt(60, false, [{ reason: 'ReplacementHeld' } as Hold]))).toBe(0);
  });
});
