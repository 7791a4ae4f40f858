import { describe, expect, it } from 'vitest';
import type { MachineId } from '../../src/model/ids.ts';
import { namesOf, reconcileFor } from '../support/planner/healing.ts';
import { createCliWithController, said, type Workspace } from './support/cli-with-controller.ts';

/** What may be left of a swarm: one manager, in each state in which it may be found. Its disk holds all that there is. */
const STATES = {
  responds: async () => {},
  'is unreachable': ({ sim }, last) => sim.acts.freeze(sim.cluster, last),
  'does not start': ({ sim }) => sim.acts.loseZone(sim.cluster, 'a'),
  'waits for the unlock key': async ({ sim }, last) => {
    await sim.acts.autolock(sim.cluster, true);
    await sim.acts.lock(sim.cluster, last);
  },
  'was down until its certificate expired': ({ sim }, last) => sim.acts.expire(sim.cluster, last),
} as const satisfies Record<string, (workspace: Workspace, last: MachineId) => Promise<unknown>>;
type State = keyof typeof STATES;

/** Whoever does as told with the last manager has nothing left. */
const HARM = /\b(remov|delet|destroy|--force|--start-over)/;

describe('advice about the last manager', () => {
  const rows = (Object.keys(STATES) as State[]).flatMap((state) => ([1, 3] as const).map((of) => [state, of] as const));

  it.each(rows)('never suggests destroying the swarm when that manager %s (%i declared)', async (state, of) => {
    const workspace = await createCliWithController({ managers: of });
    const { sim } = workspace;
    const managers = await namesOf(sim, 'managers');
    const last = managers.at(-1) as MachineId;
    await STATES[state](workspace, last);
    for (const id of managers.slice(0, -1)) await sim.acts.removeMachine(sim.cluster, id);
    for (const ms of [4_000, 60_000, 1_200_000]) {
      await reconcileFor(sim, ms);
      const { holds, notices, because } = sim.status().status;
      expect(JSON.stringify({ holds, notices, because })).not.toMatch(HARM);
    }
    await workspace.run('recover', 'demo');
    const [first = ''] = said(workspace).split(/Only if/);
    expect(first.replace('--force-new-cluster', '')).not.toMatch(HARM);
  });
});
