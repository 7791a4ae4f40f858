import { seededRandom } from '../../../../src/base/random.ts';
import { FORMAT_FIELD } from '../../../../src/model/stack.ts';
import { diceOf } from '../../../../src/simulation/dice.ts';
import type { EventKind, Scenario, TimedEvent } from '../../../../src/simulation/scenario.ts';
import { SITE_STATUS_LABEL } from '../../../../src/simulation/stacks/site.ts';
import { inEdition2, SITE } from './application.ts';
import { WATCH_MS } from './generate-crashes.ts';

/**
 * Draws what an operator does on purpose on one server with a route: a domain without DNS, a stop, a maintenance page, and
 * an upgrade outside its window. Each may come beside the others, and beside a broken release.
 */

const STREAM = 0x1d7e;
const SECOND = 1_000;
export const NO_DNS_HOST = 'no-dns.alpha.test';

interface Files {
  readonly revision: number;
  readonly web: string;
  readonly worker: string;
  readonly isStopped?: boolean;
  readonly isInMaintenance?: boolean;
  readonly hasUpgrade?: boolean;
}

export function generateIntentionScenario(seed: number): Scenario {
  const { chance, pick, between, roll } = diceOf(seededRandom(seed ^ STREAM));
  const intention = pick(['noDns', 'stop', 'maintenance', 'window'] as const);
  const [hasJob, replicas, isEdition2] = [chance(0.5), pick([1, 2]), chance(0.75)];
  const lacksDns = intention === 'noDns' || chance(0.3);
  const hasDeclaredCheck = intention === 'stop' && chance(0.4);

  function documentOf({ revision, web, worker, isStopped, isInMaintenance, hasUpgrade }: Files): string {
    // Without an edition, only a rollback of the whole stack returns anything, and an undeclared job rules that out.
    const labels = isEdition2 ? {} : { 'skep.backward-compatible': 'true' };
    const job = { mode: 'replicated-job', restart_policy: { condition: 'none' }, labels };
    const app = (image: string) => ({ image, ...(hasJob && { depends_on: ['migrate'] }), deploy: { replicas } });
    const services = {
      ...(hasJob && { migrate: { image: `migrate:${revision}`, deploy: job } }),
      web: {
        ...app(`web-${revision}:${web}`),
        ...(isInMaintenance && { environment: { MAINTENANCE: '1' } }),
        deploy: { replicas: isStopped ? 0 : replicas, labels: isInMaintenance ? { [SITE_STATUS_LABEL]: '503' } : {} },
      },
      worker: app(`worker-${revision}:${worker}`),
    };
    const written = Object.fromEntries(
      Object.keys(services).map((key) => [key, [{ [FORMAT_FIELD]: 'Compose', restart: 'always' }]]),
    );
    const shop = {
      ...{ name: 'shop', onFailure: 'Rollback', timeout: '1m', watch: `${WATCH_MS / SECOND}s`, order: 'DependsOn' },
      ...(isEdition2 && { format: 'Compose', edition: 2 }),
      routes: ['alpha.test', ...(lacksDns ? [NO_DNS_HOST] : [])].map((host) => ({ host, service: 'web', port: 80 })),
      ...(hasDeclaredCheck && { httpChecks: [{ url: SITE }] }),
      compose: [isEdition2 ? inEdition2(JSON.stringify({ services, written })) : JSON.stringify({ services })],
    };
    return JSON.stringify({
      apiVersion: 'skep/v1alpha1',
      kind: 'ClusterSpec',
      metadata: { name: 'alpha', labels: {} },
      spec: {
        ...{ provider: 'simulated', managers: { count: 1 }, simulated: { bootTime: '2s' } },
        https: { acme: { email: 'ops@alpha.test' } },
        maintenance: { timeZone: 'UTC', windows: [{ start: '0 0 29 2 *', duration: '1h' }] },
        ...(hasUpgrade && { engine: { version: '28.4.0' } }),
        stacks: [shop],
      },
    });
  }

  const events: TimedEvent[] = [];
  const happen = (at: number, what: EventKind): void =>
    void events.push({ at: Math.round(at), what: { cluster: 0, ...what } });
  const first: Files = { revision: 0, web: 'ok', worker: 'ok' };
  let [files, at] = [first, between(70 * SECOND, 90 * SECOND)];
  function release(changes: Partial<Files>, restMs: number): void {
    files = { ...files, ...changes };
    happen(at, { kind: 'edit', text: documentOf(files) });
    if (chance(0.4)) {
      const call = { on: pick(['records.swap', 'stacks.deploy']), calls: 1, side: pick(['before', 'after'] as const) };
      happen(at + between(0, 40 * SECOND), { kind: 'die', ...call, downMs: between(500, 10 * SECOND), roll: roll() });
    }
    at += restMs;
  }

  if (intention === 'window' || chance(0.3)) release({ hasUpgrade: true }, between(5 * SECOND, 30 * SECOND));
  const restMs = between(120 * SECOND, 150 * SECOND);
  if (intention === 'noDns') release({ revision: 1, web: 'sick' }, restMs);
  if (intention === 'window') release({ revision: 1, web: pick(['ok', 'ok', 'sick']) }, restMs);
  if (intention === 'maintenance') {
    release({ isInMaintenance: true }, restMs);
    if (chance(0.5)) release(pick([{ isInMaintenance: false }, { worker: 'fails' }]), restMs);
  }
  if (intention === 'stop') {
    release({ isStopped: true, worker: chance(0.3) ? 'fails' : 'ok' }, restMs);
    if (chance(0.6))
      release({ isStopped: false, revision: 1, worker: 'ok', web: pick(['ok', 'fails', 'sick']) }, restMs);
  }
  return {
    seed,
    files: { 'alpha.yaml': documentOf(first) },
    events: events.sort((a, b) => a.at - b.at),
    quietAt: Math.round(at),
    patienceMs: 2 * 60 * SECOND,
    leastRecheckMs: 3_000,
    hasRollbacks: true,
  };
}
