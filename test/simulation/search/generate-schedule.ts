import { seededRandom } from '../../../src/base/random.ts';
import type { Availability } from '../../../src/model/swarm/swarm-view.ts';
import type { NewService } from '../../../src/providers/simulated/actions.ts';
import { type Dice, diceOf } from '../../../src/simulation/dice.ts';
import {
  CONTROLLER_FAILURES,
  type EventGenerator,
  FAULTS,
  MACHINE_FAILURES,
  TARGET_ROLES,
} from '../../../src/simulation/random-events.ts';
import type { EventKind, Scenario, ScenarioEvent, TimedEvent } from '../../../src/simulation/scenario.ts';
import { drawAimed } from './draw-aimed.ts';
import { type Arc, drawArc, STANDS_MS } from './draw-arc.ts';
import { changeSpec, drawSpec, type Written } from './draw-spec.ts';

const MINUTE = 60_000;
/**
 * The shortest recheck times that schedules draw from. With 0, two passes in three see nothing new. Most schedules have
 * a longer one, and cost half.
 */
const RECHECKS_MS = [0, 2_000, 5_000, 5_000, 10_000];
const NAMES = ['alpha', 'beta'] as const;

/** Draws one schedule. All of it depends on its seed only. */
export function generateScenario(seed: number): Scenario {
  const dice = diceOf(seededRandom(seed));
  const { chance, pick, between } = dice;
  const clusters = chance(0.04) ? 2 : 1;
  const arcs = NAMES.slice(0, clusters).map((name) => drawCourse(dice, drawSpec(dice, name)));
  const specs = arcs.map(({ spec }) => spec);
  const files = Object.fromEntries(specs.map((spec) => [`${spec.metadata.name}.yaml`, JSON.stringify(spec)]));
  const drawnQuietAt = between(60_000, pick([90_000, 90_000, 2 * MINUTE, 4 * MINUTE]));
  const quietAt = Math.max(drawnQuietAt, ...arcs.map(({ leastMs }) => leastMs));
  const events: TimedEvent[] = [];
  const happen = (at: number, what: ScenarioEvent): void => void events.push({ at: Math.round(at), what });
  for (let cluster = 0; cluster < clusters; cluster += 1) {
    // Most clusters stand before anything happens to them.
    const bornAt = chance(0.8) ? STANDS_MS : 0;
    const { deeds } = arcs[cluster] as Arc;
    for (const { at, deed } of deeds) happen(at, { cluster, ...deed });
    for (const service of drawServices(dice)) happen(bornAt, { cluster, kind: 'deploy', service });
    let spec = specs[cluster] as Written;
    // Deeds that belong together mostly get no others between them.
    const isTold = deeds.length > 0 && chance(0.7);
    for (let changes = isTold ? 0 : pick([0, 1, 1, 1, 2, 3]); changes > 0; changes -= 1) {
      spec = changeSpec(dice, spec);
      happen(between(bornAt, quietAt), { cluster, ...drawEdit(dice, JSON.stringify(spec)) });
    }
    const kinds = drawTemper(dice);
    for (let n = isTold ? pick([0, 1]) : pick([1, 2, 3, 6]); n > 0; n -= 1) {
      happen(between(bornAt, quietAt), { cluster, ...pick(kinds)(dice) });
    }
  }
  const leastRecheckMs = pick(RECHECKS_MS);
  for (const announced of drawAnnouncements(dice)) happen(between(STANDS_MS, quietAt), { cluster: 0, ...announced });
  if (chance(0.04)) happen(between(STANDS_MS, quietAt), { cluster: 0, ...drawContainer(dice) });
  const folder = chance(0.3) && { folder: 'fleet' };
  return { seed, files, ...folder, events: events.sort((a, b) => a.at - b.at), quietAt, leastRecheckMs };
}

/** The share of the schedules that aim one fault at one call, and the share that has an arc of several deeds. */
const AIMED_SHARE = 0.25;
const ARC_SHARE = 0.2;

function drawCourse(dice: Dice, spec: Written): Arc {
  const roll = dice.roll();
  if (roll < AIMED_SHARE) return drawAimed(dice, spec);
  return roll < AIMED_SHARE + ARC_SHARE ? drawArc(dice, spec) : { spec, deeds: [], leastMs: 0 };
}

const undoing = ({ chance, between }: Dice): number | null => (chance(0.8) ? between(5_000, 2 * MINUTE) : null);

/** The provider announces that it takes machines away: in few schedules, and one or several machines. */
function drawAnnouncements({ chance, pick, roll }: Dice): readonly EventKind[] {
  const count = chance(0.06) ? pick([1, 1, 2, 3]) : 0;
  const cause = pick(['terminating', 'terminating', 'spot', 'rebalance'] as const);
  return Array.from(
    { length: count },
    () => ({ kind: 'announce', roll: roll(), role: pick(TARGET_ROLES), cause }) as const,
  );
}

const drawContainer = (dice: Dice): EventKind => ({ kind: 'run-container', roll: dice.roll(), undoMs: undoing(dice) });

