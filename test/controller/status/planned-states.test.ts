import { describe, expect, it } from 'vitest';
import { ok } from '../../../src/base/result.ts';
import { type MachineId, perKind } from '../../../src/model/ids.ts';
import { indexRowOf } from '../../../src/model/status/index-row.ts';
import type { StatusFile } from '../../../src/model/status/status.ts';
import { updateAlerts } from '../../../src/notify/tracked-alerts.ts';
import { evaluateWait } from '../../../src/operations/wait/evaluate-wait.ts';
import type { Provider } from '../../../src/providers/provider.ts';
import { headlineOf } from '../../../src/report/headline.ts';
import { serviceRowsOf } from '../../../src/report/services.ts';
import { shownStacksOf } from '../../../src/report/stacks.ts';
import { problemItemsOf } from '../../../src/web/cluster/findings.ts';
import { aFault } from '../../support/network/faults.ts';
import { createWebHarness } from '../../web/support/web-harness.ts';
import { aRoutedShop, SHOP } from '../sites/routed-shop.ts';

/** The conditions, `skep wait`, the web UI and the alerts must agree on whether a state is a failure. */

const CLOSED = { maintenance: { timeZone: 'UTC', windows: [{ start: '0 0 29 2 *', duration: '1h' }] } };
const UPGRADE = { engine: { version: '28.4.0' } };
const ENTRY = {
  name: 'shop',
  compose: ['shop.yaml'],
  format: 'Compose',
  edition: 2,
  onFailure: 'Rollback',
  watch: '10s',
  routes: [SHOP],
};
const app = (replicas = 4, api = 'api:1') => ({
  web: { image: 'web:1', deploy: { replicas } },
  api: { image: api, deploy: { replicas: 2 } },
});

async function aCluster() {
  const shop = await aRoutedShop(app(), ENTRY);
  const declare = (spec: object, workers: Record<string, number> = { web: 2 }) =>
    shop.sim.declare({ workers, spec: { stacks: [ENTRY], ...spec } });
  const worker = () =>
    shop.sim.worlds.read(shop.sim.cluster)?.machines.find(({ pool }) => pool === 'web')?.id as MachineId;
  return { ...shop, declare, worker };
}
type Cluster = Awaited<ReturnType<typeof aCluster>>;
type Change = (cluster: Cluster) => unknown;

/** What each view says. A simulated cluster notifies of no stack or site, so the status passes for a real one. */
function viewsOf({ status: { simulated: _, ...status }, ...rest }: StatusFile) {
  const file = { ...rest, status };
  const conditionOf = (type: string) => status.conditions.find((one) => one.type === type)?.status;
  const row = indexRowOf(file);
  return {
    healthy: conditionOf('Healthy'),
    stalled: conditionOf('Stalled'),
    deployed: evaluateWait(file, { for: 'Deployed', specHash: null }).kind,
    web: problemItemsOf(status, serviceRowsOf(status)).map(({ subject }) => subject),
    isRed: headlineOf(status).tone === 'bad',
    alerts: updateAlerts([], [row], 0).map(({ reason }) => reason),
    troubles: row.troubles?.map(({ reason }) => reason),
  };
}

const CALM = { healthy: 'True', stalled: undefined, deployed: 'done', web: [], isRed: false, alerts: [], troubles: [] };

const WINDOWS: readonly (readonly [string, Change])[] = [
  ['an upgrade', ({ declare }) => declare({ ...CLOSED, ...UPGRADE })],
  ['the removal of a node', ({ declare }) => declare(CLOSED, { web: 1 })],
  ['the removal of a pool', ({ declare }) => declare(CLOSED, { next: 1 })],
];

function breakNetwork({ sim, worker }: Cluster): void {
  const { provider } = sim;
  const faults = [aFault('PacketsLost', [worker()])];
  const observe: Provider['infrastructure']['observe'] = async (...args) => {
    const seen = await provider.infrastructure.observe(...args);
    return seen.ok ? ok({ ...seen.value, network: { asked: [], faults } }) : seen;
  };
  sim.ports.providers = perKind(() => ({ ...provider, infrastructure: { ...provider.infrastructure, observe } }));
}

/** Each fault, and the alert that it must raise. */
const FAULTS: readonly (readonly [string, Change, string])[] = [
  ['a dead node', ({ sim, worker }) => sim.acts.cutOff(sim.cluster, worker()), 'Degraded'],
  ['a missing node', ({ sim }) => removeWorkers(sim), 'Degraded'],
  ['a network fault', breakNetwork, 'PacketsLost'],
  [
    'a failed release',
    async ({ deploy, service }) => deploy(app((await service('shop_web')).replicas ?? 0, 'api:fails'), 40_000),
    'StacksNotReady',
  ],
];

