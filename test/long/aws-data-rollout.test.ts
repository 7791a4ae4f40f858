import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { readControllerState } from '../../src/install/aws/controller-state.ts';
import { SKEP } from '../../src/model/commands.ts';
import { mockInstanceConnect } from '../support/aws/instance-connect.ts';
import { openLaunchAccount } from '../support/aws/launched.ts';
import { startOutsideServices } from '../support/aws/outside-services.ts';
import { buildOnce } from '../support/engine/build-once.ts';
import { type Builder, startBuilder } from '../support/engine/builder.ts';
import { isHealthy, openStatefulShop, type StatefulShop } from '../support/real-cluster/stateful-shop.ts';
import { runAdvice } from '../support/run-advice.ts';

/** One node from `skep create` on the AWS emulator, with real instances. The test shortens only the waits. */

const CADDY = 'caddy:2.11.9';

let aws: Awaited<ReturnType<typeof openLaunchAccount>>;
let outside: Awaited<ReturnType<typeof startOutsideServices>>;
let builder: Builder;
let shop: StatefulShop;

const instancesOf = async (stack: string) => (await aws.account.groups([stack]))[0]?.instances ?? [];

beforeAll(async () => {
  aws = await openLaunchAccount('aws-rollout');
  const { engine, cwd } = aws;
  // The builder's PATH extends this one.
  Object.assign(process.env, mockInstanceConnect(aws.directory).env);
  await engine.docker('import', join(await buildOnce('https-tools.sh'), 'proxy.tar'), CADDY);
  await engine.docker('import', await buildOnce('manager-image', '28.5'), 'builder');
  [outside, builder] = await Promise.all([
    startOutsideServices(aws, [CADDY]),
    startBuilder(engine, 'classic', 'builder'),
  ]);
  const waits = '--set spec.health.unhealthyAfter=60s --set spec.rollout.settle=2s';
  await aws.run(
    `skep create prod --provider aws --managers 1 --size 0 ${waits} --archive ${aws.archive} --sync --yes-i-know prod`,
  );
  const specs = join(cwd, 'clusters');
  shop = await openStatefulShop({
    ...{ name: 'prod', engine, specs, parent: cwd, postgres: 'postgres:17' },
    run: (line) => aws.run(line, builder.env),
    backups: { to: outside.backupsUrl },
    deliver: (text) => writeFile(join(specs, 'prod.yaml'), text).then(() => aws.run('skep push prod')),
    status: async () => (await readControllerState(aws.account.table('skep'), 'prod', Date.now)).status?.status,
    containerOf: (node) => `${node}-network`,
  });
  await shop.commit({ https: { image: CADDY } });
  await shop.start();
}, 1_800_000);
afterEach(async ({ task }) => {
  if (task.result?.state !== 'fail') return;
  const [controller = ''] = await instancesOf('skep-prod-Controller');
  const journal = ['journalctl', '--identifier', 'skep', '--output', 'cat', '--no-pager'];
  console.log(await aws.engine.docker('exec', controller, ...journal), (await aws.type('skep status prod')).text);
});
afterAll(async () => {
  shop?.close();
  outside?.close();
  await aws?.close();
  builder?.remove();
}, 300_000);

it('replaces the only node after one commit and the confirmation of its new address', async () => {
  const { nodes } = await shop.until('the cluster is Healthy', isHealthy);
  await shop.commit({ 'managers.machine.instanceType': 't3.large' });
  await shop.until('the database moves', ({ move }) => move?.service === 'shop_db');
  const { holds } = await shop.until('the address is held', (status) => status.holds.some(({ change }) => change));
  await shop.expectAllWrites();
  await runAdvice(holds[0]?.nextSteps ?? [], SKEP.confirm('prod', holds[0]?.change), aws.run);
  await shop.expectReplaced(nodes);
  await shop.expectAllWrites();
  expect([...shop.holds.keys()]).toEqual([expect.stringContaining('clients may still use its address')]);
  expect(await instancesOf('skep-prod-Pool-managers')).toEqual([expect.not.stringMatching(nodes[0]?.name ?? '')]);
}, 1_800_000);
