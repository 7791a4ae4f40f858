import { describe, it } from 'vitest';
import type { Rollout } from '../../../../src/model/record.ts';
import { aService, aTask, START } from '../../../support/planner/builders.ts';
import { checkRow, engineOf, type Row, withRecord } from '../../../support/planner/guard-rows.ts';
import {
  ADMITTED,
  aSituation,
  draining,
  JOINING,
  type Situation,
  withMachine,
  withMember,
} from '../../../support/planner/worlds.ts';

const NEWER = { engine: { config: { debug: true } } };
const M1 = 'demo-managers-0001';
const M2 = 'demo-managers-0002';
const M3 = 'demo-managers-0003';
const M4 = 'demo-managers-0004';
const W1 = 'demo-web-0001';
const W2 = 'demo-web-0002';
const W3 = 'demo-web-0003';
const W4 = 'demo-web-0004';
const W5 = 'demo-web-0005';
const FRESH: Rollout = { startedAt: START, state: 'fresh', since: START, weak: [] };
const UNREACHABLE = { manager: { leader: false, reachability: 'unreachable' } } as const;
const DEMOTED = { role: 'worker', manager: null } as const;
const NEVER = { timeZone: 'UTC', windows: [{ start: '0 0 29 2 *', duration: '1m' }] };

/** Every node is of the spec before. */
function outdated(
  there: Readonly<Record<string, number>>,
  overrides: Parameters<typeof aSituation>[1],
  rollout: Rollout | null = FRESH,
): Situation {
  return aSituation(there, { ...overrides, spec: { ...NEWER, ...overrides.spec } }, { rollout });
}
/** This node was made from today's spec. */
function newer(at: Situation, ...ids: readonly string[]): Situation {
  const hash = at.declared.kind === 'document' ? at.declared.desired.pools[0]?.machineHash : '';
  return ids.reduce((next, id) => withMachine(next, id, { hash: hash ?? '' }), at);
}
const moving: Rollout = { ...FRESH, state: 'moving' };
const POOL = { managers: 1, workers: { web: 3 } } as const;
const rolling = outdated({ managers: 1, web: 3 }, POOL);
/** The canary is there and an old one may go. */
const inHand = newer(outdated({ managers: 1, web: 4 }, POOL, moving), W4);
const three = outdated({ managers: 3 }, { managers: 3 });
/** A fourth manager came for an old one. */
const four = newer(outdated({ managers: 4 }, { managers: 3 }, moving), M4);
/** Managers and workers; the canary was replaced before. */
const BOTH = { managers: 3, workers: { web: 3 } } as const;
const WIDE = { managers: 1, workers: { web: { count: 3, rollout: { maxSurge: 2 } } } } as const;
const workersToo = outdated({ managers: 3, web: 3 }, BOTH);
const settling: Rollout = { ...FRESH, state: 'well', since: START - 29_000 };
const settled: Rollout = { ...FRESH, state: 'well', since: START - 31_000 };
/** A machine came for the next one, and joined. */
const spare = withMember(newer(outdated({ managers: 1, web: 4 }, POOL), M1, W1, W4), W4, JOINING);
const spareManager = engineOf(
  withMember(newer(outdated({ managers: 4, web: 3 }, BOTH), M2, M4, W1), M4, {
    ...JOINING,
    role: 'worker',
    manager: null,
  }),
  M4,
  { isManager: false },
);
const ABORT = { id: 'a', kind: 'abort', by: 'ann', at: START, reason: null, until: null } as const;
const lacking = { web: { count: 3, rollout: { maxSurge: 0, maxUnavailable: 1, canary: false } } };

const data = aService('db', { localData: ['volume db'] });
/** Service db keeps data on each of these. */
const withData = (at: Situation, ...ids: readonly string[]): Situation => ({
  ...at,
  swarm: { ...at.swarm, services: [data], tasks: ids.map((id) => aTask('db', `n-${id}`)) },
});
const HELD_BACK = { availability: 'pause', labels: { ...ADMITTED('web'), 'skep.intent': 'hold-back:1' } } as const;

