import { describe, expect, it, vi } from 'vitest';
import { fail, ok } from '../../../../../src/base/result.ts';
import type { StackDeployer } from '../../../../../src/controller/stacks/stacks.ts';
import type { MachineId } from '../../../../../src/model/ids.ts';
import { problemsOf } from '../../../../../src/model/problems/collect.ts';
import { shippedImageName } from '../../../../../src/model/shipped-images.ts';
import { rollbackRequestOf } from '../../../../../src/model/stack.ts';
import type { ShippedImages } from '../../../../../src/providers/stacks.ts';
import { namesOf, one } from '../../../../support/planner/healing.ts';
import { aReleaseCluster } from '../release-cluster.ts';

const imageOf = (version: number): string => shippedImageName('shop', 'amd64', String(version).repeat(16));
const [V1, V2, V3] = [imageOf(1), imageOf(2), imageOf(3)] as const;
const DAY_MS = 24 * 3_600_000;
const STACKS = [{ name: 'shop', compose: ['shop.yaml'], timeout: '2m' }];

/** A cluster that runs version 1. Before each reconciliation, it records the tasks whose node lacks their image. */
async function aBuiltCluster(fields: object = {}) {
  const cluster = await aReleaseCluster(fields);
  const { sim, signal } = cluster;
  const port = sim.provider.images as ShippedImages;
  const { set } = port;
  /** The machines whose disks are full. */
  const full = new Set<string>();
  const what = `write ${'/a/long/path'.repeat(30)}: disk full`;
  port.set = async (...args) => (full.has(args[1]) ? fail({ kind: 'no-capacity', what }) : set(...args));
  /** The machines that skep cannot reach, although the swarm can. */
  const closed = new Set<string>();
  const { list } = port;
  port.list = async (...args) =>
    closed.has(args[1]) ? fail({ kind: 'unreachable', what: 'ssh', detail: 'refused' }) : list(...args);
  const world = () => sim.worlds.read(sim.cluster);
  const stranded = new Set<string>();
  sim.hooks.beforePass = async () => {
    const { swarms: [swarm] = [], machines = [] } = world() ?? {};
    for (const { node, service, state } of swarm?.tasks ?? []) {
      const machine = machines.find(({ membership }) => membership?.node === node);
      const image = swarm?.services.find(({ id }) => id === service)?.image ?? '';
      if (state === 'starting' && machine && !machine.shippedImages?.[image]) stranded.add(`${machine.id} ${image}`);
    }
  };
  const setOn = (machines: readonly MachineId[], image: string, isPresent: boolean) =>
    cluster.during(Promise.all(machines.map((id) => set(sim.cluster, id, image, isPresent, signal))), {
      reconcile: false,
    });
  const declare = (image: string, ms?: number, deploy: object = { mode: 'global' }) =>
    cluster.deploy({ web: { image, deploy } }, ms);
  /** As `skep deploy` does where it reaches only one node. */
  async function release(image: string): Promise<void> {
    await setOn([await one(sim, 'web')], image, true);
    await declare(image, 60_000);
  }
  await cluster.deploy({}, 40_000);
  await release(V1);
  return {
    ...{ ...cluster, full, closed, stranded, setOn, declare, release },
    problems: () => problemsOf(cluster.status()).filter(({ severity }) => severity !== 'advice'),
    holders: (image: string) =>
      (world()?.machines ?? []).flatMap(({ id, shippedImages }) => (shippedImages?.[image] ? id : [])).sort(),
    availabilityOf: async (id: string) =>
      (await sim.world()).swarm?.members.find(({ hostname }) => hostname === id)?.availability,
    async rollBack(more: object = {}): Promise<void> {
      cluster.ask('rollback', { change: rollbackRequestOf(cluster.stack() ?? { name: '', hash: '' }), ...more });
      await cluster.reconcileFor(60_000);
    },
  };
}

