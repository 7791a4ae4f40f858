import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { get } from 'node:http';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { AutoScalingClient, DescribeAutoScalingInstancesCommand } from '@aws-sdk/client-auto-scaling';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { readControllerState } from '../../src/install/aws/controller-state.ts';
import type { ClusterStatus } from '../../src/model/status/status.ts';
import { openLaunchAccount } from '../support/aws/launched.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { SERVICE_IMAGE } from '../support/engine/real-engine.ts';

/** Limits the creation, and each case. No single wait takes as long, so a failure names what was awaited. */
const LIMIT_MS = 600_000;
const WAIT_MS = 60_000;
const failing = new Set<string>();
const MODES = { strict: { strict: { operationMs: 1_000, deregistrationMs: 10_000 } }, default: {} };
const PORTS = { host: 80, ingress: 81 } as const;
/** The routing mesh carries no traffic without IPVS, which `modprobe ip_vs` loads. */
const HAS_MESH = existsSync('/proc/net/ip_vs');
const OPEN_PORTS = HAS_MESH ? [PORTS.host, PORTS.ingress] : [PORTS.host];

const service = (mode: keyof typeof PORTS, deploy: object) => ({
  image: SERVICE_IMAGE,
  command: ['sh', '-c', 'mkdir -p /www && echo ok >/www/index.html && exec busybox httpd -f -h /www'],
  ports: [{ target: 80, published: PORTS[mode], mode }],
  stop_grace_period: '1s',
  deploy: { ...deploy, update_config: { monitor: '1s' } },
});
/** The task behind the routing mesh stays on the manager, so that only the worker's departure can fail a request. */
const SHOP = {
  services: {
    direct: service('host', { mode: 'global' }),
    ...(HAS_MESH && { mesh: service('ingress', { placement: { constraints: ['node.role == manager'] } }) }),
  },
};

/** Resolves with null if a new connection gets the page, and otherwise with the error. */
const request = (host: string, port: number): Promise<string | null> =>
  new Promise((resolve) => {
    get({ host, port, agent: false, signal: AbortSignal.timeout(20_000) }, (response) => {
      response.resume();
      resolve(response.statusCode === 200 ? null : `status ${response.statusCode}`);
    }).on('error', ({ message }) => resolve(message));
  });

