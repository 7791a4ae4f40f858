import { describe, expect, it } from 'vitest';
import { SKEP } from '../../../../src/model/commands.ts';
import { createCliBeside, said } from '../../../cli/support/cli-with-controller.ts';
import { runAdvice } from '../../../support/run-advice.ts';
import { postgres } from '../data/data-cluster.ts';
import { anAwsShop } from './aws-shop.ts';

describe('an outdated node whose data the rollout cannot move', () => {
  it('keeps its address after the advised skep move, until an operator confirms the new one', async () => {
    // No rollout moves a volume that no backup covers.
    const volumes = [{ type: 'volume', source: 'extra', target: '/extra' }];
    const db = postgres('rows', { ports: [{ target: 80, published: '80' }] });
    const shop = await anAwsShop({ db: { ...db, volumes: [...db.volumes, ...volumes] } }, 1);
    const cli = await createCliBeside(shop.sim, { answer: 'yes' });
    const type = async (line: string) => expect(await cli.run(...line.split(' ').slice(1)), said(cli)).toBe(0);
    const [source] = shop.machines();
    shop.commit(2);
    await shop.wait(240_000);
    const worker = shop.machines().at(-1) ?? '';
    await runAdvice(shop.status().holds[0]?.nextSteps ?? [], SKEP.move('demo', 'shop_db', worker), type);
    await shop.until(() => shop.isReady() || shop.status().holds.some(({ change }) => change));
    expect(shop.machines()).toContain(source);

    const { change = '', nextSteps = [] } = shop.status().holds[0] ?? {};
    await runAdvice(nextSteps, SKEP.confirm('demo', change), type);
    await shop.until(shop.isReady);
    expect(shop.machines()).not.toContain(source);
  });
});
