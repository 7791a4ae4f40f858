import { expect, it } from 'vitest';
import { EVENTS } from '../../src/base/events.ts';
import { createSimulatedController } from '../support/planner/simulated-controller.ts';

it('every observation tells the provider that a cluster is being deleted, but not before the deletion starts', async () => {
  const told: [isMarked: boolean, isGoing: boolean | undefined][] = [];
  const sim = createSimulatedController(1, {
    over: (world) => ({
      ...world,
      infrastructure: {
        ...world.infrastructure,
        async observe(ref, signal) {
          const record = await world.records.read(ref.cluster, signal);
          told.push([record.ok && record.value?.deletion != null, ref.isGoing]);
          return world.infrastructure.observe(ref, signal);
        },
      },
    }),
  });
  sim.declare({ workers: { web: 1 } });
  await sim.keep();
  sim.say({ kind: 'absent', absence: { firstMissedAt: 0, settled: true, settlesAt: null, suspicion: null } });
  for (let i = 0; i < 10; i++) await sim.pass();
  expect(told.filter(([isMarked]) => isMarked).length).toBeGreaterThan(1);
  expect(told.filter(([isMarked, isGoing]) => isMarked !== (isGoing ?? false))).toEqual([]);
});

it('a pending deletion is logged as a warning, once per scheduled time', async () => {
  const sim = createSimulatedController();
  sim.declare({ spec: { deletionPolicy: 'Delete' } });
  await sim.keep();
  const begun = sim.clock.now();
  const missingFrom = (ms: number) =>
    sim.say({
      kind: 'absent',
      absence: { firstMissedAt: ms, settled: false, settlesAt: begun + ms + 30_000, suspicion: null },
    });
  for (const ms of [0, 0, 10_000]) {
    missingFrom(ms);
    await sim.pass();
  }
  const told = sim.events.filter(({ code }) => code === 'SKP210').map(({ data }) => data?.what);
  expect(told).toEqual(
    Array(2).fill(expect.stringMatching(/^this cluster will be deleted at .* unless its spec file/)),
  );
  expect(new Set(told).size).toBe(2);
  expect(EVENTS.SKP210.level).toBe('warn');
});