describe('a deployment of a built image', () => {
  it('starts only once every node has it, also the first one', async () => {
    const cluster = await aBuiltCluster();
    await cluster.release(V2);
    expect([cluster.stack()?.state, await cluster.images(), [...cluster.stranded]]).toEqual(['Healthy', [V2], []]);
    expect(cluster.holders(V2)).toEqual(await namesOf(cluster.sim));
  });

  it('reaches a returning node at once, although earlier copies and the first listing have failed', async () => {
    const cluster = await aBuiltCluster();
    const { sim, full, closed } = cluster;
    const node = await one(sim, 'web');
    full.add(node);
    await cluster.setOn([node], V1, false);
    await cluster.reconcileFor(160_000);
    await sim.acts.freeze(sim.cluster, node);
    await cluster.reconcileFor(5_000);
    await sim.acts.thaw(sim.cluster, node);
    full.clear();
    closed.add(node);
    await cluster.reconcileFor(20_000);
    expect((await sim.pass()).nextMs).toBe(2_000);
    closed.clear();
    await cluster.reconcileFor(10_000);
    expect(cluster.holders(V1)).toContain(node);
  });

  it('is not checked on the nodes again, unless its service has data', async () => {
    const cluster = await aBuiltCluster();
    const start = vi.spyOn(Reflect.get(cluster.sim.ports, 'stacks') as StackDeployer, 'start');
    const checks = () => start.mock.calls.filter(([, , { kind }]) => kind === 'check-deployment').length;
    await cluster.release(V2);
    expect([await cluster.images(), checks()]).toEqual([[V2], 0]);
    await cluster.setOn(await namesOf(cluster.sim), V3, true);
    await cluster.deploy({ web: { image: V3, volumes: ['data:/data'], deploy: { mode: 'global' } } }, 0);
    for (let i = 0; i < 10 && checks() === 0; i++) await cluster.reconcileFor(2_000);
    expect(cluster.stack()?.because).toBe('nodes are checking the images of shop_web');
    await cluster.reconcileFor(60_000);
    expect(checks()).toBe(1);
  });

  it('is held while no node has it, and continues when it arrives', async () => {
    const cluster = await aBuiltCluster();
    await cluster.declare(V2);
    expect(cluster.stack()).toMatchObject({ state: 'Held', because: expect.stringContaining('run skep deploy demo') });
    expect(await cluster.images()).toEqual([V1]);
    await cluster.release(V2);
    expect([cluster.stack()?.state, await cluster.images()]).toEqual(['Healthy', [V2]]);
  });

  it.each(['repair', 'drain', 'confirm'])(
    'names a node that cannot receive it, and continues after a %s',
    async (way) => {
      const cluster = await aBuiltCluster();
      const [, node] = await namesOf(cluster.sim, 'web');
      cluster.full.add(node as string);
      await cluster.release(V2);
      const { state, because, change } = cluster.stack() ?? {};
      expect([state, because, await cluster.images()]).toEqual([
        'Held',
        expect.stringMatching(`${node}: .*disk full`),
        [V1],
      ]);
      if (way === 'repair') cluster.full.clear();
      if (way === 'drain') await cluster.sim.acts.drainByHand(cluster.sim.cluster, node as MachineId);
      if (way === 'confirm') cluster.ask('confirm-change', { change: change as string });
      await cluster.reconcileFor(120_000);
      expect(await cluster.images()).toEqual([V2]);
    },
  );

  it.each(['constraint', 'drain', 'confirm'])(
    'is held for an unmanaged node, and continues after a %s',
    async (way) => {
      const cluster = await aBuiltCluster();
      const { sim } = cluster;
      await cluster.during(sim.acts.joinByHand(sim.cluster, 'laptop'));
      await cluster.release(V2);
      const { state, because, change } = cluster.stack() ?? {};
      expect([state, because, await cluster.images()]).toEqual(['Held', expect.stringContaining('drain laptop'), [V1]]);
      if (way === 'constraint') await cluster.declare(V2, 0, { placement: { constraints: ['node.hostname!=laptop'] } });
      if (way === 'drain')
        await cluster.during(
          sim.worlds.change(sim.cluster, null, cluster.signal, ({ world }) => {
            const member = world?.swarms[0]?.members.find(({ hostname }) => hostname === 'laptop');
            return ok(Object.assign(member ?? {}, { availability: 'drain' }));
          }),
        );
      if (way === 'confirm') cluster.ask('confirm-change', { change: change as string });
      await cluster.reconcileFor(30_000);
      expect(await cluster.images()).toEqual([V2]);
    },
  );
});

it('a task whose node lacks a built image is not told to log in to a registry', async () => {
  const cluster = await aBuiltCluster({ timeout: '20s' });
  await cluster.declare(V1, 60_000, { labels: { 'skep.simulated': 'no-image' } });
  expect(cluster.stack()?.because).toContain('the node lacks the built image');
  expect(JSON.stringify(cluster.status())).not.toContain('set registryAuth');
});

