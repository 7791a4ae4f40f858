import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../../src/base/random.ts';
import { type LeaderOptions, type Leadership, runLeader } from '../../../src/controller/loop/lease.ts';
import { LEASE_TIMES, PLACEHOLDER_HOLDER_PREFIX } from '../../../src/controller/loop/lease-times.ts';
import type { LeaseStore } from '../../../src/model/lease.ts';
import { createFakeClock, type FakeClock } from '../../support/fake-clock.ts';
import { collectEvents } from './support/collect-events.ts';
import { createMemoryLease } from './support/memory-lease.ts';

/** One process that works for ever once it leads; its last effect ends `windDownMs` after it was told to stop. */
function candidate(
  clock: FakeClock,
  store: LeaseStore,
  {
    id = 'me',
    windDownMs = 0,
    seed = 1,
    ...more
  }: { id?: string; windDownMs?: number; seed?: number } & Partial<LeaderOptions> = {},
) {
  const stop = new AbortController();
  const sink = collectEvents();
  const terms: { term: number; at: number }[] = [];
  let leadership: Leadership | null = null;
  const ended = runLeader(
    {
      store,
      id,
      clock,
      random: seededRandom(seed),
      sink,
      times: LEASE_TIMES,
      highestTerm: async () => 0,
      onStandby: () => {},
      isInPlace: () => true,
      onLeading: async (given) => {
        leadership = given;
        terms.push({ term: given.term, at: clock.monotonic() });
        await new Promise((resolve) => given.signal.addEventListener('abort', resolve));
        await clock.sleep(windDownMs);
      },
      ...more,
    },
    stop.signal,
  );
  async function finish(): Promise<void> {
    stop.abort();
    await clock.step(windDownMs);
    await ended;
    expect(clock.sleepers()).toBe(0);
  }
  return {
    stop,
    ended,
    finish,
    sink,
    terms,
    mayStart: () => leadership?.mayStart() ?? false,
    leadership: () => leadership,
  };
}

const ghost = (renewals = 0, released = false) => ({ holder: 'ghost', term: 4, renewals, released });

