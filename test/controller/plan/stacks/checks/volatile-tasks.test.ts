import { describe, expect, it } from 'vitest';
import { aReleaseCluster } from '../release-cluster.ts';

const DIRECTORY = '/var/lib/postgresql/data';
const shop = (db: object = {}, tag = '1') => ({ db: { image: 'postgres:17', ...db }, web: { image: `web:${tag}` } });
const CHANGED = { environment: { TZ: 'UTC' } };

describe.each(['Stack', 'Compose'])("a database with only its image's VOLUME, in format %s,", (format) => {
  async function running(db: object = {}) {
    const cluster = await aReleaseCluster({ format });
    await cluster.deploy(shop(db));
    const notices = () => (cluster.status().notices ?? []).filter(({ kind }) => kind === 'AnonymousVolume');
    return { ...cluster, notices };
  }

  it('is reported, and does not hold the release of another service', async () => {
    const cluster = await running();
    expect(cluster.notices()).toMatchObject([{ what: expect.stringMatching(/shop_db .* crash or reboot/) }]);
    await cluster.deploy(shop({}, '2'));
    expect([cluster.stack()?.state, await cluster.images()]).toEqual(['Healthy', ['postgres:17', 'web:2']]);
  });

  it('holds a change of its own, even the advised mount, until an operator confirms', async () => {
    const cluster = await running();
    const before = await cluster.versions();
    await cluster.deploy(shop({ volumes: [{ type: 'volume', source: 'data', target: DIRECTORY }] }));
    expect(cluster.stack()).toMatchObject({ state: 'Held', because: expect.stringContaining('pg_dumpall') });
    expect(await cluster.versions()).toEqual(before);
    cluster.ask('confirm-change', { change: cluster.stack()?.change ?? '' });
    await cluster.reconcileFor(40_000);
    expect([cluster.stack()?.state, cluster.notices()]).toEqual(['Healthy', []]);
  });

  it('deploys with the advised label', async () => {
    const cluster = await running();
    await cluster.deploy(shop({ ...CHANGED, deploy: { labels: { 'skep.data': 'discard' } } }));
    expect([cluster.stack()?.state, cluster.notices()]).toEqual(['Healthy', []]);
  });

  it('is neither reported nor held if it is a client', async () => {
    const client = { deploy: { labels: { 'skep.database': 'client' } } };
    const cluster = await running(client);
    await cluster.deploy(shop({ ...client, ...CHANGED }));
    expect([cluster.stack()?.state, cluster.notices()]).toEqual(['Healthy', []]);
  });
});
