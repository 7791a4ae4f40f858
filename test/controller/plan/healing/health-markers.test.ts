import { describe, expect, it } from 'vitest';
import { failedStartups, nextHealthMarkers } from '../../../../src/controller/plan/healing/health-markers.ts';
import { symptomOf } from '../../../../src/controller/plan/healing/symptoms.ts';
import type { Node } from '../../../../src/controller/plan/nodes.ts';
import type { HealthMarker } from '../../../../src/model/health-marker.ts';
import type { MachineId } from '../../../../src/model/ids.ts';
import type { Intent } from '../../../../src/model/record.ts';
import { START } from '../../../support/planner/builders.ts';
import { engineOf } from '../../../support/planner/guard-rows.ts';
import { nodesIn, plannersView } from '../../../support/planner/rollout-worlds.ts';
import { aSituation, JOINING, type Situation, withMachine, withMember } from '../../../support/planner/worlds.ts';

const MINUTE = 60_000;
const [W1, W2] = ['demo-web-0001', 'demo-web-0002'];
const base = aSituation({ managers: 1, web: 2 }, { workers: { web: 2 } });
const marker = (kind: HealthMarker['kind'], id: string, agoMs: number, pool = 'web'): HealthMarker => ({
  ...{ kind, machine: id as MachineId, pool, at: START - agoMs },
});

describe('the health entries on the record', () => {
  const nodes = nodesIn(base);
  const next = (
    markers: readonly HealthMarker[],
    found: Partial<Record<'bad' | 'started' | 'givenUp' | 'eased', string>>,
    over = {},
  ) => {
    const named = (id?: string): readonly Node[] => nodes.filter((n) => n.machine.id === id);
    const { bad, started, givenUp, eased } = found;
    const situation = plannersView(base);
    return nextHealthMarkers(markers, {
      ...{
        nodes,
        unhealthy: named(bad),
        started: named(started),
        neverJoined: named(givenUp),
        breakerReset: named(eased),
        situation,
      },
      ...over,
    });
  };

  it.each<[string, readonly HealthMarker[], Parameters<typeof next>[1], readonly HealthMarker[]]>([
    ['are added when a node looks unhealthy', [], { bad: W1 }, [marker('bad', W1, 0)]],
    ['record the start time', [marker('bad', W1, MINUTE)], { bad: W1 }, [marker('bad', W1, MINUTE)]],
    [
      'are not added for a node that was just started',
      [marker('start', W1, 30_000)],
      { bad: W1 },
      [marker('start', W1, 30_000)],
    ],
    [
      'are added half a minute after the start',
      [marker('start', W1, 30_001)],
      { bad: W1 },
      [marker('start', W1, 30_001), marker('bad', W1, 0)],
    ],
    [
      'are added even if another node was started',
      [marker('start', W2, 9)],
      { bad: W1 },
      [marker('start', W2, 9), marker('bad', W1, 0)],
    ],
    [
      'retain the start time, however old',
      [marker('bad', W1, 60 * MINUTE)],
      { bad: W1, started: W2 },
      [marker('bad', W1, 60 * MINUTE), marker('start', W2, 0)],
    ],
    [
      'are removed when the node is healthy',
      [marker('bad', W1, MINUTE), marker('bad', W2, MINUTE)],
      { bad: W2 },
      [marker('bad', W2, MINUTE)],
    ],
    [
      'restart when the circuit breaker resets',
      [marker('bad', W1, MINUTE), marker('start', W1, MINUTE)],
      { bad: W1, eased: W1 },
      [marker('bad', W1, 0), marker('start', W1, MINUTE)],
    ],
    [
      'drop starts older than ten minutes on the next change',
      [marker('start', W1, 10 * MINUTE), marker('start', W1, 10 * MINUTE - 1)],
      { bad: W2 },
      [marker('start', W1, 10 * MINUTE - 1), marker('bad', W2, 0)],
    ],
    [
      'drop machines that are gone on the next change',
      [marker('bad', 'gone', 9), marker('start', 'gone', 9)],
      { bad: W1 },
      [marker('bad', W1, 0)],
    ],
    [
      'retain failed startups',
      [marker('startup', 'gone', 60 * MINUTE)],
      { bad: W1 },
      [marker('startup', 'gone', 60 * MINUTE), marker('bad', W1, 0)],
    ],
  ])('%s', (_, markers, found, expected) => expect(next(markers, found)).toEqual(expected));

  it('are unchanged when the only change would be to expire old entries', () => {
    const markers = [marker('start', W1, 60 * MINUTE), marker('bad', 'gone', 9)];
    expect(next(markers, {})).toBe(markers);
  });

  it('are limited to the latest 200', () => {
    const many = Array.from({ length: 200 }, (_, i) => marker('startup', `x${i}`, MINUTE));
    expect(next(many, { bad: W1 })).toEqual([...many.slice(1), marker('bad', W1, 0)]);
  });

  it('are retained while the health of the node is unknown', () => {
    const markers = [marker('bad', W1, MINUTE)];
    const at = plannersView(base);
    const unknown = nodesIn(withMember(base, W1, { state: 'unknown' }));
    expect(next(markers, {}, { nodes: unknown })).toBe(markers);
    expect(next(markers, {}, { nodes: nodesIn(withMachine(base, W1, { state: 'unknown' })) })).toBe(markers);
    expect(next(markers, {}, { situation: { ...at, swarm: null } })).toBe(markers);
    expect(next(markers, {}, { situation: { ...at, swarm: null, record: { ...base.record, swarmId: null } } })).toEqual(
      [],
    );
  });
});

