import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { SKEP } from '../../src/model/commands.ts';
import type { ClusterStatus } from '../../src/model/status/status.ts';
import { importServer } from '../support/databases/servers.ts';
import { RESTIC_IMAGE } from '../support/engine/backup-harness.ts';
import { buildOnce } from '../support/engine/build-once.ts';
import { NODE_FLAGS } from '../support/engine/real-engine.ts';
import { type BuiltCluster, startBuiltCluster } from '../support/real-cluster/built-cluster.ts';
import { CADDY } from '../support/real-cluster/routed-cluster.ts';
import {
  addressOf,
  BROKEN_ULIMITS,
  isHealthy,
  openStatefulShop,
  type StatefulShop,
} from '../support/real-cluster/stateful-shop.ts';
import { runAdvice } from '../support/run-advice.ts';

/** Each test of a group continues the one before. `aws-data-rollout` has the successful rollout of a single node. */

const NAME = 'follow';
/** No registry listens there, so a node uses the image that it has. */
const POSTGRES = 'localhost:1/postgres:17';

let site: BuiltCluster;
let shop: StatefulShop;

const run = (line: string) => site.succeed(...line.split(' ').slice(1));
const startController = () => site.cluster.restart({ SKEP_TEST_LEASE_TIMES: '10' });

async function importImage(tar: string, image: string, changes: readonly string[]): Promise<void> {
  // The test engine is Docker 20.10, which refuses this instruction in an import.
  const supported = changes.filter((change) => !change.startsWith('STOPSIGNAL'));
  await site.cluster.engine.docker('import', ...supported.flatMap((change) => ['--change', change]), tar, image);
}

async function openSite(workers: number, unhealthyAfter = '40s'): Promise<void> {
  const spec = {
    health: { unhealthyAfter },
    rollout: { settle: '2s', moveData: true },
    swarm: { dispatcherHeartbeat: '10s' },
  };
  const local = { capAdd: [...NODE_FLAGS.capAdd, 'SYS_PTRACE'] };
  site = await startBuiltCluster(
    NAME,
    { managers: 1, workers: workers > 0 ? { web: workers } : {}, local, spec },
    { builder: 'classic', nodes: 'classic' },
  );
  const { engine, workspace, controller } = site.cluster;
  await controller.stop();
  startController();
  await Promise.all([
    importServer({ importImage: (tar, _, changes) => importImage(tar, POSTGRES, changes) }, 'postgres-17'),
    importImage(await buildOnce('data-image', 'restic'), RESTIC_IMAGE, ['ENTRYPOINT ["/entry"]']),
    importImage(join(await buildOnce('https-tools.sh'), 'proxy.tar'), CADDY, []),
  ]);
  const format = '{{range $name, $_ := .NetworkSettings.Networks}}{{$name}}{{end}}';
  const network = await engine.docker('inspect', '-f', format, await site.cluster.node('managers'));
  const serve = ['rclone', 'serve', 'restic', '--addr', ':8000', '/data'];
  await engine.docker('run', '-d', '--name', 'store', '--network', network, RESTIC_IMAGE, ...serve);
  shop = await openStatefulShop({
    ...{ name: NAME, engine, specs: workspace.specs, parent: site.parent, postgres: POSTGRES, run },
    ...(workers > 0 && { roles: { db: 'worker', web: 'manager' } }),
    backups: { to: `rest:http://${await addressOf(engine, 'store')}:8000/`, image: RESTIC_IMAGE },
    deliver: (text) => workspace.commit(`${NAME}.yaml`, text),
    status: async () => (await workspace.statusOf(NAME))?.status,
    containerOf: (node) => node,
  });
  await shop.commit({ 'local.preloadImages': [POSTGRES, RESTIC_IMAGE, CADDY], https: { image: CADDY } });
  await shop.until('the nodes have the images', ({ phase }) => phase === 'Ready');
  await shop.start();
}

async function closeSite(): Promise<void> {
  shop?.close();
  await site?.down();
}

afterEach(async ({ task }) => {
  if (task.result?.state === 'fail')
    console.log(site.cluster.controller.log(), (await site.skep('status', NAME)).output);
});

