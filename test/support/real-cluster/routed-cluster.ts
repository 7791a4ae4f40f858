import { once } from 'node:events';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import { request as send } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, type TLSSocket } from 'node:tls';
import { parse } from 'yaml';
import type { ClusterStatus } from '../../../src/model/status/status.ts';
import { readController } from '../../../src/report/status-files.ts';
import { eventually } from '../engine/docker-oracle.ts';
import { SERVICE_IMAGE } from '../engine/real-engine.ts';
import { startReceiver } from '../outage-drill/observer.ts';
import { startAcmeLab } from './acme-lab.ts';
import { startSkep } from './controller-process.ts';
import { startRealCluster } from './real-cluster.ts';

/** No registry listens there, so a node uses the image that it has. */
export const CADDY = 'localhost:1/caddy:2.11.9';

/** One replica that needs three seconds to listen, and serves its version, `/cgi-bin/echo`, the `/cgi-bin/length` of an upload and the endless `/cgi-bin/stream`. */
export const slowService = (version: string, port = 8080) => ({
  image: SERVICE_IMAGE,
  command: ['sh', '-c', SLOW_SERVER],
  environment: { VERSION: version, PORT: `${port}` },
  deploy: { endpoint_mode: 'dnsrr' },
});
const SLOW_SERVER = `mkdir -p /tmp/www/cgi-bin; cd /tmp/www; echo "$$VERSION" >index.html
printf '#!/bin/sh\\necho; head -c "$$CONTENT_LENGTH"' >cgi-bin/echo
printf '#!/bin/sh\\necho; while echo event; do sleep 1; done' >cgi-bin/stream
printf '#!/bin/sh\\nn=$$(head -c "$$CONTENT_LENGTH" | wc -c); echo; echo $$n' >cgi-bin/length
chmod +x cgi-bin/*; sleep 3; trap 'kill $$!; sleep 1; exit' TERM; httpd -f -p $$PORT & wait`;

/** Accepts an upgrade to WebSocket, and echoes what follows. */
const ECHO_SERVER = String.raw`cat >/tmp/echo <<'END'
while read -r line && [ ${'$$'}{#line} -gt 1 ]; do case $$line in Upgrade:*) upgrade=1 ;; esac; done
[ "$$upgrade" ] || { printf 'HTTP/1.1 426 Upgrade Required\r\nConnection: close\r\n\r\n'; exit; }
printf 'HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n'
exec cat
END
exec nc -ll -p 8080 -e sh /tmp/echo`;
export const echoService = {
  image: SERVICE_IMAGE,
  command: ['sh', '-c', ECHO_SERVER],
  deploy: { endpoint_mode: 'dnsrr' },
};

/** Two replicas that answer with their version and the client's address, and finish their requests when they stop. */
export const webService = (version: string, status = 200) => ({
  image: CADDY,
  command: [
    'caddy',
    'respond',
    '--listen',
    ':8080',
    '--status',
    `${status}`,
    '--body',
    `${version} {http.request.header.X-Forwarded-For}`,
  ],
  environment: { HOME: '/tmp' },
  // The route takes this port over.
  ports: [{ target: 8080, published: 80, mode: 'host' }],
  deploy: { replicas: 2, endpoint_mode: 'dnsrr', update_config: { order: 'start-first', delay: '3s' } },
});

