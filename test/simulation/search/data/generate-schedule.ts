import { seededRandom } from '../../../../src/base/random.ts';
import { minCountOf } from '../../../../src/model/cluster-spec/pool-count.ts';
import { type Dice, diceOf } from '../../../../src/simulation/dice.ts';
import { CONTROLLER_FAILURES, FAULTS, MACHINE_FAILURES } from '../../../../src/simulation/random-events.ts';
import { type EventKind, FAULT_KINDS, type Scenario, type TimedEvent } from '../../../../src/simulation/scenario.ts';
import { composeName } from '../../../../src/simulation/stacks/compose.ts';
import { STANDS_MS } from '../draw-arc.ts';
import type { Written } from '../draw-spec.ts';
import { edit, withSpec } from '../drawn-documents.ts';
import { untunedRollout } from './untuned-rollout.ts';

/** Draws schedules of services with data, which are backed up and moved. */

const MINUTE = 60_000;
/** Keeps these draws apart from what the same seed draws elsewhere. */
const STREAM = 0xda7a;
/** The same for reinstalled servers and renamed stacks. */
const LOSS_STREAM = 0x1055;

/** While things happen: afterwards all has to come to rest. Schedules begin at 12:00. */
const EACH_MINUTE = ['0 2 * * *', '3-12 12 * * *', '3-12 12 * * *'] as const;

export function generateDataScenario(seed: number): Scenario {
  const dice = diceOf(seededRandom(seed ^ STREAM));
  if (seed % 10 === 1) return untunedRollout(seed, dice);
  const { chance, pick, between } = dice;
  const shares = seed % 4 === 0;
  const compose = ['web', 'api'].map((name) =>
    composeName(name, 1, shares ? 'shared' : pick(['home', 'saved', 'rested'])),
  );
  const services = compose.filter((file) => /saved|rested/.test(file)).map((file) => `shop_${file.split('.')[0]}`);
  const document: Written = {
    apiVersion: 'skep/v1alpha1',
    kind: 'ClusterSpec',
    metadata: { name: 'alpha', labels: {} },
    spec: {
      provider: 'simulated',
      managers: { count: pick([1, 1, 3] as const) },
      workers: [{ name: 'web', count: pick([2, 3]) }],
      simulated: { bootTime: '2s' },
      backups: { to: 'rest:http://store/', env: 'backup.env', at: pick(EACH_MINUTE) },
      stacks: [{ name: 'shop', compose: shares ? compose.slice(0, 1) : compose }],
    },
  };
  const quietAt = STANDS_MS + between(2 * MINUTE, 6 * MINUTE);
  const events: TimedEvent[] = [];
  const happen = (at: number, deed: EventKind): void => void events.push(timed(at, deed));
  // The second one starts where the volume of the first one is.
  if (shares) happen(STANDS_MS, edit(withSpec(document, { stacks: [{ name: 'shop', compose }] })));
  for (let n = pick([1, 1, 2, 3]); n > 0; n -= 1) {
    const at = between(STANDS_MS, quietAt);
    happen(at, { kind: 'move-service', roll: dice.roll() });
    if (chance(0.5)) happen(Math.min(at + between(0, MOVE_MS), quietAt), pick(MEANWHILE)(dice));
  }
  const kinds = [
    ...AIMED,
    ...AIMED,
    ...(chance(0.5) ? MACHINE_FAILURES : []),
    ...CONTROLLER_FAILURES,
    ...(chance(0.3) ? FAULTS : []),
  ];
  for (let n = pick([0, 1, 2, 3, 5]); n > 0; n -= 1) happen(between(STANDS_MS, quietAt), pick(kinds)(dice));
  if (chance(0.3)) {
    happen(REBUILT_MS, { kind: 'old-backups', services, of: 'a lost swarm' });
    if (chance(0.9)) happen(between(15_000, STANDS_MS), { kind: 'restore-waiting', empty: chance(0.3) });
  }
  happen(STANDS_MS, { kind: 'old-backups', services, of: 'this swarm' });
  const story = { seed, files: { 'alpha.yaml': JSON.stringify(document) }, events, quietAt };
  const lossDice = diceOf(seededRandom(seed ^ LOSS_STREAM));
  const extend = shares ? null : lossDice.pick([null, null, null, withReinstalls, withRename]);
  const extended =
    seed % 5 === 4 && !shares
      ? withRollout(story, document, compose, lossDice)
      : (extend?.(story, document, lossDice) ?? story);
  return { ...extended, events: extended.events.toSorted((a, b) => a.at - b.at) };
}

/** The same cluster on existing servers, some of which are reinstalled under their names. */
function withReinstalls(story: Scenario, document: Written, dice: Dice): Scenario {
  const { simulated: _, ...rest } = document.spec;
  // Only workers are reinstalled, so the data must be there.
  const spec = { ...rest, managers: { ...rest.managers, availability: 'Drain' as const } };
  const counts = { managers: spec.managers.count ?? 1, web: minCountOf(spec.workers?.[0]?.count ?? 0) };
  const machines = Object.entries(counts).flatMap(([pool, count]) =>
    Array.from({ length: count }, (_, i) => ({ name: `${pool}${i + 1}`, ssh: `${pool}${i + 1}.example.com`, pool })),
  );
  const reinstalls = Array.from({ length: dice.pick([1, 2, 3]) }, () =>
    timed(dice.between(STANDS_MS, story.quietAt), {
      kind: 'reinstall',
      role: 'worker',
      roll: dice.roll(),
      ms: dice.between(2_000, MINUTE),
    }),
  );
  const possible = story.events.filter(({ what }) => !['kill', 'stop', 'destroy'].includes(what.kind));
  return {
    ...story,
    files: { 'alpha.yaml': JSON.stringify({ ...document, spec: { ...spec, provider: 'hosts', hosts: { machines } } }) },
    hosts: machines.map(({ name }) => ({ name, zone: 'a', engineVersion: '28.5.2' })),
    events: [...possible, ...reinstalls, decision(story.quietAt, dice)],
  };
}

