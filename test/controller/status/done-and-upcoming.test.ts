import { describe, expect, it } from 'vitest';
import { ok } from '../../../src/base/result.ts';
import { createBackupListings } from '../../../src/controller/backup-listings.ts';
import type { BackupStores } from '../../../src/controller/backup-stores.ts';
import { recentActionsOf } from '../../../src/controller/status/done.ts';
import type { StatusInput } from '../../../src/controller/status/status-input.ts';
import type { MachineId, NodeId } from '../../../src/model/ids.ts';
import type { ClusterStatus } from '../../../src/model/status/status.ts';
import type { Step } from '../../../src/model/step.ts';
import { createSimulatedController } from '../../support/planner/simulated-controller.ts';
import { aReleaseCluster } from '../plan/stacks/release-cluster.ts';

const HOUR = 3_600_000;
const removed = (name: string, why: string): Step => ({ kind: 'remove-machine', machine: name as MachineId, why });
const forgot = (hostname: string): Step => ({
  kind: 'remove-member',
  node: 'n1' as NodeId,
  hostname,
  force: true,
  why: 'its machine no longer exists',
});

/** What a status says after these passes, each with the steps that it took. */
function toldAfter(...passes: readonly (readonly [now: number, ...done: readonly Step[]])[]): ClusterStatus['done'] {
  let known: Pick<ClusterStatus, 'done'> = {};
  for (const [now, ...done] of passes)
    known = recentActionsOf({
      done,
      before: { status: known },
      observed: { now },
      record: null,
    } as unknown as StatusInput);
  return known.done;
}

describe('the list of recent actions', () => {
  it('shows the last three, newest first', () => {
    const told = toldAfter(
      [0, removed('w1', 'one')],
      [HOUR, removed('w2', 'two'), removed('w3', 'three')],
      [2 * HOUR, removed('w4', 'four')],
    );
    expect(told?.map(({ what, why }) => `${what}: ${why}`)).toEqual([
      'removed machine w4: four',
      'removed machine w3: three',
      'removed machine w2: two',
    ]);
  });

  it('counts a rollout as one action', () => {
    const told = toldAfter(
      [0, removed('w1', 'outdated')],
      [1_000, removed('w2', 'outdated')],
      [HOUR, removed('w3', 'outdated')],
    );
    expect(told).toEqual([{ at: '1970-01-01T01:00:00.000Z', what: 'removed machine w3', why: 'outdated', others: 2 }]);
  });

  it('lists a repeated step once, and a removed machine once', () => {
    expect(toldAfter([0, removed('w1', 'unhealthy')], [1_000, removed('w1', 'unhealthy'), forgot('w1')])).toHaveLength(
      1,
    );
    expect(toldAfter([0, forgot('w1')])).toMatchObject([{ what: 'removed swarm node w1' }]);
  });

  it.each([
    ['another reason', 'Deploying', 'h1', 'changed: shop_db', 2],
    ['another commit with the same reason', 'Deploying', 'h2', 'changed: shop_web', 2],
    ['the same correction of a stack that was healthy in between', 'Healthy', 'h1', 'changed: shop_web', 2],
    ['a retry', 'Failed', 'h1', 'changed: shop_web', 1],
  ])('lists a second deployment, unless it is a retry: %s', (_, state, hash, why, count) => {
    const first = { at: '1970-01-01T00:00:00.000Z', what: 'deployed stack shop', why: 'changed: shop_web' };
    const input = {
      done: [{ kind: 'deploy', stack: 'shop', hash, why }],
      before: { status: { done: [first], stacks: [{ name: 'shop', state, hash: 'h1' }] } },
      plan: { stacks: [{ name: 'shop', hash }] },
      observed: { now: 60_000 },
      record: null,
    };
    expect(recentActionsOf(input as unknown as StatusInput).done).toHaveLength(count);
  });

  it('includes operator requests, even if skep crashed before reporting them', () => {
    const result = {
      id: 'i',
      kind: 'Restore',
      at: 1,
      service: 'db',
      endedAt: HOUR,
      hasSucceeded: true,
      message: 'why',
    };
    const doneAfter = (changes: object) => {
      const record = { backups: { services: {}, results: [{ ...result, ...changes }] } };
      return recentActionsOf({ before: null, observed: { now: HOUR }, record } as unknown as StatusInput).done;
    };
    const common = { at: '1970-01-01T01:00:00.000Z', request: 'Restore', why: 'why' };
    expect(doneAfter({})).toEqual([{ ...common, what: 'restored db' }]);
    expect(doneAfter({ kind: 'Undo' })).toEqual([{ ...common, what: 'undid the restore of db' }]);
    expect(doneAfter({ hasSucceeded: false })).toEqual([{ ...common, what: 'did not restore db' }]);
    expect(doneAfter({ kind: 'Backup' })).toBeUndefined();
  });

  it('is unchanged while nothing happens, and omits intermediate steps', async () => {
    const sim = createSimulatedController();
    sim.declare({ workers: { web: 1 } });
    await sim.keep();
    expect(sim.status().status.done).toBeUndefined();
    const [node] = sim.status().status.nodes.filter(({ pool }) => pool === 'web');
    await sim.acts.removeMachine(sim.cluster, node?.name as MachineId);
    await sim.keep();
    await sim.pass();
    expect(sim.status().status).toMatchObject({ phase: 'Ready', done: [{ why: 'its machine no longer exists' }] });
  });
});

describe('the list of upcoming actions', () => {
  const backups = { to: 'rest:https://backup.example.com/', env: 'backup.env', at: '0 4 * * *' };

  it('shows the next maintenance window and the next backups, soonest first', async () => {
    const sim = createSimulatedController();
    const maintenance = { timeZone: 'UTC', windows: [{ start: '0 2 1 1 *', duration: '3h' }] };
    sim.declare({ workers: { web: 1 }, spec: { maintenance, backups } });
    await sim.keep();
    const { upcoming = [] } = sim.status().status;
    expect(upcoming.map(({ kind, at }) => [kind, at.slice(5, 16)])).toEqual([
      ['Backup', expect.stringMatching(/T04:00$/)],
      ['WindowOpens', '01-01T02:00'],
    ]);
  });

  it('shows the next backup of a service with skep.backup.every, not the nightly one', async () => {
    const cluster = await aReleaseCluster();
    const stores: BackupStores = { read: async () => ok({ to: backups.to, env: {} } as never) };
    Object.assign(cluster.sim.ports, { stores, listings: createBackupListings(stores, cluster.clock) });
    cluster.sim.declare({ workers: { web: 2 }, spec: { stacks: [{ name: 'shop', compose: ['shop.yaml'] }], backups } });
    const volumes = [{ type: 'volume', source: 'data', target: '/var/lib/postgresql/data' }];
    const labels = { 'skep.data': 'home', 'skep.backup.every': '5m' };
    await cluster.deploy({ db: { image: 'postgres:17', volumes, deploy: { labels } } }, 240_000);
    const lastGoodAt = () => Date.parse(cluster.status().backups?.[0]?.lastGoodAt ?? '');
    const nextAt = Date.parse(cluster.status().upcoming?.[0]?.at ?? '');
    expect(lastGoodAt()).toBeLessThan(cluster.clock.now());
    await cluster.reconcileFor(300_000, 10_000);
    expect(Math.abs(lastGoodAt() - nextAt)).toBeLessThan(30_000);
  });

  it('is omitted when nothing is scheduled', async () => {
    const sim = createSimulatedController();
    sim.declare({ workers: { web: 1 } });
    await sim.keep();
    expect(sim.status().status.upcoming).toBeUndefined();
  });
});
