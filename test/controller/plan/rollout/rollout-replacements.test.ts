import { describe, expect, it } from 'vitest';
import { planCluster } from '../../../../src/controller/plan/plan-cluster.ts';
import type { Declared } from '../../../../src/model/declared.ts';
import type { Intent, Rollout } from '../../../../src/model/record.ts';
import { START } from '../../../support/planner/builders.ts';
import { checkRow, engineOf, type Row, withRecord } from '../../../support/planner/guard-rows.ts';
import { outdatedIn } from '../../../support/planner/rollout-worlds.ts';
import {
  ADMITTED,
  aSituation,
  FACTS,
  JOINING,
  type Situation,
  seen,
  withMember,
} from '../../../support/planner/worlds.ts';

/** What a rollout, a window, an abort and pools that are not declared any more do to each other. */

const [M1, M2, M3] = ['demo-managers-0001', 'demo-managers-0002', 'demo-managers-0003'] as const;
const [W1, W2, W3, W4] = ['demo-web-0001', 'demo-web-0002', 'demo-web-0003', 'demo-web-0004'] as const;
const OLD1 = 'demo-old-0001';
const DOWN = { state: 'down' } as const;
const NEVER = { maintenance: { timeZone: 'UTC', windows: [{ start: '0 0 29 2 *', duration: '1m' }] } };
const rollout: Rollout = { startedAt: START, state: 'fresh', since: START, weak: [] };
const ABORT: Intent = { id: 'a', kind: 'abort', by: 'ann', at: START, reason: null, until: null };
const MISSING: Declared = {
  kind: 'absent',
  absence: { firstMissedAt: 1, settled: false, settlesAt: null, suspicion: null },
};
const managers = (there: number, spec = NEVER) => aSituation({ managers: there }, { managers: 3, spec }, { rollout });
type Spec = Readonly<Record<string, unknown>>;
const workers = (there: number, spec: Spec = {}) =>
  aSituation({ managers: 1, web: there }, { managers: 1, workers: { web: 3 }, spec }, { rollout });
const renamed = (spec: Spec = {}) => aSituation({ managers: 1, old: 1, web: 1 }, { workers: { web: 1 }, spec });
const heldBack = (at: Situation, id: string) =>
  withMember(at, id, { availability: 'pause', labels: { ...ADMITTED('web'), 'skep.intent': 'hold-back:1' } });

const ROWS: readonly Row[] = [
  {
    guard: 'completes a manager replacement in progress after the window closes',
    at: outdatedIn(managers(4), M1, M2, M3),
    steps: ['write-record', 'demote'],
  },
  {
    guard: 'waits for a window to remove a surplus manager',
    at: withRecord(managers(4), { rollout: null }),
    steps: [],
    held: 'OutsideWindow',
  },
  {
    guard: 'waits for a window to remove two surplus managers, even if some are outdated',
    at: outdatedIn(managers(5), M1, M2),
    never: 'demote',
    held: 'OutsideWindow',
  },
  {
    guard: 'waits for a window to remove surplus workers',
    at: withRecord(workers(4, NEVER), { rollout: null }),
    steps: [],
    held: 'OutsideWindow',
  },
  {
    guard: 'waits for a window to remove surplus workers when no newer node has joined',
    at: outdatedIn(workers(4, NEVER), W1, W2, W3, W4),
    never: 'set-node',
    held: 'OutsideWindow',
  },
  {
    guard: 'waits for a window to remove surplus workers before the rollout is recorded',
    at: withRecord(outdatedIn(workers(4, NEVER), W1), { rollout: null }),
    steps: ['write-record'],
    held: 'OutsideWindow',
  },
  { guard: 'removes an undeclared pool when the others have all their nodes', at: renamed(), steps: ['set-node'] },
  { guard: 'waits for a window to remove an undeclared pool', at: renamed(NEVER), steps: [], held: 'OutsideWindow' },
  {
    guard: 'needs no window for out-of-service nodes of an undeclared pool',
    at: withMember(renamed(NEVER), OLD1, DOWN),
    steps: ['set-node'],
  },
  {
    guard: 'needs no window for manually paused nodes of an undeclared pool',
    at: withMember(renamed(NEVER), OLD1, { availability: 'pause' }),
    steps: ['set-node'],
  },
  {
    guard: 'reactivates held-back nodes after an abort',
    at: withRecord(heldBack(outdatedIn(workers(3), W1, W2), W1), { intents: [ABORT] }),
    steps: ['set-node'],
    held: 'ReplacementHeld',
  },
  {
    guard: 'reactivates held-back nodes while the spec is missing',
    at: heldBack(outdatedIn(workers(3), W1, W2), W1),
    declared: MISSING,
    steps: ['set-node'],
  },
  {
    guard: 'does not reactivate held-back nodes while a rollout is only waiting',
    at: withRecord(heldBack(outdatedIn(workers(3), W1, W2), W1), { rollout: { ...rollout, state: 'well' } }),
    never: 'set-node',
    waits: /the next node/,
  },
  {
    guard: 'removes an outdated down node immediately',
    at: withMember(outdatedIn(workers(3), W1), W1, DOWN),
    steps: ['write-record', 'set-node'],
  },
  {
    guard: 'does not remove an outdated down node after an abort',
    at: withRecord(withMember(outdatedIn(workers(3), W1), W1, DOWN), { intents: [ABORT] }),
    never: 'set-node',
  },
  {
    guard: 'does not remove an outdated down node while the spec is missing',
    at: withMember(outdatedIn(workers(3), W1), W1, DOWN),
    declared: MISSING,
    never: 'set-node',
  },
];