describe.each(['strict', 'default'] as const)(
  'a cluster behind a load balancer, in %s mode',
  { timeout: LIMIT_MS },
  (mode) => {
    let aws: Awaited<ReturnType<typeof openLaunchAccount>>;
    let autoscaling: AutoScalingClient;
    let balancer = '';

    const until = (what: string, check: (status: ClusterStatus) => boolean): Promise<ClusterStatus> =>
      eventually(what, WAIT_MS, async () => {
        await sleep(1_000);
        const { status } = await readControllerState(aws.account.table('skep'), 'prod', Date.now);
        if (status) aws.log(`${new Date().toISOString()} ${status.status.because}\n`);
        return status !== null && check(status.status) && status.status;
      });
    const answers = (host: string, port: number) =>
      eventually(`${host}:${port} answers`, WAIT_MS, async () => (await request(host, port)) === null);

    /** Whether the load balancer may still send connections to this worker. */
    async function isRegistered(id: string): Promise<boolean> {
      const command = new DescribeAutoScalingInstancesCommand({ InstanceIds: [id] });
      const { AutoScalingInstances = [] } = await autoscaling.send(command);
      return /^(InService|Terminating)$/.test(AutoScalingInstances[0]?.LifecycleState ?? '');
    }

    /**
     * Runs `work` while it opens connections to the published ports, and expects none to fail. The emulated load balancer tries
     * another target after a refusal, which a real one does not, so the registered workers are also asked directly.
     */
    async function underTraffic(work: () => Promise<unknown>): Promise<void> {
      const { nodes } = await until('it has a status', () => true);
      // After a failure of the first case, the address would default to this machine.
      expect(balancer).not.toBe('');
      const workers = nodes.filter(({ role, address }) => role === 'worker' && address);
      const failures: string[] = [];
      const gone = new Set<string>();
      let [isDone, count] = [false, 0];
      const traffic = OPEN_PORTS.map(async (port) => {
        for (; !isDone; count++) {
          const failure = await request(balancer, port);
          if (failure) failures.push(`${new Date().toISOString()} port ${port}: ${failure}`);
          for (const { name, address } of workers.filter(({ name }) => !gone.has(name))) {
            const refusal = await request(address ?? '', port);
            if (refusal && (await isRegistered(name)))
              failures.push(`${new Date().toISOString()} ${name}:${port}: ${refusal}`);
            else if (refusal) gone.add(name);
          }
          await sleep(200);
        }
      });
      await work().finally(() => (isDone = true));
      await Promise.all(traffic);
      aws.log(`${count} requests, ${failures.length} failed\n`);
      expect(failures).toEqual([]);
      expect(count).toBeGreaterThan(5);
    }

    beforeAll(async () => {
      aws = await openLaunchAccount('aws-traffic', { ...MODES[mode], failsUpdate: (stack) => failing.has(stack) });
      autoscaling = new AutoScalingClient({});
      await writeFile(join(aws.cwd, 'clusters/shop.yaml'), JSON.stringify(SHOP));
      const set = `--set spec.rollout.settle=1s --set 'spec.stacks=[{name: shop, compose: [shop.yaml]}]'`;
      await aws.run(
        `skep create prod --provider aws --size 2 --load-balancer ${set} --archive ${aws.archive} --sync --timeout 8m --yes-i-know prod`,
      );
    }, LIMIT_MS + WAIT_MS);
    afterAll(() => aws?.close(), LIMIT_MS);

    it('lists an address that answers', async () => {
      const isListed = (text: string): boolean => text.includes(`:${OPEN_PORTS.at(-1)} ->`);
      const { endpoints, nodes } = await until('it lists the address', (status) => status.endpoints.some(isListed));
      balancer = endpoints.find(isListed)?.split(':')[0] ?? '';
      for (const host of [balancer, ...nodes.flatMap(({ address }) => address ?? [])])
        for (const port of OPEN_PORTS) await answers(host, port);
      const { nodes: reported } = await until('it has public addresses', (status) =>
        status.nodes.every((node) => node.publicAddress),
      );
      for (const { publicAddress = '' } of reported) await answers(publicAddress, PORTS.host);
    });

    it('refuses no connection while an update of its base stack fails and is rolled back', () =>
      underTraffic(async () => {
        const before = await aws.account.stack('skep-prod-Balancer');
        failing.add('skep-prod-Base');
        // With --sync, the command pushes the edit. It then fails, at the hold or at its timeout.
        const allow = `--set 'spec.aws.network.allow=[{port: 79, from: [0.0.0.0/0]}]'`;
        const { code } = await aws.type(`skep update prod ${allow} --sync --timeout 20s`);
        await until('it reports the cause', (status) => JSON.stringify(status).includes('Internal error')).finally(() =>
          failing.clear(),
        );
        expect([code === 0, (await aws.account.stack('skep-prod-Balancer'))?.id]).toEqual([false, before?.id]);
      }));

    it('refuses no connection while its base stack is updated and a worker is removed', () =>
      underTraffic(async () => {
        const allow = `--set 'spec.aws.network.allow=[{port: 80, from: [0.0.0.0/0]}]'`;
        await aws.run(`skep update prod ${allow} --set 'spec.workers[0].count=1' --sync --timeout 5m`);
        const { endpoints } = await until('the worker is gone', ({ nodes }) => nodes.length === 2);
        expect(endpoints).toContainEqual(expect.stringMatching(/^80 \(shop_direct\) on [\d.]+/));
      }));

    it('refuses no connection while its only worker is replaced', () =>
      underTraffic(async () => {
        const workers = async () =>
          (await until('it has a status', () => true)).nodes
            .filter(({ role }) => role === 'worker')
            .map(({ name }) => name);
        const [old = ''] = await workers();
        await aws.run(`skep update prod --set 'spec.workers[0].machine.instanceType=t3.large' --sync --timeout 8m`);
        expect(await workers()).toEqual([expect.not.stringMatching(old)]);
      }));

    it('is deleted completely', async () => {
      await aws.run('skep rm prod --yes-i-know prod --timeout 5m');
      expect([await aws.account.stack('skep-prod-Balancer'), await aws.engine.labelled('skep.region')]).toEqual([
        null,
        [],
      ]);
    });
  },
);
