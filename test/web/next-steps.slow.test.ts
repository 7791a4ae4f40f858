import { gzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { explainText } from '../../src/cli/render/explain.ts';
import { sha256 } from '../../src/model/hash.ts';
import type { MachineId } from '../../src/model/ids.ts';
import { causingDeployment } from '../../src/model/problems/blame.ts';
import { problemsOf } from '../../src/model/problems/collect.ts';
import { statusFileSchema } from '../../src/model/status/status.ts';
import { aStatus } from '../cli/support/status-builder.ts';
import { aDataCluster, app, BACKUPS, HOME, labelled, postgres, shop } from '../controller/plan/data/data-cluster.ts';
import { formOf } from '../simulation/search/operator/page.ts';
import type { SimulatedController } from '../support/planner/healing.ts';
import { aFailedAwsUpdate } from './support/failed-aws-update.ts';
import { copiedIn } from './support/offers.ts';
import { textOf } from './support/service-harness.ts';
import {
  aCrashingService,
  aDataHold,
  aHeldUpgrade,
  aLostDatabaseNode,
  aRenamedVolume,
  aWithdrawnRelease,
} from './support/situations.ts';
import type { WebHarness } from './support/web-harness.ts';

const ADA = { as: 'ada' } as const;
const uncollapsed = (html: string): string =>
  html.replaceAll(/<details class="(destructive|advice)".*?<\/details>/gs, '');
const eventsOf = ({ events }: SimulatedController, code: string) =>
  events.flatMap((event) => (event.code === code ? String(event.data?.what) : []));

/** Follows a button of the cluster's page, submits its form, and hands the request to the controller. */
async function press(web: WebHarness, sim: SimulatedController, label: string, fields: object = {}): Promise<number> {
  const path = `/${new RegExp(`href="([^"]+)">${label}`).exec(await web.text('/', ADA))?.[1]}`;
  const { status } = await web.ask(path, { ...ADA, form: { ...formOf(await web.text(path, ADA)), ...fields } });
  sim.intents.push(...web.left.splice(0).map(({ intent }) => intent));
  return status;
}

describe('a node that is held for its data', () => {
  it('offers the move, collapses the deletion with its warning, and is plain text without steps', async () => {
    const { cluster, web } = await aDataHold();
    const page = await web.text('/', ADA);
    expect(copiedIn(uncollapsed(page))).toEqual(['skep update demo --set spec.rollout.moveData=true']);
    expect(textOf(page).match(/delete the data permanently/g)).toHaveLength(1);
    expect(page).toContain('Stop the rollout');

    const file = statusFileSchema.parse(cluster.sim.status());
    const holds = file.status.holds.map(({ nextSteps: _, ...hold }) => hold);
    await web.show({ ...file, status: { ...file.status, holds } });
    await cluster.sim.clock.step(10_000);
    const older = await web.text('/', ADA);
    expect([copiedIn(uncollapsed(older)), textOf(older)]).toEqual([
      [],
      expect.stringContaining(holds[0]?.release ?? '?'),
    ]);
  });
});

