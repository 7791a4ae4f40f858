import { seededRandom } from '../../../../src/base/random.ts';
import { type Dice, diceOf } from '../../../../src/simulation/dice.ts';
import { CONTROLLER_FAILURES, FAULTS, MACHINE_FAILURES } from '../../../../src/simulation/random-events.ts';
import type { EventKind, Scenario, TimedEvent } from '../../../../src/simulation/scenario.ts';
import { composeName, type SimulatedServiceKind } from '../../../../src/simulation/stacks/compose.ts';
import { STANDS_MS } from '../draw-arc.ts';
import type { Written } from '../draw-spec.ts';
import { edit, withSpec } from '../drawn-documents.ts';

/**
 * Draws schedules of clusters with compose stacks, and with pools that have as many nodes as these need. They have their
 * own seeds, so the seeds of the other searches keep their meaning.
 */

const MINUTE = 60_000;
/** Keeps these draws apart from what the same seed draws elsewhere. */
const STREAM = 0x57ac;
const RELEASE_STREAM = 0x7e1e;
const NAMES = ['shop', 'proxy', 'mail'] as const;
const SERVICES = ['web', 'api', 'tidy'] as const;
const KINDS: readonly SimulatedServiceKind[] = [
  'plain',
  'plain',
  'safe',
  'safe',
  'broken',
  'bad',
  'unseen',
  'job',
  'job',
  'once',
  'large',
  'data',
  'data',
  'home',
  'home',
];

type Stack = NonNullable<Written['spec']['stacks']>[number];

export function generateStackScenario(seed: number): Scenario {
  const dice = diceOf(seededRandom(seed ^ STREAM));
  const { chance, pick, between } = dice;
  const first = drawDocument(dice);
  const quietAt = STANDS_MS + between(MINUTE, pick([2 * MINUTE, 6 * MINUTE]));
  const asDeclared = releaseStyleOf(seed);
  const events: TimedEvent[] = [];
  const happen = (at: number, deed: EventKind): void =>
    void events.push({ at: Math.round(at), what: { cluster: 0, ...deed } });
  let now = first;
  const times = Array.from({ length: pick([1, 2, 3, 4]) }, () => between(STANDS_MS, quietAt)).sort((a, b) => a - b);
  for (const at of times) {
    now = chance(0.1) ? first : changed(dice, now);
    happen(at, edit(asDeclared(now)));
  }
  const kinds = [
    ...PEOPLE,
    ...PEOPLE,
    ...AIMED,
    ...(chance(0.3) ? MACHINE_FAILURES : []),
    ...(chance(0.4) ? CONTROLLER_FAILURES : []),
    ...(chance(0.2) ? FAULTS : []),
  ];
  for (let n = pick([0, 1, 2, 3, 5]); n > 0; n -= 1) happen(between(STANDS_MS, quietAt), pick(kinds)(dice));
  // Somebody checks out an older commit, while docker may be at work.
  if (chance(0.3)) happen(between(STANDS_MS, quietAt), { kind: 'checkout-old', ms: between(5_000, MINUTE) });
  return {
    seed,
    files: { 'alpha.yaml': JSON.stringify(asDeclared(first)) },
    events: events.sort((a, b) => a.at - b.at),
    quietAt,
    leastRecheckMs: pick([1_000, 5_000, 10_000]),
  };
}

/**
 * In some schedules, each stack has a migration that changes with web and must complete before it. In some, skep rolls
 * failed deployments back. These draws have their own stream, so the rest of a schedule does not depend on them.
 */
function releaseStyleOf(seed: number): (doc: Written) => Written {
  const { chance, pick } = diceOf(seededRandom(seed ^ RELEASE_STREAM));
  const [isOrdered, rollsBack, failingVersion] = [chance(0.3), chance(0.25), pick([0, 0, 2, 3])];
  function withMigration([web = '', ...others]: readonly string[]): string[] {
    const version = Number(web.split('.')[1]);
    const after = (name: string, service = ''): string =>
      service ? name.replace('.yaml', `.after-${service}.yaml`) : name;
    const migration = composeName('migrate', version, version === failingVersion ? 'flop' : 'job');
    return [after(web, 'migrate'), after(migration, others[0]?.split('.')[0]), ...others];
  }
  const styled = (stack: Stack): Stack => ({
    ...stack,
    ...(isOrdered && { order: 'DependsOn', compose: withMigration(stack.compose) }),
    ...(rollsBack && { onFailure: 'Rollback', watch: '30s' }),
  });
  return (doc) => withSpec(doc, { stacks: (doc.spec.stacks ?? []).map(styled) });
}

