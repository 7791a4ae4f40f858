import type { Dice } from '../../../../src/simulation/dice.ts';
import { CONTROLLER_FAILURES } from '../../../../src/simulation/random-events.ts';
import type { EventKind, Scenario } from '../../../../src/simulation/scenario.ts';
import type { Written } from '../draw-spec.ts';
import { edit } from '../drawn-documents.ts';

/** Rollouts with `moveData` over a stack file as a newcomer writes it: nothing is pinned, and a job shares a volume. */

const MINUTE = 60_000;
/** Each service has its first backup by then. */
const ROLLOUT_MS = 4 * MINUTE;

const mount = (source: string, target: string) => [{ type: 'volume', source, target }];
const DATABASE = { db: { image: 'postgres:17', volumes: mount('rows', '/var/lib/postgresql/data') } };
const UPLOADS = { image: 'web:1', volumes: mount('uploads', '/data') };
const WEB = { web: { ...UPLOADS, deploy: { labels: { 'skep.backup': 'files' } } } };
const JOB = { thumbnails: { ...UPLOADS, deploy: { mode: 'replicated-job' } } };

/** Consecutive seeds of this kind take them in turn. The search without faults gets every second one, and so no `refusal`. */
const INCIDENTS = [
  ...(['restore', 'exit', 'lose-source', 'job', 'refusal', 'return'] as const),
  ...(['restore', 'exit', 'lose-source', 'job', 'refusal', 'prune'] as const),
];

export function untunedRollout(seed: number, dice: Dice): Scenario {
  const { chance, pick, between } = dice;
  const incident = INCIDENTS[Math.floor(seed / 10) % INCIDENTS.length] ?? 'job';
  const hasJob = incident === 'job' || chance(0.2);
  const services = { ...DATABASE, ...((hasJob || incident === 'exit' || chance(0.3)) && WEB), ...(hasJob && JOB) };
  const on = (machine: string): Written => ({
    apiVersion: 'skep/v1alpha1',
    kind: 'ClusterSpec',
    metadata: { name: 'alpha', labels: {} },
    spec: {
      provider: 'simulated',
      managers: { count: 1, availability: 'Drain' },
      workers: [{ name: 'web', count: incident === 'job' ? 2 : 1 }],
      simulated: { bootTime: '2s', machines: { web: machine } },
      backups: { to: 'rest:http://store/', env: 'backup.env' },
      health: { unhealthyAfter: '2m' },
      rollout: { moveData: true, settle: '2s' },
      stacks: [{ name: 'shop', watch: '30s', compose: [JSON.stringify({ services })] }],
    },
  });
  const events: readonly EventKind[] = [
    edit(on(incident === 'refusal' ? 'refuses-data-work' : 'new')),
    ...(chance(0.3) ? [pick(CONTROLLER_FAILURES)(dice)] : []),
    ...(incident === 'job' || incident === 'refusal'
      ? []
      : [{ kind: 'during-move', how: incident, ms: Math.round(pick([0, between(0, MINUTE)])) } as const]),
  ];
  return {
    seed,
    files: { 'alpha.yaml': JSON.stringify(on('old')) },
    events: events.map((what) => ({ at: ROLLOUT_MS, what: { cluster: 0, ...what } })),
    quietAt: ROLLOUT_MS,
    leastRecheckMs: 5_000,
    // A move that is never observed must be able to last for longer than S44 allows.
    ...(incident === 'refusal' && { patienceMs: 70 * MINUTE }),
  };
}