describe('a rollout with moveData on three real nodes', { timeout: 1_800_000 }, () => {
  beforeAll(() => openSite(2), 1_200_000);
  afterAll(closeSite);

  it('replaces every machine after one commit, and loses no acknowledged write', async () => {
    const { nodes } = await shop.until('the cluster is Healthy', isHealthy);
    await shop.commit({ 'engine.config.max-download-attempts': 6 });
    await shop.expectReplaced(nodes);
    await shop.expectAllWrites();
    expect([...shop.holds.keys()]).toEqual([]);
    const containers = await site.cluster.nodes();
    expect(nodes.filter(({ name }) => containers.includes(name))).toEqual([]);
  });
});

describe('a rollout with moveData that fails on one real node', { timeout: 1_800_000 }, () => {
  beforeAll(() => openSite(0), 1_200_000);
  afterAll(closeSite);

  it('keeps the only node if the controller is killed during the final copy, and PostgreSQL cannot start', async () => {
    const old = await site.cluster.node('managers');
    await shop.commit({ 'engine.config.default-ulimits': BROKEN_ULIMITS });
    await shop.until('the database is stopped', ({ move }) => move?.service === 'shop_db' && move.state === 'Away');
    await site.cluster.controller.kill();
    startController();
    const { holds } = await shop.until('the old node is held', (status) => status.holds[0]?.machine === old);
    await runAdvice(holds[0]?.nextSteps ?? [], SKEP.move(NAME, 'shop_db', old), (line) =>
      run(`${line} --yes-i-know ${NAME}`),
    );
    await shop.expectAllWrites();
    expect(await site.cluster.nodes()).toContain(old);
  });

  it('moves the uploads back after a revert, and removes the new node', async () => {
    await shop.commit({ 'engine.config': site.cluster.engine.nodeConfig });
    await shop.until('one node remains', (status) => isHealthy(status) && status.nodes.length === 1);
    await shop.expectAllWrites();
  });
});

describe('a move whose destination is destroyed a minute after the switch', { timeout: 1_800_000 }, () => {
  beforeAll(() => openSite(2, '10m'), 1_200_000);
  afterAll(closeSite);

  it('gets every write up to the switch back from each copy that the status offers', async () => {
    const { nodes } = await shop.until('the cluster is Healthy', isHealthy);
    const workers = nodes.filter(({ role }) => role === 'worker');
    const source = workers.find(({ services = {} }) => 'shop_db' in services)?.name ?? '';
    const destination = workers.find(({ name }) => name !== source)?.name ?? '';
    const type = async (line: string) => console.log(await run(`${line} --yes-i-know ${NAME}`));
    await type(SKEP.move(NAME, 'shop_db', destination));
    const switchedAt = Date.now();
    await shop.expectAllWrites();
    const rows = await shop.rowsOfEarlierServers();
    await shop.until('a minute has passed', () => Date.now() > switchedAt + 60_000);
    await site.cluster.engine.docker('rm', '--force', '--volumes', destination);

    const noticeIn = ({ notices }: ClusterStatus) => notices?.find(({ kind }) => kind === 'DataNodeLost');
    const { nextSteps = [] } = noticeIn(await shop.until('the data is reported as lost', noticeIn)) ?? {};
    console.log(nextSteps);
    // The backup from the destination is due 30 seconds after the move. On a busy machine, it may not have finished.
    const restore = SKEP.restoreLostNode(NAME, destination);
    if (nextSteps[0]?.command === restore) {
      await runAdvice(nextSteps, restore, type);
      await shop.expectRows(rows);
    }
    await runAdvice(nextSteps, SKEP.returnToSource(NAME, 'shop_db', source), type);
    await shop.expectRows(rows);
    const { volumes } = await shop.until('the stack is Healthy', ({ stacks }) => stacks?.[0]?.state === 'Healthy');
    expect(volumes).toContainEqual(expect.objectContaining({ name: 'shop_rows', node: source, state: 'Bound' }));
    expect(volumes?.filter(({ moveSource }) => moveSource)).toEqual([]);
  });
});
