import { expect, it } from 'vitest';
import { unhealthySince } from '../../../../src/controller/plan/healing/health-markers.ts';
import { startsOf, symptomOf } from '../../../../src/controller/plan/healing/symptoms.ts';
import type { HealthMarker } from '../../../../src/model/health-marker.ts';
import type { MachineId } from '../../../../src/model/ids.ts';
import { aDesired, aMachine, aRecord, START } from '../../../support/planner/builders.ts';
import { plannersView } from '../../../support/planner/rollout-worlds.ts';
import { aSituation } from '../../../support/planner/worlds.ts';

/** How a machine looks bad, by its age and by what was withMarkers of it: a startup may take five minutes here. */

const MINUTE = 60_000;
const [pool] = aDesired({ spec: { health: { startupTimeout: '5m' } } }).pools;
const marker = (kind: HealthMarker['kind'], agoMs: number, id = 'm1'): HealthMarker => ({
  ...{ kind, machine: id as MachineId, pool: 'managers', at: START - agoMs },
});

it.each([
  ['is a failed startup after five minutes', 5 * MINUTE, [], 'startup'],
  ['has five minutes to join', 5 * MINUTE - 1, [], undefined],
  ['has five minutes from its last start', 60 * MINUTE, [marker('start', 5 * MINUTE - 1)], undefined],
  ['is a failed startup five minutes after its last start', 60 * MINUTE, [marker('start', 5 * MINUTE)], 'startup'],
])('before a swarm exists, a founder that never joined %s', (_, agoMs, health, kind) => {
  const machine = aMachine('m1', { createdAt: START - agoMs });
  const node = { machine, member: null, pool, stage: 'silent' } as const;
  const at = { ...plannersView(aSituation({}, {}), { record: aRecord({ health, founder: machine.id }) }), swarm: null };
  expect(symptomOf(node, at)?.kind).toBe(kind);
});

it('the starts of a machine are counted for ten minutes', () => {
  const last = marker('start', 10 * MINUTE - 1);
  const markers = [marker('start', 10 * MINUTE), last, marker('start', 1, 'm2'), marker('bad', 1)];
  expect(startsOf(aMachine('m1'), markers, START)).toEqual([last]);
});

it('a machine is unhealthy since the recorded time, or since now if none is recorded', () => {
  const markers = [marker('bad', 9, 'm2'), marker('start', 8), marker('bad', 7)];
  const since = (id: string) => START - unhealthySince(aMachine(id), markers, START);
  expect([since('m1'), since('m2'), since('m3')]).toEqual([7, 9, 0]);
});
