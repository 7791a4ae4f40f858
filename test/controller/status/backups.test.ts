import { describe, expect, it } from 'vitest';
import { ok } from '../../../src/base/result.ts';
import { anonymousVolumeNotices } from '../../../src/controller/status/backups.ts';
import { aService, aSwarm } from '../../support/planner/builders.ts';
import { createSimulatedController } from '../../support/planner/simulated-controller.ts';

const BACKUPS = { to: 'rest:http://store/', env: 'backup.env' };

async function noticed(service: object, spec: Readonly<Record<string, unknown>> = {}) {
  const sim = createSimulatedController(1);
  Object.assign(sim.ports, { stores: { read: async () => ok({ to: BACKUPS.to, env: {}, image: 'restic' }) } });
  sim.declare({ managers: 1, workers: { web: 1 }, spec });
  await sim.keep();
  await sim.acts.deployService(sim.cluster, { name: 'db', replicas: 1, localData: ['pg'], ...service });
  await sim.clock.step(10_000);
  await sim.pass();
  return (sim.status().status.notices ?? []).filter(({ kind }) => kind === 'NotBackedUp');
}

describe('the NotBackedUp notice', () => {
  it('lists services with volumes when the spec has no backup repository', async () => {
    expect(await noticed({})).toMatchObject([
      { what: 'skep does not back up the volumes of db', cure: expect.stringContaining('spec.backups') },
    ]);
  });

  it.each([
    { labels: { 'skep.data': 'home' } },
    { labels: { 'skep.backup': 'postgres' } },
    { constraints: ['node.hostname==w1'] },
  ])('lists a bind of a service with %j', async (more) =>
    expect(await noticed({ localData: ['/srv/shop/data'], ...more })).toHaveLength(1),
  );

  it('suggests a label when the spec has a repository', async () => {
    expect(await noticed({}, { backups: BACKUPS })).toMatchObject([
      { cure: expect.stringContaining('freeze for other databases') },
    ]);
  });

  it.each<[string, object]>([
    ['opted out of backups', { labels: { 'skep.backup': 'none' } }],
    ['has discardable data', { labels: { 'skep.data': 'discard' } }],
    ['has no volume', { localData: [] }],
    ['has only a bind that may be shared storage', { localData: ['/mnt/nfs'] }],
  ])('omits a service that %s', async (_, service) => expect(await noticed(service)).toEqual([]));
});

describe('the AnonymousVolume notice', () => {
  const noticesFor = (labels: Readonly<Record<string, string>>) => {
    const services = [aService('db', { volatileDirectory: '/var/lib/mysql', labels }), aService('web')];
    return anonymousVolumeNotices({ cluster: 'demo' as never, swarm: ok(aSwarm({ services })) }, []);
  };

  it('needs no backups', () =>
    expect(noticesFor({})).toMatchObject([{ kind: 'AnonymousVolume', subject: { name: 'db' } }]));

  it('omits disposable data', () => expect(noticesFor({ 'skep.data': 'discard' })).toEqual([]));
});