describe('runLeader', () => {
  it('acquires a never-held lease immediately, renews it, and releases it on exit', async () => {
    const clock = createFakeClock();
    const store = createMemoryLease();
    const me = candidate(clock, store);
    await clock.step(10_000);
    expect(me.terms).toEqual([{ term: 1, at: 0 }]);
    expect(store.stored).toMatchObject({ holder: 'me', term: 1, renewals: 5, released: false });
    await me.finish();
    expect(store.stored).toMatchObject({ holder: 'me', term: 1, released: true });
    expect(clock.sleepers()).toBe(0);
  });

  it('keeps renewing the lease until its last operation has finished', async () => {
    const clock = createFakeClock();
    const store = createMemoryLease();
    const me = candidate(clock, store, { windDownMs: 3_000 });
    await clock.step(1_000);
    me.stop.abort();
    expect(me.mayStart()).toBe(false);
    await clock.step(2_900);
    expect(store.stored).toMatchObject({ released: false, renewals: 1 });
    await clock.step(200);
    await me.ended;
    expect(store.stored).toMatchObject({ released: true });
  });

  it('counts a slow renewal from its request, because a standby may have seen it then', async () => {
    const clock = createFakeClock();
    const store = createMemoryLease();
    const { renewMs, renewDeadlineMs } = LEASE_TIMES;
    const swap: LeaseStore['swap'] = async (...args) => {
      if (clock.monotonic() > renewMs) throw new Error('unreachable');
      const isSwapped = await store.swap(...args);
      if (clock.monotonic() === renewMs) await clock.sleep(1_000);
      return isSwapped;
    };
    const me = candidate(clock, { ...store, swap });
    await clock.step(renewMs + renewDeadlineMs - 1);
    expect(me.mayStart()).toBe(true);
    await clock.step(1);
    expect(me.mayStart()).toBe(false);
    await me.finish();
  });

  it('takes over 12 to 17 s after a crash, at any point in the renewal period', async () => {
    await fc.assert(
      fc.asyncProperty(fc.integer(), fc.integer({ min: 0, max: 9_000 }), async (seed, livesForMs) => {
        const clock = createFakeClock();
        const store = createMemoryLease(ghost());
        const me = candidate(clock, store, { seed });
        let renewedAt = 0;
        for (let at = 2_000; at <= livesForMs; at += 2_000) {
          await clock.step(2_000);
          store.stored = ghost(at);
          renewedAt = at;
        }
        await clock.step(17_000 - (clock.monotonic() - renewedAt));
        const [taken] = me.terms;
        expect(taken?.term).toBe(5);
        expect((taken?.at ?? 0) - renewedAt).toBeGreaterThanOrEqual(12_000);
        await me.finish();
      }),
      { numRuns: 50 },
    );
  });

  it('takes over within 3 s of a clean exit', async () => {
    const clock = createFakeClock();
    const store = createMemoryLease(ghost());
    const me = candidate(clock, store);
    await clock.step(3_100);
    store.stored = ghost(1, true);
    await clock.step(3_000);
    expect(me.terms.map(({ term }) => term)).toEqual([5]);
    expect(me.sink.codes()).toEqual(['SKP402', 'SKP401']);
    await me.finish();
  });

  it('acquires a term higher than that of any record', async () => {
    const clock = createFakeClock();
    const me = candidate(clock, createMemoryLease(ghost(0, true)), { highestTerm: async () => 41 });
    await clock.step(1);
    expect(me.terms.map(({ term }) => term)).toEqual([42]);
    await me.finish();
  });

  it.each(['error', 'silence'] as const)(
    'starts nothing after 8 s of %s, and continues with a new term',
    async (fault) => {
      const clock = createFakeClock();
      const store = createMemoryLease();
      const me = candidate(clock, store, { windDownMs: 1_000 });
      await clock.step(4_000);
      store.fault = fault;
      await clock.step(7_900);
      expect(me.mayStart()).toBe(true);
      await clock.step(100);
      expect(me.mayStart()).toBe(false);
      expect(me.leadership()?.signal.aborted).toBe(true);
      store.fault = 'none';
      await clock.step(5_000);
      expect(me.terms.map(({ term }) => term)).toEqual([1, 2]);
      await me.finish();
      expect(clock.sleepers()).toBe(0);
    },
  );

  it('starts nothing after a suspension, even before it has checked its lease', async () => {
    const clock = createFakeClock();
    let asleepMs = 0;
    const me = candidate({ ...clock, monotonic: () => clock.monotonic() + asleepMs }, createMemoryLease());
    await clock.step(4_500);
    asleepMs = 8_000;
    expect(me.leadership()?.signal.aborted).toBe(false);
    expect(me.mayStart()).toBe(false);
    await me.finish();
  });

  it('aborts running work 12 s after the last renewal, when other controllers may take over', async () => {
    const clock = createFakeClock();
    const store = createMemoryLease();
    const me = candidate(clock, store, { windDownMs: 60_000 });
    await clock.step(4_000);
    store.fault = 'silence';
    await clock.step(11_900);
    expect(me.leadership()?.signal.aborted).toBe(true);
    expect(me.leadership()?.expired.aborted).toBe(false);
    await clock.step(200);
    expect(me.leadership()?.expired.aborted).toBe(true);
    await me.finish();
  });

  it('aborts immediately after a suspension of that length, or when another controller holds the lease', async () => {
    const clock = createFakeClock();
    let asleepMs = 0;
    const slept = candidate({ ...clock, monotonic: () => clock.monotonic() + asleepMs }, createMemoryLease());
    await clock.step(4_500);
    asleepMs = 12_000;
    expect(slept.mayStart()).toBe(false);
    expect(slept.leadership()?.expired.aborted).toBe(true);
    await slept.finish();

    const store = createMemoryLease();
    const robbed = candidate(clock, store, { windDownMs: 60_000 });
    await clock.step(1_000);
    store.stored = ghost();
    await clock.step(1_001);
    expect(robbed.leadership()?.expired.aborted).toBe(true);
    await robbed.finish();
  });

  it('does not mistake its own renewal for another holder when the response was lost', async () => {
    const clock = createFakeClock();
    const store = createMemoryLease();
    const me = candidate(clock, store);
    await clock.step(1_000);
    store.fault = 'lost-reply';
    await clock.step(3_000);
    store.fault = 'none';
    await clock.step(10_000);
    expect(me.terms).toHaveLength(1);
    expect(me.mayStart()).toBe(true);
    await me.finish();
  });

  it('stops immediately and goes to standby when another controller holds the lease', async () => {
    const clock = createFakeClock();
    const store = createMemoryLease();
    const me = candidate(clock, store);
    await clock.step(1_000);
    store.stored = ghost();
    await clock.step(1_000);
    expect(me.mayStart()).toBe(false);
    expect(me.sink.codes()).toContain('SKP403');
    await me.finish();
    expect(store.stored).toEqual(ghost());
  });

  it('stops before the next operation when the lease file is deleted, and waits before acquiring a new lease', async () => {
    const clock = createFakeClock();
    const store = createMemoryLease();
    let inPlace = true;
    const me = candidate(clock, store, { isInPlace: () => inPlace, highestTerm: async () => 1 });
    await clock.step(20_500);
    const [first] = me.terms;
    inPlace = false;
    store.stored = null;
    expect(me.mayStart()).toBe(false);
    inPlace = true;
    await clock.step(11_900);
    expect(me.terms).toHaveLength(1);
    expect(store.stored).toMatchObject({ holder: 'nobody, says me', term: 1, released: false });
    await clock.step(2_000);
    expect(me.terms.map(({ term }) => term)).toEqual([first?.term, 2]);
    await me.finish();
  });

  it('steps down to acquire a higher term', async () => {
    const clock = createFakeClock();
    let highest = 0;
    const me = candidate(clock, createMemoryLease(), { highestTerm: async () => highest });
    await clock.step(1_000);
    highest = 7;
    me.leadership()?.stepDown('a cluster record has term 7');
    expect(me.mayStart()).toBe(false);
    await clock.step(3_000);
    expect(me.terms.map(({ term }) => term)).toEqual([1, 8]);
    await me.finish();
  });

  it.each([
    ['a lease that was never held', null, true],
    ['one with a placeholder holder', { ...ghost(0, true), holder: `${PLACEHOLDER_HOLDER_PREFIX}ghost` }, true],
    ['one that another controller released', ghost(0, true), false],
  ])('knows whether it is the first holder of this lease, even after stepping down: %s', async (_, stored, isFirst) => {
    const clock = createFakeClock();
    const me = candidate(clock, createMemoryLease(stored));
    await clock.step(1_000);
    const first = me.leadership();
    first?.stepDown('a test');
    await clock.step(3_000);
    expect(me.leadership()).not.toBe(first);
    expect([first?.isFirst, me.leadership()?.isFirst]).toEqual([isFirst, isFirst]);
    await me.finish();
  });

  it('exits when its work completes, and continues when its work fails', async () => {
    const clock = createFakeClock();
    const store = createMemoryLease();
    let runs = 0;
    const me = candidate(clock, store, {
      onLeading: async () => {
        runs += 1;
        if (runs === 1) throw new Error('impossible case');
      },
    });
    await clock.step(10_000);
    await me.ended;
    expect(runs).toBe(2);
    expect(me.sink.codes()).toEqual(['SKP401', 'SKP412', 'SKP405', 'SKP401', 'SKP405']);
    expect(store.stored).toMatchObject({ term: 2, released: true });
  });
});

