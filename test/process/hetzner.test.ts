import { beforeAll, expect, it } from 'vitest';
import { type StandIn, startHetzner, TOKEN } from '../support/hetzner/stand-in.ts';
import { createWorkspace, startSkep, type Workspace } from '../support/real-cluster/controller-process.ts';

/** What somebody with an account at Hetzner is told before the first server is made. */

const DOCUMENT = {
  ...{ apiVersion: 'skep/v1alpha1', kind: 'ClusterSpec', metadata: { name: 'prod' } },
  spec: {
    ...{ provider: 'cloud', managers: { count: 3 }, workers: [{ name: 'web', count: { min: 2, max: 8 } }] },
    engine: { version: '28.5.2' },
    cloud: { program: 'hetzner', zones: ['fsn1', 'nbg1', 'hel1'], machine: { type: 'cx33', image: 'debian-13' } },
  },
};

let cloud: StandIn;
let workspace: Workspace;

beforeAll(async () => {
  [cloud, workspace] = await Promise.all([startHetzner(), createWorkspace()]);
  await workspace.commit('prod.yaml', JSON.stringify(DOCUMENT));
  return () => Promise.all([cloud.close(), workspace.remove()]);
});

async function skep(args: readonly string[], env: object = {}): Promise<string> {
  const asked = startSkep(workspace, args, { HCLOUD_TOKEN: TOKEN, HCLOUD_ENDPOINT: cloud.endpoint, ...env });
  await asked.ended;
  return asked.log().replace(/\s+/g, ' ');
}

it('skep doctor checks the token, zones, sizes and network, and reports the price', async () => {
  const told = await skep(['doctor', `${workspace.specs}/prod.yaml`]);
  expect(told).toContain('hetzner: 0 machines owned by this controller');
  expect(told).toContain('machines communicate over a private network');
  expect(told).toContain('price: 38.67 to 85.08 EUR a month');
  expect(await skep(['doctor', `${workspace.specs}/prod.yaml`], { HCLOUD_TOKEN: 'wrong' })).toContain(
    'was denied access',
  );
});

it('skep plan reports the cost of the cluster', async () => {
  expect(await skep(['plan'])).toContain('Costs 38.67 EUR a month.');
  expect(cloud.asked.filter((asked) => !asked.startsWith('GET'))).toEqual([]);
});

it('skep plan reports the cost through an HTTP proxy', async () => {
  const HTTP_PROXY = new URL(cloud.endpoint).origin;
  const env = { HCLOUD_ENDPOINT: 'http://hetzner.invalid/v1', HTTP_PROXY };
  expect(await skep(['plan'], env)).toContain('Costs 38.67 EUR a month.');
});