/** Real nodes, behind a load balancer if there are several, with an authority and a receiver of notifications. */
export async function startRoutedCluster(name: string, subnet: number, workers = 2) {
  const shape = { managers: 1, workers: workers > 0 ? { web: workers } : {} } as const;
  const health = { unhealthyAfter: '1h' };
  const cluster = await startRealCluster(name, subnet, { ...shape, spec: { health } });
  const { engine, workspace } = cluster;
  const nodes = await cluster.nodes();
  const format = '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}';
  const addresses = (await engine.docker('inspect', '-f', format, ...nodes)).split('\n');
  const [lab, receiver] = await Promise.all([startAcmeLab(addresses), startReceiver()]);
  for (const node of nodes) {
    await engine.docker('cp', lab.proxyTar, `${node}:/proxy.tar`);
    await engine.inNode(node, 'import', '/proxy.tar', CADDY);
  }
  const notifyFile = join(workspace.specs, '..', 'notify');
  await writeFile(notifyFile, `json ${receiver.url}\n`, { mode: 0o600 });
  // The default resync and lease. A controller that loses the short lease of the tests abandons its order.
  const restart = () =>
    cluster.restart({
      ...lab.controllerEnv,
      SKEP_NOTIFY_FILE: notifyFile,
      SKEP_RESYNC: '60s',
      SKEP_TEST_LEASE_TIMES: '8',
    });
  await cluster.controller.stop();
  restart();
  await eventually(
    'the controller leads',
    60_000,
    async () => (await readController(workspace.status))?.role === 'leading',
  );

  /** Verifies the certificate, as a browser does. @param post a body for `slowService` to echo */
  async function request(host: string, address = lab.entrance, post?: string) {
    const options = { host: address, servername: host, headers: { host }, ca: lab.roots, agent: false } as const;
    const echo = post !== undefined && { method: 'POST', path: '/cgi-bin/echo' };
    const sent = send({ ...options, ...echo, signal: AbortSignal.timeout(40_000) }).end(post);
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    const { serialNumber } = (response.socket as TLSSocket).getPeerCertificate();
    return {
      status: response.statusCode,
      serialNumber,
      client: response.socket.localAddress,
      body: await text(response),
    };
  }

  return {
    cluster,
    nodes,
    addresses,
    lab,
    receiver,
    request,
    /** @param others the entries of other stacks */
    declare: (stack: object, ...others: readonly object[]) =>
      cluster.commit({
        ...shape,
        spec: {
          health,
          alerts: { delay: '30s' },
          https: { image: CADDY, acme: lab.acme },
          stacks: [{ name: 'shop', compose: ['shop.json'], ...stack }, ...others],
        },
      }),
    /** Declares the account and the proxy's image. The stacks stay as `skep deploy` wrote them. */
    async setHttps(fields: object = {}): Promise<void> {
      const { stacks } = parse(await readFile(join(workspace.specs, `${name}.yaml`), 'utf8')).spec;
      const https = { image: CADDY, acme: lab.acme, ...fields };
      await cluster.commit({ ...shape, spec: { health, alerts: { delay: '30s' }, https, stacks } });
    },
    /** Writes a project with this Compose file, and returns its directory. */
    async project(compose: object): Promise<string> {
      const directory = join(workspace.specs, '..', 'shop');
      await mkdir(directory, { recursive: true });
      await writeFile(join(directory, 'compose.yaml'), JSON.stringify(compose));
      return directory;
    },
    release: (services: object) => workspace.commit('shop.json', JSON.stringify({ services })),
    async until(what: string, check: (status: ClusterStatus) => unknown): Promise<ClusterStatus> {
      const { status } = await cluster.until(what, (file) => Boolean(check(file.status)), 200_000);
      console.log(`${new Date().toISOString()} ${what}`);
      return status;
    },
    untilServedEverywhere: (host: string, check = (_: Awaited<ReturnType<typeof request>>) => true) =>
      eventually(`every node serves ${host}`, 300_000, async () => {
        await sleep(1_000);
        return (await Promise.all(addresses.map((address) => request(host, address)))).every(check);
      }),
    untilBalanced: () =>
      eventually('the load balancer has every node', 30_000, async () => {
        const states = lab.logs.haproxy.match(/port443\/node\d is \w+/g) ?? [];
        return nodes.every((_, index) => states.findLast((state) => state.includes(`node${index}`))?.endsWith('UP'));
      }),
    async skep(...args: string[]) {
      const process = startSkep(workspace, args, { DOCKER_HOST: engine.dockerHost });
      const code = await process.ended;
      console.log(process.log());
      return { code, output: process.log() };
    },
    async killController(): Promise<void> {
      await cluster.controller.kill();
      restart();
    },
    /** Requests the host through the load balancer until the result is called. */
    startClient(host: string) {
      const failures: string[] = [];
      let [count, isStopped] = [0, false];
      const running = (async () => {
        for (; !isStopped; count += 1) {
          const result = await request(host).then(({ status }) => status, String);
          if (result !== 200) failures.push(`${new Date().toISOString()} ${result}`);
          await sleep(100);
        }
      })();
      return async () => {
        isStopped = true;
        await running;
        console.log(`${failures.length} of ${count} requests failed`);
        return failures;
      };
    },
    /** Opens a response of `slowService` that never ends. */
    async openStream(host: string): Promise<void> {
      const options = { host: lab.entrance, servername: host, headers: { host }, ca: lab.roots, agent: false } as const;
      const [response] = await once(send({ ...options, path: '/cgi-bin/stream' }).end(), 'response');
      await once(
        response.on('error', () => {}),
        'data',
      );
    },
    /**
     * Starts a TLS handshake every 50 ms until the result is called. That returns the longest interval between the starts of
     * two handshakes that succeeded within a second, in ms since the epoch.
     */
    countRefusals(servername: string) {
      const attempts: Promise<{ at: number; result: string }>[] = [];
      async function attempt() {
        const [at, socket] = [Date.now(), connect({ host: lab.entrance, port: 443, servername, ca: lab.roots })];
        const result = await once(socket, 'secureConnect', { signal: AbortSignal.timeout(1_000) }).then(
          () => 'ok',
          (error) => String(error.code),
        );
        socket.on('error', () => {}).destroy();
        return { at, result };
      }
      const timer = setInterval(() => attempts.push(attempt()), 50).unref();
      return async () => {
        clearInterval(timer);
        const all = await Promise.all(attempts);
        const times = [all[0], ...all.filter(({ result }) => result === 'ok'), all.at(-1)].map((one) => one?.at ?? 0);
        const intervals = times.map((to, index) => ({ from: times[index - 1] ?? to, to }));
        const gap = intervals.reduce((a, b) => (b.to - b.from > a.to - a.from ? b : a));
        const counts: Record<string, number> = {};
        for (const { result } of all) counts[result] = (counts[result] ?? 0) + 1;
        console.log(`handshakes: ${JSON.stringify(counts)}; the longest gap was ${gap.to - gap.from} ms`);
        return gap;
      };
    },
    /** The IDs of the proxy's running tasks. */
    proxyTasks: async () =>
      (await cluster.swarm('service', 'ps', '--quiet', '--filter', 'desired-state=running', 'skep-edge'))
        .split('\n')
        .sort(),
    /** For a test that has failed. */
    async printProxy(): Promise<void> {
      const tasks = await cluster.swarm('service', 'ps', '--no-trunc', 'skep-edge', 'skep-edge-config').catch(String);
      const events = cluster.controller
        .log()
        .split('\n')
        .filter((line) => /proxy re|certificate/.test(line));
      const { routes, notices } = (await workspace.statusOf(name))?.status ?? {};
      console.log([tasks, ...events, JSON.stringify({ routes, notices })].join('\n'));
    },
    /** The controller's log lines for an event. */
    events: (text: string) =>
      cluster.controller
        .log()
        .split('\n')
        .filter((line) => line.includes(text)),
    async down(): Promise<void> {
      console.log(
        receiver.messages.map(({ at, text: message }) => `${new Date(at).toISOString()} ${message}`).join('\n\n'),
      );
      lab.stop();
      receiver.stop();
      await cluster.down();
    },
  };
}
