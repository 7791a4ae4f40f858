import { describe, expect, it } from 'vitest';
import type { ClusterName, MachineId } from '../../../src/model/ids.ts';
import { withDeleting, withHostKey, withId, withRetryTime } from '../../../src/providers/cloud/claim-store.ts';
import { isDeletionSettled, type MachineClaim, type StoredClaims } from '../../../src/providers/cloud/machine-claim.ts';
import type { PluginMachine } from '../../../src/providers/cloud/program/protocol.ts';
import { tagsFor } from '../../../src/providers/cloud/tags.ts';
import {
  deletable,
  type TrackingFacts,
  trackMachines,
  updatedClaims,
} from '../../../src/providers/cloud/track-machines.ts';

const CLUSTER = 'prod' as ClusterName;
const HASH = 'v1:9b1c44d02e7a3f55';

const aClaim = (name: string, over: Partial<MachineClaim> = {}): MachineClaim => ({
  ...{ name: name as MachineId, pool: 'web', zone: 'a', hash: HASH, at: 1_000 },
  ...(over.id !== undefined && { isListed: true }),
  ...over,
});
function listed(id: string, name: string, over: Partial<PluginMachine> = {}, owner = 'me'): PluginMachine {
  const tags = tagsFor(owner, CLUSTER, aClaim(name), 'key');
  const facts = { zone: null, address: '10.0.0.1', private: null, createdAt: null, ends: null };
  return { id, name, state: 'running', ...facts, tags, ...over };
}
function tracking(over: Partial<TrackingFacts> & { readonly machines?: readonly PluginMachine[] } = {}) {
  const { machines = [], ...facts } = over;
  return trackMachines({
    ...{
      owner: 'me',
      cluster: CLUSTER,
      stored: null,
      deleted: new Set(),
      listedBefore: new Set(),
      answers: new Map(),
      hasPendingRequest: () => false,
      retriedAt: 0,
      now: 100_000,
    },
    listing: { account: null, machines: [...machines] },
    ...facts,
  });
}
const none = (): boolean => false;
const storedClaims = (claims: readonly MachineClaim[], over: Partial<StoredClaims> = {}): StoredClaims => ({
  ...{ account: null, claims },
  ...over,
});