const finishing = aSituation({ managers: 4, web: 1 }, { managers: 3, workers: { web: 1 }, spec: NEVER }, { rollout });
const M5 = 'demo-managers-0005';
const MORE: readonly Row[] = [
  {
    guard: 'completes a manager replacement in progress while workers wait',
    at: outdatedIn(finishing, M1),
    steps: ['write-record', 'demote'],
  },
  {
    guard: 'completes a manager replacement in progress while a spare exists',
    at: engineOf(withMember(outdatedIn(managers(5), M1, M2), M5, { ...JOINING, role: 'worker', manager: null }), M5, {
      isManager: false,
    }),
    steps: ['write-record', 'demote', 'remove-machine'],
  },
  {
    guard: 'retires no manager outside a window because a worker replacement is in progress',
    at: outdatedIn(
      aSituation({ managers: 4, web: 4 }, { managers: 3, workers: { web: 3 }, spec: NEVER }, { rollout }),
      W1,
      W2,
    ),
    never: 'demote',
    held: 'OutsideWindow',
  },
  {
    guard: 'makes workers wait for a window when a finished rollout is still recorded',
    at: workers(4, NEVER),
    steps: ['write-record'],
    held: 'OutsideWindow',
  },
  {
    guard: 'also removes a machine of an undeclared pool that has no member',
    at: engineOf(
      {
        ...renamed(NEVER),
        swarm: { ...renamed().swarm, members: renamed().swarm.members.filter((m) => m.hostname !== OLD1) },
      },
      OLD1,
      { swarm: 'inactive', nodeId: null },
    ),
    steps: ['remove-machine'],
  },
];

describe('node replacement', () => {
  it.each([...ROWS, ...MORE])('$guard', checkRow);

  it('has no wait when no pool is being removed', () => {
    const { waits } = planCluster(renamed().declared, seen(renamed()), FACTS);
    expect(waits).toEqual([]);
  });

  it('is recorded again when the spec changes', () => {
    const dipped = { ...rollout, startedAt: START - 9, state: 'dipped', since: START - 9 } as const;
    const at = withRecord(outdatedIn(workers(3), W1), { rollout: dipped, specHash: 'another' });
    const [step] = planCluster(at.declared, seen(at), FACTS).batch;
    expect(step).toMatchObject({ kind: 'write-record', next: { rollout: { startedAt: START, state: 'well' } } });
  });
});
