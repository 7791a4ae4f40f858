import { ConditionalCheckFailedException, DeleteItemCommand, PutItemCommand } from '@aws-sdk/client-dynamodb';
import type { Columns, WriteCondition } from './condition.ts';
import type { Key } from './keys.ts';
import { createRequests, type RequestsOptions } from './requests.ts';
import { attribute, attributes, conditional, keyOf, type Row, rowOf } from './row.ts';

/** `stored` is the item that failed the condition, or null if there is none. */
type WriteOutcome = { readonly taken: true } | { readonly taken: false; readonly stored: Row | null };

/**
 * The DynamoDB table of one account and region. Reads are strongly consistent, except `readEventual`. Rejects with
 * SDK errors.
 */
export interface Table {
  /** Minor version of the writing skep, e.g. `0.3`. */
  readonly writer: string;
  /** Results are in the order of `keys`, with null for missing items. Sends one request per 100 keys. */
  read(keys: readonly Key[], signal: AbortSignal): Promise<readonly (Row | null)[]>;
  /** An eventually consistent `read`, at half the cost. */
  readEventual(keys: readonly Key[], signal: AbortSignal): Promise<readonly (Row | null)[]>;
  /** All items of a partition whose sort key begins with `prefix`, in the order of their sort keys. */
  list(pk: string, prefix: string, signal: AbortSignal): Promise<readonly (Row & { readonly sk: string })[]>;
  /** Lists the sort keys of a partition. Reads no other attributes, to avoid fetching secrets. */
  sortKeys(pk: string, signal: AbortSignal): Promise<readonly string[]>;
  /** The last `limit` items of a partition that `predicate` accepts, newest first. */
  latest(
    pk: string,
    predicate: (columns: Columns) => boolean,
    limit: number,
    signal: AbortSignal,
  ): Promise<readonly Row[]>;
  /** Replaces the item. A write still counts as successful if its response was lost and the SDK retried it. */
  write(key: Key, row: Row, condition: WriteCondition | null, signal: AbortSignal): Promise<WriteOutcome>;
  /** Succeeds if the item does not exist. */
  remove(key: Key, condition: WriteCondition | null, signal: AbortSignal): Promise<WriteOutcome>;
}

export interface TableOptions extends RequestsOptions {
  readonly name: string;
  readonly writer: string;
}

export function createTable({ name: TableName, writer, ...options }: TableOptions): Table {
  const { client, random } = options;
  const { get, limited, pages } = createRequests(options, TableName);

  /**
   * Runs a conditional call. If the condition fails, `isOwnWrite` checks the stored item to see whether an earlier attempt
   * of this call succeeded.
   */
  async function runConditional(
    call: () => Promise<unknown>,
    isOwnWrite: (stored: Row | null) => boolean,
  ): Promise<WriteOutcome> {
    try {
      await call();
      return { taken: true };
    } catch (error) {
      if (!(error instanceof ConditionalCheckFailedException)) throw error;
      const stored = error.Item ? rowOf(error.Item) : null;
      return isOwnWrite(stored) ? { taken: true } : { taken: false, stored };
    }
  }

  async function rowsAt(keys: readonly Key[], isConsistent: boolean, signal: AbortSignal) {
    const items = await get(keys, isConsistent, signal);
    const rowsByKey = new Map(items.map((item) => [JSON.stringify([item.pk?.S, item.sk?.S]), rowOf(item)]));
    return keys.map(({ pk, sk }) => rowsByKey.get(JSON.stringify([pk, sk])) ?? null);
  }

  return {
    writer,
    read: (keys, signal) => rowsAt(keys, true, signal),
    readEventual: (keys, signal) => rowsAt(keys, false, signal),
    async list(pk, prefix, signal) {
      const rows: (Row & { sk: string })[] = [];
      const query = {
        ConsistentRead: true,
        KeyConditionExpression: prefix === '' ? 'pk = :pk' : 'pk = :pk AND begins_with(sk, :prefix)',
        ExpressionAttributeValues: { ':pk': { S: pk }, ...(prefix === '' ? {} : { ':prefix': { S: prefix } }) },
      };
      for await (const items of pages(query, signal)) {
        rows.push(...items.map((item) => ({ sk: item.sk?.S ?? '', ...rowOf(item) })));
      }
      return rows;
    },
    async sortKeys(pk, signal) {
      const keys: string[] = [];
      const query = {
        ConsistentRead: true,
        Select: 'SPECIFIC_ATTRIBUTES',
        ProjectionExpression: 'pk, sk',
        KeyConditionExpression: 'pk = :pk',
        ExpressionAttributeValues: { ':pk': { S: pk } },
      } as const;
      for await (const items of pages(query, signal)) keys.push(...items.map((item) => item.sk?.S ?? ''));
      return keys;
    },
    async latest(pk, predicate, limit, signal) {
      const rows: Row[] = [];
      const query = {
        ScanIndexForward: false,
        KeyConditionExpression: 'pk = :pk',
        ExpressionAttributeValues: { ':pk': { S: pk } },
      };
      for await (const items of pages(query, signal)) {
        rows.push(...items.map(rowOf).filter(({ columns }) => predicate(columns)));
        if (rows.length >= limit) break;
      }
      return rows.slice(0, limit);
    },
    async write(key, { columns, body }, condition, signal) {
      const writeId = random.id(16);
      const put = new PutItemCommand({
        TableName,
        Item: { ...keyOf(key), ...attributes(columns), body: attribute(body), mark: { S: writeId } },
        ...conditional(condition),
      });
      return runConditional(
        () => limited(signal, (abortSignal) => client.send(put, { abortSignal })),
        (stored) => stored?.columns.mark === writeId,
      );
    },
    async remove(key, condition, signal) {
      const removal = new DeleteItemCommand({ TableName, Key: keyOf(key), ...conditional(condition) });
      return runConditional(
        () => limited(signal, (abortSignal) => client.send(removal, { abortSignal })),
        (stored) => stored === null,
      );
    },
  };
}
