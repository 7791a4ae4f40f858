import { expect, it } from 'vitest';
import type { ClusterRef } from '../../src/providers/refs.ts';
import { createSimulatedController } from '../support/planner/simulated-controller.ts';

it('every provider call receives the path of the spec in effect, to resolve relative file names', async () => {
  const told: string[] = [];
  const sim = createSimulatedController(1, {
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
  const desired = sim.declare({ workers: { web: 1 } });
  const source = { ...desired.source, path: 'sites/lyon/demo.yaml' };
  sim.say({ kind: 'document', desired: { ...desired, source } });
  await sim.keep();
  expect(told.length).toBeGreaterThan(3);
  expect(new Set(told)).toEqual(new Set([source.path]));

  told.splice(0);
  sim.say({ kind: 'broken', errors: [] });
  await sim.pass();
  expect(new Set(told)).toEqual(new Set([source.path]));
});
