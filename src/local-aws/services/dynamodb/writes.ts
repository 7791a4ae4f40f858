import { type OutputMap, ServiceError } from '../../protocol/service.ts';
import { changeItem } from './change-item.ts';
import { checkIndexed, type EmulatedTable, keysOf, type StorageKey, storageKeyOf } from './definition.ts';
import { matchesCondition } from './evaluate.ts';
import { createExpressions, type Expressions } from './expression.ts';
import { type AttributePath, project } from './path.ts';
import type { TableRequest } from './requests.ts';
import type { TableStore } from './table-store.ts';
import { type Item, sizeOf, validationException } from './value.ts';

/** A fully parsed write. Only checks that depend on the item can still fail. */
export interface Write {
  /** Identifies the item across all tables. */
  readonly target: string;
  run(): WriteResult;
}

interface WriteResult {
  readonly before: Item | undefined;
  readonly after: Item | undefined;
  /** The paths that an update changed. */
  readonly changed: readonly AttributePath[];
}

type Writes = TableRequest<'TransactWriteItems'>['TransactItems'][number];
type ConditionalWrite = Extract<Writes, { Put: unknown }>['Put'] | Extract<Writes, { Update: unknown }>['Update'];

/** Amazon DynamoDB Developer Guide, "Quotas". */
const MAX_ITEM_BYTES = 400 * 1_024;

export function prepareWrite(store: TableStore, find: (name: string) => EmulatedTable, request: Writes): Write {
  if ('Put' in request) return prepare(request.Put, request.Put.Item, () => [() => request.Put.Item, []]);
  if ('Delete' in request) return prepare(request.Delete, request.Delete.Key, () => [() => undefined, []]);
  if ('ConditionCheck' in request)
    return prepare(request.ConditionCheck, request.ConditionCheck.Key, () => [(old) => old, []]);
  const { UpdateExpression, Key } = request.Update;
  return prepare(request.Update, Key, ({ update }, table) => {
    const actions = UpdateExpression === undefined ? [] : update(UpdateExpression);
    const changesKey = actions.some(({ path: [name] }) => keysOf(table).includes(String(name)));
    const change = (old = Key): Item => {
      if (changesKey) throw validationException('An update cannot change the key of an item');
      return changeItem(old, actions);
    };
    return [change, actions.map(({ path }) => path)];
  });

  function prepare(
    params: Omit<ConditionalWrite, 'Item' | 'Key' | 'UpdateExpression'>,
    key: Item,
    parseChange: (
      expressions: Expressions,
      table: EmulatedTable,
    ) => readonly [(old: Item | undefined) => Item | undefined, readonly AttributePath[]],
  ): Write {
    const table = find(params.TableName);
    const isPut = 'Put' in request;
    const storageKey = isPut ? storageKeyOf(table, key) : exactStorageKeyOf(table, key);
    const expressions = createExpressions(params.ExpressionAttributeNames, params.ExpressionAttributeValues);
    const [change, changed] = parseChange(expressions, table);
    const condition =
      params.ConditionExpression === undefined ? null : expressions.condition(params.ConditionExpression);
    expressions.assertAllUsed();
    return {
      target: JSON.stringify([table.id, storageKey]),
      run() {
        const before = store.get(table, storageKey);
        if (condition && !matchesCondition(condition, before ?? {})) {
          const oldItem = params.ReturnValuesOnConditionCheckFailure === 'ALL_OLD' ? before : undefined;
          throw new ServiceError(CONDITION_FAILED_CODE, 'The conditional request failed', 400, { Item: oldItem });
        }
        const after = change(before);
        if (after) checkIndexed(table, after);
        if (after && sizeOf(after) > MAX_ITEM_BYTES) throw validationException('An item may have at most 400 KB');
        if (after !== before) store.put(table, storageKey, after);
        return { before, after, changed };
      },
    };
  }
}

const CONDITION_FAILED_CODE = 'ConditionalCheckFailedException';

/** The key must contain only the key attributes. */
export function exactStorageKeyOf(table: EmulatedTable, key: Item): StorageKey {
  if (Object.keys(key).length !== keysOf(table).length)
    throw validationException("The key does not match the table's key schema");
  return storageKeyOf(table, key);
}

export function assertDistinctItems(writes: readonly Write[]): readonly Write[] {
  if (new Set(writes.map(({ target }) => target)).size < writes.length)
    throw validationException('A request cannot write an item twice');
  return writes;
}

/**
 * Runs all writes. If any fails, throws with a cancellation reason for each write, and the caller rolls back the
 * transaction.
 */
export function runAll(writes: readonly Write[]): void {
  const reasons = writes.map(({ run }): OutputMap => {
    try {
      run();
      return { Code: 'None' };
    } catch (error) {
      if (!(error instanceof ServiceError)) throw error;
      const Code = error.code === CONDITION_FAILED_CODE ? 'ConditionalCheckFailed' : 'ValidationError';
      return { Code, Message: error.message, ...error.details };
    }
  });
  if (reasons.every(({ Code }) => Code === 'None')) return;
  const codes = reasons.map(({ Code }) => Code).join(', ');
  const message = `Transaction cancelled, please refer cancellation reasons for specific reasons [${codes}]`;
  throw new ServiceError('TransactionCanceledException', message, 400, { CancellationReasons: reasons });
}

type ReturnValues = TableRequest<'UpdateItem'>['ReturnValues'];

/** The attributes that `ReturnValues` requests. */
export function returnedAttributesOf(
  { before, after, changed }: WriteResult,
  returnValues: ReturnValues = 'NONE',
): OutputMap {
  const item = returnValues.endsWith('_OLD') ? before : after;
  if (returnValues === 'NONE' || !item) return {};
  const Attributes = returnValues.startsWith('ALL') ? item : project(item, changed);
  return Object.keys(Attributes).length > 0 ? { Attributes } : {};
}
