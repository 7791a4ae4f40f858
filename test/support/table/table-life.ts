import { seededRandom } from '../../../src/base/random.ts';
import { createVirtualClock } from '../../../src/base/virtual-clock.ts';
import type { Table } from '../../../src/providers/aws/table/table.ts';
import type { Provider } from '../../../src/providers/provider.ts';
import { createSimulatedController } from '../planner/simulated-controller.ts';
import { type AgentsOverWorld, createAgentsOverWorld } from './agents-over-world.ts';

/** Fewer turns than with the shipped times, because only their results matter here. */
const TIMES = {
  activePollMs: 2_000,
  idlePollMs: 2_000,
  idleAfterMs: 0,
  maxBackoffMs: 10_000,
  graceMs: 6_000,
  watchMs: 20_000,
};

/** A cluster that a controller keeps in virtual time, through agents and a table. The table itself runs in real time. */
export function createTableLife(
  table: Table,
  over: (provider: Provider) => Provider = (provider) => provider,
  asAgentsUseIt: (table: Table) => Table = (same) => same,
) {
  const underWay = new Set<Promise<unknown>>();
  const counted = <Args extends unknown[], T>(call: (...args: Args) => Promise<T>) => {
    return async (...args: Args): Promise<T> => {
      const answer = call(...args);
      underWay.add(answer);
      try {
        return await answer;
      } finally {
        underWay.delete(answer);
      }
    };
  };
  const timeless: Table = {
    writer: table.writer,
    read: counted(table.read),
    readEventual: counted(table.readEventual),
    list: counted(table.list),
    sortKeys: counted(table.sortKeys),
    latest: counted(table.latest),
    write: counted(table.write),
    remove: counted(table.remove),
  };
  const clock = createVirtualClock(1_700_000_000_000, async () => {
    do {
      // Waiting leaves the processor to the store.
      await Promise.allSettled(underWay);
      await new Promise((resolve) => setImmediate(resolve));
    } while (underWay.size > 0);
  });
  let agents: AgentsOverWorld | undefined;
  const sim = createSimulatedController(1, {
    clock,
    over(world) {
      const agentsTable = asAgentsUseIt(timeless);
      agents = createAgentsOverWorld({
        world,
        table: timeless,
        agentsTable,
        clock,
        random: seededRandom(2),
        times: TIMES,
      });
      return over(agents.provider);
    },
  });
  return { sim, stop: () => agents?.stop() };
}