const ROWS: readonly Row[] = [
  { guard: 'a rollout starts with a single canary node', at: rolling, steps: ['grow-pool'] },
  {
    guard: 'a rollout is recorded before any of its steps run',
    at: withRecord(rolling, { rollout: null }),
    steps: ['write-record'],
  },
  {
    guard: 'no replacement starts before the cluster has settled',
    at: withRecord(newer(rolling, W1), { rollout: { ...FRESH, state: 'well', since: START - 29_000 } }),
    steps: [],
    waits: /the next node of managers follows at/,
  },
  {
    guard: 'the managers come after the canary',
    at: withRecord(newer(rolling, W1), { rollout: { ...FRESH, state: 'well', since: START - 31_000 } }),
    steps: ['grow-pool'],
  },
  {
    guard: 'S5: no replacement starts while the cluster is unhealthy',
    at: withMember(withRecord(newer(rolling, W1), { rollout: { ...FRESH, state: 'well', since: 1 } }), W1, {
      state: 'down',
    }),
    never: 'grow-pool',
    waits: /once the cluster is healthy/,
  },
  {
    guard: 'S5: no old node is removed before the new one is available',
    at: withMember(withRecord(inHand, { rollout: FRESH }), W4, JOINING),
    steps: ['set-node'],
  },
  {
    guard: 'the next machine is created while a node settles',
    at: withRecord(newer(workersToo, M2, M3, W1), { rollout: settling }),
    steps: ['grow-pool'],
    waits: /the next node of managers follows at/,
  },
  {
    guard: 'the next machine is not created while the canary settles',
    at: withRecord(newer(workersToo, W1), { rollout: settling }),
    steps: [],
    waits: /the next node of managers follows at/,
  },
  {
    guard: 'the next machine is not created when the canary is the newest of several nodes in another pool',
    at: withMachine(withRecord(newer(workersToo, M2, M3, W1), { rollout: settling }), W1, { createdAt: START + 1 }),
    steps: [],
  },
  {
    guard: 'the first manager is not a canary when the workers had one',
    at: withMachine(withRecord(newer(workersToo, M2, W1), { rollout: settling }), M2, { createdAt: START + 1 }),
    steps: ['grow-pool'],
  },
  {
    guard: 'the next machine is not created when no window will be open',
    at: withRecord(newer(outdated({ managers: 3, web: 3 }, { ...BOTH, spec: { maintenance: NEVER } }), M2, M3, W1), {
      rollout: settling,
    }),
    steps: [],
  },
  {
    guard: 'the next machine is not created while the cluster is unhealthy',
    at: withMember(withRecord(newer(workersToo, M2, M3, W1), { rollout: { ...settling, state: 'dipped' } }), W1, {
      state: 'down',
    }),
    never: 'grow-pool',
  },
  {
    guard: 'the surge limit is never exceeded',
    at: withRecord(newer(outdated({ managers: 4, web: 3 }, BOTH), M4, W1), { rollout: settling }),
    never: 'grow-pool',
  },
  {
    guard: 'a spare is not admitted before the cluster has settled',
    at: withRecord(spare, { rollout: settling }),
    steps: [],
    waits: /the next node of web follows at/,
  },
  {
    guard: 'a spare is admitted once the cluster has settled',
    at: withRecord(spare, { rollout: settled }),
    steps: ['set-node'],
  },
  {
    guard: 'a spare is not admitted while the cluster is unhealthy',
    at: withMember(withRecord(spare, { rollout: { ...settled, state: 'dipped' } }), W1, { state: 'down' }),
    never: 'set-node',
  },
  {
    guard: 'a spare manager is not promoted before the cluster has settled',
    at: withRecord(spareManager, { rollout: settling }),
    steps: [],
    waits: /the next node of managers follows at/,
  },
  {
    guard: 'a spare manager is promoted once the cluster has settled',
    at: withRecord(spareManager, { rollout: settled }),
    steps: ['promote'],
  },
  {
    guard: 'nodes of the same batch are admitted as they join, while the first replacement is in progress',
    at: withMember(newer(outdated({ managers: 1, web: 5 }, WIDE, settled), W1, W4, W5), W5, JOINING),
    steps: ['write-record', 'set-node', 'set-node', 'set-node'],
  },
  {
    guard: 'a spare is removed after an abort',
    at: withRecord(spare, { rollout: settling, intents: [ABORT] }),
    steps: ['remove-machine'],
    held: 'ReplacementHeld',
  },
  {
    guard: 'a spare manager is removed after an abort',
    at: withRecord(spareManager, { rollout: settling, intents: [ABORT] }),
    steps: ['remove-machine'],
    held: 'ReplacementHeld',
  },
  {
    guard: 'S5: nodes already unavailable count',
    at: withMember(outdated({ managers: 1, web: 3 }, { managers: 1, workers: lacking }), W1, { availability: 'drain' }),
    never: 'set-node',
  },
  {
    guard: 'without surge, no machine is created before an old one is gone',
    at: newer(outdated({ managers: 1, web: 3 }, { managers: 1, workers: lacking }), M1),
    steps: ['set-node', 'set-node'],
  },
  {
    guard: 'S5: nodes that skep drained count as unavailable',
    at: withMember(outdated({ managers: 1, web: 3 }, { managers: 1, workers: lacking }, moving), W1, {
      ...draining('web'),
      labels: { ...draining('web').labels, 'skep.intent': 'replace:1' },
    }),
    steps: ['write-record', 'remove-machine'],
  },
  {
    guard: 'S6: a machine that cannot be observed is not considered out of service',
    at: withMember(withMachine(rolling, W2, { state: 'unknown', engine: null }), W2, { state: 'ready' }),
    never: 'remove-machine',
  },
  {
    guard:
      'S5: a node that is unknown after a leader change is not considered out of service, even in an oversized pool',
    at: [W1, W2, W3, W4].reduce((at, id) => withMember(at, id, { state: 'unknown' }), inHand),
    never: 'set-node',
  },
  {
    guard:
      'a replacement is complete when nothing is in transition, even if a new leader does not know all members yet',
    at: withMember(withRecord(newer(rolling, M1, W1), { rollout: moving }), W2, { state: 'unknown' }),
    steps: ['write-record'],
    waits: /does not list all its nodes/,
  },
  {
    guard: 'a degradation does not end while health is unknown',
    at: withMember(withRecord(newer(rolling, M1, W1), { rollout: { ...settled, state: 'dipped' } }), W2, {
      state: 'unknown',
    }),
    steps: [],
    waits: /does not list all its nodes/,
  },
  {
    guard: 'no replacement starts while health is unknown, even after settling',
    at: withMember(withRecord(newer(rolling, M1, W1), { rollout: settled }), W2, { state: 'unknown' }),
    steps: [],
    waits: /does not list all its nodes/,
  },
  {
    guard: 'S7: outdated nodes that are down are not removed while the circuit breaker is tripped',
    at: [W1, W2].reduce((at, id) => withMember(at, id, { state: 'down' }), rolling),
    never: 'set-node',
  },
  {
    guard: 'a broken canary cannot block its own fix',
    at: {
      ...withMachine(outdated({ managers: 1, web: 4 }, POOL, moving), W4, { engine: null }),
      ...withoutMember(outdated({ managers: 1, web: 4 }, POOL, moving), W4),
    },
    steps: ['remove-machine'],
  },
  {
    guard: 'S13: a node with protected data is not replaced',
    at: withData(rolling, W1, W2, W3),
    never: 'set-node',
    held: 'LocalDataHeld',
  },
  ...[W1, W2, W3].map((free): Row => {
    const busy = [W1, W2, W3].filter((id) => id !== free);
    return {
      guard: `a held node does not block the others in its pool: all but ${free}`,
      at: withData(withMember(newer(inHand, M1), free, HELD_BACK), ...busy),
      steps: ['set-node'],
      held: 'LocalDataHeld',
    };
  }),
  {
    guard: 'S14: a hash of another version is recomputed from the recorded machine spec',
    at: withOtherVersion(aSituation({ managers: 1, web: 1 }, { managers: 1, workers: { web: 1 } })),
    steps: [],
  },
  { guard: 'S1: an old manager is removed only after the new one has joined', at: three, steps: ['grow-pool'] },
  {
    guard: 'S1: with one surplus manager, one that is not the leader is demoted',
    at: four,
    steps: ['demote'],
  },
  {
    guard: 'S1: no manager is demoted while a peer is unreachable',
    at: withMember(four, M3, UNREACHABLE),
    never: 'demote',
  },
  {
    guard: 'S2: no manager is demoted while another is changing its role',
    at: withMember(four, M3, { role: 'worker' }),
    never: 'demote',
  },
  {
    guard: 'S2: a demoted manager that is still in Raft is not drained',
    at: withMember(four, M2, { role: 'worker' }),
    never: 'set-node',
  },
  {
    guard: 'other outdated nodes are held back before a manager that left Raft is drained',
    at: withMember(four, M2, { role: 'worker', manager: null }),
    steps: ['set-node', 'set-node'],
    waits: /demo-managers-0002 is drained next/,
  },
  {
    guard: 'a held node is not demoted, the next one is',
    at: withMember(four, M2, { labels: { ...ADMITTED('managers'), 'skep.hold': 'mine' } }),
    steps: ['demote'],
  },
  { guard: 'the leader is demoted last', at: newer(four, M2, M3), steps: ['demote'] },
  {
    guard: 'the replacement in progress completes when the window closes',
    at: newer(outdated({ managers: 1, web: 4 }, { ...POOL, spec: { maintenance: NEVER } }, moving), W4),
    steps: ['set-node', 'set-node', 'set-node'],
    waits: /is drained next/,
  },
  {
    guard: 'no replacement starts outside a maintenance window',
    at: outdated({ managers: 1, web: 3 }, { ...POOL, spec: { maintenance: NEVER } }),
    steps: [],
    held: 'OutsideWindow',
  },
  {
    guard: 'scaling down the managers waits for a maintenance window',
    at: aSituation({ managers: 3 }, { managers: 1, spec: { maintenance: NEVER } }),
    steps: [],
    held: 'OutsideWindow',
  },
  {
    guard: 'an old pool is removed once the new one has all its nodes',
    at: withMember(aSituation({ managers: 1, old: 1, web: 1 }, { managers: 1, workers: { web: 1 } }), W1, JOINING),
    steps: ['set-node'],
    waits: /undeclared pools are removed once web has all its nodes/,
  },
  {
    guard: 'L1: the replacement for a demoted manager is not a spare, even if another manager is leaving Raft',
    at: engineOf(
      withMember(withMember(newer(outdated({ managers: 4 }, { managers: 3 }, moving), M2, M3, M4), M1, DEMOTED), M4, {
        ...JOINING,
        ...DEMOTED,
      }),
      M4,
      { isManager: false },
    ),
    steps: ['promote'],
  },
  {
    guard: 'a node that is held back without a rollout is reactivated',
    at: withMember(aSituation({ managers: 1, web: 1 }, { managers: 1, workers: { web: 1 } }), W1, {
      availability: 'pause',
      labels: { ...ADMITTED('web'), 'skep.intent': 'hold-back:1' },
    }),
    steps: ['set-node'],
  },
];

function withoutMember(at: Situation, id: string): Pick<Situation, 'swarm'> {
  return { swarm: { ...at.swarm, members: at.swarm.members.filter((m) => m.hostname !== id) } };
}

function withOtherVersion(at: Situation): Situation {
  const hashInputs = Object.fromEntries(at.machines.map((m) => ['v9:0', at.record.hashInputs[m.hash]]));
  return {
    ...withRecord(at, { hashInputs: { ...at.record.hashInputs, ...hashInputs } }),
    machines: at.machines.map((m) => ({ ...m, hash: 'v9:0' })),
  };
}

describe('rollout guards', () => {
  it.each(ROWS)('$guard', checkRow);
});
