import { seededRandom } from '../../../../src/base/random.ts';
import { minCountOf } from '../../../../src/model/cluster-spec/pool-count.ts';
import { MANAGERS } from '../../../../src/model/ids.ts';
import { type Dice, diceOf } from '../../../../src/simulation/dice.ts';
import { CONTROLLER_FAILURES, FAULTS } from '../../../../src/simulation/random-events.ts';
import {
  type EventKind,
  NETWORK_FAULT_KINDS,
  type Scenario,
  type TimedEvent,
} from '../../../../src/simulation/scenario.ts';
import { STANDS_MS } from '../draw-arc.ts';
import type { Written } from '../draw-spec.ts';
import { edit } from '../drawn-documents.ts';
import { drawServices } from '../generate-schedule.ts';
import {
  drawFleet,
  drawInitFleet,
  type Fleet,
  linesOf,
  moved,
  NEW,
  rescaled,
  withCare,
  withEngine,
  withNetworkRepair,
  withNewServer,
  withoutOne,
} from './draw-fleet.ts';

/**
 * Draws schedules of clusters on servers that were there before skep. They have their own seeds, so the seeds of the
 * other search keep their meaning.
 */

const MINUTE = 60_000;
const RECHECKS_MS = [0, 2_000, 5_000, 10_000];
const VICTIMS = ['any', 'manager', 'worker', 'leader'] as const;
/** Keeps these draws apart from what the same seed draws elsewhere. */
const STREAM = 0x5e4e;
/** Keeps the draws of restarts apart from the others, which keep their meaning. */
const CARE_STREAM = 0xca4e;
/** The same for faults of networks. */
const NETWORK_STREAM = 0x4e7;
/** So long after the last fault of a network everything is told. */
const TOLD_MS = 5 * MINUTE;

/** @param isFromInit the cluster starts from the spec that `skep init` writes */
export function generateHostScenario(seed: number, isFromInit = false): Scenario {
  const dice = diceOf(seededRandom(seed ^ STREAM));
  const { chance, pick, between } = dice;
  const drawn = (isFromInit ? drawInitFleet : drawFleet)(dice, 'alpha');
  const careDice = diceOf(seededRandom(seed ^ CARE_STREAM));
  const isCaredFor = careDice.chance(0.5);
  const caredFor = isCaredFor ? { ...drawn, spec: withCare(drawn.spec) } : drawn;
  const networkDice = diceOf(seededRandom(seed ^ NETWORK_STREAM));
  const hasNetworkFaults = networkDice.chance(0.35);
  const fleet =
    hasNetworkFaults && networkDice.chance(0.7) ? { ...caredFor, spec: withNetworkRepair(caredFor.spec) } : caredFor;
  const quietAt = between(90_000, pick([2 * MINUTE, 4 * MINUTE, 6 * MINUTE]));
  const isAdopted = chance(0.25) && fleet.hosts.every(({ of }) => of === undefined);
  const deeds: Timed[] = [
    ...drawServices(dice).map((service) => ({
      at: isAdopted ? 1 : STANDS_MS,
      deed: { kind: 'deploy', service } as const,
    })),
    ...(isAdopted ? [{ at: between(2_000, 30_000), deed: { kind: 'adopt' } as const }] : []),
    ...(isFromInit && chance(0.4) ? drawNewServer : drawChanges)(dice, fleet.spec, quietAt),
    ...drawTrouble(dice, quietAt),
    ...(isCaredFor ? drawRestarts(careDice, quietAt) : []),
    ...(hasNetworkFaults ? drawNetworkFaults(networkDice, quietAt) : []),
  ];
  const leastRecheckMs = pick(RECHECKS_MS);
  const upgrade = deeds.find(({ deed }) => deed.kind === 'edit' && deed.text.includes(NEW));
  if (upgrade && chance(0.2)) deeds.push(...drawLossInDrain(dice, upgrade.at));
  const events = deeds.map(({ at, deed }): TimedEvent => ({ at: Math.round(at), what: { cluster: 0, ...deed } }));
  return {
    seed,
    files: { 'alpha.yaml': JSON.stringify(fleet.spec) },
    hosts: fleet.hosts,
    ...(isAdopted && { peoplesSwarm: swarmOf(fleet) }),
    events: events.sort((a, b) => a.at - b.at),
    quietAt: hasNetworkFaults ? quietAt + TOLD_MS : quietAt,
    leastRecheckMs,
  };
}

