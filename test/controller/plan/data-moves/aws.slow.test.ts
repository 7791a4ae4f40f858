import { describe, expect, it } from 'vitest';
import { AWS_CLI, SKEP } from '../../../../src/model/commands.ts';
import { app, labelled, postgres } from '../data/data-cluster.ts';
import { anAwsShop } from './aws-shop.ts';
import { DATABASE, FILES } from './shop.ts';

const ON_WORKER = { placement: { constraints: ['node.role==worker'] } };
const onWorker = (replicas = 1) => ({ db: postgres('rows', { deploy: { replicas, ...ON_WORKER } }) });

describe('a rollout that moves data on AWS', () => {
  it('keeps a failed destination whose agent has never reported the data, while its service has no task', async () => {
    const shop = await anAwsShop(onWorker(), 1);
    const { to } = await shop.rollOutUntil('copy');
    shop.ec2.reports.set(to, { engine: null, localData: [] });
    await shop.until(() => shop.move()?.phase === 'over');
    shop.commit(2, {}, onWorker(0));
    await shop.wait(120_000);
    await shop.sim.acts.cutOff(shop.sim.cluster, to);
    await shop.wait(7 * 60_000);
    expect(shop.machines()).toContain(to);
    expect(shop.ec2.undeletable).toContain(to);
  });

  it.each([
    ['cannot list its volumes', { localData: null }],
    ['is silent', { engine: null, localData: [] }],
  ])('keeps a destination whose agent %s after its service is removed', async (_, report) => {
    const shop = await anAwsShop(onWorker(), 1);
    const { to } = await shop.rollOutUntil('copy');
    shop.ec2.reports.set(to, report);
    await shop.until(() => shop.move()?.phase === 'over');
    await shop.wait(120_000);
    shop.commit(2, {}, { api: { image: 'api:1' } });
    await shop.wait(120_000);
    await shop.sim.acts.removeService(shop.sim.cluster, 'shop_db');
    await shop.wait(8 * 60_000);
    expect(shop.machines()).toContain(to);
    expect(shop.ec2.undeletable).toContain(to);
  });

  it('keeps a source until its move is verified, although its last listing predates its volume', async () => {
    const onManager = { placement: { constraints: ['node.role==manager'] } };
    const files = { files: app('uploads', labelled(FILES, onManager)) };
    const shop = await anAwsShop(files, 1);
    const worker = shop.machines().find((id) => id !== shop.status().backups?.[0]?.node) ?? '';
    shop.ec2.reports.set(worker, { localData: null });
    await shop.wait(60_000);
    shop.commit(1, {}, { ...files, ...onWorker() });
    await shop.until(
      () => shop.isReady() && shop.status().backups?.filter(({ state }) => state === 'Good').length === 2,
    );
    shop.commit(2, {}, { ...files, ...onWorker() });
    await shop.until(() => shop.move()?.service === 'shop_db' && shop.move()?.phase === 'over');
    await shop.wait(120_000);
    expect(shop.machines()).toContain(worker);
    await shop.until(() => !shop.machines().includes(worker));
  });

  it('holds a drained source whose agent is silent, and removes it once the instance is stopped', async () => {
    const shop = await anAwsShop(onWorker(), 1);
    const { from } = await shop.rollOutUntil('over');
    shop.ec2.reports.set(from, { engine: null });
    await shop.until(() => shop.status().holds.length > 0);
    expect(shop.status().holds).toMatchObject([
      { reason: 'DrainTimedOut', nextSteps: [{}, { command: AWS_CLI.stopInstance(from) }] },
    ]);
    await shop.sim.acts.stopMachine(shop.sim.cluster, from);
    await shop.until(shop.isReady);
    expect(shop.machines()).not.toContain(from);
    expect(shop.ec2.kept).not.toContain(from);
  });

  it('uses its new node although a new service has put data there', async () => {
    const shop = await anAwsShop(DATABASE, 0);
    shop.commit(2);
    await shop.until(() => shop.machines().length === 2);
    await shop.wait(12_000);
    shop.commit(2, {}, { ...DATABASE, files: app('uploads', labelled(FILES)) });
    const [, launched] = shop.machines();
    await shop.until(() => shop.ec2.undeletable.has(launched ?? ''));
    expect(shop.move()).toBeUndefined();
    await shop.until(() => shop.isReady() || shop.status().holds.length > 0);
    expect(shop.machines()).toEqual([launched]);
  });

  it('prints the move back if the image changes again between two moves, although the manager is outdated too', async () => {
    const shop = await anAwsShop({ ...onWorker(), files: app('uploads', labelled(FILES, ON_WORKER)) }, 1);
    const { from } = await shop.rollOutUntil('over');
    await shop.until(() => shop.move()?.service === 'shop_db');
    shop.commit(3);
    await shop.wait(120_000);
    expect(shop.status().holds[0]?.nextSteps?.[0]?.command).toBe(SKEP.move('demo', 'shop_files', from));
  });

  it('names the permissions for an unprotected destination, and a move first for one that is being terminated', async () => {
    const shop = await anAwsShop(onWorker(), 1);
    const stepsFor = (id: string) => shop.status().holds.find(({ machine }) => machine === id)?.nextSteps;
    shop.ec2.denied.add('CreateTags');
    const { from, to } = await shop.rollOutUntil('over');
    await shop.until(() => stepsFor(from));
    expect(stepsFor(from)?.[0]?.text).toContain('aws-permissions.md');

    shop.ec2.denied.clear();
    await shop.sim.acts.announce(shop.sim.cluster, to, { cause: 'terminating', at: null });
    await shop.until(() => shop.ec2.undeletable.has(to));
    await shop.wait(10_000);
    expect(stepsFor(to)?.[0]?.command).toBe(SKEP.move('demo', 'shop_db', from));
    expect(stepsFor(from)?.[0]?.command).toBeUndefined();
  });
});
