import { seededRandom } from '../../../../src/base/random.ts';
import { FORMAT_FIELD } from '../../../../src/model/stack.ts';
import { diceOf } from '../../../../src/simulation/dice.ts';
import type { EventKind, Scenario, TimedEvent } from '../../../../src/simulation/scenario.ts';
import { inEdition2, SITE } from './application.ts';
import { WATCH_MS } from './generate-crashes.ts';

/**
 * Draws one release on one server, for which exits alone give the wrong verdict. Its database is outside the cluster, and
 * its worker may recycle itself.
 */

const STREAM = 0x1ac1;
const SECOND = 1_000;
/** The tags of `web` before and after the release, and the seconds at which the database drops its connections. */
const INCIDENTS = {
  briefFault: { tags: ['ok', 'ok'], drops: [0] },
  twoQuickFaults: { tags: ['ok', 'ok'], drops: [0, 6] },
  longOutage: { tags: ['ok', 'ok'], drops: [0, 12, 24, 36, 48, 60] },
  crashingPredecessor: { tags: ['crashes-65s', 'crashes-20s'], drops: [] },
  serverErrors: { tags: ['ok', 'sick'], drops: [] },
} as const;

export function generateIncidentScenario(seed: number): Scenario {
  const { chance, pick, between, roll } = diceOf(seededRandom(seed ^ STREAM));
  const incident = pick([...Object.values(INCIDENTS), INCIDENTS.serverErrors]);
  const [hasJob, recycles, movesDatabase, replicas] = [chance(0.7), chance(0.5), chance(0.2), pick([1, 2, 2])];
  const workerTags = recycles ? ['finishes-20s', pick(['finishes-1s', 'finishes-3s', 'finishes-8s'])] : ['ok', 'ok'];

  function documentOf(revision: 0 | 1): string {
    const app = (name: string, tag: string | undefined) => ({
      image: `${name}-${revision}:${tag}`,
      environment: { DB_HOST: `rds-${movesDatabase ? revision : 0}` },
      ...(hasJob && { depends_on: ['migrate'] }),
      deploy: { replicas, labels: hasJob ? {} : { 'skep.backward-compatible': 'true' } },
    });
    const job = { mode: 'replicated-job', restart_policy: { condition: 'none' } };
    const services = {
      ...(hasJob && { migrate: { image: `migrate:${revision}`, deploy: job } }),
      web: app('web', incident.tags[revision]),
      worker: app('worker', workerTags[revision]),
    };
    const written = Object.fromEntries(
      Object.keys(services).map((key) => [key, [{ [FORMAT_FIELD]: 'Compose', restart: 'always' }]]),
    );
    const shop = { name: 'shop', format: 'Compose', edition: 2, onFailure: 'Rollback', timeout: '1m' };
    const compose = [inEdition2(JSON.stringify({ services, written }))];
    return JSON.stringify({
      apiVersion: 'skep/v1alpha1',
      kind: 'ClusterSpec',
      metadata: { name: 'alpha', labels: {} },
      spec: {
        ...{ provider: 'simulated', managers: { count: 1 }, simulated: { bootTime: '2s' } },
        stacks: [{ ...shop, watch: `${WATCH_MS / SECOND}s`, httpChecks: [{ url: SITE }], compose }],
      },
    });
  }

  const events: TimedEvent[] = [];
  const happen = (at: number, what: EventKind): void =>
    void events.push({ at: Math.round(at), what: { cluster: 0, ...what } });
  // A crashing version has crashed twice by then, although it passed its own watch.
  const at = between(60 * SECOND, 80 * SECOND) + (incident === INCIDENTS.crashingPredecessor ? 110 * SECOND : 0);
  happen(at, { kind: 'edit', text: documentOf(1) });
  // Docker itself stops an update for an exit within its monitor period.
  const faultAt = at + between(55 * SECOND, 80 * SECOND);
  for (const seconds of incident.drops) happen(faultAt + seconds * SECOND, { kind: 'drop-connections' });
  if (chance(0.4)) {
    const call = { on: pick(['records.swap', 'stacks.deploy']), calls: 1, side: pick(['before', 'after'] as const) };
    happen(at + between(0, 60 * SECOND), { kind: 'die', ...call, downMs: between(500, 10 * SECOND), roll: roll() });
  }
  return {
    seed,
    files: { 'alpha.yaml': documentOf(0) },
    events: events.sort((a, b) => a.at - b.at),
    quietAt: Math.round(at + 150 * SECOND),
    patienceMs: 2 * 60 * SECOND,
    leastRecheckMs: 3_000,
    hasRollbacks: true,
  };
}
