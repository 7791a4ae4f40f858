import { expect, it } from 'vitest';
import { reconcileEntriesOf } from '../../src/simulation/trace.ts';
import { checkScenario } from './search/run-schedule.ts';

const HOSTS = ['m1', 'w1', 'w2'];
const HOUR = 3_600_000;
/** `npm run test:long -- network` lives a whole day. */
const HOURS = Number(process.env.SKEP_TEST_NETWORK_HOURS ?? 8);

const DOCUMENT = JSON.stringify({
  apiVersion: 'skep/v1alpha1',
  kind: 'ClusterSpec',
  metadata: { name: 'alpha', labels: {} },
  spec: {
    provider: 'hosts',
    managers: { count: 1 },
    workers: [{ name: 'web', count: 2 }],
    care: { network: 'Mend' },
    hosts: {
      machines: HOSTS.map((name) => ({ name, ssh: `${name}.example.com`, pool: name === 'm1' ? 'managers' : 'web' })),
    },
  },
});
const SHOP = { at: 30_000, what: { kind: 'deploy', service: { name: 'shop', replicas: 3 } } } as const;

it(`${HOURS} hours of drains, updates and scaling raise no false network alarm`, async () => {
  const rounds = Array.from({ length: 2 * HOURS }, (_, i) => {
    const at = 60_000 + (i * HOUR) / 2;
    const roll = (i % 10) / 10;
    return [
      { at, what: { kind: 'availability', roll, set: 'drain', undoMs: 120_000 } },
      { at: at + 130_000, what: { kind: 'rebalance' } },
      { at: at + 600_000, what: { kind: 'scale-service', roll, replicas: 2 + (i % 5) } },
    ] as const;
  });
  const { broken, trace } = await checkScenario({
    seed: 1,
    files: { 'alpha.yaml': DOCUMENT },
    hosts: HOSTS.map((name) => ({ name, zone: 'a', engineVersion: '28.5.2' })),
    events: [SHOP, ...rounds.flat()].map(({ at, what }) => ({
      at,
      what: { cluster: 0, ...what },
    })),
    quietAt: HOURS * HOUR,
  });
  expect(broken).toEqual([]);
  const looks = reconcileEntriesOf(trace);
  expect(looks.at(-1)?.at).toBeGreaterThan((HOURS - 1) * HOUR);
  expect(looks.filter(({ plan }) => plan.unreached !== undefined)).toEqual([]);
  expect(
    trace.entries.filter((entry) => entry.kind === 'change' && entry.cause === 'rebalance-service').length,
  ).toBeGreaterThan(10);
});