/** Ways, entries and names get lost, or only seem so, while Docker shows all green. */
function drawNetworkFaults(dice: Dice, quietAt: number): readonly Timed[] {
  const { pick, between, roll, chance } = dice;
  const service = { name: 'shop', replicas: pick([2, 4]) };
  const faults = Array.from({ length: pick([1, 1, 2, 3]) }, () => {
    const how = pick(NETWORK_FAULT_KINDS);
    // A server that says wrong things for longer cannot be told from one that is right.
    const ms = how === 'lie' ? between(1_000, 25_000) : between(10_000, 4 * MINUTE);
    return {
      at: between(STANDS_MS + MINUTE, quietAt + MINUTE),
      deed: { kind: 'network', how, roll: roll(), ms } as const,
    };
  });
  const death = chance(0.2) ? [drawDeath(quietAt, dice, REPAIR_CALLS)] : [];
  return [{ at: STANDS_MS, deed: { kind: 'deploy', service } }, ...faults, ...death];
}

/** The calls that a network repair takes. */
const REPAIR_CALLS = ['infrastructure.repairForwardingEntries', 'swarm.rebalance', 'records.swap'];

/** A manager is lost while another one drains, which takes as long as a job runs there. */
function drawLossInDrain({ between, roll }: Dice, upgradedAt: number): readonly Timed[] {
  const service = { name: 'nightly', replicas: 3, job: true, jobMs: 20_000 } as const;
  const ms = between(20_000, 2 * MINUTE);
  return [
    { at: upgradedAt - 1_000, deed: { kind: 'deploy', service } },
    { at: upgradedAt + between(500, 30_000), deed: { kind: 'outage', roll: roll(), role: 'manager', ms } },
  ];
}

/** The document as `skep adopt` would write it: each pool counts the members that it has. */
function swarmOf({ spec }: Fleet): NonNullable<Scenario['peoplesSwarm']> {
  const some = (pool: string, count: number): readonly string[] =>
    linesOf(spec)
      .filter((line) => line.pool === pool)
      .slice(0, count)
      .map(({ name }) => name);
  return {
    managers: some(MANAGERS, spec.spec.managers?.count ?? 1),
    workers: (spec.spec.workers ?? []).flatMap(({ name, count }) => some(name, minCountOf(count))),
  };
}

interface Timed {
  readonly at: number;
  readonly deed: EventKind;
}

/** An operator adds a server. If it replaces one of three managers, that one is down, and may return. */
function drawNewServer({ between, pick }: Dice, before: Written, quietAt: number): readonly Timed[] {
  const at = between(STANDS_MS + 30_000, quietAt);
  const first = { roll: 0, role: 'any' } as const;
  const loss = pick<EventKind>([
    { kind: 'kill', ...first },
    { kind: pick(['outage', 'cut'] as const), ...first, ms: between(MINUTE, 8 * MINUTE) },
  ]);
  return [
    ...(linesOf(before).length > 2 ? [{ at: at - 30_000, deed: loss }] : []),
    { at, deed: edit(withNewServer(before)) },
  ];
}

/** Most schedules upgrade the engines, since only hosts have such upgrades. */
function drawChanges(dice: Dice, before: Written, quietAt: number): readonly Timed[] {
  const { chance, between, pick } = dice;
  let spec = before;
  const upgrade = chance(0.6) ? between(STANDS_MS, STANDS_MS + MINUTE) : null;
  const times = Array.from({ length: pick([0, 0, 1, 2]) }, () => between(STANDS_MS, quietAt)).sort((a, b) => a - b);
  const all = [...times, ...(upgrade === null ? [] : [upgrade])].sort((a, b) => a - b);
  return all.map((at) => {
    if (at === upgrade) spec = withEngine(spec, NEW);
    else {
      const last = spec;
      spec = pick([withoutOne, withoutOne, rescaled, moved, () => before])(dice, last);
      // What was there at the beginning has its old engines.
      if (upgrade !== null && at > upgrade) spec = withEngine(spec, NEW);
    }
    return { at, deed: edit(spec) };
  });
}

