import Database from 'better-sqlite3';
import { expect, it } from 'vitest';
import { systemClock } from '../../../../src/base/clock.ts';
import { tableHandlers } from '../../../../src/local-aws/services/dynamodb/handler.ts';
import { createTableStore } from '../../../../src/local-aws/services/dynamodb/table-store.ts';
import type { StackResource } from '../../../../src/local-aws/template/stack.ts';

const context = { stack: 'shop', stackId: 'arn', region: 'eu-west-3', account: '000000000001' };
const { signal } = new AbortController();
const properties = {
  KeySchema: [{ AttributeName: 'pk', KeyType: 'HASH' }],
  AttributeDefinitions: [{ AttributeName: 'pk', AttributeType: 'S' }],
  ProvisionedThroughput: { ReadCapacityUnits: '1', WriteCapacityUnits: '1' },
  TimeToLiveSpecification: { AttributeName: 'expires', Enabled: 'true' },
};
const anItem = (key: string, more = {}): StackResource =>
  ({
    key,
    returnValues: { ref: 'orders', attributes: {} },
    definition: { properties: { ...properties, ...more }, metadata: {} },
  }) as never;

it('the DynamoDB handler creates a table once, updates it, and retains a protected one', async () => {
  const store = createTableStore(new Database(':memory:'));
  const table = tableHandlers(store, systemClock)['AWS::DynamoDB::Table'];
  if (!table) throw new Error('nothing makes tables');
  const nothing = { ok: true, value: {} };
  expect(await table.create(anItem('a'), signal, context)).toEqual(nothing);
  const [made] = store.tables(context);
  if (!made) throw new Error('there is no table');
  expect(made).toMatchObject({ expiry: 'expires', definition: { ProvisionedThroughput: { ReadCapacityUnits: 1 } } });
  store.put(made, { pk: 'x', sk: '' }, { pk: { S: 'x' } });
  expect(await table.create(anItem('a'), signal, context)).toEqual(nothing);

  const AttributeDefinitions = [{ AttributeName: 'pk', AttributeType: 'N' }];
  const retyped = await table.update(anItem('a', { AttributeDefinitions }), signal, context);
  expect(retyped).toMatchObject({ problem: expect.stringContaining('type of a key') });

  const other = await table.create(anItem('b'), signal, context);
  expect(other).toEqual({ ok: false, problem: 'table orders already exists' });
  expect(await table.delete(anItem('b'), signal, context)).toEqual(nothing);

  expect(await table.update(anItem('a', { DeletionProtectionEnabled: 'true' }), signal, context)).toEqual(nothing);
  expect(await table.delete(anItem('a'), signal, context)).toMatchObject({
    problem: expect.stringContaining('protected'),
  });
  expect(store.count(made)).toBe(1);
  expect(await table.update(anItem('a'), signal, context)).toEqual(nothing);
  for (let i = 0; i < 2; i++) expect(await table.delete(anItem('a'), signal, context)).toEqual(nothing);
  expect([store.tables(context), store.count(made)]).toEqual([[], 0]);

  const streaming = await table.create(
    anItem('c', { StreamSpecification: { StreamViewType: 'KEYS_ONLY' } }),
    signal,
    context,
  );
  expect(streaming).toEqual({ ok: false, problem: 'StreamSpecification is not supported here' });
});
