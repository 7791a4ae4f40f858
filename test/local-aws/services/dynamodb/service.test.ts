import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { createTableService } from '../../../../src/local-aws/services/dynamodb/service.ts';
import { createTableStore } from '../../../../src/local-aws/services/dynamodb/table-store.ts';
import { openStore, type Store } from '../../../../src/local-aws/store.ts';
import { TABLE } from '../../../support/table/table-requests.ts';

/** What DynamoDB Local answers too is compared in test/stores/drawn-requests.test.ts. */
describe('local DynamoDB tables', () => {
  const ann = { account: '000000000001', region: 'eu-west-3' };
  const bob = { account: '000000000002', region: 'eu-west-3' };
  const { TableName } = TABLE;
  const signal = new AbortController().signal;
  let directory: string;
  let store: Store;
  let now: number;
  const ask = async (action: string, input: object, caller = ann) => {
    const service = createTableService(createTableStore(store.db), {
      now: () => now,
      monotonic: () => 0,
      sleep: async () => {},
    });
    const asked = JSON.stringify({ TableName, ...input });
    return service[action]?.(JSON.parse(asked), caller, signal);
  };
  const open = (): Store => {
    const opened = openStore(join(directory, 'region.db'));
    if (!opened) throw new Error('somebody has it');
    return opened;
  };
  const key = (n: number) => ({ k: { S: 'x' }, n: { N: `${n}` } });

  const nested = (depth: number): object => (depth === 0 ? { S: 'x' } : { L: [nested(depth - 1)] });

  beforeEach(async () => {
    now = 1_800_000_000_000;
    directory = mkdtempSync(join(tmpdir(), 'skep-tables-'));
    store = open();
    await ask('CreateTable', TABLE);
  });
  afterEach(() => {
    store.close();
    rmSync(directory, { recursive: true });
  });

  it('persist across restarts, separately for each caller', async () => {
    await ask('PutItem', { Item: { ...key(1), a: { N: '1.50' } } });
    store.close();
    store = open();
    expect(await ask('GetItem', { Key: key(1) })).toEqual({ Item: { ...key(1), a: { N: '1.5' } } });
    await expect(ask('GetItem', { Key: key(1) }, bob)).rejects.toMatchObject({ code: 'ResourceNotFoundException' });
  });

  // DynamoDB Local answers otherwise. ScyllaDB's tests, which are run against AWS, have these cases: test/alternator/test_returnvalues.py.
  it.each([
    ['SET b.x = n', { b: { M: { x: { N: '1' } } } }],
    ['SET a[1] = n', { a: { L: [{ N: '1' }] } }],
    ['REMOVE a[1]', { a: { L: [{ N: '30' }] } }],
  ])('return only the updated part of an attribute after %s', async (UpdateExpression, Attributes) => {
    const a = { L: [{ N: '10' }, { N: '20' }, { N: '30' }] };
    await ask('PutItem', { Item: { ...key(1), a, b: { M: { x: { N: '5' }, y: { N: '6' } } } } });
    const update = { Key: key(1), UpdateExpression, ReturnValues: 'UPDATED_NEW' };
    expect(await ask('UpdateItem', update)).toEqual({ Attributes });
  });

  it.each([
    ['Expected is not supported here', 'PutItem', { Item: key(1), Expected: {} }],
    ['ReturnConsumedCapacity', 'PutItem', { Item: key(1), ReturnConsumedCapacity: 'TOTAL' }],
    ['size is a reserved word', 'UpdateItem', { Key: key(1), UpdateExpression: 'REMOVE size' }],
    ['g is an index key', 'UpdateItem', { Key: key(1), UpdateExpression: 'SET g = if_not_exists(n, k)' }],
    ['overlap', 'GetItem', { Key: key(1), ProjectionExpression: 'a, a.b' }],
    ['The key', 'GetItem', { Key: { k: { S: 'x' } } }],
    ['n (N)', 'GetItem', { Key: { ...key(1), n: { S: '1' } } }],
    ['No expression uses #a', 'DeleteItem', { Key: key(1), ExpressionAttributeNames: { '#a': 'a' } }],
    [':a, which is not defined', 'DeleteItem', { Key: key(1), ConditionExpression: 'a = :a' }],
    ['400 KB', 'PutItem', { Item: { ...key(1), a: { S: 'x'.repeat(410_000) } } }],
    ['32 levels', 'PutItem', { Item: { ...key(1), a: nested(33) } }],
    ['4096 characters', 'DeleteItem', { Key: key(1), ConditionExpression: `${'('.repeat(5_000)}a` }],
    ['k is empty or too long', 'PutItem', { Item: { ...key(1), k: { S: '' } } }],
    ['k is empty or too long', 'PutItem', { Item: { ...key(1), k: { S: 'x'.repeat(2_049) } } }],
    ['38 digits', 'PutItem', { Item: { ...key(1), a: { N: '1'.repeat(39) } } }],
  ])('reject a request with: %s', async (reason, action, input) => {
    await expect(ask(action, input)).rejects.toMatchObject({
      code: 'ValidationException',
      message: expect.stringContaining(reason),
    });
  });

  it('report unsupported features within a transaction', async () => {
    const TransactItems = [{ Update: { TableName, Key: key(1), AttributeUpdates: {} } }];
    await expect(ask('TransactWriteItems', { TableName: undefined, TransactItems })).rejects.toThrow(
      'TransactItems.0.Update: AttributeUpdates is not supported here',
    );
  });

  it('apply a transaction once, even if it is retried after a lost response', async () => {
    const add = (by: string) => ({
      TableName: undefined,
      ClientRequestToken: 'once',
      TransactItems: [
        {
          Update: {
            ...{ TableName, Key: key(1), UpdateExpression: 'ADD a :by' },
            ExpressionAttributeValues: { ':by': { N: by } },
          },
        },
      ],
    });
    for (let i = 0; i < 3; i++) await ask('TransactWriteItems', add('2'));
    expect(await ask('GetItem', { Key: key(1), ProjectionExpression: 'a' })).toEqual({ Item: { a: { N: '2' } } });
    await expect(ask('TransactWriteItems', add('3'))).rejects.toMatchObject({
      code: 'IdempotentParameterMismatchException',
    });
    now += 11 * 60_000;
    await ask('TransactWriteItems', add('3'));
    expect(await ask('GetItem', { Key: key(1), ProjectionExpression: 'a' })).toEqual({ Item: { a: { N: '5' } } });
  });

  it('return at most 1 MB per page, in numeric order', async () => {
    for (const n of [10, -2, 9, 0]) await ask('PutItem', { Item: { ...key(n), a: { S: 'x'.repeat(390_000) } } });
    const query = { KeyConditionExpression: 'k = :k', ExpressionAttributeValues: { ':k': { S: 'x' } } };
    const first = await ask('Query', { ...query, ProjectionExpression: 'n' });
    expect(first).toMatchObject({ Items: [{ n: { N: '-2' } }, { n: { N: '0' } }, { n: { N: '9' } }] });
    const rest = await ask('Query', { ...query, Select: 'COUNT', ExclusiveStartKey: first?.LastEvaluatedKey });
    expect(rest).toEqual({ Count: 1, ScannedCount: 1 });
  });

  it('delete only expired items', async () => {
    const inSeconds = (n: number) => ({ a: { N: `${now / 1_000 + n}` } });
    const TimeToLiveSpecification = { AttributeName: 'a', Enabled: true };
    await ask('PutItem', { Item: { ...key(1), ...inSeconds(-1) } });
    await ask('PutItem', { Item: { ...key(2), ...inSeconds(60) } });
    await ask('PutItem', { Item: { ...key(3), a: { S: '1' } } });
    await ask('PutItem', { Item: { ...key(4), a: { N: '1' } } });
    expect(await ask('Scan', { Select: 'COUNT' })).toMatchObject({ Count: 4 });
    await ask('UpdateTimeToLive', { TimeToLiveSpecification });
    await ask('PutItem', { Item: key(5) });
    expect(await ask('Scan', {})).toMatchObject({ Items: [2, 3, 4, 5].map(key) });
  });

  it('support adding an index, and deletion protection', async () => {
    const Create = { ...TABLE.GlobalSecondaryIndexes[0], IndexName: 'later' };
    const updates = [{ Delete: { IndexName: 'by-g' } }, { Create }];
    await ask('UpdateTable', { GlobalSecondaryIndexUpdates: updates, DeletionProtectionEnabled: true });
    expect(await ask('DescribeTable', {})).toMatchObject({
      Table: {
        GlobalSecondaryIndexes: [{ IndexName: 'later' }],
        BillingModeSummary: { BillingMode: 'PAY_PER_REQUEST' },
      },
    });
    await expect(ask('DeleteTable', {})).rejects.toThrow('protected');
    await ask('UpdateTable', { DeletionProtectionEnabled: false });
    await ask('DeleteTable', {});
    expect(await ask('ListTables', { TableName: undefined })).toEqual({ TableNames: [] });
  });
});
