import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { eventually } from '../support/engine/docker-oracle.ts';
import { certificateThatCaddyRejects } from '../support/real-cluster/open-connections.ts';
import { slowService, startRoutedCluster } from '../support/real-cluster/routed-cluster.ts';

/** The proxy and its loader after faults, with real Caddy on three nodes. Each test continues from the one before. */

const to = (name: string) => ({ host: `${name}.test`, service: 'web', port: 8080, certificate: `${name}.pem` });
/** The proxy boots with only the first. */
const ROUTES = [to('shop'), to('later')];
const BLOG = { name: 'blog', compose: ['blog.json'], routes: [to('bad')] };

let site: Awaited<ReturnType<typeof startRoutedCluster>>;
let worker: string;
/** The start of the private part of the key of later.test, as PEM has it. */
let key = '';

const wait = () => site.skep('wait', 'recover', '--for', 'Deployed', '--timeout', '5m');
const onWorker = (...args: string[]) => site.cluster.engine.inNode(worker, ...args);
const containerOf = (service: string) =>
  onWorker('ps', '--quiet', '--filter', `label=com.docker.swarm.service.name=${service}`);
const requestWorker = (host: string) => site.request(host, site.addresses[site.nodes.indexOf(worker)]);

async function commitCertificate(name: string): Promise<void> {
  const pem = site.lab.ownCertificate(`${name}.test`);
  if (name === 'later') key = /PRIVATE KEY-----\n.*\n(.{20})/.exec(pem)?.[1] ?? '';
  await site.cluster.workspace.commit(`${name}.pem`, pem);
}

/** Prints how long the worker has served only the routes of the proxy's last restart. */
async function untilWorkerIsCurrent(): Promise<void> {
  await eventually('the proxy serves', 240_000, () => requestWorker('shop.test'));
  const since = Date.now();
  await eventually('the proxy has the current routes', 120_000, () => requestWorker('later.test'));
  console.log(`current ${Date.now() - since} ms after its first response`);
}

beforeAll(async () => {
  site = await startRoutedCluster('recover', 21);
  worker = await site.cluster.node('web');
  const { deploy, ...web } = slowService('v1');
  await site.release({ web: { ...web, deploy: { ...deploy, placement: { constraints: ['node.role==manager'] } } } });
  for (const name of ['shop', 'later']) await commitCertificate(name);
  for (const count of [1, 2]) {
    await site.declare({ routes: ROUTES.slice(0, count) });
    expect(await wait()).toMatchObject({ code: 0 });
  }
}, 900_000);
afterEach(({ task }) => (task.result?.state === 'fail' ? site.printProxy() : undefined));
afterAll(() => site?.down());

it('has a key only on tmpfs, and in no log', async () => {
  const { docker } = site.cluster.engine;
  const search = (directories: string) =>
    `find ${directories} -xdev -type f -size -9000k -exec grep -lF -e "$0" {} + || true`;
  expect(key).toHaveLength(20);
  for (const node of site.nodes) {
    const filesIn = (directories: string) => docker('exec', node, 'sh', '-c', search(directories), key);
    expect([
      await filesIn('/var/lib/docker /var/log /tmp'),
      await filesIn('/var/lib/docker/volumes/skep-edge/_data'),
    ]).toEqual(['', expect.stringMatching(/autosave\.json$/)]);
    expect(await docker('logs', node)).not.toContain(key);
  }
  const inspected = await site.cluster.swarm('service', 'inspect', 'skep-edge', 'skep-edge-config');
  expect(
    inspected + (await onWorker('inspect', await containerOf('skep-edge-config'))) + site.cluster.controller.log(),
  ).not.toContain(key);
}, 300_000);

