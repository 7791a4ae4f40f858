import { expect, it } from 'vitest';
import { createSimulatedController } from '../support/planner/simulated-controller.ts';

it('a failed deletion reports its root cause, retries with backoff, and completes once the cause is fixed', async () => {
  const stuck = { why: 'skep-demo-Base could not be deleted: Vpc: it has dependencies', release: 'take them away' };
  let isBlocked = true;
  const sim = createSimulatedController(1, {
    over: (world) => ({
      ...world,
      infrastructure: {
        ...world.infrastructure,
        async observe(ref, signal) {
          const look = await world.infrastructure.observe(ref, signal);
          if (!look.ok || !ref.isGoing || !isBlocked) return look;
          return { ok: true, value: { ...look.value, shared: { ...look.value.shared, leftovers: 1, stuck } } };
        },
      },
    }),
  });
  sim.declare({ workers: { web: 1 } });
  await sim.keep();
  sim.say({ kind: 'absent', absence: { firstMissedAt: 0, settled: true, settlesAt: null, suspicion: null } });
  for (let i = 0; i < 10; i++) await sim.pass();
  const tried = () =>
    sim.events.filter(({ data }) => String(data?.what).startsWith('remove the cluster infrastructure')).length;
  const before = tried();

  expect(await sim.pass()).toMatchObject({ failed: true, rest: { ok: false } });
  expect(tried()).toBe(before + 1);
  const { status } = sim.status();
  expect(status).toMatchObject({ phase: 'Deleting', holds: [{ reason: 'StackNeedsHuman', ...stuck }] });
  expect(status.because).toContain(`${stuck.why}; to resolve: ${stuck.release}`);
  expect(status.conditions.some(({ type }) => type === 'Stalled')).toBe(false);

  isBlocked = false;
  for (let i = 0; i < 3; i++) await sim.pass();
  expect(sim.status().status).toMatchObject({ phase: 'Deleted', holds: [] });
});

it('a deletion that this skep version may not continue is reported as Stalled', async () => {
  const sim = createSimulatedController();
  sim.declare({ workers: { web: 1 } });
  await sim.keep();
  sim.say({ kind: 'absent', absence: { firstMissedAt: 0, settled: true, settlesAt: null, suspicion: null } });
  await sim.pass();
  sim.ports.writer = '0.0';
  await sim.pass();
  const { status } = sim.status();
  expect(status).toMatchObject({ phase: 'Deleting', holds: [{ reason: 'NewerWriter' }] });
  const types = status.conditions.map(({ type }) => type);
  expect(types).toContain('Stalled');
  expect(types).not.toContain('Reconciling');
});
