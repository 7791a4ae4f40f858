import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { noFailpoint } from '../../../src/base/failpoint.ts';
import { fail, ok } from '../../../src/base/result.ts';
import type { MachineId } from '../../../src/model/ids.ts';
import { refused } from '../../../src/model/problem.ts';
import { createClaimStore, withId } from '../../../src/providers/cloud/claim-store.ts';
import type { Cloud } from '../../../src/providers/cloud/cloud.ts';
import { createMachines } from '../../../src/providers/cloud/machines.ts';
import { tagsFor } from '../../../src/providers/cloud/tags.ts';
import { createTracker } from '../../../src/providers/cloud/tracker.ts';
import { createDirectoryStore } from '../../../src/providers/remote/host-store.ts';
import { createFakeClock } from '../../support/fake-clock.ts';
import { removeFolder } from '../../support/remove-folder.ts';
import { aCloudRef } from './a-cloud-ref.ts';

const { signal } = new AbortController();
const ref = aCloudRef();

/** Machines of a cloud that lists these, by their pools, and does what it is asked by `mutate`. */
function listing(pools: readonly string[], mutate: Cloud['mutate'], clock = createFakeClock()) {
  const folder = mkdtempSync(join(tmpdir(), 'skep-machines-'));
  onTestFinished(() => removeFolder(folder));
  const facts = { zone: null, address: null, private: null, createdAt: null, ends: null };
  const machines = pools.map((pool, i) => {
    const tags = tagsFor('me', ref.cluster, { pool, zone: '', hash: 'v1:a' }, 'key');
    return { id: `${i}`, name: `m${i}`, state: 'running', ...facts, tags } as const;
  });
  const cloud: Cloud = { list: async () => ok({ account: null, machines }), mutate, close: async () => {} };
  const claimStore = createClaimStore(createDirectoryStore(folder));
  const common = { owner: 'me', cloud, claimStore, clock };
  const operations = createMachines({
    ...common,
    tracker: createTracker({ ...common, retriedAt: () => 0, onHint: () => {} }),
    loginKeys: async () => ok([]),
    startEngine: async () => ok(undefined),
    ensureEngine: async () => ok(undefined),
    isEngineOff: async () => false,
    failpoint: noFailpoint,
    closed: signal,
  });
  return { ...operations, claimStore };
}

it('a deletion that fails in the background is reported to the next reconciliation, which retries it', async () => {
  const clock = createFakeClock();
  let asked = 0;
  const refuse: Cloud['mutate'] = async () => {
    asked += 1;
    await clock.sleep(20_000);
    return refused('this token may only read');
  };
  const { removeMachine } = listing(['web'], refuse, clock);
  const remove = async () => {
    const told = removeMachine(ref, 'm0' as MachineId, signal);
    await clock.step(5_000);
    return told;
  };
  expect(await remove()).toEqual(ok(undefined));
  await clock.step(20_000);
  expect(await remove()).toEqual(refused('this token may only read'));
  expect(asked).toBe(2);
});

it('the machine limit is slightly above what the pools need, not counting machines of removed pools', async () => {
  // Three managers, one more while they are replaced, and two that are spare.
  const managers = Array<string>(6).fill('managers');
  const make = async (pools: readonly string[]) => {
    const { resize } = listing(pools, async () => ok({ id: 'new' }));
    const machine = { id: 'new' as MachineId, pool: 'managers', zone: 'a', hash: 'v1:a' };
    return resize(ref, { machines: [machine] } as never, signal);
  };
  expect(await make([...managers.slice(1), 'old', 'old'])).toEqual(ok(undefined));
  expect(await make([...managers, 'old', 'old'])).toMatchObject({ problem: { kind: 'no-capacity' } });
});

describe('the claim of a machine whose zone has no capacity', () => {
  const name = 'new' as MachineId;
  const NO_CAPACITY = fail({ kind: 'no-capacity', what: 'sold out' } as const);

  /** Asks for a machine in zone `a`. Returns the claimed zone at each request to the cloud, and at the end. */
  async function claimedZones(hasCapacity: string | null, hasLateMachine = false) {
    const zones: (string | undefined)[] = [];
    const noteZone = async () => zones.push((await claimStore.read(ref.cluster))?.claims[0]?.zone);
    const { resize, claimStore } = listing([], async (_, request) => {
      await noteZone();
      if (hasLateMachine) await claimStore.change(ref.cluster, (stored) => withId(stored, name, 'late'));
      return request.do === 'create' && request.machine.zone === hasCapacity ? ok({ id: 'id' }) : NO_CAPACITY;
    });
    await resize(ref, { machines: [{ id: name, pool: 'managers', zone: 'a', hash: 'v1:a' }] } as never, signal);
    await noteZone();
    return zones;
  }

  it('names the next zone before the cloud is asked', async () => {
    expect(await claimedZones('b')).toEqual(['a', 'b', 'b']);
  });

  it('returns to the preferred zone if all are full', async () => {
    expect(await claimedZones(null)).toEqual(['a', 'b', 'a']);
  });

  it('keeps the zone in which an earlier request has created the machine meanwhile', async () => {
    expect(await claimedZones('b', true)).toEqual(['a', 'a', 'a']);
  });
});
