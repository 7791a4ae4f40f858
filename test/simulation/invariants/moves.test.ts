import { describe, expect, it } from 'vitest';
import { NOWHERE } from '../../../src/model/policy/pinned-node.ts';
import type { World, WorldLocalResource } from '../../../src/providers/simulated/world.ts';
import { INVARIANTS } from '../../../src/simulation/invariants/all.ts';
import { START } from '../../support/planner/builders.ts';
import { anEffect, aTrace, aWorld, machineIn, runTask, swarmIn } from '../support/a-trace.ts';

describe('S29: a service that is pinned to a different node', () => {
  const setHome = (home: string) => (world: World) =>
    void Object.assign(swarmIn(world).services[0] ?? {}, { constraints: [`node.hostname==${home}`] });

  interface Case {
    readonly from?: string;
    readonly to?: string;
    /** Its task on web-1 has not ended yet. */
    readonly runs?: boolean;
    /** Until when the volume on web-2 has all that was written. Left out: web-2 has no such volume. */
    readonly hasUntil?: number;
  }
  /** It wrote to its volume on web-1 until now. */
  function judged({ from = 'web-1', to = 'web-2', runs = false, hasUntil }: Case): readonly string[] {
    const world = aWorld({ managers: 1, workers: { web: 2 } });
    runTask(world, 'web-1', ['data']);
    setHome(from)(world);
    if (!runs) Object.assign(swarmIn(world).tasks[0] ?? {}, { state: 'shutdown', desired: 'shutdown' });
    const volume: WorldLocalResource = { kind: 'volume', name: 'data', at: START - 60_000 };
    Object.assign(machineIn(world, 'web-1'), { things: [{ ...volume, wroteAt: START }] });
    if (hasUntil !== undefined) Object.assign(machineIn(world, 'web-2'), { things: [{ ...volume, hasUntil }] });
    const trace = aTrace([anEffect('place-service', world, setHome(to))]);
    return INVARIANTS.S29(trace).map(({ why }) => why.replace(/^.*?(gets|starts)/, '$1'));
  }

  it.each<[string, Case, string]>([
    ['while it still writes', { runs: true, hasUntil: START }, 'is pinned to web-2 while a task still writes'],
    ['without the last rows', { hasUntil: START - 1 }, 'starts on web-2 without what was written to data of web-1'],
    ['without a copy', {}, 'starts on web-2 with a data that is not a copy'],
    [
      'from the unscheduled state, while it still writes',
      { from: NOWHERE, runs: true, hasUntil: START },
      'is pinned to web-2',
    ],
  ])('may not move %s', (_, one, why) => {
    expect(judged(one)).toEqual([expect.stringContaining(why)]);
  });

  it.each<[string, Case]>([
    ['to the node with the complete copy', { hasUntil: START }],
    ['to no node, until its data has arrived', { to: NOWHERE, runs: true }],
    ['back to its data, even while its last task is still stopping there', { from: NOWHERE, to: 'web-1', runs: true }],
  ])('may move %s', (_, one) => expect(judged(one)).toEqual([]));
});
