import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { KINDS } from '../providers/aws/items.ts';
import { typeText } from '../providers/aws/type-text.ts';
import { expectConverged, namesOf } from '../support/planner/healing.ts';
import { LATER, usedBy } from '../support/release/other-release.ts';
import { createMemoryTable } from '../support/table/memory-table.ts';
import { createTableLife } from '../support/table/table-life.ts';

/** A controller goes first when skep is upgraded, its agents follow with a rollout; or the other way round. */
describe.each(['next', 'last'] as const)('a cluster with agents of the %s release', (release) => {
  it('is created, scaled up, rolled and scaled down, and has a valid status', async () => {
    const memory = createMemoryTable();
    const { sim, stop } = createTableLife(
      memory,
      (provider) => provider,
      (table) => usedBy(release, table),
    );
    try {
      sim.declare({ managers: 3, workers: { web: 2 } });
      await sim.keep();
      await expectConverged(sim, 3, 2);
      const first = await namesOf(sim);
      const spec = { engine: { config: { 'max-concurrent-downloads': 4 } } };
      sim.declare({ managers: 3, workers: { web: 3 }, spec });
      await sim.keep(60 * 60_000);
      await expectConverged(sim, 3, 3);
      expect((await namesOf(sim)).filter((id) => first.includes(id))).toEqual([]);
      sim.declare({ managers: 1, workers: { web: 1 }, spec });
      await sim.keep(60 * 60_000);
      await expectConverged(sim, 1, 1);
      const writers = new Set([...memory.rows.values()].map(({ columns }) => columns.writer));
      expect(writers).toContain(release === 'next' ? '0.5' : '0.3');
    } finally {
      await stop();
    }
  });
});

it('an agent of the previous release omits every optional field of an item', () => {
  const types = KINDS.map(({ schema }) => typeText(z.toJSONSchema(schema, { io: 'input', unrepresentable: 'any' })));
  const optional = types.flatMap((type) => [...type.matchAll(/(\w+)\?: (?!Problem)/g)].map(([, name]) => name));
  expect(optional.sort()).toEqual(LATER.map((field) => field.split('.').at(-1)).sort());
});