/** Servers ask for a restart, one by one or all in the same second, and do not always boot well. */
function drawRestarts(dice: Dice, quietAt: number): readonly Timed[] {
  const { chance, pick, between, roll } = dice;
  const asksAt = between(STANDS_MS, quietAt);
  const how = pick(['slowly', 'never'] as const);
  const ms = how === 'slowly' ? between(MINUTE, 12 * MINUTE) : between(2 * MINUTE, 15 * MINUTE);
  return [
    { at: asksAt, deed: { kind: 'needs-restart', roll: roll(), of: pick(['one', 'all']), again: chance(0.2) } },
    ...(chance(0.4) ? [{ at: asksAt - 1_000, deed: { kind: 'reboots', roll: roll(), how, ms } } as const] : []),
    ...(chance(0.2) ? [{ at: between(STANDS_MS, quietAt), deed: { kind: 'reboot', roll: roll() } } as const] : []),
    ...(chance(0.3) ? [drawDeath(asksAt, dice, RESTARTS)] : []),
    ...(chance(0.5) ? drawLeftImages(dice, quietAt) : []),
  ];
}

/** A server is full of images, and skep may die while it removes them. */
function drawLeftImages(dice: Dice, quietAt: number): readonly Timed[] {
  const at = dice.between(STANDS_MS, quietAt);
  const death = dice.chance(0.3) ? [drawDeath(at, dice, ['infrastructure.removeImages'])] : [];
  return [{ at, deed: { kind: 'left-images', roll: dice.roll() } }, ...death];
}

/** The calls that a restart takes. */
const RESTARTS = ['infrastructure.restartMachine', 'records.swap', 'swarm.setNode'];

/** skep dies at one of these calls. */
const drawDeath = (at: number, { pick, between, roll }: Dice, calls: readonly string[]): Timed => ({
  at,
  deed: {
    kind: 'die',
    on: pick(calls),
    calls: pick([1, 2, 3]),
    side: pick(['before', 'after']),
    downMs: between(500, 90_000),
    roll: roll(),
  },
});

type Draw = (dice: Dice) => EventKind;

const HOSTS: readonly Draw[] = [
  ({ roll, pick, between }) => ({
    kind: 'outage',
    roll: roll(),
    role: pick(VICTIMS),
    ms: between(1_000, pick([20_000, 5 * MINUTE])),
  }),
  ({ roll, pick, between }) => ({ kind: 'outage', roll: roll(), role: pick(VICTIMS), ms: between(1_000, 10_000) }),
  ({ roll, pick, between }) => ({
    kind: 'reinstall',
    roll: roll(),
    role: pick(VICTIMS),
    ms: between(10_000, 2 * MINUTE),
  }),
  ({ roll, between }) => ({ kind: 'hinder', roll: roll(), ms: between(10_000, 2 * MINUTE) }),
  ({ roll, pick, between }) => ({
    kind: pick(['freeze', 'cut'] as const),
    roll: roll(),
    role: pick(VICTIMS),
    ms: between(2_000, 4 * MINUTE),
  }),
  ({ roll, pick }) => ({ kind: 'kill', roll: roll(), role: pick(VICTIMS) }),
  () => ({ kind: 'change-leader' }),
];

const PEOPLE: readonly Draw[] = [
  ({ roll, pick, between }) => ({
    kind: 'availability',
    roll: roll(),
    set: pick(['drain', 'pause', 'active'] as const),
    undoMs: between(5_000, 2 * MINUTE),
  }),
  ({ roll, between }) => ({ kind: 'hold-label', roll: roll(), undoMs: between(5_000, 2 * MINUTE) }),
  ({ pick }) => ({ kind: pick(['retry', 'rollout', 'abort'] as const) }),
];

const AIMED = [
  'infrastructure.upgradeInPlace',
  'infrastructure.resize',
  'infrastructure.removeMachine',
  'swarm.setNode',
] as const;

function drawTrouble(dice: Dice, quietAt: number): readonly Timed[] {
  const { chance, pick, between, roll } = dice;
  const kinds = [
    ...HOSTS,
    ...(chance(0.3) ? PEOPLE : []),
    ...(chance(0.3) ? CONTROLLER_FAILURES : []),
    ...(chance(0.4) ? FAULTS : []),
  ];
  const some = Array.from({ length: pick([0, 1, 2, 3, 5]) }, () => ({
    at: between(STANDS_MS, quietAt),
    deed: pick(kinds)(dice),
  }));
  if (!chance(0.3)) return some;
  const on = pick(AIMED);
  const side = pick(['before', 'after'] as const);
  const deed: EventKind = chance(0.5)
    ? { kind: 'die', on, calls: pick([1, 2]), side, downMs: between(500, 20_000), roll: roll() }
    : {
        kind: 'fault',
        fault: { on, how: pick(['refuse', 'unreachable', 'late', 'lose', 'twice'] as const), calls: 1, ms: 3_000 },
      };
  return [...some, { at: STANDS_MS, deed }];
}
