import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { isAlive, readController } from '../../../src/report/status-files.ts';
import { eventually } from '../engine/docker-oracle.ts';
import { NODE_FLAGS } from '../engine/real-engine.ts';
import { startAcmeLab } from './acme-lab.ts';
import { startSkep } from './controller-process.ts';
import { startRealCluster } from './real-cluster.ts';

/** No registry listens there, so the node uses the image that it has. */
const CADDY = 'localhost:1/caddy:2.11.9';

/** One real node that is ready for `skep deploy --route`: Pebble issues the certificates of these hosts. */
export async function startOneNodeSite(name: string, subnet: number, hosts: readonly string[]) {
  // Without SYS_PTRACE, no health check can run in a task whose first process is not root, such as PostgreSQL.
  const shape = { managers: 1, workers: {}, local: { capAdd: [...NODE_FLAGS.capAdd, 'SYS_PTRACE'] } } as const;
  const settings = { health: { unhealthyAfter: '1h' }, swarm: { dispatcherHeartbeat: '20s' } };
  const cluster = await startRealCluster(name, subnet, { ...shape, spec: settings });
  const { engine, workspace } = cluster;
  const node = await cluster.node('managers');
  const address = await engine.docker(
    'inspect',
    '-f',
    '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}',
    node,
  );
  const lab = await startAcmeLab([address]);
  await engine.docker('cp', lab.proxyTar, `${node}:/proxy.tar`);
  await Promise.all([engine.inNode(node, 'import', '/proxy.tar', CADDY), lab.startPebble(90 * 24 * 3_600)]);
  for (const host of hosts) await lab.addRecord(host);
  await cluster.controller.stop();
  await cluster.commit({ ...shape, spec: { ...settings, https: { image: CADDY, acme: lab.acme } } });
  async function startController(): Promise<void> {
    // The default resync and lease. A controller that loses the short lease of the tests abandons its work.
    cluster.restart({ ...lab.controllerEnv, SKEP_RESYNC: '60s', SKEP_TEST_LEASE_TIMES: '8' });
    await eventually('the controller runs', 120_000, async () =>
      isAlive(await readController(workspace.status), Date.now()),
    );
  }
  await startController();

  /** Returns the body. Rejects unless the status is 200. No proxy may repeat a POST that the service has received. */
  async function post(host: string, path = '/'): Promise<string> {
    const options = { host: address, servername: host, headers: { host }, path, ca: lab.roots, agent: false } as const;
    const sent = request({ ...options, method: 'POST', signal: AbortSignal.timeout(45_000) }).end('text=hello');
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    const body = await text(response);
    if (response.statusCode !== 200) throw new Error(`status ${response.statusCode}`);
    return body.trim();
  }

  return {
    cluster,
    node,
    post,
    startController,
    stack: async () => (await workspace.statusOf(name))?.status.stacks?.[0],
    async skep(args: readonly string[], env: Readonly<Record<string, string>> = {}) {
      const startedAt = Date.now();
      const process = startSkep(workspace, args, { DOCKER_HOST: engine.dockerHost, ...env });
      const code = await process.ended;
      console.log(process.log());
      return { code, output: process.log(), seconds: Math.round((Date.now() - startedAt) / 1_000) };
    },
    /**
     * Sends five requests a second, one at a time, until the result is called. `longestOutageMs` is the longest time
     * without a successful response.
     */
    startClient(host: string, path = '/') {
      const seen = { requests: 0, failures: [] as string[], longestMs: 0, longestOutageMs: 0, answer: '' };
      let servedAt = Date.now();
      let isStopped = false;
      async function send(): Promise<void> {
        const sentAt = Date.now();
        seen.answer = await post(host, path).catch((error) => {
          seen.failures.push(`${new Date(sentAt).toISOString()} ${error}`);
          return 'failed';
        });
        Object.assign(seen, { requests: seen.requests + 1, longestMs: Math.max(seen.longestMs, Date.now() - sentAt) });
        seen.longestOutageMs = Math.max(seen.longestOutageMs, Date.now() - servedAt);
        if (seen.answer !== 'failed') servedAt = Date.now();
      }
      const running = (async () => {
        for (; !isStopped; await sleep(200)) await send();
        await send();
      })();
      return async () => {
        isStopped = true;
        await running;
        console.log(host, JSON.stringify({ ...seen, answer: seen.answer.slice(0, 80) }));
        return seen;
      };
    },
    async down(): Promise<void> {
      lab.stop();
      await cluster.down();
    },
  };
}