describe('a rollback to a built image', () => {
  it('first copies it to the nodes that were pruned, also after a restart of the controller', async () => {
    const cluster = await aBuiltCluster();
    await cluster.release(V2);
    await cluster.release(V3);
    await cluster.setOn((await namesOf(cluster.sim)).slice(1), V1, false);
    cluster.restartController();
    await cluster.rollBack({ release: cluster.stack()?.rollbackTargets?.[1]?.id });
    expect([cluster.stack()?.state, await cluster.images(), [...cluster.stranded]]).toEqual(['RolledBack', [V1], []]);
  });

  it('does not wait for an unreachable node that had it, as a new image does', async () => {
    const cluster = await aBuiltCluster();
    await cluster.release(V2);
    const [, node = ''] = await namesOf(cluster.sim, 'web');
    cluster.closed.add(node);
    await cluster.rollBack();
    expect([cluster.stack()?.state, await cluster.images()]).toEqual(['RolledBack', [V1]]);
    await cluster.release(V3);
    expect(cluster.stack()).toMatchObject({ state: 'Held', because: expect.stringContaining(`to ${node}: `) });
  });

  it('is held, and not repeated, if it is automatic and no node has the image', async () => {
    const cluster = await aBuiltCluster({ onFailure: 'Rollback', timeout: '20s' });
    const all = await namesOf(cluster.sim);
    await cluster.setOn(all, V2, true);
    await cluster.setOn(all, V1, false);
    await cluster.declare(V2, 90_000, { labels: { 'skep.simulated': 'fails' } });
    const revision = () => cluster.sim.worlds.read(cluster.sim.cluster)?.record?.revision;
    const before = revision();
    await cluster.reconcileFor(20_000);
    expect([cluster.stack()?.state, revision()]).toEqual(['Held', before]);
  });

  it('is refused if no node has it, and changes nothing', async () => {
    const cluster = await aBuiltCluster();
    await cluster.release(V2);
    await cluster.setOn(await namesOf(cluster.sim), V1, false);
    const before = await cluster.versions();
    await cluster.rollBack();
    expect(cluster.stack()).toMatchObject({
      state: 'Healthy',
      rollbackRequest: { refusal: expect.stringContaining('no reachable node has the built image of shop_web') },
    });
    expect(await cluster.versions()).toEqual(before);
  });

  it('is reported as impossible before anyone asks for it, and refused before its question', async () => {
    const cluster = await aBuiltCluster();
    await cluster.release(V2);
    const all = await namesOf(cluster.sim);
    await cluster.setOn(all, V1, false);
    await cluster.reconcileFor(30_000);
    const alert = {
      reason: 'RollbackImageLost',
      severity: 'warning',
      notification: { text: expect.stringMatching(/cannot be rolled back.*shop_web.*skep deploy demo/) },
    };
    expect(cluster.problems()).toMatchObject([alert]);
    for (const id of all) cluster.closed.add(id);
    await cluster.reconcileFor(30_000);
    expect(cluster.problems(), 'while no node can be listed').toMatchObject([alert]);
    cluster.closed.clear();
    await cluster.reconcileFor(30_000);
    cluster.terminal.answer = 'y';
    const { code, stderr, queued } = await cluster.operate('rollback', 'demo');
    expect([code, queued, cluster.terminal.questions]).toEqual([1, [], 0]);
    expect(stderr).toMatch(/no reachable node has the built image of shop_web.*skep deploy demo/);

    await cluster.setOn(all.slice(0, 1), V1, true);
    await cluster.reconcileFor(30_000);
    expect(cluster.problems()).toEqual([]);
    expect(cluster.stack()?.rollbackTargets?.[0]?.steps[0]?.refusal).toBeUndefined();
  });
});

