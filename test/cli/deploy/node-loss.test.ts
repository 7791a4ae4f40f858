import { expect, it } from 'vitest';
import { NodeLosses } from '../../../src/web/cluster/node-loss.tsx';
import { aProjectWithController } from '../support/deploy-controller.ts';

const composeWith = (replicas: number) => ({
  'compose.yaml': `services: {web: {image: web, volumes: ["uploads:/uploads"], deploy: {replicas: ${replicas}}}}\nvolumes: {uploads: {}}`,
});

it('a site that grows to three managers and two replicas is reported to depend on its first node', async () => {
  const { deploy, put, read, reconcile, run, sim } = await aProjectWithController(composeWith(1));
  await deploy();
  const { nodes, nodeLoss } = sim.status().status;
  const node = nodes[0]?.name;
  expect(nodeLoss).toBeUndefined();

  await put('clusters', { 'prod.yaml': read('prod.yaml').replace('count: 1', 'count: 3') });
  await reconcile(20);
  await put('My.Shop', composeWith(2));
  expect((await deploy()).output).toContain(`All 2 replicas of web run on ${node}`);
  expect((await deploy()).output).not.toContain('All 2 replicas');

  const { status } = sim.status();
  expect(status.managers?.margin).toBe(1);
  expect(status.nodeLoss).toEqual([{ node, services: [{ name: 'myshop_web', reason: 'Data', lastBackupAt: null }] }]);
  expect((await run('status')).output).toContain(`${node} for myshop_web (no backup)`);
  expect(String(NodeLosses({ of: status.nodeLoss }))).toContain(`If ${node} fails, myshop_web stays down`);
});