describe('a withdrawn release', () => {
  it('shows its own commit and changes, and its log lines only with an act token', async () => {
    const { cluster, web, commit } = await aWithdrawnRelease();
    const [card = ''] = /id="release-shop".*?<\/section>/s.exec(await web.text('/', ADA)) ?? [];
    for (const part of [commit, 'Preload the catalog', 'web:7 → 8', 'Risk of a rollback: job shop_migrate'])
      expect(textOf(card)).toContain(part);
    expect(eventsOf(cluster.sim, 'SKP211').at(-1)).toMatch(new RegExp(`${commit}.*Preload the catalog.*Ada`));
    expect(eventsOf(cluster.sim, 'SKP211').at(-1)).not.toMatch(/Ada.*Ada/);

    const path = `/${/href="([^"]+)">See why shop_web/.exec(card)?.[1]}`;
    const page = await cluster.during(web.text(path, ADA), { reconcile: false });
    const [, line = '?'] = /id="diagnosis".*?<pre class="console">.*?([^>]+)<\/span><\/pre>/s.exec(page) ?? [];
    expect(textOf(page)).toContain('skep withdrew the new version of shop_web');
    expect(line.length).toBeGreaterThan(10);
    const others = [
      await cluster.during(web.text(path, { as: 'eye' }), { reconcile: false }),
      card,
      cluster.status(),
      cluster.sim.events,
    ];
    expect(JSON.stringify(others)).not.toContain(line);

    // DynamoDB stores a status compressed, in an item of 400 KB.
    const stacks = Array.from({ length: 200 }, (_, i) =>
      JSON.stringify(cluster.stack()).replaceAll('shop', sha256(`${i}`).slice(0, 12)),
    ).map((text) => JSON.parse(text));
    const sizeOf = (value: unknown): number => gzipSync(JSON.stringify(value)).length;
    expect(sizeOf(stacks) - sizeOf(stacks.map(({ cause, details, nextSteps, ...rest }) => rest))).toBeLessThan(10_000);
  });

  it.each(['/', '/clusters/demo/stacks/shop'])(
    'is not labeled as rolled back on %s, which gives its cause once',
    async (path) => {
      const { cluster, web } = await aWithdrawnRelease();
      const page = await web.text(path, ADA);
      const text = textOf(page.replace(/id="activity".*/s, ''));
      expect(cluster.stack()?.state).toBe('RolledBack');
      expect(text).toMatch(/Release failed shop|shop . Release failed/);
      expect(text).not.toContain('Rolled back');
      expect(text.match(/skep withdrew the new version/g)).toHaveLength(1);
    },
  );

  it('is retried alone, and rolled back once the risks are accepted', async () => {
    const { cluster, web } = await aWithdrawnRelease();
    await press(web, cluster.sim, 'Retry');
    expect(cluster.sim.intents).toMatchObject([{ kind: 'retry', subject: 'stack/shop' }]);
    await cluster.reconcileFor(50_000);
    expect(await press(web, cluster.sim, 'Roll back shop', { accepted: '' })).toBe(400);
    await press(web, cluster.sim, 'Roll back shop');
    await cluster.reconcileFor(40_000);
    expect(await cluster.images()).toEqual(['migrate:8', 'web:7', 'worker:7']);
    expect(eventsOf(cluster.sim, 'SKP306')).toEqual(['retry of stack/shop by ada', 'rollback of stack/shop by ada']);
  });
});

describe("the loss of a database's node", () => {
  it('is the first problem, and is not blamed on the last release', async () => {
    const { cluster, web, node, commit } = await aLostDatabaseNode();
    expect(problemsOf(cluster.status())[0]).toMatchObject({
      cause: expect.stringContaining(`its data is on ${node}`),
      nextSteps: [{ command: `skep restore demo --lost-node ${node}`, losesData: true }],
    });
    expect(cluster.status().because).toContain(`its data is on ${node}`);
    const [top = ''] = (await web.text('/', ADA)).split('class="summary"');
    for (const part of [commit, 'Roll back', 'placement constraint']) expect(top).not.toContain(part);
    expect(copiedIn(uncollapsed(top))).toContain(`skep restore demo --lost-node ${node}`);
    expect(eventsOf(cluster.sim, 'SKP216')).toEqual([node]);
    const explained = explainText(cluster.sim.status(), { now: 0, alive: true }, 1_000, (_, text) => text);
    const items = explained.filter((line) => line.startsWith('  * '));
    expect(
      items.filter((item) => item.includes(`is on ${node}`)),
      explained.join('\n'),
    ).toHaveLength(1);
    expect(items.filter((item) => item.includes('--lost-node'))).toHaveLength(1);
  });
});

describe('a held stack', () => {
  it('is shown as held, and its button upgrades the database', async () => {
    const { cluster, web } = await aHeldUpgrade();
    const page = await web.text('/', ADA);
    expect(copiedIn(uncollapsed(page))).toEqual([`skep confirm demo --upgrade ${cluster.stack()?.change}`]);
    expect(textOf(page)).toContain('Last deployment Held');
    expect(textOf(page)).toContain('1 manager, tolerates no failure');
    expect(textOf(page)).not.toContain('Failed');
    const confirmation = await web.text(`/clusters/demo/do/confirm-change?change=${cluster.stack()?.change}`, ADA);
    expect(textOf(confirmation)).toMatch(/Upgrade the database: demo.*you can undo the upgrade/);
    await press(web, cluster.sim, 'Upgrade the database');
    await cluster.reconcile(60);
    expect(cluster.status().volumes).toMatchObject([{ contents: 'PostgreSQL 17' }]);
  });

  it('has its harmful command collapsed in the list of clusters too', async () => {
    const { cluster, web } = await aHeldUpgrade();
    await web.show(cluster.sim.status(), aStatus('other'));
    const page = uncollapsed(await web.text('/', ADA));
    expect(page).toMatch(/id="cluster-demo".*Upgrade the database/s);
    expect(page).not.toContain('--as-is');
  });

  it('is explained once, is blamed for nothing, and follows an outage on the page', async () => {
    const { cluster, web } = await aHeldUpgrade();
    const file = cluster.sim.status();
    const explained = explainText(file, { now: 0, alive: true }, 1_000, (_, text) => text);
    expect(explained.filter((line) => line.includes('--as-is'))).toEqual([expect.stringContaining('can lose data')]);
    expect(
      problemsOf(file.status).flatMap((problem) => causingDeployment(file.status, problem, problem) ?? []),
    ).toEqual([]);
    const servicesBelowStrength = [{ name: 'blog_web', declared: 1, running: 0 }];
    await web.show({ ...file, status: { ...file.status, servicesBelowStrength } });
    const page = await web.text('/', ADA);
    expect(page).toMatch(/id="problems".*Upgrade the database/s);
    expect(page).not.toContain('Rebalance');
  });

  it('collapses a confirmation that leaves data behind, and asks to accept that', async () => {
    const { cluster, web } = await aRenamedVolume();
    expect(uncollapsed(await web.text('/', ADA))).not.toContain('Confirm the change');
    expect(await press(web, cluster.sim, 'Confirm the change', { accepted: '' })).toBe(400);
    await press(web, cluster.sim, 'Confirm the change');
    await cluster.reconcile();
    expect(cluster.stack()?.state).toBe('Healthy');
  });
});