describe('the earlier failed startups of a machine', () => {
  const retry = (agoMs: number, kind: Intent['kind'] = 'retry'): Intent => ({
    ...{ id: 'r', kind, by: 'ann', at: START - agoMs, reason: null, until: null },
  });
  const failed = (health: readonly HealthMarker[], intents: readonly Intent[] = [], createdAgoMs = 60 * MINUTE) => {
    const old = { ...base, machines: base.machines.map((m) => ({ ...m, createdAt: START - createdAgoMs })) };
    const all = nodesIn(withMember(old, W1, JOINING)).map((node) => ({ node, isUnhealthy: false }));
    const node = all.find((c) => c.node.machine.id === W1)?.node as Node;
    return failedStartups(node, all, { ...base.record, health, intents });
  };
  const two = [marker('startup', 'a', 9 * MINUTE), marker('startup', 'b', MINUTE)];
  it.each<[string, () => number, number]>([
    ['are counted', () => failed(two), 2],
    ['exclude the machine itself', () => failed([marker('startup', W1, MINUTE)]), 0],
    ['exclude other pools', () => failed([marker('startup', 'a', MINUTE, 'db')]), 0],
    ['exclude other kinds of entries', () => failed([marker('bad', 'a', MINUTE)]), 0],
    ['are counted from the last successful startup', () => failed(two, [], 5 * MINUTE), 1],
    ['exclude a failure at exactly the time of that startup', () => failed(two, [], 9 * MINUTE), 1],
    ['are counted from the last retry', () => failed(two, [retry(60 * MINUTE), retry(5 * MINUTE)]), 1],
    ['include a failure at exactly the time of the retry', () => failed(two, [retry(9 * MINUTE)]), 2],
    ['are unaffected by other intents', () => failed(two, [retry(0, 'pause')]), 2],
  ])('%s', (_, found, expected) => expect(found()).toBe(expected));
});

describe('the symptom of a machine', () => {
  const symptom = (at: Situation, id = W1, health: readonly HealthMarker[] = []) => {
    const view = plannersView(at, { record: { ...at.record, health } });
    const node = view.nodes.find((n) => n.machine.id === id) as Node;
    return symptomOf(node, view)?.what ?? null;
  };
  const late = (at: Situation, agoMs = 10 * MINUTE) => withMachine(at, W1, { createdAt: START - agoMs });
  const without = (at: Situation): Situation => ({
    ...at,
    swarm: { ...at.swarm, members: at.swarm.members.filter((m) => m.hostname !== W1) },
  });
  const idle = (at: Situation, error: string | null = null) =>
    engineOf(without(late(at)), W1, { swarm: 'inactive', nodeId: null, error });
  const managedBy = (engineVersion: string): Situation => {
    const at = idle(base);
    const members = at.swarm?.members.map((m) => (m.manager ? { ...m, engineVersion } : m)) ?? [];
    return { ...at, swarm: at.swarm && { ...at.swarm, members } };
  };
  it.each<[string, () => string | null, string | null]>([
    ['nothing', () => symptom(base), null],
    [
      'is reported when the swarm lost the node',
      () => symptom(withMember(base, W1, { state: 'disconnected' })),
      'the swarm reports the node as disconnected',
    ],
    ['is reported when it never joined', () => symptom(idle(base)), 'the node never joined (inactive)'],
    ['is reported when it could not join', () => symptom(idle(base, 'timeout')), 'the node never joined (timeout)'],
    [
      'has a hint when its engine may reject older managers',
      () => symptom(engineOf(managedBy('20.10.24'), W1, { version: '28.0.0' })),
      'the node never joined (inactive; Docker 28 and later needs a setting to join older managers: see "Mixed Docker versions" in docs/guides/rollouts.md)',
    ],
    [
      'has no hint when its engine is as old as the managers',
      () => symptom(engineOf(managedBy('27.5.1'), W1, { version: '27.5.1' })),
      'the node never joined (inactive)',
    ],
    [
      'has no hint when its engine and the managers are newer',
      () => symptom(engineOf(managedBy('28.0.0'), W1, { version: '29.1.0' })),
      'the node never joined (inactive)',
    ],
    [
      'is reported when its engine never responded',
      () => symptom(withMachine(idle(base), W1, { engine: null })),
      'its engine never responded',
    ],
    ['is absent before the startup timeout', () => symptom(late(idle(base), 10 * MINUTE - 1)), null],
    ['is absent when it was restarted since', () => symptom(idle(base), W1, [marker('start', W1, MINUTE)]), null],
    [
      'is still reported when another machine was restarted',
      () => symptom(idle(base), W1, [marker('start', W2, MINUTE)]),
      'the node never joined (inactive)',
    ],
    [
      'is reported when it joined and is down',
      () => symptom(late(withMember(base, W1, { ...JOINING, state: 'down' }))),
      'the node joined but the swarm reports it as down',
    ],
    ['is absent when it joined and awaits admission', () => symptom(late(withMember(base, W1, JOINING))), null],
    [
      'is reported when its engine failed',
      () => symptom(engineOf(base, W1, { swarm: 'error' })),
      'its engine reports: error',
    ],
    [
      'includes the error that its engine reports',
      () => symptom(engineOf(base, W1, { swarm: 'error', error: 'expired' })),
      'its engine reports: expired',
    ],
  ])('%s', (_, found, expected) => expect(found()).toBe(expected));
});
