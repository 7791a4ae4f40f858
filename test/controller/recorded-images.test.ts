import { expect, it } from 'vitest';
import type { ClusterRecord } from '../../src/model/record.ts';
import { createSimulatedController } from '../support/planner/simulated-controller.ts';

it('the first resolution of an image reference is stored in the record and passed to every provider call', async () => {
  let names = 'first';
  const told: (ClusterRecord['images'] | undefined)[] = [];
  const sim = createSimulatedController(1, {
    over: (world) => ({
      ...world,
      infrastructure: {
        ...world.infrastructure,
        async observe(ref, signal) {
          told.push(ref.images);
          const look = await world.infrastructure.observe(ref, signal);
          if (!look.ok) return look;
          const shared = { ...look.value.shared, images: { 'an/image': names } };
          return { ok: true, value: { ...look.value, shared } };
        },
        resize(ref, overrides, signal) {
          told.push(ref.images);
          return world.infrastructure.resize(ref, overrides, signal);
        },
      },
    }),
  });
  sim.declare({ workers: { web: 1 } });
  await sim.keep();
  expect(told[0]).toEqual({});
  names = 'second';
  told.splice(0);
  sim.declare({ workers: { web: 2 } });
  await sim.keep();
  expect(told.length).toBeGreaterThan(3);
  expect(new Set(told.map((each) => JSON.stringify(each)))).toEqual(new Set(['{"an/image":"first"}']));
  expect(sim.status().status.notices?.map(({ kind }) => kind)).toContain('NewerImage');
});
