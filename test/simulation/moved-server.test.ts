import { expect, it } from 'vitest';
import { checkScenario } from './search/run-schedule.ts';

const NAMES = ['m1', 'm2', 'm3', 'w1', 'a1'];

/** @param isMoved the server of the pool `web` is to be a manager */
const document = (isMoved: boolean): string =>
  JSON.stringify({
    apiVersion: 'skep/v1alpha1',
    kind: 'ClusterSpec',
    metadata: { name: 'alpha', labels: {} },
    spec: {
      provider: 'hosts',
      managers: { count: 3 },
      workers: [
        { name: 'web', count: isMoved ? 0 : 1 },
        { name: 'api', count: 1 },
      ],
      health: { unhealthyAfter: '1m' },
      hosts: {
        machines: NAMES.map((name) => ({
          name,
          ssh: `${name}.example.com`,
          pool: name.startsWith('m') || (isMoved && name === 'w1') ? 'managers' : name === 'a1' ? 'api' : 'web',
        })),
      },
    },
  });

it('a worker replaces a lost manager when the spec reassigns it', async () => {
  const { broken, trace } = await checkScenario({
    seed: 1,
    files: { 'alpha.yaml': document(false) },
    hosts: NAMES.map((name) => ({ name, zone: 'a', engineVersion: '28.5.2' })),
    events: [
      { at: 60_000, what: { cluster: 0, kind: 'kill', roll: 0.9, role: 'manager' } },
      { at: 65_000, what: { cluster: 0, kind: 'edit', text: document(true) } },
    ],
    quietAt: 65_000,
  });
  expect(broken).toEqual([]);
  const managers = trace.end?.worlds[0]?.swarms[0]?.members.filter(({ role }) => role === 'manager') ?? [];
  expect(managers.map(({ hostname }) => hostname).sort()).toEqual(['m1', 'm2', 'w1']);
});