describe('the built images on the nodes', () => {
  it('return after a prune, including those of the newest rollback target', async () => {
    const cluster = await aBuiltCluster();
    await cluster.release(V2);
    const all = await namesOf(cluster.sim);
    for (const image of [V1, V2]) await cluster.setOn(all.slice(1), image, false);
    await cluster.reconcileFor(40_000);
    expect([cluster.holders(V1), cluster.holders(V2)]).toEqual([all, all]);
  });

  it('reach a new node before its first task', async () => {
    const cluster = await aBuiltCluster();
    await cluster.sim.acts.removeMachine(cluster.sim.cluster, await one(cluster.sim, 'web'));
    await cluster.reconcileFor(90_000);
    expect([cluster.status().phase, [...cluster.stranded]]).toEqual(['Ready', []]);
    expect(cluster.holders(V1)).toEqual(await namesOf(cluster.sim));
  });

  it.each(['are lost', 'cannot be copied'])('do not keep a new node paused if they %s', async (why) => {
    const cluster = await aBuiltCluster();
    const before = await namesOf(cluster.sim);
    if (why === 'are lost') await cluster.setOn(before, V1, false);
    else cluster.full.has = () => true;
    await cluster.sim.acts.removeMachine(cluster.sim.cluster, await one(cluster.sim, 'web'));
    await cluster.reconcileFor(90_000);
    const added = (await namesOf(cluster.sim)).find((id) => !before.includes(id)) ?? '';
    expect(await cluster.availabilityOf(added)).toBe('active');
    if (why !== 'are lost') expect(cluster.stack()?.notices).toContainEqual(expect.stringContaining(added));
  });

  it('keep the last node that has one from being removed', async () => {
    const cluster = await aBuiltCluster();
    const managers = await namesOf(cluster.sim, 'managers');
    await cluster.setOn(managers, V1, false);
    for (const id of managers) cluster.full.add(id);
    cluster.sim.declare({ workers: { web: 0 }, spec: { stacks: STACKS } });
    await cluster.reconcileFor(120_000);
    expect(cluster.holders(V1)).not.toEqual([]);
    cluster.full.clear();
    await cluster.reconcileFor(180_000, 5_000);
    expect([await namesOf(cluster.sim), cluster.holders(V1)]).toEqual([managers, managers]);
  });

  it('are removed a day after they arrived, unless a service or a saved release uses them', async () => {
    const cluster = await aBuiltCluster();
    await cluster.release(V2);
    const all = await namesOf(cluster.sim);
    await cluster.setOn(all, V3, true);
    await cluster.reconcileFor(DAY_MS - 3_600_000, 3_600_000);
    expect(cluster.holders(V3)).toEqual(all);
    await cluster.reconcileFor(3 * 3_600_000, 3_600_000);
    expect([V1, V2, V3].map(cluster.holders)).toEqual([all, all, []]);
  });

  it('stay for days if only an older release, or only the entry, names them', async () => {
    const named = imageOf(4);
    const cluster = await aBuiltCluster({ format: 'Compose', built: { other: named } });
    const all = await namesOf(cluster.sim);
    for (const image of [V2, V3]) await cluster.release(image);
    await cluster.setOn(all, named, true);
    await cluster.reconcileFor(3 * DAY_MS, DAY_MS / 4);
    expect([V1, V2, V3, named].map(cluster.holders)).toEqual([all, all, all, all]);
  });

  it('are removed as soon as their release leaves the list, unless they were sent again', async () => {
    const cluster = await aBuiltCluster();
    const all = await namesOf(cluster.sim);
    for (const version of [2, 3, 4, 5, 6]) await cluster.release(imageOf(version));
    expect(cluster.holders(V1)).toEqual(all);
    await cluster.setOn(all, V2, true);
    cluster.restartController();
    await cluster.release(imageOf(7));
    expect([V1, V2].map(cluster.holders)).toEqual([[], all]);
    await cluster.release(imageOf(8));
    await cluster.release(imageOf(9));
    expect([V2, V3, imageOf(4)].map(cluster.holders)).toEqual([all, [], all]);
  });

  it.each(['a restart of the controller', 'a failed attempt'])('are removed within minutes after %s', async (event) => {
    const cluster = await aBuiltCluster();
    const all = await namesOf(cluster.sim);
    for (const version of [2, 3, 4, 5, 6]) await cluster.release(imageOf(version));
    await cluster.setOn(all, imageOf(7), true);
    for (const id of all) cluster.full.add(id);
    await cluster.release(imageOf(7));
    expect(cluster.holders(V1)).toEqual(all);
    cluster.full.clear();
    if (event === 'a restart of the controller') cluster.restartController();
    await cluster.reconcileFor(12 * 60_000, 2 * 60_000);
    expect([V1, V2].map(cluster.holders)).toEqual([[], all]);
  });

  it('stay while a failed deployment can be withdrawn to them, although they belong to no release', async () => {
    const cluster = await aBuiltCluster({ timeout: '20s' });
    const all = await namesOf(cluster.sim);
    const worker = { image: 'worker', deploy: { labels: { 'skep.simulated': 'fails' } } };
    for (const image of [V2, V3]) {
      await cluster.setOn(all, image, true);
      await cluster.deploy({ web: { image }, worker }, 60_000);
    }
    await cluster.reconcileFor(DAY_MS + 2 * 3_600_000, 3_600_000);
    expect([await cluster.images(), cluster.holders(V2)]).toEqual([expect.arrayContaining([V3]), all]);
  });

  it('are reported if a service has one that no node has', async () => {
    const cluster = await aBuiltCluster();
    await cluster.setOn(await namesOf(cluster.sim), V1, false);
    await cluster.reconcileFor(30_000);
    expect(cluster.problems()).toMatchObject([{ reason: 'BuiltImageLost', subject: { name: 'shop' } }]);
  });

  it('are reported as missing from the backups', async () => {
    const cluster = await aBuiltCluster();
    expect(cluster.stack()?.notices).toBeUndefined();
    const backups = { to: 's3:https://s3.example.com/backups', env: 'backup.env' };
    cluster.sim.declare({ workers: { web: 2 }, spec: { stacks: STACKS, backups } });
    await cluster.reconcileFor(6_000);
    expect(cluster.stack()?.notices).toEqual([expect.stringContaining('losing every node')]);
  });
});
