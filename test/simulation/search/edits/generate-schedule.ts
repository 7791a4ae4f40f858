import { seededRandom } from '../../../../src/base/random.ts';
import { type Dice, diceOf } from '../../../../src/simulation/dice.ts';
import { type EventKind, FAULT_KINDS, type Scenario } from '../../../../src/simulation/scenario.ts';
import { STANDS_MS } from '../draw-arc.ts';
import { HARMFUL, HARMLESS } from './edits.ts';

/** Draws schedules in which people edit the Compose files of services with data. */

/** Keeps these draws apart from what the same seed draws elsewhere. */
const STREAM = 0xed17;
/** So that the edition changes nothing else about a seed's schedule. */
const ENTRY_STREAM = 0xe272;

/** Longer pauses between reconciliations halve their number. Some seeds keep the real timing. */
const RECHECKS_MS = [0, 5_000, 5_000, 5_000, 10_000];

const FIRST_SERVICES = [
  'add-redis',
  'add-bound-database',
  'add-global-database',
  'add-lone-job',
  'add-postgres',
  'add-postgres',
  'add-database',
  'add-files',
  'add-files',
  'add-scratch',
];
const FIRST_USERS = ['add-sampler', 'add-writer', 'add-reader', 'add-job', 'add-stateless', 'add-postgres'];
const REACTIONS = ['revert', 'revert', 'confirm', 'confirm', 'follow', 'follow', 'follow', 'ignore', 'hurry'] as const;

export function generateEditScenario(seed: number): Scenario {
  const dice = diceOf(seededRandom(seed ^ STREAM));
  const { chance, pick, roll, between } = dice;
  const spec = {
    provider: 'simulated',
    managers: { count: 1 },
    workers: [{ name: 'web', count: 2 }],
    simulated: { bootTime: '2s' },
    deletionPolicy: pick(['Delete', 'Delete', 'Confirm', 'Confirm', 'Retain']),
    ...(chance(0.6) && { backups: { to: 'rest:http://store/', env: 'backup.env', at: '0 2 * * *' } }),
  };
  const stackOptions = {
    timeout: '1m',
    order: pick(['Parallel', 'DependsOn']),
    onFailure: pick(['Report', 'Rollback']),
    format: pick(['Stack', 'Compose']),
  };
  const isNewEntry = stackOptions.format === 'Compose' && diceOf(seededRandom(seed ^ ENTRY_STREAM)).chance(0.6);
  const events: EventKind[] = [];
  const change = (edit: string): void => void events.push({ kind: 'change-files', edit, roll: roll() });

  for (let n = between(1, 3); n > 0; n -= 1) change(pick(FIRST_SERVICES));
  for (let n = between(0, 2); n > 0; n -= 1) change(pick(FIRST_USERS));
  events.push({ kind: 'commit', reaction: 'follow' });
  const hasFaults = chance(0.4);
  for (let commits = between(2, 4); commits > 0; commits -= 1) {
    const isHarmless = chance(0.4);
    if (chance(0.1)) {
      change('remove');
      events.push({ kind: 'commit', reaction: 'follow' });
      change(pick(['add-again', 'add-again-with-major-version']));
    }
    if (hasFaults && chance(0.3)) events.push({ kind: 'operate', command: 'partition', roll: roll() });
    for (let n = pick([1, 1, 2, 3]); n > 0; n -= 1)
      change(pick(Object.keys(isHarmless || chance(0.3) ? HARMLESS : HARMFUL)));
    if (hasFaults && chance(0.6)) events.push(pick(FAULTS)(dice));
    events.push({ kind: 'commit', reaction: pick(REACTIONS) });
    if (chance(0.3))
      events.push({ kind: 'operate', command: pick(['rollback', 'rollback', 'move', 'restore']), roll: roll() });
  }
  if (hasFaults && chance(0.5)) events.push({ kind: 'operate', command: 'lose-node', roll: roll() });
  const document = { apiVersion: 'skep/v1alpha1', kind: 'ClusterSpec', metadata: { name: 'alpha', labels: {} }, spec };
  return {
    ...{ seed, files: { 'alpha.yaml': JSON.stringify(document) } },
    stackOptions: { ...stackOptions, ...(isNewEntry && { edition: 2 }) },
    // The author waits for skep after each commit, so the events have an order but no times of their own.
    events: events.map((event) => ({ at: STANDS_MS, what: { cluster: 0, ...event } })),
    quietAt: STANDS_MS,
    patienceMs: 10 * 60_000,
    leastRecheckMs: pick(RECHECKS_MS),
    idleMs: 10_000,
  };
}

const CALLS = ['stacks.deploy', 'stacks.remove', 'records.swap', 'swarm.place', 'data.start'];

/** Each waits for a call that the next commit is likely to cause. */
const FAULTS: readonly ((dice: Dice) => EventKind)[] = [
  ({ pick, between, roll }) => ({
    ...{ kind: 'die', on: pick(CALLS), calls: pick([1, 1, 2, 3]), side: pick(['before', 'after'] as const) },
    ...{ downMs: between(500, 20_000), roll: roll() },
  }),
  ({ pick, between }) => ({
    kind: 'fault',
    fault: { on: pick(CALLS), how: pick(FAULT_KINDS.slice(0, 7)), calls: pick([1, 2]), ms: between(500, 20_000) },
  }),
];
