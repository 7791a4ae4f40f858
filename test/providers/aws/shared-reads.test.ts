import { expect, it } from 'vitest';
import type { Key } from '../../../src/providers/aws/table/keys.ts';
import type { Row } from '../../../src/providers/aws/table/row.ts';
import { withBatchedReads } from '../../../src/providers/aws/table/shared-reads.ts';
import type { Table } from '../../../src/providers/aws/table/table.ts';
import { createFakeClock } from '../../support/fake-clock.ts';
import { allows, ME } from './policies.ts';

const { signal } = new AbortController();
const key = (pk: string): Key => ({ pk, sk: 'report' });
const row = (pk: string): Row => ({ columns: {}, body: pk });

/** A table in which all is but what is called `none`; `fault`: what it throws. */
function made(fault?: Error) {
  const clock = createFakeClock();
  const asked: (readonly string[])[] = [];
  const read = async (keys: readonly Key[]) => {
    asked.push(keys.map(({ pk }) => pk));
    if (fault) throw fault;
    return keys.map(({ pk }) => (pk === 'none' ? null : row(pk)));
  };
  return { clock, asked, shared: withBatchedReads({ read } as unknown as Table, clock) };
}

it('concurrent reads are batched into one request without duplicates, and each caller gets its own items', async () => {
  const { clock, asked, shared } = made();
  const reads = [['a', 'b'], ['none', 'a'], [], ['c']].map((pks) => shared.read(pks.map(key), signal));
  await clock.step(10);
  expect(await Promise.all(reads)).toEqual([[row('a'), row('b')], [null, row('a')], [], [row('c')]]);
  const later = shared.read([key('a')], signal);
  await clock.step(10);
  expect(await later).toEqual([row('a')]);
  expect(asked).toEqual([['a', 'b', 'none', 'c'], ['a']]);
});

it('a failed batch fails all its reads, and the next read sends a new request', async () => {
  const { clock, asked, shared } = made(new Error('Throttling'));
  for (let time = 0; time < 2; time++) {
    const reads = Promise.allSettled([shared.read([key('a')], signal), shared.read([key('b')], signal)]);
    await clock.step(10);
    expect((await reads).map(({ status }) => status)).toEqual(['rejected', 'rejected']);
  }
  expect(asked).toHaveLength(2);
});

it('aborting one read does not affect the others', async () => {
  const { clock, shared } = made();
  const stop = new AbortController();
  const [mine, theirs] = [shared.read([key('a')], stop.signal), shared.read([key('b')], signal)];
  stop.abort(new Error('shutdown'));
  await expect(mine).rejects.toThrow('shutdown');
  await clock.step(10);
  expect(await theirs).toEqual([row('b')]);
  await expect(shared.read([key('a')], stop.signal)).rejects.toThrow('shutdown');
});

it('closing the reader settles all pending reads', async () => {
  const { shared } = made();
  const read = shared.read([key('a')], signal);
  shared.close();
  await expect(read).rejects.toThrow('closed');
});

it('the IAM policy allows the controller to read all items in one batch', async () => {
  const partitions = [`node/one/${ME}`, 'ask/one', 'view/two', 'founding/two', 'order/three'];
  expect(await allows('controller', { verb: 'BatchGetItem', partitions })).toBe(true);
});
