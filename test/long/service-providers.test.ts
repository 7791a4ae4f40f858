import { describe, expect, it, onTestFinished } from 'vitest';
import { openAccount } from '../support/aws/account.ts';
import { awsSpec } from '../support/aws/document.ts';
import { offerSsh } from '../support/aws/ssh.ts';
import { webOf } from '../support/browser.ts';
import { MACHINE_IMAGES, startCloudEngine } from '../support/cloud/cloud-engine.ts';
import { IMAGES, type RealEngine, SERVICE_IMAGE, startEngine } from '../support/engine/real-engine.ts';
import { createWorkspace, startSkep } from '../support/real-cluster/controller-process.ts';
import { localSpec } from '../support/real-cluster/local-spec.ts';
import { CRASH_LINE, expectServiceCommands } from '../support/service-commands.ts';

const CLUSTER = 'prod';
const LIMIT_MS = 420_000;

/** One manager and one worker. The engine runs their containers. */
interface Infrastructure {
  readonly engine: RealEngine;
  readonly spec: string;
  readonly env: Readonly<Record<string, string | undefined>>;
}

/** `service-failures` covers the provider `hosts`. */
const PROVIDERS: Readonly<Record<string, () => Promise<Infrastructure>>> = {
  async local() {
    const engine = await startEngine('svc-local', ['--images', IMAGES]);
    onTestFinished(() => engine.down(), LIMIT_MS);
    const overrides = { managers: 1, workers: { web: 1 }, local: { preloadImages: [SERVICE_IMAGE] } } as const;
    return { engine, spec: localSpec(CLUSTER, engine, 5, overrides), env: { DOCKER_HOST: engine.dockerHost } };
  },
  async cloud() {
    const { engine, key, options, down } = await startCloudEngine('svc-cloud', CLUSTER);
    onTestFinished(down, LIMIT_MS);
    const cloud = { program: 'docker', ssh: { identityFile: key }, machine: { image: MACHINE_IMAGES[0], options } };
    const spec = { provider: 'cloud', managers: { count: 1 }, workers: [{ name: 'web', count: 1 }], cloud };
    const document = { apiVersion: 'skep/v1alpha1', kind: 'ClusterSpec', metadata: { name: CLUSTER }, spec };
    return { engine, spec: JSON.stringify(document), env: { DOCKER_HOST: engine.dockerHost } };
  },
  async aws() {
    const account = await openAccount('svc-aws');
    onTestFinished(() => account.close(), LIMIT_MS);
    const ssh = offerSsh(account);
    const spec = awsSpec(CLUSTER, account, { managers: 1, workers: { web: 1 }, ...ssh.overrides });
    return { engine: account.engine, spec, env: { ...account.env, ...ssh.env } };
  },
};

describe('skep ps, explain and restart, and the web page of a service', { timeout: 1_200_000 }, () => {
  it.each(Object.entries(PROVIDERS))('work on the provider %s', async (_, open) => {
    const { engine, spec, env } = await open();
    const workspace = await createWorkspace();
    onTestFinished(() => workspace.remove(), LIMIT_MS);
    await workspace.commit('prod.yaml', spec);
    const controller = startSkep(workspace, ['run', '--resync', '5s', '--web', '127.0.0.1:0'], env);
    const { status } = await workspace.untilPhase(CLUSTER, 'Ready', LIMIT_MS);
    const manager = status.nodes.find(({ role }) => role === 'manager')?.name ?? '';

    await expectServiceCommands({
      cluster: CLUSTER,
      image: SERVICE_IMAGE,
      docker: (...args) => engine.inNode(manager, ...args),
      async skep(...args) {
        const command = startSkep(workspace, args, { ...env, COLUMNS: '200' });
        expect(await command.ended, command.log()).toBe(0);
        return command.log();
      },
      until: (what, check) => workspace.until(CLUSTER, what, (file) => check(file.status), 120_000),
    });

    const { url, token } = await webOf(controller, workspace);
    const page = async (service: string) => {
      const headers = { Authorization: `Bearer ${token}` };
      return (await fetch(`${url}clusters/${CLUSTER}/services/${service}`, { headers })).text();
    };
    await expect.poll(() => page('crash'), { timeout: 60_000, interval: 1_000 }).toContain(CRASH_LINE);
    await expect.poll(() => page('steady'), { timeout: 60_000, interval: 1_000 }).toMatch(/[\d.]+ MiB/);
  });
});
