import { expect, it } from 'vitest';
import type { WriteCondition } from '../../../src/providers/aws/table/condition.ts';
import { createMemoryTable } from '../../support/table/memory-table.ts';
import { createTableLife } from '../../support/table/table-life.ts';
import { describeCondition, tableWrites } from './table-writes.ts';

const SORTS = ['look', 'machine', 'report', 'head', 'part'];

/** What is done to which kind of item, under which condition. */
function kindOf(item: string, isRemoved: boolean, condition: WriteCondition | null): string {
  const [pk = '', sk = ''] = item.split(' ');
  const sort = sk.split('/')[0] ?? '';
  const kind = `${pk.split('/')[0]} ${SORTS.includes(sort) ? sort : '-'}`;
  return `${kind} ${isRemoved ? 'removed' : 'written'}: ${describeCondition(condition)}`;
}

it('the table documentation lists every write that the controller and the agents make', async () => {
  const table = createMemoryTable();
  const done = new Set<string>();
  const { sim, stop } = createTableLife({
    ...table,
    write(key, row, condition, signal) {
      done.add(kindOf(`${key.pk} ${key.sk}`, false, condition));
      return table.write(key, row, condition, signal);
    },
    remove(key, condition, signal) {
      done.add(kindOf(`${key.pk} ${key.sk}`, true, condition));
      return table.remove(key, condition, signal);
    },
  });
  try {
    sim.declare({ managers: 3, workers: { web: 1 } });
    await sim.keep();
    sim.declare({ managers: 1, workers: { web: 2 } });
    await sim.keep();
  } finally {
    await stop();
  }
  const known = (await tableWrites()).map(({ item, row, condition }) => kindOf(item, row === null, condition));
  expect(done.size).toBeGreaterThan(10);
  expect([...done].filter((kind) => !known.includes(kind))).toEqual([]);
});