it('a failed AWS update links to its stack, and its button retries nothing else', async () => {
  const { sim, web } = await aFailedAwsUpdate();
  expect(await web.text('/', ADA)).toContain('cloudformation/skep-demo-Pool-web">See the parameters and events');
  await press(web, sim, 'Retry');
  expect(sim.intents).toMatchObject([{ kind: 'retry', subject: 'rollout' }]);
});

it('every view of a release whose service is down starts with the rollback', async () => {
  const { cluster, web } = await aCrashingService();
  for (const path of ['/', '/clusters/demo/stacks/shop', '/clusters/demo/services/shop_web']) {
    const page = await cluster.during(web.text(path, ADA), { reconcile: false });
    expect(/Next step:.{0,100}/s.exec(textOf(page))?.[0], path).toContain('skep rollback demo shop');
  }
  expect((await cluster.skep('explain', 'demo', 'shop_web')).stdout).toMatch(/Next step .*skep rollback demo shop/);
});

it('a failed release offers no rollback that skep would refuse', async () => {
  const { cluster, web } = await aCrashingService();
  const file = cluster.sim.status();
  Object.assign(file.status.stacks?.[0]?.rollbackTargets?.[0]?.steps[0] ?? {}, { refusal: 'its image is lost' });
  await web.show(file);
  const [card] = /id="release-shop".*?<\/section>/s.exec(await web.text('/', ADA)) ?? [];
  expect(card).not.toContain('do/rollback');
});

it("a service's problem has the steps of its stack, if no release is blamed", async () => {
  const { cluster, web } = await aCrashingService();
  const file = cluster.sim.status();
  await web.show({ ...file, status: { ...file.status, deployments: [] } });
  expect(copiedIn(await web.text('/', ADA))).toContain('skep retry demo --stack shop');
});

it('a data hold advises no move of a directory, which skep would refuse', async () => {
  const spec: Record<string, unknown> = {};
  const files = shop({ app: { image: 'app:1', volumes: [{ type: 'bind', source: '/srv/app', target: '/data' }] } });
  const cluster = await aDataCluster(files, spec);
  spec.engine = { config: { debug: true } };
  await cluster.commit(files, 1);
  for (let i = 0; i < 200 && cluster.status().holds.length === 0; i++) await cluster.reconcile(1);
  expect(cluster.status().holds[0]?.release).toMatch(/^(?!.*skep move).*copy the data to/);
});

it('a service on a lost node is not advised to restore the backup of another', async () => {
  const onWorker = (backup: string) =>
    labelled({ ...HOME, 'skep.backup': backup }, { placement: { constraints: ['node.role==worker'] } });
  const cluster = await aDataCluster(
    shop({ db: postgres('data', onWorker('postgres')), files: app('files', onWorker('none')) }),
    BACKUPS,
  );
  for (const node of new Set([cluster.nodeOf('shop_db'), cluster.nodeOf('shop_files')]))
    await cluster.sim.acts.removeMachine(cluster.sim.cluster, node as MachineId);
  await cluster.reconcile(30);
  const { nextSteps } = problemsOf(cluster.status()).find(({ subject }) => subject?.name === 'shop_files') ?? {};
  expect(nextSteps).toEqual([
    { text: expect.stringContaining('back') },
    { text: expect.stringContaining('empty volume'), losesData: true },
  ]);
});
