import { sha256 } from '../../../../src/model/hash.ts';
import { shippedImageName } from '../../../../src/model/shipped-images.ts';
import type { Dice } from '../../../../src/simulation/dice.ts';
import { CONTROLLER_FAILURES } from '../../../../src/simulation/random-events.ts';
import type { EventKind, Scenario } from '../../../../src/simulation/scenario.ts';
import { composeName } from '../../../../src/simulation/stacks/compose.ts';
import { STANDS_MS } from '../draw-arc.ts';
import type { Written } from '../draw-spec.ts';
import { edit, withNewMachines, withSpec } from '../drawn-documents.ts';

/** Draws the incidents after which skep advises a move, a restore or a deployment. */

const MINUTE = 60_000;
/** The record exists by then, and no machine has booted. */
const REBUILT_MS = 1_500;
/** Each service has its first backup by then. */
const BACKED_UP_MS = STANDS_MS + 3 * MINUTE;
const BUILT_SITE = JSON.stringify({ services: { web: { image: shippedImageName('site', 'amd64', sha256('web')) } } });

const DATA_INCIDENTS = ['new machines', 'lost node', 'rebuilt swarm', 'unsent image'] as const;

/** In a `held rollout`, the only worker has all the data, so that no node can take it. */
type DataIncident = (typeof DATA_INCIDENTS)[number] | 'held rollout';

export function drawDataIncident(
  seed: number,
  dice: Dice,
  incident: DataIncident = dice.pick(DATA_INCIDENTS),
): Scenario {
  const { between, pick, roll } = dice;
  const isHeld = incident === 'held rollout';
  const shop = { name: 'shop', compose: ['web', 'api'].map((name) => composeName(name, 1, pick(['saved', 'rested']))) };
  const document: Written = {
    apiVersion: 'skep/v1alpha1',
    kind: 'ClusterSpec',
    metadata: { name: 'alpha', labels: {} },
    spec: {
      provider: 'simulated',
      managers: { count: pick([1, 1, 3] as const), availability: 'Drain' },
      workers: [{ name: 'web', count: isHeld ? 1 : incident === 'lost node' ? 2 : 3 }],
      simulated: { bootTime: '2s' },
      backups: { to: 'rest:http://store/', env: 'backup.env', at: '0 2 * * *' },
      stacks: [shop],
    },
  };
  const incidents: Record<typeof incident, EventKind> = {
    'new machines': edit(withNewMachines(document, 5)),
    'held rollout': edit(withSpec(document, { simulated: { bootTime: '2s', machines: { web: 'new' } } })),
    'lost node': { kind: 'destroy', role: 'worker', roll: roll() },
    'rebuilt swarm': { kind: 'old-backups', services: ['shop_web', 'shop_api'], of: 'a lost swarm' },
    'unsent image': edit(withSpec(document, { stacks: [shop, { name: 'site', compose: [BUILT_SITE] }] })),
  };
  const start = incident === 'rebuilt swarm' ? REBUILT_MS : BACKED_UP_MS;
  const timed = (at: number, what: EventKind) => ({ at: Math.round(at), what: { cluster: 0, ...what } });
  const failures = Array.from({ length: pick([0, 1, 2]) }, () =>
    timed(start + between(0, 2 * MINUTE), pick(CONTROLLER_FAILURES)(dice)),
  );
  return {
    seed,
    files: { 'alpha.yaml': JSON.stringify(document) },
    events: [timed(start, incidents[incident]), ...failures].sort((a, b) => a.at - b.at),
    quietAt: start + 4 * MINUTE,
    operator: {
      at: pick(['terminal', 'page'] as const),
      everyMs: between(5_000, MINUTE / 2),
      ...(isHeld && { allowsDataMoves: true }),
    },
  };
}