const FAILING = { healthy: 'False', isRed: true, deployed: expect.not.stringMatching('done') };

/** Causes the fault, and returns the views once it has raised its alert. */
async function during(cluster: Cluster, [cause, alert]: readonly [Change, string]) {
  await cause(cluster);
  const views = () => viewsOf(cluster.sim.status());
  for (let i = 0; i < 30 && !views().alerts.includes(alert); i++) await cluster.reconcileFor(2_000);
  expect(views().alerts, cluster.status().because).toContain(alert);
  return views();
}

async function removeWorkers({ acts, cluster, worlds }: Cluster['sim']): Promise<void> {
  for (const { id, pool } of worlds.read(cluster)?.machines ?? [])
    if (pool !== 'managers') await acts.removeMachine(cluster, id);
}

describe.each(WINDOWS)('%s that waits for its maintenance window', (_, schedule) => {
  async function scheduled() {
    const cluster = await aCluster();
    schedule(cluster);
    await cluster.reconcileFor(60_000);
    expect(cluster.status()).toMatchObject({ phase: 'Held', holds: [{ reason: 'OutsideWindow' }] });
    return cluster;
  }

  it('is no failure in any view, and stays a hold', async () => {
    const cluster = await scheduled();
    expect(viewsOf(cluster.sim.status())).toEqual(CALM);
    const { conditions } = cluster.status();
    expect(conditions.find(({ type }) => type === 'Ready')).toMatchObject({ status: 'False', reason: 'OutsideWindow' });
    const until = /maintenance window at 20\d\d-02-29 .*to (replace|remove) /;
    expect(conditions.find(({ type }) => type === 'Healthy')?.message).toMatch(until);
    expect(await cluster.wait()).toMatchObject({ code: 0, stderr: expect.stringMatching(until) });
    expect(await cluster.skep('wait', 'demo')).toMatchObject({ code: 1, stderr: expect.stringContaining('held: ') });
  });

  it('keeps its hold, and delays nothing, while a release restarts a service', async () => {
    const cluster = await scheduled();
    await cluster.deploy(app(4, 'api:2'), 0);
    for (let i = 0; i < 20; i++) {
      await cluster.reconcileFor(2_000);
      const isDeployed = cluster.stack()?.state === 'Healthy';
      expect(cluster.status()).toMatchObject({ apartFromWindow: { phase: 'Ready' } });
      if (isDeployed) expect(viewsOf(cluster.sim.status()).healthy).toBe('True');
    }
    expect(viewsOf(cluster.sim.status())).toEqual(CALM);
  });

  it.each(FAULTS)('hides nothing of %s', async (_, ...fault) => {
    const [plain, held] = [await during(await aCluster(), fault), await during(await scheduled(), fault)];
    expect(held).toMatchObject({ ...FAILING, stalled: plain.stalled, deployed: plain.deployed });
  });
});

describe('a node that is missing beside a change that waits for its window', () => {
  it('is named by skep status and the web UI', async () => {
    const cluster = await aCluster();
    const { sim } = cluster;
    cluster.declare(CLOSED, { next: 1 });
    await cluster.reconcileFor(60_000);
    const id = sim.worlds.read(sim.cluster)?.machines.find(({ pool }) => pool === 'next')?.id as MachineId;
    await during(cluster, [() => sim.acts.removeMachine(sim.cluster, id), 'Degraded']);
    const { because = '' } = cluster.status().apartFromWindow ?? {};
    expect(because).toContain('next');
    const web = await createWebHarness();
    await web.show(cluster.sim.status());
    const { stdout } = await cluster.skep('status', 'demo');
    for (const text of [stdout, await web.text('/clusters/demo', { as: 'eye' })])
      expect(text).toMatch(new RegExp(`Held, degraded.*${because.slice(0, 20)}`, 'is'));
  });
});

describe('a change that no window will start', () => {
  it.each<[string, Change]>([
    ['a pause', ({ ask }) => ask('pause')],
    ['an abort', ({ ask }) => ask('abort')],
    [
      'a schedule without a future window',
      ({ declare, sim }) => {
        const maintenance = { timeZone: 'UTC', windows: [{ start: '0 0 30 2 *', durationMs: 60_000 }] };
        sim.say({ kind: 'document', desired: { ...declare({ ...CLOSED, ...UPGRADE }), maintenance } });
      },
    ],
  ])('stays stalled after %s', async (_, change) => {
    const cluster = await aCluster();
    cluster.declare({ ...CLOSED, ...UPGRADE });
    await cluster.reconcileFor(10_000);
    change(cluster);
    await cluster.reconcileFor(10_000);
    expect(viewsOf(cluster.sim.status())).toMatchObject({ healthy: 'False', stalled: 'True', deployed: 'failed' });
  });
});

