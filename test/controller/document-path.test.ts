import { expect, it } from 'vitest';
import type { ClusterRef } from '../../src/providers/provider.ts';
import { createKeeper } from '../support/planner/keeper.ts';

it('every provider call receives the path of the spec in effect, to resolve relative file names', async () => {
  const told: string[] = [];
  const keeper = createKeeper(1, {
    over: (world) => {
      const telling =
        <T extends readonly unknown[], R>(call: (ref: ClusterRef, ...rest: T) => R) =>
        (ref: ClusterRef, ...rest: T): R => {
          told.push(ref.path);
          return call(ref, ...rest);
        };
      const { observe, resize } = world.infrastructure;
      return {
        ...world,
        infrastructure: { ...world.infrastructure, observe: telling(observe), resize: telling(resize) },
      };
    },
  });
  const desired = keeper.declare({ workers: { web: 1 } });
  const source = { ...desired.source, path: 'sites/lyon/demo.yaml' };
  keeper.say({ kind: 'document', desired: { ...desired, source } });
  await keeper.keep();
  expect(told.length).toBeGreaterThan(3);
  expect(new Set(told)).toEqual(new Set([source.path]));

  told.splice(0);
  keeper.say({ kind: 'broken', complaints: [] });
  await keeper.pass();
  expect(new Set(told)).toEqual(new Set([source.path]));
});
