import fc from 'fast-check';
import { beforeAll, expect, inject, it } from 'vitest';
import { readNumber } from '../../src/local-aws/services/dynamodb/number.ts';
import { isSameJson } from '../../src/model/same-json.ts';
import { TABLE, type TableRequest, tableRequest } from '../support/table/table-requests.ts';
import type { StoreName } from './both-stores.ts';
import { STORES } from './tables.ts';

/** `SKEP_TEST_TABLE_REQUESTS=100000` draws more. 300 take 2 s on an idle machine. */
const REQUESTS = Number(process.env.SKEP_TEST_TABLE_REQUESTS ?? 300);

async function ask(store: StoreName, { action, input }: TableRequest): Promise<unknown> {
  const answered = await fetch(inject('endpoints')[store], {
    method: 'POST',
    body: JSON.stringify(input),
    headers: {
      'content-type': 'application/x-amz-json-1.0',
      'x-amz-target': `DynamoDB_20120810.${action}`,
      authorization:
        'AWS4-HMAC-SHA256 Credential=test/20260101/eu-west-3/dynamodb/aws4_request, SignedHeaders=host, Signature=0',
    },
  });
  return comparable(JSON.parse(await answered.text(), asSets));
}

/** Entries of a set have no order, and DynamoDB Local gives numbers back as they were written. */
function asSets(name: string, value: unknown): unknown {
  if (name === 'N' && typeof value === 'string') return readNumber(value);
  return ['SS', 'NS', 'BS'].includes(name) && Array.isArray(value) ? value.sort() : value;
}

/** Without the words that are for people, and with items in any order when there is no order between partitions. */
function comparable({
  __type = '',
  message: _,
  Message: __,
  ConsumedCapacity: ___,
  ...answer
}: Record<string, unknown>) {
  const reasons = answer.CancellationReasons as readonly Record<string, unknown>[] | undefined;
  return {
    ...answer,
    type: String(__type).split('#').at(-1),
    ...(reasons ? { CancellationReasons: reasons.map(({ Message: _, ...reason }) => reason) } : {}),
  };
}

const inAnyOrder = (answer: unknown): unknown => {
  const { Items, ...rest } = answer as { readonly Items?: readonly unknown[] };
  return { ...rest, Items: new Set(Items) };
};

beforeAll(async () => {
  for (const store of STORES) await ask(store, { action: 'CreateTable', input: TABLE });
});

it('the local DynamoDB emulation responds to random requests as DynamoDB Local does', async () => {
  let carriedOut = 0;
  await fc.assert(
    fc.asyncProperty(tableRequest, async (request) => {
      const [amazon, own] = await Promise.all(STORES.map((store) => ask(store, request)));
      if (request.action === 'Scan') expect(inAnyOrder(own)).toEqual(inAnyOrder(amazon));
      else expect(own).toEqual(amazon);
      if ((own as { readonly type: string }).type === '') carriedOut += 1;
    }),
    // What came before belongs to the story, so a shorter request proves nothing.
    { numRuns: REQUESTS, endOnFailure: true },
  );
  expect(carriedOut).toBeGreaterThan(REQUESTS / 5);
});

