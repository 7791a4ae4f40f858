import { describe, expect, it } from 'vitest';
import type { MachineId } from '../../../src/model/ids.ts';
import { aSiteCluster } from './site-cluster.ts';

const UNSEEN = 'has not checked that clients reach';
const DB = { image: 'db:1', volumes: [{ type: 'volume', source: 'data', target: '/data' }] };

async function deployed(fields: object = { onFailure: 'Rollback' }, others: object = {}) {
  const cluster = await aSiteCluster(fields);
  const release = (tag: string, ms = 90_000) => cluster.deploy({ web: { image: `web:${tag}` }, ...others }, ms);
  await release('1', 120_000);
  return { ...cluster, release };
}

describe('a release that is healthy for Docker and broken for clients', () => {
  it('is rolled back automatically, although the controller restarts during it', async () => {
    const cluster = await deployed();
    await cluster.release('500', 14_000);
    await cluster.restart();
    await cluster.reconcileFor(90_000);
    expect([cluster.stack()?.state, await cluster.images()]).toEqual(['RolledBack', ['web:1']]);
    expect(cluster.status().httpChecks).toMatchObject([{ state: 'Passing' }]);
  });

  it('fails its deployment and skep wait', async () => {
    const cluster = await deployed({});
    await cluster.release('500', 120_000);
    expect(cluster.stack()).toMatchObject({ state: 'Degraded', lateFailure: expect.any(String) });
    expect(cluster.status().deployments?.[0]).toMatchObject({
      result: 'Failed',
      services: [{ failure: 'CheckFailed' }],
    });
    const { code, stderr } = await cluster.skep('wait', 'demo', '--for', 'Deployed');
    expect([code, stderr]).toEqual([1, expect.stringContaining('status 500')]);
  });
});

describe('skep rollback', () => {
  it('says so if no check has seen that clients reach the tasks', async () => {
    const cluster = await deployed({ httpChecks: undefined });
    await cluster.release('2', 30_000);
    expect(await cluster.operate('rollback', 'demo')).toMatchObject({
      code: 0,
      stdout: expect.stringContaining(UNSEEN),
    });
  });

  it.each([
    [200, 0],
    [503, 1],
  ])('to a release that responds with %s exits with %s', async (status, code) => {
    const cluster = await deployed({});
    await cluster.release('500');
    cluster.site.status = status;
    cluster.ask('rollback', { change: `shop.${cluster.stack()?.hash}` });
    await cluster.reconcileFor(120_000);
    expect(await cluster.images()).toEqual(['web:1']);
    expect(await cluster.skep('rollback', 'demo')).toMatchObject({ code, stdout: expect.not.stringContaining(UNSEEN) });
  });
});

describe('a release is not blamed', () => {
  const expectUnblamed = async (cluster: Awaited<ReturnType<typeof deployed>>) => {
    expect(cluster.stack()?.lateFailure).toBeUndefined();
    expect(await cluster.images()).toContain('web:2');
    expect(cluster.status().httpChecks?.[0]?.state).not.toBe('Passing');
  };

  it('if the controller cannot reach the site', async () => {
    const cluster = await deployed();
    await cluster.release('2', 20_000);
    cluster.site.hangs = true;
    await cluster.reconcileFor(120_000);
    await expectUnblamed(cluster);
  });

  it('if the check failed before it', async () => {
    const cluster = await deployed();
    cluster.site.status = 500;
    await cluster.reconcileFor(12_000);
    await cluster.release('2');
    await expectUnblamed(cluster);
  });

  it('for errors after its watch', async () => {
    const cluster = await deployed({ onFailure: 'Rollback', watch: '30s' });
    await cluster.release('2');
    cluster.sim.hooks.reconcilesIdly = true; // in production, the check's new result causes a reconciliation
    cluster.site.status = 500;
    await cluster.reconcileFor(60_000);
    await expectUnblamed(cluster);
  });

  it('while its route does not work yet', async () => {
    const routes = [{ host: 'new.test', service: 'web', port: 80, certificate: 'shop.pem' }];
    const cluster = await deployed({ onFailure: 'Rollback', routes });
    await cluster.release('2', 40_000);
    cluster.site.status = 404;
    await cluster.reconcileFor(60_000);
    await expectUnblamed(cluster);
  });

  it('for a few error responses', async () => {
    const cluster = await deployed();
    await cluster.release('2', 40_000);
    cluster.site.status = 500;
    await cluster.reconcileFor(14_000);
    await expectUnblamed(cluster);
  });

  it('while the node of its database is down', async () => {
    const cluster = await deployed(undefined, { db: DB });
    await cluster.release('2', 40_000);
    const { id } = await cluster.service('shop_db');
    const { swarm } = await cluster.sim.world();
    const task = swarm?.tasks.find(({ serviceId }) => serviceId === id);
    const node = swarm?.members.find((member) => member.id === task?.nodeId);
    await cluster.sim.acts.killMachine(cluster.sim.cluster, node?.hostname as MachineId);
    cluster.site.status = 500;
    await cluster.reconcileFor(50_000);
    await expectUnblamed(cluster);
  });
});