describe('several candidates', () => {
  it('never hold the lease simultaneously under any store fault, and one acquires it soon after the faults stop', async () => {
    const fault = fc.record({
      who: fc.nat(2),
      fault: fc.constantFrom('none', 'error', 'silence', 'lost-reply', 'file-lost'),
      forMs: fc.integer({ min: 100, max: 9_000 }),
    });
    await fc.assert(
      fc.asyncProperty(fc.array(fault, { maxLength: 10 }), fc.integer(), async (faults, seed) => {
        const clock = createFakeClock();
        const shared = createMemoryLease();
        const leases = [0, 1, 2].map(() => createMemoryLease());
        let highest = 0;
        let file = 0;
        const candidates = leases.map((lease, i) => {
          // Each has a way of its own to the one lease, and sees at once when the file is another.
          const seen = { file };
          const inPlace = () => seen.file === file;
          Object.defineProperty(lease, 'stored', { get: () => shared.stored, set: (next) => (shared.stored = next) });
          const store: LeaseStore = {
            read: (limit) => lease.read(limit),
            async swap(before, next, limit) {
              const swapped = await lease.swap(before, next, limit);
              if (swapped) seen.file = file;
              return swapped;
            },
          };
          const highestTerm = async () => highest;
          const more = { id: `c${i}`, seed: seed + i, windDownMs: 500, highestTerm, isInPlace: inPlace };
          return candidate(clock, store, more);
        });
        const check = (): void => {
          const holders = candidates.filter((one) => one.mayStart());
          expect(holders.length).toBeLessThanOrEqual(1);
          for (const one of holders) highest = Math.max(highest, one.leadership()?.term ?? 0);
        };
        for (const { who, fault, forMs } of faults) {
          const lease = leases[who];
          if (fault === 'file-lost') {
            shared.stored = null;
            file += 1;
          } else if (lease) lease.fault = fault;
          for (let ms = 0; ms < forMs; ms += 100) {
            await clock.step(100);
            check();
          }
        }
        for (const lease of leases) lease.fault = 'none';
        for (let ms = 0; ms < 17_000; ms += 100) {
          await clock.step(100);
          check();
        }
        expect(candidates.filter((one) => one.mayStart())).toHaveLength(1);
        const terms = candidates.flatMap((one) => one.terms.map(({ term }) => term));
        expect(new Set(terms).size).toBe(terms.length);
        for (const one of candidates) one.stop.abort();
        await clock.step(3_000);
        await Promise.all(candidates.map((one) => one.ended));
        expect(clock.sleepers()).toBe(0);
      }),
      {
        numRuns: 60,
        examples: [
          // A standby that saw no store for long meets what looks like the lease that it knew: taken anew in another file.
          [
            [
              { who: 0, fault: 'none', forMs: 14_000 },
              { who: 0, fault: 'lost-reply', forMs: 8_601 },
              { who: 2, fault: 'silence', forMs: 2_101 },
              { who: 0, fault: 'file-lost', forMs: 2_201 },
              { who: 0, fault: 'none', forMs: 5_100 },
            ],
            408954520,
          ],
        ],
      },
    );
  }, 300_000);
});
