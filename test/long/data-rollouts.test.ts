import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { SKEP } from '../../src/model/commands.ts';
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

/** Each test continues the one before. */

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

beforeAll(async () => {
  const spec = {
    health: { unhealthyAfter: '40s' },
    rollout: { settle: '2s', moveData: true },
    swarm: { dispatcherHeartbeat: '10s' },
  };
  const local = { capAdd: [...NODE_FLAGS.capAdd, 'SYS_PTRACE'] };
  site = await startBuiltCluster(
    NAME,
    { managers: 1, workers: {}, local, spec },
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
    backups: { to: `rest:http://${await addressOf(engine, 'store')}:8000/`, image: RESTIC_IMAGE },
    deliver: (text) => workspace.commit(`${NAME}.yaml`, text),
    status: async () => (await workspace.statusOf(NAME))?.status,
    containerOf: (node) => node,
  });
  await shop.commit({ 'local.preloadImages': [POSTGRES, RESTIC_IMAGE, CADDY], https: { image: CADDY } });
  await shop.until('the node has the images', ({ phase }) => phase === 'Ready');
  await shop.start();
}, 1_200_000);
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail')
    console.log(site.cluster.controller.log(), (await site.skep('status', NAME)).output);
});
afterAll(async () => {
  shop?.close();
  await site?.down();
});

describe('a rollout with moveData on real engines', { timeout: 1_800_000 }, () => {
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
