import { seededRandom } from '../../../../src/base/random.ts';
import { type Dice, diceOf } from '../../../../src/simulation/dice.ts';
import {
  CONTROLLER_FAILURES,
  type EventGenerator,
  FAULTS,
  MACHINE_FAILURES,
} from '../../../../src/simulation/random-events.ts';
import { CLOUD_FAULTS, type EventKind, type Scenario, type TimedEvent } from '../../../../src/simulation/scenario.ts';
import { STANDS_MS } from '../draw-arc.ts';
import { changeSpec, drawSpec, type Written } from '../draw-spec.ts';
import { edit } from '../drawn-documents.ts';
import { drawServices } from '../generate-schedule.ts';

/** Draws schedules of clusters on machines of a cloud. They have seeds of their own. */

const MINUTE = 60_000;
const RECHECKS_MS = [0, 2_000, 5_000, 10_000];
/** Keeps these draws apart from what the same seed draws elsewhere. */
const STREAM = 0xc10d;

export function generateCloudScenario(seed: number): Scenario {
  const dice = diceOf(seededRandom(seed ^ STREAM));
  const { chance, pick, between } = dice;
  const quietAt = between(90_000, pick([2 * MINUTE, 4 * MINUTE, 6 * MINUTE]));
  const zones = pick([[], ['a'], ['a', 'b', 'c']]);
  let spec = drawSpec(dice, 'alpha');
  const first = JSON.stringify(cloudEngine(spec, zones));
  const events: TimedEvent[] = [];
  const happen = (at: number, deed: EventKind): void =>
    void events.push({ at: Math.round(at), what: { cluster: 0, ...deed } });
  for (const service of drawServices(dice)) happen(STANDS_MS, { kind: 'deploy', service });
  for (let n = pick([0, 1, 1, 2]); n > 0; n -= 1) {
    spec = changeSpec(dice, spec);
    happen(between(STANDS_MS, quietAt), edit(cloudEngine(spec, zones)));
  }
  if (chance(0.15)) happen(between(STANDS_MS, quietAt), { kind: 'delete-file', undoMs: null });
  if (chance(0.15)) happen(between(STANDS_MS, quietAt), { kind: 'confirm' });
  const others = [
    ...(chance(0.6) ? MACHINE_FAILURES : []),
    ...(chance(0.5) ? CONTROLLER_FAILURES : []),
    ...(chance(0.3) ? FAULTS : []),
  ];
  for (let n = pick([1, 2, 3, 5]); n > 0; n -= 1) happen(between(0, quietAt), drawCloudFault(dice));
  // Most faults need a machine that is made or deleted: at the beginning, after a change, or in place of a lost one.
  for (const at of [0, ...events.flatMap(({ at, what }) => (what.kind === 'edit' ? [at - 500] : []))])
    if (chance(0.5)) happen(at, { ...drawCloudFault(dice), ms: between(10_000, MINUTE) });
  if (chance(0.5)) {
    const at = between(STANDS_MS, quietAt);
    happen(at, { ...drawCloudFault(dice), ms: between(MINUTE, 2 * MINUTE) });
    happen(at + 500, { kind: 'destroy', roll: dice.roll(), role: 'any' });
  }
  for (let n = others.length > 0 ? pick([0, 1, 2, 3]) : 0; n > 0; n -= 1)
    happen(between(chance(0.3) ? 0 : STANDS_MS, quietAt), pick<EventGenerator>(others)(dice));
  return {
    ...{ seed, files: { 'alpha.yaml': first }, isRented: true, quietAt, leastRecheckMs: pick(RECHECKS_MS) },
    events: events.sort((a, b) => a.at - b.at),
  };
}

const drawCloudFault = ({ pick, between, roll }: Dice): Extract<EventKind, { kind: 'cloud' }> => ({
  ...{ kind: 'cloud' as const, how: pick(CLOUD_FAULTS), roll: roll() },
  ms: between(1_000, pick([10_000, MINUTE, 2 * MINUTE])),
});

/** The same cluster, on machines of a cloud. */
const cloudEngine = ({ spec, ...document }: Written, zones: readonly string[]): Written => {
  const { simulated: _, ...others } = spec;
  return { ...document, spec: { ...others, provider: 'cloud', cloud: { program: 'paper', zones: [...zones] } } };
};