describe('machine tracking', () => {
  it('includes claimed machines, listed or not, and listed machines without a claim', () => {
    const { machines, doubt } = tracking({
      stored: storedClaims([aClaim('one'), aClaim('two')]),
      machines: [listed('1', 'one'), listed('3', 'three')],
    });
    expect(machines.map(({ claim, listed: there }) => [claim.name, claim.hash, there?.id ?? null])).toEqual([
      ['one', HASH, '1'],
      ['two', HASH, null],
      ['three', HASH, '3'],
    ]);
    expect(doubt).toBeNull();
  });

  describe('with two machines of the same name', () => {
    const twins = [
      listed('2', 'one', { createdAt: '2026-12-21T23:05:11Z' }),
      listed('1', 'one', { createdAt: '2026-12-21T23:05:12Z' }),
    ];
    const kept = (over: Partial<TrackingFacts>) => {
      const { machines, duplicates } = tracking({ machines: twins, ...over });
      return [machines[0]?.listed?.id, machines[0]?.isAmbiguous ?? false, duplicates.map(({ id }) => id)];
    };

    it('keeps the known one, or the older one if neither can be a node yet', () => {
      expect(kept({ stored: storedClaims([aClaim('one', { id: '1' })]) })).toEqual(['1', false, ['2']]);
      expect(kept({ stored: storedClaims([aClaim('one')]) })).toEqual(['2', false, ['1']]);
    });

    it('keeps the one that is a node if the claim is lost, and both until one reports that it is', () => {
      expect(kept({})).toEqual(['2', true, []]);
      expect(kept({ answers: new Map([['2', 'no node']]) })).toEqual(['1', true, []]);
      expect(kept({ answers: new Map([['2', 'silent']]) })).toEqual(['1', true, []]);
      expect(
        kept({
          answers: new Map([
            ['1', 'node'],
            ['2', 'silent'],
          ]),
        }),
      ).toEqual(['1', false, ['2']]);
      expect(
        kept({
          answers: new Map([
            ['1', 'no node'],
            ['2', 'silent'],
          ]),
        }),
      ).toEqual(['2', true, []]);
      expect(
        kept({
          answers: new Map([
            ['1', 'no node'],
            ['2', 'no node'],
          ]),
        }),
      ).toEqual(['2', false, ['1']]);
    });

    it('waits for the node if the list contains only the duplicate', () => {
      const stored = storedClaims([aClaim('one', { id: '1', hostKey: 'ssh-ed25519 A' })]);
      const tracked = tracking({ stored, machines: twins.slice(0, 1) });
      expect([tracked.machines.map(({ listed: there }) => there), tracked.duplicates]).toEqual([[null], []]);
      const found = { tracked, account: null, isGone: none, isStaying: none };
      expect(updatedClaims(stored, found, 9).claims).toEqual(stored.claims);
    });

    it('deletes the duplicate if the node was deleted', () => {
      const stored = storedClaims([aClaim('one', { id: '1', hostKey: 'ssh-ed25519 A', isGoing: true })]);
      const { machines } = tracking({ stored, machines: twins.slice(0, 1) });
      expect(machines.map(deletable)).toMatchObject([{ id: '2' }]);
    });

    it('records neither while it is uncertain', () => {
      const tracked = tracking({ machines: twins });
      const found = { tracked, account: null, isGone: none, isStaying: none };
      expect(updatedClaims(null, found, 9).claims).toEqual([]);
    });
  });

  it('deletes a partially created machine, unless its creation is in progress', () => {
    const machines = [listed('1', 'one', { state: 'failed' })];
    const stored = storedClaims([aClaim('one')]);
    expect(tracking({ stored, machines }).duplicates.map(({ id }) => id)).toEqual(['1']);
    expect(tracking({ stored, machines, hasPendingRequest: (name) => name === 'one' }).duplicates).toEqual([]);
  });

  it('leaves a failed node to normal node removal, because it may have data', () => {
    const machines = [listed('1', 'one', { state: 'failed' })];
    const served = storedClaims([aClaim('one', { id: '1', hostKey: 'ssh-ed25519 A' })]);
    const { machines: kept, duplicates } = tracking({ stored: served, machines });
    expect([kept.map((one) => one.listed?.id), duplicates]).toEqual([['1'], []]);
  });

  it('leaves a failed machine without a claim to normal node removal, because its claim may be lost', () => {
    const machines = [listed('1', 'one', { state: 'failed' })];
    const { machines: kept, duplicates } = tracking({ machines });
    expect([kept.map((one) => one.listed?.id), duplicates]).toEqual([['1'], []]);
    const tracked = tracking({ machines: [listed('1', 'one')] });
    const stored = updatedClaims(null, { tracked, account: null, isGone: none, isStaying: none }, 9);
    expect(tracking({ stored, machines }).duplicates).toEqual([]);
  });

  it('never deletes machines of another owner or another cluster', () => {
    const others = [
      listed('1', 'one', { state: 'failed' }, 'you'),
      listed('2', 'two', { tags: { 'skep-owner': 'me', 'skep-cluster': 'other' }, state: 'failed' }),
      listed('3', 'three', { tags: {}, state: 'failed' }),
    ];
    expect(tracking({ machines: others })).toMatchObject({
      machines: [],
      duplicates: [],
      listedCount: 0,
      others: ['you'],
    });
  });

  it('excludes a machine that was just deleted, although a stale list contains it', () => {
    const machines = [listed('1', 'one')];
    const deleted = new Set(['1']);
    expect(tracking({ machines, deleted })).toMatchObject({ machines: [], listedCount: 0, undeleted: machines });
    const going = [listed('1', 'one', { state: 'deleting' })];
    expect(tracking({ machines: going, deleted })).toMatchObject({ machines: [], listedCount: 0, undeleted: [] });
  });

  it('distrusts a list that contains none of the machines, until an operator confirms it', () => {
    const claims = [aClaim('one', { id: '1' }), aClaim('two', { id: '2' })];
    expect(tracking({ stored: storedClaims(claims) }).doubt).toContain('any of its machines');
    expect(tracking({ stored: storedClaims(claims), machines: [listed('2', 'two')] }).doubt).toBeNull();
    expect(tracking({ stored: storedClaims([aClaim('one')]) }).doubt).toBeNull(); // none was ever made
    const stored = storedClaims(claims, { emptySince: 5_000 });
    expect(tracking({ stored, retriedAt: 4_999 }).doubt).not.toBeNull();
    expect(tracking({ stored, retriedAt: 5_001 }).doubt).toBeNull();
  });

  it('reports as missing only machines that were once listed or reachable', () => {
    const { isListed: _, ...accepted } = aClaim('one', { id: '1' });
    expect(tracking({ stored: storedClaims([accepted]) }).doubt).toBeNull();
    expect(tracking({ stored: storedClaims([accepted]), listedBefore: new Set(['1']) }).doubt).not.toBeNull();
    const answered = { ...accepted, hostKey: 'ssh-ed25519 A' };
    expect(tracking({ stored: storedClaims([answered]) }).doubt).not.toBeNull();
  });

  it('trusts an empty list after the last listed machine was deleted', () => {
    const stored = storedClaims([aClaim('one', { id: '1' }), aClaim('two', { id: '2' })]);
    const one = 'one' as MachineId;
    expect(tracking({ stored: withDeleting(stored, one) }).doubt).not.toBeNull();
    expect(tracking({ stored: withDeleting(stored, one, ['two' as MachineId]) }).doubt).toBeNull();
    // The first list was of another account, and had nothing.
    const wrong = withDeleting({ ...stored, account: 'theirs' }, one, ['two' as MachineId], 'ours');
    expect(tracking({ stored: wrong, listing: { account: 'ours', machines: [] } }).doubt).toBeNull();
  });

  it('distrusts the list of another account, until an operator confirms it or it contains one of the machines', () => {
    const stored = storedClaims([aClaim('one', { id: '1' })], { account: 'ours', emptySince: 1 });
    const theirs = (machines: PluginMachine[]) => ({ stored, listing: { account: 'theirs', machines } });
    expect(tracking(theirs([listed('2', 'two')])).doubt).toContain('account ours');
    expect(tracking({ ...theirs([]), retriedAt: 2 }).doubt).toBeNull();
    const renamed = tracking(theirs([listed('1', 'one')]));
    expect(renamed.doubt).toBeNull();
    const found = { tracked: renamed, account: 'theirs', isGone: none, isStaying: none };
    expect(updatedClaims(stored, found, 9)).toMatchObject({ account: 'theirs', claims: [{ id: '1' }] });
  });
});

