import { expect, it } from 'vitest';
import type { ClusterRecord } from '../../src/model/record.ts';
import { createKeeper } from '../support/planner/keeper.ts';

it('the first resolution of an image reference is stored in the record and passed to every provider call', async () => {
  let names = 'first';
  const told: (ClusterRecord['images'] | undefined)[] = [];
  const keeper = createKeeper(1, {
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
        resize(ref, wish, signal) {
          told.push(ref.images);
          return world.infrastructure.resize(ref, wish, signal);
        },
      },
    }),
  });
  keeper.declare({ workers: { web: 1 } });
  await keeper.keep();
  expect(told[0]).toEqual({});
  names = 'second';
  told.splice(0);
  keeper.declare({ workers: { web: 2 } });
  await keeper.keep();
  expect(told.length).toBeGreaterThan(3);
  expect(new Set(told.map((each) => JSON.stringify(each)))).toEqual(new Set(['{"an/image":"first"}']));
  expect(keeper.status().status.notices?.map(({ kind }) => kind)).toContain('NewerImage');
});
