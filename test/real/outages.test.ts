import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { eventually } from '../support/engine/docker-oracle.ts';
import { SERVICE_IMAGE } from '../support/engine/real-engine.ts';
import { type Client, type Received, startClient, startReceiver } from '../support/outage-drill/observer.ts';
import { type DrillTools, OUTAGES, type Outage } from '../support/outage-drill/outages.ts';
import { type RealCluster, startRealCluster } from '../support/real-cluster/real-cluster.ts';

/** `npm run test:long -- outages` runs every outage, with the default resync period. CI runs three at once. */
const LONG = process.env.SKEP_TEST_LONG === '1';
/** On a busy machine, a healthy update takes a service down for longer than the shortest delay. */
const DELAY_MS = 30_000;
const PROMISED_MS = DELAY_MS + 90_000;
const DRILLED = LONG ? OUTAGES : OUTAGES.filter(({ isInCi }) => isInCi);
/** Answers on port 9000 throughout, apart from its own update. */
const HEALTHY = 'steady';
const NETWORK = 'skep-drill';

const isInStack = (service: string): boolean => service.endsWith('_app');
const portOf = (service: string): number => 9001 + OUTAGES.findIndex((outage) => outage.service === service);
const roleOf = ({ onWorker }: Pick<Outage, 'onWorker'>): string => `node.role==${onWorker ? 'worker' : 'manager'}`;