const PEOPLE: readonly EventGenerator[] = [
  (dice) => ({
    kind: 'availability',
    roll: dice.roll(),
    set: dice.pick<Availability>(['drain', 'drain', 'pause', 'active']),
    undoMs: undoing(dice),
  }),
  ({ roll, pick }) => ({ kind: 'role', roll: roll(), how: pick(['promote', 'demote']) }),
  ({ roll, chance }) => (chance(0.7) ? { kind: 'remove-member', roll: roll() } : { kind: 'ghost', roll: roll() }),
  ({ roll, pick }) => ({ kind: 'label', roll: roll(), label: pick(['tier', 'rack']), value: pick(['a', 'z']) }),
  (dice) => ({ kind: 'hold-label', roll: dice.roll(), undoMs: undoing(dice) }),
  ({ pick }) => ({ kind: pick(['options', 'stranger-joins', 'infrastructure', 'other-hashes'] as const) }),
  (dice) => ({ kind: 'deploy', service: dice.pick(drawServices(dice, 1)) }),
  ({ roll }) => ({ kind: 'remove-service', roll: roll() }),
  ({ roll, chance, between }) => ({
    kind: 'bad-update',
    roll: roll(),
    undoMs: chance(0.5) ? between(5_000, 5 * MINUTE) : null,
  }),
  (dice) =>
    dice.chance(0.5)
      ? { kind: 'pause-intent', undoMs: undoing(dice) }
      : { kind: dice.pick(['confirm', 'retry', 'abort', 'rollout', 'rebalance'] as const) },
  (dice) =>
    dice.chance(0.5)
      ? { kind: 'newer-skep', undoMs: undoing(dice) }
      : { kind: 'clone', roll: dice.roll(), undoMs: undoing(dice) },
];

const FILES: readonly EventGenerator[] = [
  (dice) => ({ kind: 'delete-file', undoMs: undoing(dice) }),
  (dice) => ({ kind: dice.pick(['rename', 'break', 'duplicate'] as const), undoMs: undoing(dice) }),
  ({ pick, between }) => ({
    kind: 'directory',
    how: pick(['vanishes', 'denied', 'empty', 'unmounted']),
    ms: between(1_000, 2 * MINUTE),
  }),
  ({ pick, between }) => ({
    kind: 'directory',
    how: pick(['empty', 'unmounted']),
    inside: true,
    ms: between(MINUTE / 2, 2 * MINUTE),
  }),
  ({ chance, between }) => (chance(0.5) ? { kind: 'undo' } : { kind: 'checkout-old', ms: between(5_000, MINUTE) }),
  ({ pick, between }) => ({ kind: pick(['checkout-branch', 'wipe']), ms: between(MINUTE / 2, 2 * MINUTE) }),
];

/** Draws only few kinds of deeds for one cluster, so that these kinds often meet each other. */
function drawTemper({ chance }: Dice): readonly EventGenerator[] {
  const kinds = [
    ...(chance(0.6) ? MACHINE_FAILURES : []),
    ...(chance(0.4) ? PEOPLE : []),
    ...(chance(0.2) ? FILES : []),
    ...(chance(0.4) ? CONTROLLER_FAILURES : []),
    ...(chance(0.6) ? FAULTS : []),
  ];
  return kinds.length > 0 ? kinds : [...MACHINE_FAILURES, ...CONTROLLER_FAILURES, ...FAULTS];
}

function drawEdit({ chance, between }: Dice, text: string): EventKind {
  return chance(0.15) ? { kind: 'write-slowly', text, ms: between(20, 15_000) } : { kind: 'edit', text };
}

const LABELS = [
  { 'skep.data': 'discard' },
  { 'skep.drain': 'surge' },
  { 'skep.drain': 'wait' },
  { 'skep.drain': 'skip' },
  { 'skep.drain': 'force' },
] as const;

export function drawServices({ pick, chance }: Dice, least = 0): readonly NewService[] {
  const count = Math.max(least, pick([0, 1, 1, 2]));
  return Array.from({ length: count }, (_, i): NewService => {
    const isGlobal = chance(0.15);
    return {
      name: `service-${i + 1}`,
      replicas: isGlobal ? 'global' : pick([1, 2, 3, 4]),
      ...(isGlobal ? { stopMs: 15_000 } : {}),
      ...(chance(0.15) ? { localData: ['data'] } : {}),
      ...(chance(0.15) ? { labels: pick(LABELS) } : {}),
      ...(chance(0.1) ? { constraints: [`node.labels.tier==${pick(['a', 'b'])}`] } : {}),
      ...(chance(0.05) ? { maxReplicasPerNode: 1 } : {}),
      ...(chance(0.2) ? { restartMaxAttempts: pick([1, 2, 3]) } : {}),
      ...(chance(0.3) ? { updateOrder: 'start-first' } : {}),
      ...(chance(0.05) ? { hostPorts: ['80/tcp'] } : {}),
      ...(chance(0.05) ? { reservations: { nanoCpus: 1e9, memoryBytes: 2 ** 30 } } : {}),
      ...(chance(0.1) ? { job: true, jobMs: pick([5_000, 20 * MINUTE]) } : {}),
    };
  });
}