it('reports an invalid configuration with a new project, which takes no site down, not even after a reboot', async () => {
  const { workspace, engine } = site.cluster;
  await workspace.commit('bad.pem', certificateThatCaddyRejects('bad.test'));
  await workspace.commit('blog.json', JSON.stringify({ services: { web: slowService('blog') } }));
  await site.declare({ routes: ROUTES }, BLOG);
  expect(await wait()).toMatchObject({ code: 1, output: expect.stringContaining('no node has accepted') });
  expect((await site.skep('logs', 'recover', 'skep-edge', '--tail', '100')).output).toContain('negative serial number');
  await site.until(
    'restarted',
    ({ routes }) => site.events('proxy restarts').length > 0 && routes?.every(({ isUpdating }) => !isUpdating),
  );
  await engine.docker('restart', worker);
  await untilWorkerIsCurrent();
  await site.untilServedEverywhere('later.test', ({ status }) => status === 200);

  await commitCertificate('bad');
  await site.untilServedEverywhere('bad.test', ({ body }) => body === 'blog\n');
}, 900_000);

it("gives the other nodes a new certificate while one node's proxy is down", async () => {
  const before = await requestWorker('later.test');
  const frozen = await containerOf('skep-edge');
  await onWorker('kill', '--signal', 'STOP', frozen);
  await commitCertificate('later');
  const isRenewed = async (address?: string) =>
    (await site.request('later.test', address)).serialNumber !== before.serialNumber;
  for (const address of site.addresses.filter((_, index) => site.nodes[index] !== worker))
    await eventually('the certificate is served', 120_000, () => isRenewed(address));
  await onWorker('kill', frozen);
  await site.untilServedEverywhere('later.test', ({ serialNumber }) => serialNumber !== before.serialNumber);
}, 600_000);

describe('without a controller, a node serves a route that its proxy does not boot with', { timeout: 400_000 }, () => {
  const untilCurrent = async () => {
    await untilWorkerIsCurrent();
    await eventually('the proxy has the last route', 120_000, () => requestWorker('last.test'));
  };
  beforeAll(async () => {
    await commitCertificate('last');
    await site.declare({ routes: [...ROUTES, to('last')] }, BLOG);
    await site.untilServedEverywhere('last.test');
    await site.cluster.controller.stop();
  }, 400_000);

  it.each(['skep-edge', 'skep-edge-config', 'skep-edge and skep-edge-config'])('after %s is killed', async (names) => {
    const services = names.split(' and ');
    const containers = await Promise.all(
      services.map((service) => eventually('it runs', 60_000, async () => (await containerOf(service)) || null)),
    );
    await onWorker('kill', ...containers);
    await untilCurrent();
  });

  it('after a reboot', async () => {
    await site.cluster.engine.docker('restart', worker);
    await untilCurrent();
  });

  it('after it has joined the swarm', async () => {
    const token = await site.cluster.swarm('swarm', 'join-token', '--quiet', 'worker');
    const manager = await site.cluster.swarm('info', '--format', '{{.Swarm.NodeAddr}}');
    const oldId = await onWorker('info', '--format', '{{.Swarm.NodeID}}');
    await onWorker('swarm', 'leave');
    // The old entry stays Ready for some seconds. Docker never finishes an update that starts with its task.
    await site.cluster.swarm('node', 'rm', '--force', oldId);
    await eventually('its volume is gone', 120_000, () => onWorker('volume', 'rm', '--force', 'skep-edge'));
    await onWorker('swarm', 'join', '--token', token, `${manager}:2377`);
    await untilCurrent();
  });

  it('and `skep restart` makes the proxy boot with it', async () => {
    const configOf = (service: string) =>
      site.cluster.swarm(
        'service',
        'inspect',
        '--format',
        '{{json .Spec.TaskTemplate.ContainerSpec.Configs}}',
        service,
      );
    expect(await configOf('skep-edge')).not.toBe(await configOf('skep-edge-config'));
    expect(await site.skep('restart', 'recover', 'skep-edge')).toMatchObject({ code: 0 });
    expect(await configOf('skep-edge')).toBe(await configOf('skep-edge-config'));
    await untilCurrent();
  });
});
