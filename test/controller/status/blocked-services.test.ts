import { describe, expect, it } from 'vitest';
import { problemsOf } from '../../../src/model/problems/collect.ts';
import { aReleaseCluster } from '../plan/stacks/release-cluster.ts';

const withData = (image: string, source: string) => ({
  image,
  volumes: [{ type: 'volume', source, target: '/data' }],
});

async function blockersOf(services: Parameters<Awaited<ReturnType<typeof aReleaseCluster>>['deploy']>[0]) {
  const cluster = await aReleaseCluster();
  await cluster.deploy(services);
  const status = cluster.status();
  const blockers = status.services?.flatMap(({ name, blockedBy }) => (blockedBy ? `${name}: ${blockedBy}` : []));
  return { blockers, problems: problemsOf(status) };
}

describe('a service that crashes', () => {
  it('while the database of its stack is down refers to that', async () => {
    const { blockers, problems } = await blockersOf({ web: { image: 'web:fails' }, db: withData('db:fails', 'data') });
    expect(blockers).toEqual(['shop_web: shop_db']);
    expect(problems.find(({ subject }) => subject?.name === 'shop_web')).toMatchObject({
      explainedBy: 'Tasks Service/shop_db',
      nextSteps: [{ text: expect.stringContaining('shop_db') }],
    });
  });

  it.each([
    ['the database runs', { web: { image: 'web:fails' }, db: withData('db:1', 'data') }],
    ['its own image is missing', { web: { image: 'web:no-image' }, db: withData('db:fails', 'data') }],
    ['each of two may need the other', { a: withData('a:fails', 'one'), b: withData('b:fails', 'two') }],
  ])('blames no other service if %s', async (_, services) => {
    const { blockers, problems } = await blockersOf(services);
    expect([blockers, problems.some(({ reason }) => reason === 'ServiceDown')]).toEqual([[], true]);
  });
});
