import { seededRandom } from '../../../../src/base/random.ts';
import { type Dice, diceOf } from '../../../../src/simulation/dice.ts';
import type { EventKind, Scenario, TimedEvent } from '../../../../src/simulation/scenario.ts';
import { generateCloudScenario } from '../cloud/generate-schedule.ts';
import { STANDS_MS } from '../draw-arc.ts';
import { generateScenario } from '../generate-schedule.ts';
import { startsFromInit } from '../hosts/draw-fleet.ts';
import { generateHostScenario } from '../hosts/generate-schedule.ts';
import { generateStackScenario } from '../stacks/generate-schedule.ts';
import { drawDataIncident } from './data-incidents.ts';

/**
 * Draws schedules in which somebody does what skep says. They are those of the other searches, with troubles in which a
 * wrong word costs a cluster: skep cannot log in, a cloud forgets its machines for a while, or a document goes while the
 * cluster is paused.
 */

const MINUTE = 60_000;
/** Keeps these draws apart from what the same seed draws elsewhere. */
const STREAM = 0x0b3d;

/** So many schedules are of stacks, whose services end by themselves, and as many are of services with data. */
const STACKS_IN = 8;

export function generateOperatorScenario(seed: number): Scenario {
  const dice = diceOf(seededRandom(seed ^ STREAM));
  const { between, chance, pick } = dice;
  if (seed % STACKS_IN === 0) return drawEndingServices(seed, dice);
  if (seed % (5 * STACKS_IN) === 38) return drawDataIncident(seed, dice, 'held rollout');
  if (seed % STACKS_IN === 6) return drawDataIncident(seed, dice);
  const story =
    chance(0.5) || startsFromInit(seed)
      ? generateHostScenario(seed, startsFromInit(seed))
      : chance(0.3)
        ? generateCloudScenario(seed)
        : generateScenario(seed);
  const own = story.hosts ? drawSilence(dice) : story.isRented ? drawForgetting(dice) : drawMissingDocument(dice);
  const operator = { at: pick(['terminal', 'terminal', 'page'] as const), everyMs: between(5_000, MINUTE) };
  const all = [
    ...own,
    ...(story.hosts ? [...drawMove(dice), ...drawReturn(dice)] : story.isRented ? [] : drawOldForm(dice, own)),
  ];
  return {
    ...story,
    quietAt: Math.max(story.quietAt, ...all.map(({ at }) => at + MINUTE)),
    events: [...story.events, ...all].sort((a, b) => a.at - b.at),
    operator,
  };
}

/** Programs end with an error until Docker does not start them again. */
function drawEndingServices(seed: number, { between, pick, roll }: Dice): Scenario {
  const story = generateStackScenario(seed);
  const which = roll();
  const first = between(STANDS_MS, STANDS_MS + MINUTE);
  const ends = [first, first + between(10_000, MINUTE)].map((at) => happening(at, { kind: 'end-tasks', roll: which }));
  const frail = <T>(drawn: T): T => JSON.parse(JSON.stringify(drawn).replaceAll('.plain.yaml', '.frail.yaml'));
  return {
    ...frail(story),
    quietAt: Math.max(story.quietAt, ...ends.map(({ at }) => at + MINUTE)),
    events: [...frail(story.events), ...ends].sort((a, b) => a.at - b.at),
    operator: { at: pick(['terminal', 'page'] as const), everyMs: between(5_000, MINUTE) },
  };
}

const happening = (at: number, deed: EventKind): TimedEvent => ({ at: Math.round(at), what: { cluster: 0, ...deed } });

function drawSilence({ between, chance, pick, roll }: Dice): readonly TimedEvent[] {
  if (chance(0.2)) return [];
  const ms = between(20_000, pick([MINUTE, 5 * MINUTE, 20 * MINUTE]));
  const deed: EventKind = chance(0.25)
    ? { kind: 'way-off', roll: roll(), ms }
    : { kind: 'no-login', how: pick(['key', 'agent', 'bastion', 'one'] as const), roll: roll(), ms };
  return [happening(between(STANDS_MS, STANDS_MS + 3 * MINUTE), deed)];
}

/** The cloud lists none of its machines, and remembers them later. */
function drawForgetting({ between, chance, pick, roll }: Dice): readonly TimedEvent[] {
  if (chance(0.2)) return [];
  const how = pick(['empty', 'elsewhere'] as const);
  const ms = between(MINUTE, pick([3 * MINUTE, 10 * MINUTE]));
  return [happening(between(STANDS_MS, STANDS_MS + 2 * MINUTE), { kind: 'cloud', how, roll: roll(), ms })];
}

/** A document goes while the cluster is paused, for a time or until somebody resumes. */
function drawMissingDocument({ between, chance }: Dice): readonly TimedEvent[] {
  if (chance(0.3)) return [];
  const at = between(STANDS_MS, STANDS_MS + 2 * MINUTE);
  const pause: EventKind = {
    kind: 'pause-intent',
    undoMs: null,
    ...(chance(0.5) && { forMs: Math.round(between(40_000, 3 * MINUTE)) }),
  };
  return [
    happening(at, pause),
    happening(at + between(1_000, 20_000), {
      kind: 'delete-file',
      undoMs: chance(0.5) ? between(MINUTE, 10 * MINUTE) : null,
    }),
  ];
}

/**
 * skep starts in another folder, beside a swarm that has its record. Often that is because the manager on which it ran is
 * off.
 */
function drawMove({ between, chance, roll }: Dice): readonly TimedEvent[] {
  if (!chance(0.2)) return [];
  const at = between(STANDS_MS + MINUTE, STANDS_MS + 4 * MINUTE);
  const ms = between(MINUTE, 10 * MINUTE);
  const off = happening(at - 2_000, { kind: 'outage', roll: roll(), role: 'manager', ms });
  return [...(chance(0.5) ? [off] : []), happening(at, { kind: 'move-folder' })];
}

/** Two managers lose their power, are given up, and come back. */
function drawReturn({ between, chance, roll }: Dice): readonly TimedEvent[] {
  if (chance(0.85)) return [];
  const at = between(STANDS_MS + MINUTE, STANDS_MS + 3 * MINUTE);
  const ms = between(2 * MINUTE, 5 * MINUTE);
  const first = roll();
  return [
    happening(at, { kind: 'outage', roll: first, role: 'manager', ms }),
    happening(at + 1_000, { kind: 'outage', roll: (first + 0.34) % 1, role: 'manager', ms }),
    happening(at + between(40_000, ms), { kind: 'recover' }),
  ];
}

/** Somebody has a form open while the document goes or comes back, and sends it then. */
function drawOldForm({ between, chance, pick }: Dice, [pause]: readonly TimedEvent[]): readonly TimedEvent[] {
  if (pause === undefined || chance(0.6)) return [];
  const form: EventKind = {
    kind: 'old-form',
    button: pick(['resume', 'resume', 'confirm'] as const),
    ms: between(10_000, pick([MINUTE, 5 * MINUTE])),
  };
  return [happening(pause.at + between(500, 30_000), form)];
}
