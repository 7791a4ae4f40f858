import { expect } from 'vitest';
import { ok } from '../../../../src/base/result.ts';
import { createCliBeside, said } from '../../../cli/support/cli-with-controller.ts';
import { aShop } from './shop.ts';

/** The same cluster as `aShop`, with workers, and with an operator who confirms every prompt. */
export async function anOperatedShop(services: object, workers = 1) {
  const shop = await aShop(services, workers);
  const { sim } = shop;
  const world = () => sim.worlds.read(sim.cluster) ?? expect.fail('there is no world');
  const cli = await createCliBeside(sim, { answer: 'yes' });
  const run = (line: string) => cli.run(...line.split(' ').slice(1));
  return {
    ...{ ...shop, world, run },
    backups: () => world().record?.backups,
    type: async (line: string) => expect(await run(line), said(cli)).toBe(0),
    text: () => said(cli).replace(/\s+/g, ' '),
    running: () => shop.status().services?.flatMap(({ name, running }) => (running > 0 ? name : [])),
    async wait(ms: number) {
      const end = sim.clock.now() + ms;
      await shop.until(() => sim.clock.now() >= end);
    },
    /**
     * Every swap reports a failure during `action`.
     * @param isCompleted the node completes the swap first
     */
    async withFailingSwaps(isCompleted: boolean, action: () => Promise<unknown>) {
      const data = sim.provider.data ?? expect.fail('there is no data work');
      const { observe } = data;
      data.observe = async (...args) => {
        const { work } = world().record?.backups ?? {};
        const hasSwapped = world().machines.some(({ helper }) => helper?.act.kind === 'swap' && helper.result);
        return work?.act.kind === 'swap' && (hasSwapped || !isCompleted)
          ? ok({ id: work.id, result: { problem: 'I/O error' } })
          : observe(...args);
      };
      await action();
      Object.assign(data, { observe });
    },
  };
}
