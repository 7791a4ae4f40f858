import { describe, expect, it } from 'vitest';
import { fail } from '../../../src/base/result.ts';
import { SKEP } from '../../../src/model/commands.ts';
import { runAdvice } from '../../support/run-advice.ts';
import { aStackCluster, failing } from './support/stack-cluster.ts';

const web = { image: 'web:1', deploy: { replicas: 2 } };

describe('a cluster with failing services', () => {
  it('shows each cause in the status, skep ps and skep explain, and log text only in skep explain', async () => {
    const cluster = await aStackCluster();
    await cluster.deploy({
      web,
      password: failing('fails'),
      memory: failing('out-of-memory'),
      health: failing('unhealthy'),
      image: failing('no-image'),
      port: failing('port-in-use'),
      placed: { image: 'web:1', deploy: { placement: { constraints: ['node.role==worker', 'node.labels.gpu==yes'] } } },
    });
    expect(
      Object.fromEntries(cluster.status().services?.map(({ name, cause }) => [name, cause?.reason]) ?? []),
    ).toEqual({
      shop_health: 'HealthCheckFailed',
      shop_image: 'ImageUnavailable',
      shop_memory: 'OutOfMemory',
      shop_password: 'Crashed',
      shop_placed: 'ConstraintUnsatisfied',
      shop_port: 'PortInUse',
      shop_web: undefined,
    });
    expect(JSON.stringify([cluster.sim.status(), cluster.sim.events])).not.toMatch(/authentication|503 Service/);

    const list = await cluster.skep('ps', 'demo');
    expect(list.stdout).toMatch(/shop_memory +Down +0\/1 +web:2 .* out of memory: .* 256 MiB\n/);
    expect(list.stdout).toMatch(/placement constraint node.labels.gpu==yes\n/);
    expect(list.stdout.trim().split('\n').at(-1)).toMatch(/^shop_web +Healthy +2\/2/);
    const run = (line: string) => cluster.skep(...line.split(' ').slice(1));
    const health = await runAdvice(list.stderr, SKEP.explain('demo', 'shop_health'), run);
    expect(health.stdout).toMatch(/Health check +wget: server returned error/);

    const password = await cluster.skep('explain', 'demo', 'shop_password');
    expect(password.stdout).toMatch(/Cause +its process exits with code 1: a server rejected its credentials\n/);
    expect(password.stdout).toContain('  FATAL: password authentication failed for user "shop"\n');
    expect((await cluster.skep('status', 'demo')).stdout).toContain('out of memory');
    expect((await cluster.skep('explain', 'demo')).stdout).toContain(
      'shop_memory: raise deploy.resources.limits.memory',
    );
    const wait = await cluster.skep('wait', 'demo', '--for', 'StacksReady');
    expect(wait).toMatchObject({ code: 1, stderr: expect.stringContaining('Cause in shop_health: its health check') });
  });

  it('explains a rollback with the version that failed, and forgets the cause after a fix', async () => {
    const cluster = await aStackCluster();
    await cluster.deploy({ web });
    await cluster.deploy({ web: failing('no-image', { replicas: 2, update_config: { failure_action: 'rollback' } }) });
    const { stdout } = await cluster.skep('explain', 'demo', 'shop_web');
    expect(stdout).toContain('shop_web  Failing  2 of 2 tasks running; Docker rolled its update back');
    expect(stdout).toMatch(/Cause +the image web:2 does not exist/);
    expect(stdout).toMatch(/Image +declared web:2, running web:1\n/);
    await cluster.deploy({ web });
    expect(cluster.status().stacks?.[0]?.services, 'after a revert').toEqual([{ name: 'shop_web', image: 'web:1' }]);
    await cluster.deploy({ web: { ...web, image: 'web:3' } });
    expect(cluster.status().services).toEqual([
      { name: 'shop_web', image: 'web:3', running: 2, declared: 2, stack: 'shop' },
    ]);
  });
});

describe('the last change of a service', () => {
  it('has the commit and the changed fields, but no values of variables, and survives changes to other services', async () => {
    const cluster = await aStackCluster();
    let commit = 'a'.repeat(40);
    Object.assign(cluster.sim.ports, { authorOf: async () => ({ commit, author: 'Ada', subject: 'Tune' }) });
    const api = { image: 'api:1', environment: { TOKEN: 'first-secret' } };
    await cluster.deploy({ web, api });
    commit = 'b'.repeat(40);
    const changed = { image: 'api:2', environment: { TOKEN: 'second-secret' } };
    await cluster.deploy({ web, api: changed });
    commit = 'c'.repeat(40);
    await cluster.deploy({ web: { ...web, image: 'web:2' }, api: changed });
    const { stdout } = await cluster.skep('explain', 'demo', 'shop_api');
    expect(stdout).toMatch(/Last change +image api:1 → api:2, variable TOKEN, /);
    expect(stdout).toMatch(/Commit +bbbbbbbb by Ada: Tune\n/);
    expect(stdout + JSON.stringify(cluster.status())).not.toContain('-secret');
  });
});

describe('skep ps with a service', () => {
  it('lists tasks with their usage, and rejects an unknown service', async () => {
    const cluster = await aStackCluster();
    await cluster.deploy({ web });
    expect((await cluster.skep('ps', 'demo', 'shop_web')).stdout).toMatch(
      /shop_web\.2 +demo-\S+ +running .* ago +[\d.]+% +\d+ MiB/,
    );
    const { items } = JSON.parse((await cluster.skep('ps', 'demo', 'shop_web', '--no-usage', '-o', 'json')).stdout);
    expect(items).toMatchObject([{ name: 'shop_web.1', usage: null }, { name: 'shop_web.2' }]);
    expect(await cluster.skep('ps', 'demo', 'shop_wbe')).toMatchObject({
      code: 2,
      stderr: 'demo has no service shop_wbe: did you mean shop_web?\n',
    });
    expect((await cluster.skep('logs', 'demo', 'shop_web', '--tail', '4')).stdout).toMatch(
      /^(shop_web\.\d@demo-\S+ \| .*\n){4}$/,
    );
  });

  it('fails if no manager responds, and skep explain then shows the last known cause', async () => {
    const inspect = async () => fail({ kind: 'no-leader', detail: 'election' } as const);
    const cluster = await aStackCluster((services) => ({ ...services, inspect }));
    await cluster.deploy({ web: failing('out-of-memory') });
    expect(await cluster.skep('ps', 'demo', 'shop_web')).toMatchObject({ code: 1, stdout: '' });
    const { code, stdout } = await cluster.skep('explain', 'demo', 'shop_web');
    expect(code).toBe(1);
    expect(stdout).toMatch(/Unknown[\s\S]*no leader[\s\S]*out of memory/);
  });
});
