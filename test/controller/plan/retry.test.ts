import { describe, expect, it } from 'vitest';
import { pruneIntents } from '../../../src/controller/plan/record.ts';
import { isAborted } from '../../../src/controller/plan/rollout/pace.ts';
import type { Intent } from '../../../src/model/record.ts';
import { aRecord, START } from '../../support/planner/builders.ts';
import { FACTS } from '../../support/planner/worlds.ts';
import { aReleaseCluster, migration } from './stacks/release-cluster.ts';

const anIntent = (kind: Intent['kind'], at: number, subject?: string): Intent => ({
  ...{ id: `${at}`, kind, by: 'ops', at: START + at, reason: null, until: null },
  ...(subject && { subject }),
});

describe('a retry', () => {
  it.each([
    [undefined, false],
    ['rollout', false],
    ['stack/shop', true],
    ['nodes', true],
    ['reboot', true],
  ])('of %s leaves a rollout aborted: %s', (subject, isStillAborted) => {
    const record = aRecord({ intents: [anIntent('abort', 1), anIntent('retry', 2, subject)] });
    expect(isAborted(record) !== null).toBe(isStillAborted);
  });

  it('is retained until a later one covers its subject, and never displaces a pause', () => {
    const pruned = (...intents: Intent[]) =>
      pruneIntents(aRecord({ intents }), FACTS, { now: START + 100, infrastructure: null }).map(({ id }) => id);
    const [all, nodes] = [anIntent('retry', 1), anIntent('retry', 2, 'nodes')];
    expect(pruned(all, nodes, anIntent('retry', 3, 'rollout'), anIntent('retry', 4, 'nodes'))).toEqual(['1', '3', '4']);
    expect(pruned(all, nodes, anIntent('retry', 3))).toEqual(['3']);
    const jobs = Array.from({ length: 30 }, (_, i) => anIntent('retry', 10 + i, `job/${i % 29}`));
    expect(pruned(anIntent('pause', 0), ...jobs)).toContain('0');
  });

  it('runs a failed migration again only if it names its stack, as the advice does', async () => {
    const cluster = await aReleaseCluster();
    await cluster.deploy({ migrate: migration('fails') });
    const before = await cluster.versions();
    for (const subject of ['stack/other', 'job/shop_report', 'rollout', 'nodes']) cluster.ask('retry', { subject });
    await cluster.reconcileFor(10_000);
    expect(await cluster.versions()).toEqual(before);
    expect(cluster.stack()?.because).toContain('skep retry demo --stack shop');
    expect((await cluster.skep('explain', 'demo')).stdout).toMatch(/\* stack shop: .*skep retry demo --stack shop/);
    expect((await cluster.operate('retry', 'demo', '--stack', 'shop')).code).toBe(0);
    await cluster.reconcileFor(10_000);
    expect(await cluster.versions()).not.toEqual(before);
  });

  it('is refused for an unknown subject, and for a controller that would drop the subject', async () => {
    const cluster = await aReleaseCluster();
    await cluster.deploy({ migrate: migration('fails') });
    const retry = (...options: string[]) => cluster.operate('retry', 'demo', ...options);
    expect(await retry('--stack', 'shpo')).toMatchObject({ code: 2, queued: [] });
    expect(await retry('--nodes', '--rollout')).toMatchObject({ code: 2, queued: [] });
    expect(await retry('--job', 'shop_migrate')).toMatchObject({ stderr: expect.stringContaining('--stack shop') });
    expect(await retry('--deleted-machines')).toMatchObject({ queued: [{ subject: 'deleted-machines' }] });
    const old = await aReleaseCluster();
    old.sim.ports.writer = '0.7';
    await old.deploy({ migrate: migration('1') });
    const refused = await old.operate('retry', 'demo', '--stack', 'shop');
    expect(refused).toMatchObject({ code: 1, queued: [], stderr: expect.stringContaining('needs skep 0.8') });
    const plain = await old.operate('retry', 'demo');
    expect(plain).toMatchObject({ code: 0, stdout: expect.stringContaining('resumes an aborted rollout') });
    expect(plain.queued[0]).not.toHaveProperty('subject');
  });
});