/** What is drawn seldom or never. */
it('the local DynamoDB emulation agrees with DynamoDB Local on edge cases', async () => {
  const { TableName } = TABLE;
  const key = (n: number) => ({ k: { S: 'edge' }, n: { N: `${n}` } });
  const put = (n: number, a: object, more = {}) => ({
    action: 'PutItem',
    input: { TableName, Item: { ...key(n), a }, ...more },
  });
  const set = (UpdateExpression: string, values: object) => ({
    action: 'UpdateItem',
    input: { TableName, Key: key(1), UpdateExpression, ExpressionAttributeValues: values, ReturnValues: 'ALL_NEW' },
  });
  const get = (ProjectionExpression: string) => ({
    action: 'GetItem',
    input: { TableName, Key: key(1), ProjectionExpression },
  });
  const list = (more: object) => ({
    action: 'Query',
    input: { TableName, KeyConditionExpression: 'k = :k', ExpressionAttributeValues: { ':k': { S: 'edge' } }, ...more },
  });
  const sized = (size: number) =>
    list({
      FilterExpression: 'size(a) = :s',
      ExpressionAttributeValues: { ':k': { S: 'edge' }, ':s': { N: `${size}` } },
    });
  const big = '9'.repeat(38);
  const requests: readonly TableRequest[] = [
    ...['é', '𝄞', 'ab'].map((S, n) => put(n, { S })),
    ...[1, 2, 3, 4].map(sized),
    put(1, { N: big }),
    set('SET a = a + :b', { ':b': { N: '1' } }),
    set('SET a = a + :b', { ':b': { N: '0.1' } }),
    set('SET a = a + :b + :b', { ':b': { N: '1' } }),
    set('SET a = (a + :b)', { ':b': { N: '-1' } }),
    set('SET a = :b', {}),
    set('SET a = :b SET b = :b', { ':b': { N: '1' } }),
    put(1, { SS: ['', 'x'] }),
    put(1, { SS: [] }),
    put(1, { NS: ['1', '1.0'] }),
    put(1, { S: 'x', N: '1' }),
    put(1, { N: ' 1' }),
    put(1, { N: '1e126' }),
    put(1, { N: '1e-130' }),
    put(1, { NULL: false }),
    put(1, { S: 'x' }, { ConditionExpression: '' }),
    put(1, { S: 'x' }, { ConditionExpression: 'attribute_not_exists(k' }),
    put(1, { S: 'x' }, { ConditionExpression: 'a' }),
    put(1, { S: 'x' }, { ConditionExpression: 'attribute_exists(k) = attribute_exists(n)' }),
    put(1, { L: [{ S: 'x' }, { M: { b: { N: '1' }, c: { N: '2' } } }] }),
    ...['a[1].b, a[0]', 'a[1].c', 'a[7]', 'a[0].b, k', 'a[1], a[1].b', 'a[x]', ''].map(get),
    set('SET a[9] = :b, a[7] = :c', { ':b': { N: '1' }, ':c': { N: '2' } }),
    set('SET a[1].d = :b REMOVE a[0], a[2]', { ':b': { N: '1' } }),
    list({ Limit: 1 }),
    list({ Limit: 1, Select: 'COUNT' }),
    list({ Limit: 0 }),
    list({ Limit: 1, ExclusiveStartKey: key(1), ScanIndexForward: false }),
    list({ ExclusiveStartKey: { k: { S: 'edge' } } }),
    list({ FilterExpression: 'n > :k' }),
    list({ KeyConditionExpression: 'k = :k AND k = :k' }),
    list({ KeyConditionExpression: 'k > :k' }),
    list({ KeyConditionExpression: 'k = :k OR k = :k' }),
    list({ IndexName: 'by-g', KeyConditionExpression: 'g = :k', ConsistentRead: true }),
    list({ IndexName: 'none' }),
    {
      action: 'BatchGetItem',
      input: { RequestItems: { [TableName]: { Keys: [key(1), key(77)], ProjectionExpression: 'k' } } },
    },
    { action: 'BatchGetItem', input: { RequestItems: { [TableName]: { Keys: [key(1), key(1)] } } } },
    {
      action: 'BatchWriteItem',
      input: {
        RequestItems: {
          [TableName]: [{ PutRequest: { Item: { ...key(5), g: { S: 'x' } } } }, { DeleteRequest: { Key: key(1) } }],
        },
      },
    },
    { action: 'TransactGetItems', input: { TransactItems: [5, 1].map((n) => ({ Get: { TableName, Key: key(n) } })) } },
    { action: 'DescribeTable', input: { TableName: 'none' } },
    { action: 'CreateTable', input: TABLE },
  ];
  const differing: unknown[] = [];
  for (const request of requests) {
    const [amazon, own] = await Promise.all(STORES.map((store) => ask(store, request)));
    if (!isSameJson(amazon, own)) differing.push({ request, amazon, own });
  }
  expect(differing).toEqual([]);
});
