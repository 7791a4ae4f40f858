import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { startController } from '../support/real-cluster/controller-process.ts';
import { now, type RealCluster, startRealCluster } from '../support/real-cluster/real-cluster.ts';

const NAMES = '{{range .Containers}}{{.Name}} {{end}}';
const CONFIG = { 'log-opts': { 'max-size': '7m' }, labels: ['rack=7'], 'shutdown-timeout': 3 };

/** What carries the machines and what their engines are told, asked of Docker. */
describe('a cluster whose network and forwarder are removed', () => {
  let c: RealCluster;
  const options = {
    workers: { web: 1 },
    managers: 1,
    spec: { engine: { config: CONFIG } },
    local: { publish: ['127.0.0.1:18093:8080'] },
  } as const;
  const network = () => `skep-${c.name}`;
  const onNetwork = async () =>
    (await c.engine.docker('network', 'inspect', '-f', NAMES, network())).split(' ').filter(Boolean);
  const addresses = async () =>
    (await c.members()).map(({ hostname, address, status }) => ({ hostname, address, status }));

  beforeAll(async () => {
    c = await startRealCluster('ca', 7, options);
    await c.untilReady(2);
  });
  afterAll(() => c?.down());

  it('has engines that use engine.config', async () => {
    for (const node of await c.nodes()) {
      expect(await c.engine.inNode(node, 'info', '-f', '{{json .Labels}}')).toBe('["rack=7"]');
      expect(JSON.parse(await c.engine.docker('exec', node, 'cat', '/etc/docker/daemon.json'))).toEqual(CONFIG);
    }
  });

  it('has its network recreated for stopped machines, with the same addresses, swarm and nodes', async () => {
    const before = { swarm: await c.swarmId(), nodes: await c.nodes(), addresses: await addresses() };
    await c.controller.stop();
    for (const name of await onNetwork()) await c.engine.docker('kill', name);
    await c.engine.docker('network', 'rm', network());
    const since = now();
    c.controller = startController(c.workspace, c.engine.dockerHost, {}, ['--resync', '5s']);
    await c.untilReady(2, since);
    expect({ swarm: await c.swarmId(), nodes: await c.nodes(), addresses: await addresses() }).toEqual(before);
    expect(await onNetwork()).toEqual(expect.arrayContaining([...before.nodes, `${network()}-forwarder`]));
    expect(c.controller.log()).toMatch(/SKP208/);
  });
});