function drawDocument(dice: Dice): Written {
  const { chance, pick } = dice;
  const names = NAMES.filter((_, i) => i === 0 || chance(0.3));
  return {
    apiVersion: 'skep/v1alpha1',
    kind: 'ClusterSpec',
    metadata: { name: 'alpha', labels: {} },
    spec: {
      provider: 'simulated',
      deletionPolicy: pick(['Delete', 'Delete', 'Confirm', 'Retain']),
      managers: { count: pick([1, 1, 3] as const) },
      workers: [{ name: 'web', count: chance(0.5) ? pick([1, 2, 3]) : { min: 1, max: 4 }, idleAfter: '1m' }],
      simulated: { bootTime: '2s' },
      stacks: names.map((name, i) => drawStack(dice, name, names.slice(0, i))),
    },
  };
}

function drawStack(dice: Dice, name: string, before: readonly string[]): Stack {
  const { chance, pick } = dice;
  const services = SERVICES.filter((_, i) => i === 0 || chance(0.4));
  return {
    name,
    compose: services.map((service) => composeName(service, 1, pick(KINDS))),
    after: before.length > 0 && chance(0.5) ? [pick(before)] : [],
    drift: chance(0.15) ? 'Report' : 'Correct',
    timeout: pick(['1m', '10m']),
    registryAuth: chance(0.3),
  };
}

/** Mostly a new version of one service. */
function changed(dice: Dice, doc: Written): Written {
  const { chance, pick } = dice;
  const stacks = doc.spec.stacks ?? [];
  const missing = NAMES.filter((name) => !stacks.some((stack) => stack.name === name));
  if (missing.length > 0 && chance(0.1))
    return withSpec(doc, { stacks: [...stacks, drawStack(dice, pick(missing), [])] });
  if (stacks.length > 1 && chance(0.15)) {
    const gone = pick(stacks).name;
    const left = stacks.filter(({ name }) => name !== gone);
    return withSpec(doc, {
      stacks: left.map((s) => ({ ...s, after: (s.after ?? []).filter((name) => name !== gone) })),
    });
  }
  const which = pick(stacks);
  const stack = { ...which, compose: which.compose.map((name) => (chance(0.6) ? next(dice, name) : name)) };
  return withSpec(doc, { stacks: stacks.map((one) => (one === which ? stack : one)) });
}

function next({ pick }: Dice, name: string): string {
  const [service = '', version = '1'] = name.split('.');
  return composeName(service, Number(version) + 1, pick(KINDS));
}

type Draw = (dice: Dice) => EventKind;

const PEOPLE: readonly Draw[] = [
  () => ({ kind: 'retry' }),
  ({ roll, between }) => ({ kind: 'scale-service', roll: roll(), replicas: between(0, 4) }),
  ({ roll, between }) => ({ kind: 'scale-service', roll: roll(), replicas: between(1, 3) }),
  ({ roll }) => ({ kind: 'remove-service', roll: roll() }),
  ({ roll }) => ({ kind: 'unbind-service', roll: roll() }),
  () => ({ kind: 'agree' }),
  ({ roll, between }) => ({ kind: 'bad-update', roll: roll(), undoMs: between(5_000, MINUTE) }),
];

/** A controller that dies around a deployment, and deployments that are refused, late, or lost on their way. */
const AIMED: readonly Draw[] = [
  ({ pick, between, roll }) => ({
    kind: 'die',
    on: pick(['stacks.deploy', 'stacks.deploy', 'stacks.remove', 'records.swap']),
    calls: pick([1, 1, 2]),
    side: pick(['before', 'after']),
    downMs: between(500, 20_000),
    roll: roll(),
  }),
  ({ pick, between }) => ({
    kind: 'fault',
    fault: {
      on: pick(['stacks.deploy', 'stacks.deploy', 'stacks.remove']),
      how: pick(['refuse', 'unreachable', 'late', 'lose'] as const),
      calls: pick([1, 2, 5]),
      ms: between(500, 20_000),
    },
  }),
];
