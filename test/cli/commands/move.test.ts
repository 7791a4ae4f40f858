import { describe, expect, it } from 'vitest';
import { ok } from '../../../src/base/result.ts';
import { SKEP } from '../../../src/model/commands.ts';
import type { MachineId } from '../../../src/model/ids.ts';
import { pinnedNodeFromConstraints } from '../../../src/model/policy/pinned-node.ts';
import { namesOf } from '../../support/planner/healing.ts';
import { runAdvice } from '../../support/run-advice.ts';
import { createCliWithController, said } from '../support/cli-with-controller.ts';

const BACKUPS = { to: 'rest:http://store/', env: 'backup.env' };

/** A cluster with a database on the first of two workers. */
async function aDatabase(
  spec: Readonly<Record<string, unknown>> = { backups: BACKUPS },
  answer: string | null = 'yes',
) {
  const workspace = await createCliWithController({ answer });
  const { sim } = workspace;
  Object.assign(sim.ports, { stores: { read: async () => ok({ to: BACKUPS.to, env: {}, image: 'restic' }) } });
  sim.declare({ managers: 3, workers: { web: 2 }, spec });
  await sim.keep();
  const [w1 = '', w2 = ''] = await namesOf(sim, 'web');
  const common = { name: 'shop_db', replicas: 1, constraints: [`node.hostname==${w1}`] };
  await sim.acts.deployService(sim.cluster, { ...common, localData: ['shop_pg'] });
  await sim.acts.deployService(sim.cluster, { name: 'web', replicas: 2 });
  for (const [name, replicas] of [
    ['shop_files', 1],
    ['shop_web', 2],
  ] as const)
    await sim.acts.deployService(sim.cluster, {
      ...(replicas === 1 && common),
      name,
      replicas,
      localData: ['shop_files'],
    });
  await sim.clock.step(10_000);
  const service = async () => (await sim.world()).swarm?.services.find(({ name }) => name === 'shop_db');
  return { ...workspace, w1, w2, service };
}

describe('skep move', () => {
  it('moves a service with its data, reports the downtime, and moves it back', async () => {
    const workspace = await aDatabase();
    const { w1, w2, service, run } = workspace;
    expect(await run('move', 'demo', 'shop_db', w2)).toBe(0);
    expect(said(workspace)).toMatch(`shop_db moved from ${w1} to ${w2}: running on ${w2}. Downtime:`);
    expect(await service()).toMatchObject({ replicas: 1, constraints: [`node.hostname==${w2}`] });
    const type = (line: string) => run(...line.split(' ').slice(1));
    expect(await runAdvice(said(workspace), SKEP.move('demo', 'shop_db', w1), type)).toBe(0);
    expect(pinnedNodeFromConstraints((await service()) ?? { constraints: [] })).toBe(w1);
  });

  it.each(['--max-downtime', '--away'])('restarts the service on the source node when %s is reached', async (flag) => {
    const workspace = await aDatabase();
    expect(await workspace.run('move', 'demo', 'shop_db', workspace.w2, flag, '7s')).toBe(1);
    expect(said(workspace)).toMatch(/shop_db was not moved: .*downtime limit of 7s/);
    expect(await workspace.service()).toMatchObject({ replicas: 1, constraints: [`node.hostname==${workspace.w1}`] });
  });

  it('moves a service that is scaled to 0, and does not claim that it runs', async () => {
    const workspace = await aDatabase();
    const stopped = {
      name: 'shop_db',
      replicas: 0,
      localData: ['shop_pg'],
      constraints: [`node.hostname==${workspace.w1}`],
    };
    await workspace.sim.acts.deployService(workspace.sim.cluster, stopped);
    expect(await workspace.run('move', 'demo', 'shop_db', workspace.w2)).toBe(0);
    expect(said(workspace)).toContain(`the data is on ${workspace.w2}, and the service remains scaled to 0.`);
  });

  it.each([
    ['shop_bd', 'w2', 'service shop_bd not found (services with local data: shop_db, shop_files, shop_web)'],
    ['web', 'w2', 'web has no local data to move'],
    ['shop_files', 'w2', 'shop_web, which uses the same volume as shop_files, has more than one replica'],
    ['shop_db', 'w1', 'is already on demo-web'],
    ['shop_db', 'w7', 'node w7 does not exist or is down (available nodes: demo-managers'],
  ])('refuses to move %s to %s', async (name, to, why) => {
    const workspace = await aDatabase();
    const node = { w1: workspace.w1, w2: workspace.w2 }[to] ?? to;
    expect(await workspace.run('move', 'demo', name, node)).toBe(2);
    expect(said(workspace)).toContain(why);
    expect(await workspace.intents()).toEqual([]);
  });

  it('does not copy the empty volume of a displaced service over its data, and names that data for another node', async () => {
    const workspace = await aDatabase();
    const { sim, w1, run } = workspace;
    const [m1 = ''] = await namesOf(sim, 'managers');
    const db = { name: 'shop_db', replicas: 1, localData: ['shop_pg'] };
    await sim.pass();
    await sim.acts.deployService(sim.cluster, { ...db, constraints: ['node.role==worker'] });
    await sim.acts.drainByHand(sim.cluster, w1 as MachineId);
    await sim.clock.step(10_000);
    await sim.pass();
    expect(await run('move', 'demo', 'shop_db', w1)).toBe(2);
    expect(said(workspace)).toContain(`shop_pg is on ${w1}, and a move would replace that data`);
    expect(await workspace.intents()).toEqual([]);
    await sim.acts.deployService(sim.cluster, { ...db, constraints: [] });
    await run('move', 'demo', 'shop_db', m1);
    expect(said(workspace)).toMatch(new RegExp(`as the current data, and move no other: .* shop_pg is on ${w1}`));
  });

  it('does nothing without a backup repository, or without confirmation', async () => {
    const bare = await aDatabase({});
    expect(await bare.run('move', 'demo', 'shop_db', bare.w2)).toBe(2);
    expect(said(bare)).toContain('demo has no spec.backups');
    const unsure = await aDatabase(undefined, 'no');
    expect(await unsure.run('move', 'demo', 'shop_db', unsure.w2)).not.toBe(0);
    expect(await unsure.intents()).toEqual([]);
  });
});