describe('a site that is stopped on purpose', () => {
  const STOPPED = { ...CALM, web: ['Site stopped'], alerts: ['SiteStopped'] };

  it('is one notice, and no failure in any view', async () => {
    const cluster = await aCluster();
    await cluster.deploy(app(0), 60_000);
    expect(viewsOf(cluster.sim.status())).toEqual(STOPPED);
    cluster.declare({ ...CLOSED, ...UPGRADE });
    await cluster.reconcileFor(10_000);
    expect(viewsOf(cluster.sim.status())).toEqual(STOPPED);
  });

  it.each(FAULTS)('hides nothing of %s', async (_, ...fault) => {
    const cluster = await aCluster();
    await cluster.deploy(app(0), 60_000);
    expect(await during(cluster, fault)).toMatchObject({
      ...FAILING,
      alerts: expect.not.arrayContaining(['SiteDown']),
    });
  });
});

describe('the tasks that a rollout moves', () => {
  /** The statuses of an upgrade, until `isOver`. */
  async function* upgrade(cluster: Cluster) {
    cluster.declare({ ...UPGRADE, health: { unhealthyAfter: '1m' } });
    for (let i = 0; i < 600; i++) {
      await cluster.reconcileFor(1_000, 1_000);
      yield cluster.sim.status();
      if (i > 5 && cluster.status().phase === 'Ready' && cluster.stack()?.state === 'Healthy') return;
    }
  }

  it('are progress in every view', async () => {
    const cluster = await aCluster();
    const moving: StatusFile[] = [];
    for await (const file of upgrade(cluster)) {
      const { status } = file;
      expect(viewsOf(file), cluster.stack()?.because).toMatchObject({
        ...{ stalled: undefined, web: [], isRed: false, alerts: [], troubles: [] },
        deployed: expect.not.stringMatching('failed'),
      });
      expect(headlineOf(status).label).toMatch(/^(Updating|Ready)$/);
      // While the only manager is replaced, the stack's state is unknown.
      expect(shownStacksOf(status)[0]?.sign).toMatch(/[✓◐?]/);
      if (cluster.stack()?.state === 'Degraded') moving.push(file);
    }
    expect([cluster.status().phase, moving.length > 0]).toEqual(['Ready', true]);
    const web = await createWebHarness();
    await web.show(moving.at(-1) as StatusFile);
    const page = await web.text('/clusters/demo', { as: 'eye' });
    expect([page.includes('Moving'), page.includes('id="problems"')]).toEqual([true, false]);
  });

  /** Changes the new tasks of `web` as soon as the rollout has moved one. */
  async function disturbed(change: object, ms: number) {
    const cluster = await aCluster();
    for await (const _ of upgrade(cluster)) if (cluster.stack()?.isMoving) break;
    for (const end = cluster.clock.now() + ms; cluster.clock.now() < end; await cluster.reconcileFor(2_000))
      await cluster.sim.worlds.change(cluster.sim.cluster, null, cluster.signal, ({ world }) => {
        const task = world?.swarms[0]?.tasks.findLast(
          ({ image, desired }) => image === 'web:1' && desired === 'running',
        );
        Object.assign(task ?? {}, change, 'desired' in change && { crashedAt: world?.at });
      });
    return viewsOf(cluster.sim.status());
  }
  const STARTING = { state: 'starting', changesAt: null };

  it('are a problem once they have not started within health.unhealthyAfter', async () => {
    expect(await disturbed(STARTING, 40_000)).toMatchObject({ web: [], alerts: [] });
    expect(await disturbed(STARTING, 130_000)).toMatchObject({
      web: ['shop_web'],
      alerts: expect.arrayContaining(['ServiceDegraded']),
    });
  });

  it('are a problem at once if they crash', async () => {
    const crashed = { state: 'failed', desired: 'shutdown', changesAt: null, detail: 'task: non-zero exit (1)' };
    expect(await disturbed(crashed, 24_000)).toMatchObject({
      web: ['shop_web'],
      alerts: expect.arrayContaining(['ServiceDegraded']),
    });
  });
});