/** The machines change under `moveData`, and the story's events happen during that rollout. */
function withRollout(story: Scenario, drawn: Written, files: readonly string[], { pick, between }: Dice): Scenario {
  // A volume without a backup method would hold the rollout.
  const stacksOf = (names: readonly string[]) => [
    { name: 'shop', watch: '30s', compose: names.map((name) => name.replace('.home.', '.saved.')) },
  ];
  const document = withSpec(drawn, {
    ...pick([{ workers: [] }, { workers: [{ name: 'web', count: 1 }] }, {}]),
    managers: { count: 1 },
    health: { unhealthyAfter: '2m' },
    rollout: { moveData: true, settle: '2s', maxDowntime: pick(['5m', '5m', '5m', '2s']) },
    stacks: stacksOf(files),
  });
  const on = (machine: string): Written =>
    withSpec(document, { simulated: { bootTime: '2s', machines: { managers: machine, web: machine } } });
  const changed = on(pick(['new', 'new', 'new', 'data-never-starts', 'data-crashes']));
  const interruption = pick([
    ...[changed, changed, document, on('newer')],
    withSpec(changed, { rollout: { moveData: false } }),
    withSpec(changed, { maintenance: { windows: [{ start: '0 3 * * *', duration: '1h' }] } }),
    withSpec(changed, { stacks: stacksOf(files.map((name) => name.replace('.1.', '.2.'))) }),
  ]);
  const events = story.events.map((event) => (event.at > STANDS_MS ? { ...event, at: event.at + ROLLOUT_MS } : event));
  return {
    ...story,
    files: { 'alpha.yaml': JSON.stringify(document) },
    events: [
      ...events,
      timed(ROLLOUT_MS, edit(changed)),
      timed(ROLLOUT_MS + between(5_000, 2 * MINUTE), edit(interruption)),
    ],
    quietAt: story.quietAt + ROLLOUT_MS,
    leastRecheckMs: 5_000,
    ...(story.seed % 20 === 19 && { hasProtection: true }),
  };
}

/** Each service has its first backup by then. */
const ROLLOUT_MS = 3 * MINUTE;

/** The stack gets another name, and so do its services and volumes. */
function withRename(story: Scenario, document: Written, dice: Dice): Scenario {
  const stacks = (document.spec.stacks ?? []).map((stack) => ({ ...stack, name: 'store' }));
  const at = dice.between(STANDS_MS + 1_000, story.quietAt);
  // In a rebuilt swarm, only the repository knows the old name.
  const isRebuilt = story.events.some(({ what }) => what.kind === 'old-backups' && what.of === 'a lost swarm');
  const rename = timed(isRebuilt ? REBUILT_MS : at, edit(withSpec(document, { stacks })));
  return { ...story, events: [...story.events, rename, decision(story.quietAt, dice)] };
}

const decision = (at: number, { chance }: Dice): TimedEvent =>
  timed(at, { kind: 'restore-waiting', empty: chance(0.3) });

const timed = (at: number, event: EventKind): TimedEvent => ({ at: Math.round(at), what: { cluster: 0, ...event } });

/** The record exists by then, and no machine has booted. */
const REBUILT_MS = 1_500;

/** A move takes about as long, when nothing comes between. */
const MOVE_MS = 15_000;

/** What ends a move, or the work of one, when it comes in time. */
const MEANWHILE: readonly ((dice: Dice) => EventKind)[] = [
  ({ between }) => ({ kind: 'pause-intent', undoMs: between(10_000, 60_000) }),
  ({ between, roll }) => ({ kind: 'availability', roll: roll(), set: 'drain', undoMs: between(30_000, 90_000) }),
  ({ between, roll }) => ({ kind: 'outage', role: 'worker', roll: roll(), ms: between(5_000, 90_000) }),
  ({ between, roll }) => ({ kind: 'cut', role: 'worker', roll: roll(), ms: between(5_000, 90_000) }),
];

/** A controller that dies around a move, work that fails or is late, and people who start what stands still. */
const AIMED: readonly ((dice: Dice) => EventKind)[] = [
  ({ pick, between, roll }) => ({
    kind: 'die',
    on: pick(['data.start', 'data.observe', 'swarm.place', 'records.swap']),
    calls: pick([1, 1, 2, 3]),
    side: pick(['before', 'after']),
    downMs: between(500, 20_000),
    roll: roll(),
  }),
  ({ pick, between }) => ({
    kind: 'fault',
    fault: {
      on: pick(['data.start', 'data.start', 'data.observe', 'data.list', 'swarm.place']),
      how: pick(FAULT_KINDS.slice(0, 7)),
      calls: pick([1, 2, 5]),
      ms: between(500, 20_000),
    },
  }),
  ({ roll }) => ({ kind: 'scale-service', roll: roll(), replicas: 1 }),
  ({ roll }) => ({ kind: 'unbind-service', roll: roll() }),
  ({ roll }) => ({ kind: 'restore-service', roll: roll() }),
  ({ pick, between }) => ({ kind: 'small-backups', bytes: pick([0, 2_000]), undoMs: between(60_000, 300_000) }),
];
