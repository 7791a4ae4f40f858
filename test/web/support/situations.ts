import { sha256 } from '../../../src/model/hash.ts';
import type { MachineId } from '../../../src/model/ids.ts';
import type { Services } from '../../../src/providers/services.ts';
import { putController } from '../../cli/support/status-builder.ts';
import { BACKUPS, createDataCluster, HOME, labelled, postgres, shop } from '../../controller/plan/data/data-cluster.ts';
import { aReleaseCluster, migration } from '../../controller/plan/stacks/release-cluster.ts';
import { aSiteCluster } from '../../controller/sites/site-cluster.ts';
import type { SimulatedController } from '../../support/planner/healing.ts';
import { createWebHarness } from './web-harness.ts';

/** Simulated clusters in trouble, each with its web UI. The controller has written their statuses. */

/** Makes this the commit of the next deployment, and returns its short ID. */
function commitAs(sim: SimulatedController, subject: string): string {
  const commit = sha256(subject).slice(0, 40);
  Object.assign(sim.ports, { authorOf: async () => ({ commit, author: 'Ada Lovelace', subject }) });
  return commit.slice(0, 8);
}

export async function webOf(sim: SimulatedController) {
  const web = await createWebHarness({ clock: sim.clock, services: async () => sim.provider.services as Services });
  await web.show(sim.status());
  await putController(web.dir, { beatAt: new Date(sim.clock.now()).toISOString() });
  return web;
}

const database = (image: string, volume = 'data') =>
  shop({
    web: { image: 'web:1' },
    db: postgres(volume, {
      image,
      ...labelled({ ...HOME, 'skep.backup': 'postgres' }, { placement: { constraints: ['node.role==worker'] } }),
    }),
  });

async function aDatabase() {
  const spec: Record<string, unknown> = { ...BACKUPS };
  const cluster = createDataCluster(spec);
  commitAs(cluster.sim, 'Add the shop');
  await cluster.commit(database('postgres:16'), 30);
  return { cluster, spec };
}

/** Every node is to be replaced, and the database's node is held. */
export async function aDataHold() {
  const { cluster, spec } = await aDatabase();
  spec.engine = { config: { debug: true } };
  await cluster.commit(database('postgres:16'), 1);
  for (let i = 0; i < 200 && cluster.status().holds.length === 0; i++) await cluster.reconcile(1);
  return { cluster, web: await webOf(cluster.sim) };
}

async function aHeldStack(subject: string, files: ReturnType<typeof database>) {
  const { cluster } = await aDatabase();
  commitAs(cluster.sim, subject);
  await cluster.commit(files);
  return { cluster, web: await webOf(cluster.sim) };
}

export const aHeldUpgrade = () => aHeldStack('Upgrade PostgreSQL', database('postgres:17'));
export const aRenamedVolume = () => aHeldStack('Rename the volume', database('postgres:16', 'other'));

/** The last release changed the database, and succeeded. */
export async function aLostDatabaseNode() {
  const { cluster } = await aDatabase();
  const commit = commitAs(cluster.sim, 'Patch PostgreSQL');
  await cluster.commit(database('postgres:16.4'), 130);
  const node = cluster.nodeOf('shop_db') as MachineId;
  await cluster.sim.acts.removeMachine(cluster.sim.cluster, node);
  await cluster.reconcile(30);
  return { cluster, node, commit, web: await webOf(cluster.sim) };
}

/** One commit runs a migration, updates `worker`, and breaks `web`. */
export async function aWithdrawnRelease() {
  const cluster = await aReleaseCluster({ format: 'Compose', edition: 2, onFailure: 'Rollback' });
  const healthcheck = { test: ['CMD', 'true'], interval: '1s' };
  const services = (tag: string, labels = {}) => ({
    migrate: migration(tag),
    web: { image: `web:${tag}`, ports: ['80:8080'], healthcheck, depends_on: ['migrate'], deploy: { labels } },
    worker: { image: `worker:${tag}`, depends_on: ['migrate'] },
  });
  commitAs(cluster.sim, 'Add the shop');
  await cluster.deploy(services('7'), 60_000);
  const commit = commitAs(cluster.sim, 'Preload the catalog');
  await cluster.deploy(services('8', { 'skep.simulated': 'fails' }), 50_000);
  return { cluster, commit, web: await webOf(cluster.sim) };
}

/** Every node is being replaced, and nothing is wrong. */
export async function aPlainUpgrade() {
  const spec: Record<string, unknown> = {};
  const cluster = createDataCluster(spec);
  const files = shop({ web: { image: 'web:1', deploy: { replicas: 2 } } });
  commitAs(cluster.sim, 'Add the shop');
  await cluster.commit(files, 30);
  spec.engine = { config: { debug: true } };
  await cluster.commit(files, 12);
  return { cluster, web: await webOf(cluster.sim) };
}

/** A release whose tasks exit, in a stack that skep does not roll back. */
export async function aCrashingService() {
  const cluster = await aReleaseCluster();
  commitAs(cluster.sim, 'Add the shop');
  await cluster.deploy({ web: { image: 'web:1' } });
  commitAs(cluster.sim, 'Preload the catalog');
  await cluster.deploy({ web: { image: 'web:fails' } });
  return { cluster, web: await webOf(cluster.sim) };
}

/** The site responds with 503, long after its release. */
export async function aSiteThatIsDown() {
  const cluster = await aSiteCluster({ watch: '30s' });
  commitAs(cluster.sim, 'Add the shop');
  await cluster.deploy({ web: { image: 'web:1' } }, 120_000);
  cluster.site.status = 503;
  await cluster.reconcileFor(60_000);
  return { cluster, web: await webOf(cluster.sim) };
}