it('a machine that was requested twice may reappear for a minute after its deletion', () => {
  const claim = aClaim('one', { id: '1', isGoing: true });
  expect(isDeletionSettled(claim, 50_000)).toBe(true);
  const again = withRetryTime(storedClaims([claim]), claim.name, 40_000)?.claims[0] ?? claim;
  expect([isDeletionSettled(again, 99_000), isDeletionSettled(again, 100_000)]).toEqual([false, true]);
});

it('a late response about a second machine does not mark the first one, which may be a node, as the duplicate', () => {
  const served = storedClaims([aClaim('one', { id: '1', hostKey: 'ssh-ed25519 A' })]);
  const stored = withId(served, 'one' as MachineId, '2');
  const { duplicates } = tracking({ stored, machines: [listed('2', 'one'), listed('1', 'one')] });
  expect(duplicates.map(({ id }) => id)).toEqual(['2']);
});

it('the machine that received its own host key is the node, regardless of what the list reports about another', () => {
  const stored = withHostKey(storedClaims([aClaim('one')]), 'one' as MachineId, 'ssh-ed25519 A', '2');
  const machines = [listed('1', 'one', { state: 'starting' }), listed('2', 'one')];
  expect(tracking({ stored, machines }).duplicates.map(({ id }) => id)).toEqual(['1']);
});

describe('updating claims after an observation', () => {
  it('adds machine IDs, and keeps claims that were added meanwhile', () => {
    const tracked = tracking({
      stored: storedClaims([aClaim('one')]),
      machines: [listed('1', 'one'), listed('3', 'three')],
    });
    const now = storedClaims([aClaim('one'), aClaim('new')]);
    const { claims, account } = updatedClaims(now, { tracked, account: 'ours', isGone: none, isStaying: none }, 9);
    expect(claims.map(({ name, id }) => [name, id])).toEqual([
      ['one', '1'],
      ['new', undefined],
      ['three', '3'],
    ]);
    expect(account).toBe('ours');
  });

  it('drops deleted machines, except while the list is distrusted', () => {
    const stored = storedClaims([aClaim('one', { id: '1' })], { account: 'ours' });
    const gone = { account: 'ours', isGone: () => true, isStaying: none };
    expect(updatedClaims(stored, { tracked: { ...tracking({ stored }), doubt: null }, ...gone }, 9).claims).toEqual([]);
    expect(updatedClaims(stored, { tracked: tracking({ stored }), ...gone }, 9)).toEqual({
      ...stored,
      emptySince: 9,
    });
    const since = { ...stored, emptySince: 7 };
    expect(updatedClaims(since, { tracked: tracking({ stored: since }), ...gone }, 9)).toEqual(since);
  });
  it("keeps an operator's confirmation while the list contains none of the machines", () => {
    const stored = storedClaims([aClaim('one', { id: '1' })], { emptySince: 7 });
    const next = (machines: PluginMachine[]) => {
      const tracked = tracking({ stored, machines, retriedAt: 8 });
      return updatedClaims(stored, { tracked, account: null, isGone: none, isStaying: none }, 9).emptySince;
    };
    expect([next([]), next([listed('1', 'one')])]).toEqual([7, undefined]);
  });

  it('reverts a deletion that did not happen, and keeps one whose machine may still appear', () => {
    const stored = storedClaims([aClaim('one', { id: '1', isGoing: true }), aClaim('two', { isGoing: true })]);
    const tracked = tracking({ stored, machines: [listed('1', 'one')], now: 50_000 });
    const next = (isStaying: () => boolean, now: number) =>
      updatedClaims(stored, { tracked, account: null, isGone: none, isStaying }, now).claims;
    expect(next(none, 50_000).map(({ name, isGoing }) => [name, isGoing])).toEqual([
      ['one', true],
      ['two', true],
    ]);
    expect(next(() => true, 61_000)).toEqual([aClaim('one', { id: '1' })]);
  });
});