/** A client and the docker command decide what is down. A webhook receiver decides what skep has reported. */
describe('an outage drill', () => {
  let c: RealCluster;
  let client: Client;
  let receiver: Awaited<ReturnType<typeof startReceiver>>;
  let manager = '';
  let workerAddress = '';
  const causedAt = new Map<Outage, number>();

  const tools: DrillTools = {
    docker: (...args) => c.engine.inNode(manager, ...args),
    redeploy(stack, { command = ['serve'], healthcheck }) {
      const outage = OUTAGES.find(({ service }) => service === `${stack}_app`) ?? {};
      const app = {
        image: SERVICE_IMAGE,
        command,
        healthcheck,
        ports: [{ target: 8080, published: portOf(`${stack}_app`), mode: 'host' }],
        deploy: { placement: { constraints: [roleOf(outage)] }, update_config: { monitor: '2s' } },
      };
      return c.workspace.commit(`${stack}.json`, JSON.stringify({ services: { app } }));
    },
    disconnectWorker: async () =>
      void (await c.engine.docker('network', 'disconnect', '-f', NETWORK, await c.node('web'))),
  };
  const create = (name: string, ...args: string[]) =>
    tools.docker('service', 'create', '--detach', '--no-resolve-image', '--name', name, ...args);
  const publish = (port: number) => ['--publish', `mode=host,target=8080,published=${port}`];
  const commitSpec = (stacks: readonly string[]) =>
    c.commit({
      managers: 1,
      workers: LONG ? { web: 1 } : {},
      spec: {
        alerts: { delay: `${DELAY_MS / 1_000}s` },
        health: { unhealthyAfter: '1h' },
        stacks: stacks.map((name) => ({ name, compose: [`${name}.json`], drift: 'Report' })),
      },
    });
  const startController = () =>
    c.restart({ SKEP_NOTIFY_FILE: join(c.workspace.specs, '..', 'notify'), SKEP_RESYNC: LONG ? '60s' : '5s' });
  const alertsNaming = (service: string): readonly Received[] =>
    receiver.messages.filter(
      ({ type, text, problems }) =>
        type === 'skep.trouble' &&
        text.includes(service) &&
        problems.some((problem) => problem.endsWith(` ${service}`)),
    );

  async function drill(outages: readonly Outage[]): Promise<void> {
    for (const outage of outages) causedAt.set(outage, Date.now());
    await Promise.all(outages.map((outage) => outage.cause(tools, outage.service)));
    // Each outage is judged by its own test.
    const end = Date.now() + PROMISED_MS + 70_000;
    while (Date.now() < end && outages.some(({ service }) => alertsNaming(service).length === 0)) await sleep(500);
  }

  beforeAll(async () => {
    receiver = await startReceiver();
    client = startClient();
    c = await startRealCluster('drill', 1, { managers: 1, workers: LONG ? { web: 1 } : {} });
    manager = await c.node('managers');
    const stacks = DRILLED.flatMap(({ service }) => (isInStack(service) ? service.replace(/_app$/, '') : []));
    for (const stack of stacks) await tools.redeploy(stack, {});
    await commitSpec(stacks);
    await create(HEALTHY, ...publish(9000), '--constraint', roleOf({}), SERVICE_IMAGE);
    for (const outage of DRILLED) {
      const { service, flags = [], onWorker } = outage;
      if (!isInStack(service))
        await create(service, ...publish(portOf(service)), '--constraint', roleOf(outage), ...flags, SERVICE_IMAGE);
      const format = '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}';
      const address = await c.engine.docker('inspect', '-f', format, onWorker ? await c.node('web') : manager);
      if (onWorker) workerAddress = address;
      client.watch(service, `http://${address}:${portOf(service)}/`);
    }
    await eventually('every service answers', 120_000, async () =>
      DRILLED.every(({ service }) => client.times(service, 'answered').length > 0),
    );
    await c.until('healthy', ({ status }) =>
      status.conditions.some((x) => x.type === 'Healthy' && x.status === 'True'),
    );
    await c.controller.stop();
    await writeFile(join(c.workspace.specs, '..', 'notify'), `json ${receiver.url}\n`, { mode: 0o600 });
    startController();
    await eventually('the first message', 30_000, async () => receiver.messages.length > 0);

    await tools.docker('service', 'update', '--detach', '--no-resolve-image', '--env-add', 'VERSION=2', HEALTHY);
    await create('once', '--mode', 'replicated-job', '--constraint', roleOf({}), SERVICE_IMAGE, 'true');
    await create('idle', '--replicas', '0', SERVICE_IMAGE);
    await drill(DRILLED.filter(({ wave }) => wave === 1 || !LONG));
    if (!LONG) return;
    await c.controller.stop();
    startController();
    await drill(DRILLED.filter(({ wave }) => wave === 2));
  });

  afterAll(async () => {
    if (LONG)
      console.log(receiver?.messages.map(({ at, text }) => `${new Date(at).toISOString()} ${text}`).join('\n\n'));
    client?.stop();
    receiver?.stop();
    await c?.down();
  });

  it.each(DRILLED)('names $service within the delay plus 90 s after $what', async (outage) => {
    const { service, crashesEveryMs, says } = outage;
    const failures = client.times(service, 'failed', causedAt.get(outage));
    const [alert] = alertsNaming(service);
    expect(failures, 'the client saw no outage').not.toEqual([]);
    expect(alert, receiver.messages.map(({ text }) => text).join('\n\n')).toBeDefined();
    const afterMs = (alert?.at ?? 0) - (failures[0] ?? 0);
    console.log(
      `${service}: notified ${Math.round(afterMs / 1_000)} s after the first failed request (${outage.what})`,
    );
    // The first failed request of a crash loop is that of the update, and the first crash alone is no loop.
    expect(afterMs).toBeLessThanOrEqual(PROMISED_MS + 2 * (crashesEveryMs ?? 0));
    expect(alert?.text).toMatch(says);
    const states = await tools.docker('service', 'ps', '--format', '{{.CurrentState}}', service).catch(() => 'Removed');
    expect(states, 'Docker shows no outage').toMatch(/Failed|Rejected|Pending|Starting|Removed/);
  });

  it('reports nothing as resolved while it lasts, and names no healthy service, job or idle service', () => {
    const drilled = DRILLED.map(({ service }) => service);
    expect(receiver.messages.flatMap(({ ended }) => ended)).toEqual([]);
    expect(receiver.messages.flatMap(({ recovered }) => recovered).filter((name) => drilled.includes(name))).toEqual(
      [],
    );
    for (const service of [HEALTHY, 'once', 'idle']) expect(alertsNaming(service)).toEqual([]);
    // A second alert is allowed only for a service that went from failing to down.
    for (const service of drilled) {
      const reasons = receiver.messages.flatMap(({ problems }) =>
        problems.filter((one) => one.endsWith(` ${service}`)),
      );
      expect(reasons).toEqual([...new Set(reasons)]);
    }
  });

  it.runIf(LONG)('resolves one service while the others stay down, and then the cluster', async () => {
    const repairedAt = Date.now();
    await tools.docker('service', 'update', '--detach', '--constraint-rm', 'node.labels.teir==web', 'typo');
    await eventually('typo is resolved', 60_000, async () =>
      receiver.messages.some(({ recovered }) => recovered.includes('typo')),
    );
    expect(client.times('typo', 'answered', repairedAt)).not.toEqual([]);
    await c.engine.docker('network', 'connect', '--ip', workerAddress, NETWORK, await c.node('web'));
    await commitSpec([]);
    const broken = DRILLED.filter(({ service, onWorker }) => !isInStack(service) && !onWorker && service !== 'typo');
    await tools.docker('service', 'rm', ...broken.map(({ service }) => service));
    await eventually('the cluster is resolved', 60_000, async () =>
      receiver.messages.some(({ ended }) => ended.includes('drill')),
    );
    expect(client.times('pinned', 'answered', repairedAt)).not.toEqual([]);
  });
});
