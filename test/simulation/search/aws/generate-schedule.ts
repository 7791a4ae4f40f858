import { seededRandom } from '../../../../src/base/random.ts';
import { type Dice, diceOf } from '../../../../src/simulation/dice.ts';
import { CONTROLLER_FAILURES, type EventGenerator, FAULTS } from '../../../../src/simulation/random-events.ts';
import type { AwsFault, EventKind, Scenario, TimedEvent } from '../../../../src/simulation/scenario.ts';
import { changeSpec, drawSpec, type Written } from '../draw-spec.ts';
import { edit } from '../drawn-documents.ts';
import { drawServices } from '../generate-schedule.ts';

const MINUTE = 60_000;
/** Keeps these draws apart from what the same seed draws elsewhere. */
const STREAM = 0xa35;

const loseInstance: EventGenerator = ({ roll }) => ({ kind: 'destroy', roll: roll(), role: 'worker' });

/** By then the stacks exist, and the swarm has formed. */
const STANDS_MS = 70_000;

export const READ_FAULTS: readonly AwsFault[] = [
  'stack',
  'tags',
  'parameters',
  'protection',
  'outputs',
  'group',
  'instances',
  'stale',
  'throttled',
];

/** Draws a schedule of a cluster in Auto Scaling groups, with an operator at the AWS console, and reads that omit fields. */
export function generateAwsScenario(seed: number): Scenario {
  const dice = diceOf(seededRandom(seed ^ STREAM));
  const { chance, pick, between, roll } = dice;
  const quietAt = between(2 * MINUTE, 5 * MINUTE);
  let spec = drawSpec(dice, 'alpha');
  let settings = drawSettings(dice);
  const first = JSON.stringify(onAws(spec, settings));
  const events: TimedEvent[] = [];
  const happen = (at: number, what: EventKind): void =>
    void events.push({ at: Math.round(at), what: { cluster: 0, ...what } });
  for (const service of drawServices(dice)) happen(STANDS_MS, { kind: 'deploy', service });
  const fault = (at: number, how: AwsFault): void =>
    happen(at, { kind: 'aws', how, roll: roll(), ms: Math.round(between(20_000, 2 * MINUTE)) });
  const editedAt = between(STANDS_MS, quietAt);
  if (chance(0.75)) {
    if (chance(0.6)) spec = changeSpec(dice, spec);
    if (chance(0.6)) settings = drawSettings(dice);
    if (chance(0.2)) fault(editedAt - 1_000, 'failed-update');
    happen(editedAt, edit(onAws(spec, settings)));
  }
  // An omission matters most while a stack changes.
  for (let n = pick([1, 2, 3, 4]); n > 0; n -= 1)
    fault(chance(0.5) ? editedAt : between(0, quietAt), pick(READ_FAULTS));
  for (let n = pick([0, 1, 1, 2, 3]); n > 0; n -= 1) {
    const how = pick(['standby', 'standby', 'detach', 'capacity'] as const);
    const ms = Math.round(between(5_000, 4 * MINUTE));
    happen(between(STANDS_MS, quietAt), { kind: 'console', how, roll: roll(), decrements: chance(0.5), ms });
  }
  if (chance(0.15)) happen(between(STANDS_MS, quietAt), { kind: 'delete-file', undoMs: null });
  const others = [loseInstance, ...CONTROLLER_FAILURES, ...FAULTS];
  for (let n = pick([0, 0, 1, 2]); n > 0; n -= 1) happen(between(STANDS_MS, quietAt), pick(others)(dice));
  const leastRecheckMs = pick([2_000, 5_000]);
  const deletion = (how: 'delete-group' | 'delete-record', ms: number): void =>
    happen(between(STANDS_MS, quietAt), { kind: 'console', how, roll: roll(), decrements: false, ms: Math.round(ms) });
  if (chance(0.25)) deletion('delete-group', between(5_000, 2 * MINUTE));
  // Without both its spec and its record, a cluster is only a list of unmanaged resources.
  if (chance(0.3) && events.every(({ what }) => what.kind !== 'delete-file'))
    deletion('delete-record', pick([0, 2 * MINUTE]));
  if (chance(0.2))
    happen(between(STANDS_MS, quietAt), {
      kind: 'zone',
      roll: roll(),
      how: 'cut',
      ms: Math.round(between(10_000, 4 * MINUTE)),
    });
  return {
    ...{ seed, files: { 'alpha.yaml': first }, isOnAws: true, quietAt, leastRecheckMs },
    events: events.sort((a, b) => a.at - b.at),
  };
}

const AWS = {
  region: 'eu-west-3',
  image: { id: 'ami-12345678' },
  agent: { source: 'https://example.com/agent.tgz', sha256: '0'.repeat(64) },
};

/** A change of these updates the base stack or the load balancer's, or deletes the latter. */
const drawSettings = ({ chance, pick }: Dice) => ({
  network: { allow: chance(0.5) ? [{ port: 22, from: ['10.0.0.0/8'] }] : [] },
  ...(chance(0.8) && { balancer: { listeners: pick([[443], [443, 8443], [8443]]).map((port) => ({ port, to: 80 })) } }),
});

/** The same cluster on AWS, where an engine's configuration may hold no secret. */
function onAws({ spec: { simulated: _, engine, ...spec }, ...document }: Written, settings: object): Written {
  const { proxies: _proxies, 'log-opts': _options, ...config } = engine?.config ?? {};
  return { ...document, spec: { ...spec, provider: 'aws', engine: { config }, aws: { ...AWS, ...settings } } };
}
