import { expect, it } from 'vitest';
import { aReleaseCluster } from '../release-cluster.ts';

const app = (port: number) => ({
  web: { image: 'web:1', ports: [`${port}:80`], deploy: { labels: { port: `${port}` } } },
});

it.each([
  ['before the deployment is healthy', 'Parallel', 0, 1],
  ['before the deployment is healthy', 'DependsOn', 0, 1],
  ['but not of a finished deployment', 'Parallel', 30_000, 0],
])('tasks that kept their old ports are replaced once, %s (%s)', async (_, order, ms, restarts) => {
  const cluster = await aReleaseCluster({ order });
  await cluster.deploy(app(80));
  await cluster.deploy(app(81), ms);
  // As if the controller had died before the forced update.
  const { swarm } = cluster.sim.provider;
  const { observe } = swarm;
  const withStalePorts: typeof observe = async (...args) => {
    const result = await observe(...args);
    for (const { labels, forceUpdate, deployment = {} } of (result.ok && result.value?.services) || [])
      if (labels.port === '81' && forceUpdate === 0) Object.assign(deployment, { hasStalePorts: true });
    return result;
  };
  Object.assign(swarm, { observe: withStalePorts });
  await cluster.reconcileFor(50_000);
  expect([cluster.stack()?.state, (await cluster.service('shop_web')).forceUpdate]).toEqual(['Healthy', restarts]);
});
