import { type OutputMap, ServiceError } from '../../protocol/service.ts';
import { changeItem } from './change-item.ts';
import { checkIndexed, keysOf, type Place, placeOf, type Table } from './definition.ts';
import { holds } from './evaluate.ts';
import { createExpressions, type Expressions } from './expression.ts';
import { type Path, project } from './path.ts';
import type { Request } from './requests.ts';
import type { TableStore } from './table-store.ts';
import { type Item, invalid, sizeOf } from './value.ts';

/** A fully parsed write. Only checks that depend on the item can still fail. */
export interface Write {
  /** Identifies the item across all tables. */
  readonly target: string;
  run(): Written;
}

interface Written {
  readonly before: Item | undefined;
  readonly after: Item | undefined;
  /** The paths that an update changed. */
  readonly changed: readonly Path[];
}

type Writes = Request<'TransactWriteItems'>['TransactItems'][number];
type ConditionalWrite = Extract<Writes, { Put: unknown }>['Put'] | Extract<Writes, { Update: unknown }>['Update'];

/** Amazon DynamoDB Developer Guide, "Quotas". */
const LARGEST = 400 * 1_024;

export function readWrite(store: TableStore, find: (name: string) => Table, asked: Writes): Write {
  if ('Put' in asked) return prepare(asked.Put, asked.Put.Item, () => [() => asked.Put.Item, []]);
  if ('Delete' in asked) return prepare(asked.Delete, asked.Delete.Key, () => [() => undefined, []]);
  if ('ConditionCheck' in asked)
    return prepare(asked.ConditionCheck, asked.ConditionCheck.Key, () => [(old) => old, []]);
  const { UpdateExpression, Key } = asked.Update;
  return prepare(asked.Update, Key, ({ update }, table) => {
    const acts = UpdateExpression === undefined ? [] : update(UpdateExpression);
    const isOfKey = acts.some(({ path: [name] }) => keysOf(table).includes(String(name)));
    const change = (old = Key): Item => {
      if (isOfKey) throw invalid('An update cannot change the key of an item');
      return changeItem(old, acts);
    };
    return [change, acts.map(({ path }) => path)];
  });

  function prepare(
    given: Omit<ConditionalWrite, 'Item' | 'Key' | 'UpdateExpression'>,
    key: Item,
    read: (
      expressions: Expressions,
      table: Table,
    ) => readonly [(old: Item | undefined) => Item | undefined, readonly Path[]],
  ): Write {
    const table = find(given.TableName);
    const isWhole = 'Put' in asked;
    const context = isWhole ? placeOf(table, key) : placeOfKey(table, key);
    const expressions = createExpressions(given.ExpressionAttributeNames, given.ExpressionAttributeValues);
    const [change, changed] = read(expressions, table);
    const condition = given.ConditionExpression === undefined ? null : expressions.condition(given.ConditionExpression);
    expressions.end();
    return {
      target: JSON.stringify([table.id, context]),
      run() {
        const before = store.get(table, context);
        if (condition && !holds(condition, before ?? {})) {
          const told = given.ReturnValuesOnConditionCheckFailure === 'ALL_OLD' ? before : undefined;
          throw new ServiceError(FAILED, 'The conditional request failed', 400, { Item: told });
        }
        const after = change(before);
        if (after) checkIndexed(table, after);
        if (after && sizeOf(after) > LARGEST) throw invalid('An item may have at most 400 KB');
        if (after !== before) store.put(table, context, after);
        return { before, after, changed };
      },
    };
  }
}

const FAILED = 'ConditionalCheckFailedException';

/** The key must contain only the key attributes. */
export function placeOfKey(table: Table, key: Item): Place {
  if (Object.keys(key).length !== keysOf(table).length)
    throw invalid('The key has other attributes than the keys of this table');
  return placeOf(table, key);
}

export function distinct(writes: readonly Write[]): readonly Write[] {
  if (new Set(writes.map(({ target }) => target)).size < writes.length)
    throw invalid('One request writes an item twice');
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
      const Code = error.code === FAILED ? 'ConditionalCheckFailed' : 'ValidationError';
      return { Code, Message: error.message, ...error.details };
    }
  });
  if (reasons.every(({ Code }) => Code === 'None')) return;
  const codes = reasons.map(({ Code }) => Code).join(', ');
  const message = `Transaction cancelled, please refer cancellation reasons for specific reasons [${codes}]`;
  throw new ServiceError('TransactionCanceledException', message, 400, { CancellationReasons: reasons });
}

type ReturnValues = Request<'UpdateItem'>['ReturnValues'];

/** The attributes that `ReturnValues` requests. */
export function answerOf({ before, after, changed }: Written, wanted: ReturnValues = 'NONE'): OutputMap {
  const whole = wanted.endsWith('_OLD') ? before : after;
  if (wanted === 'NONE' || !whole) return {};
  const Attributes = wanted.startsWith('ALL') ? whole : project(whole, changed);
  return Object.keys(Attributes).length > 0 ? { Attributes } : {};
}
