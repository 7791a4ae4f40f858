import { describe, expect, it } from 'vitest';
import type { MachineId } from '../../src/model/ids.ts';
import { keepFor, namesOf } from '../support/planner/healing.ts';
import { aPlace, type Place, said } from './support/kept-place.ts';

/** What may be left of a swarm: one manager, in each state in which it may be found. Its disk holds all that there is. */
const STATES = {
  responds: async () => {},
  'is unreachable': ({ keeper }, last) => keeper.acts.freeze(keeper.cluster, last),
  'does not start': ({ keeper }) => keeper.acts.loseZone(keeper.cluster, 'a'),
  'waits for the unlock key': async ({ keeper }, last) => {
    await keeper.acts.autolock(keeper.cluster, true);
    await keeper.acts.lock(keeper.cluster, last);
  },
  'was down until its certificate expired': ({ keeper }, last) => keeper.acts.expire(keeper.cluster, last),
} as const satisfies Record<string, (place: Place, last: MachineId) => Promise<unknown>>;
type State = keyof typeof STATES;

/** Whoever does as told with the last manager has nothing left. */
const HARM = /\b(remov|delet|destroy|--force|--start-over)/;

describe('advice about the last manager', () => {
  const rows = (Object.keys(STATES) as State[]).flatMap((state) => ([1, 3] as const).map((of) => [state, of] as const));

  it.each(rows)('never suggests destroying the swarm when that manager %s (%i declared)', async (state, of) => {
    const place = await aPlace({ managers: of });
    const { keeper } = place;
    const managers = await namesOf(keeper, 'managers');
    const last = managers.at(-1) as MachineId;
    await STATES[state](place, last);
    for (const id of managers.slice(0, -1)) await keeper.acts.removeMachine(keeper.cluster, id);
    for (const ms of [4_000, 60_000, 1_200_000]) {
      await keepFor(keeper, ms);
      const { holds, notices, because } = keeper.status().status;
      expect(JSON.stringify({ holds, notices, because })).not.toMatch(HARM);
    }
    await place.run('recover', 'demo');
    const [first = ''] = said(place).split(/Only if/);
    expect(first.replace('--force-new-cluster', '')).not.toMatch(HARM);
  });
});
