import { expect, it } from 'vitest';
import type { MachineId } from '../../src/model/ids.ts';
import type { Table } from '../../src/providers/aws/table/table.ts';
import { usedBy } from '../support/release/other-release.ts';
import { createMemoryTable } from '../support/table/memory-table.ts';
import { createTableLife } from '../support/table/table-life.ts';

/** A pool shrinks whose only node has a container that the swarm did not make. Answers its nodes then, and what the status says. */
async function afterShrinking(asAgentsUseIt: (table: Table) => Table) {
  const { sim, stop } = createTableLife(createMemoryTable(), (provider) => provider, asAgentsUseIt);
  try {
    sim.declare({ workers: { web: 1 } });
    await sim.keep();
    const machines = async (): Promise<readonly MachineId[]> =>
      (await sim.world()).machines.filter(({ pool }) => pool === 'web').map(({ id }) => id);
    const [id] = (await machines()) as [MachineId];
    await sim.acts.runContainer(sim.cluster, id, 'mydb');
    const notices = sim.status().status.notices?.map(({ kind }) => kind);
    sim.declare({ workers: { web: 0 } });
    await sim.keep();
    return { left: (await machines()).length, holds: sim.status().status.holds.map(({ why }) => why), notices };
  } finally {
    await stop();
  }
}

it('a node is held for the local data that its agent reports', async () => {
  expect(await afterShrinking((table) => table)).toEqual({
    left: 1,
    holds: ['its disk has data that no other node has: container mydb'],
    notices: undefined,
  });
});

it('an agent of the previous release reports no local data, so the status warns and the node is removed', async () => {
  expect(await afterShrinking((table) => usedBy('last', table))).toEqual({
    left: 0,
    holds: [],
    notices: ['OlderAgent'],
  });
});
