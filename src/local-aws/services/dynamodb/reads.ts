import type { OutputMap } from '../../protocol/service.ts';
import { type EmulatedTable, indexOf, keysOf, type StorageKey, storageKeyOf } from './definition.ts';
import { matchesCondition } from './evaluate.ts';
import { createExpressions } from './expression.ts';
import type { Term } from './operators.ts';
import { type AttributePath, project } from './path.ts';
import type { TableRequest } from './requests.ts';
import type { ItemRange, TableStore } from './table-store.ts';
import { type Item, ownProperty, sizeOf, sortableText, type Value, validationException } from './value.ts';
import { exactStorageKeyOf } from './writes.ts';

/** Amazon DynamoDB Developer Guide, "Quotas". */
const PAGE_BYTES = 1_024 * 1_024;

interface GetOptions {
  readonly ProjectionExpression?: string | undefined;
  readonly ExpressionAttributeNames?: Readonly<Record<string, string>> | undefined;
}

/** Parses the projection of a get request, and returns a function that gets one item. */
export function prepareGet(
  store: TableStore,
  table: EmulatedTable,
  { ProjectionExpression, ExpressionAttributeNames }: GetOptions,
) {
  const expressions = createExpressions(ExpressionAttributeNames);
  const paths = ProjectionExpression === undefined ? null : expressions.paths(ProjectionExpression);
  expressions.assertAllUsed();
  return (key: Item): Item | undefined => {
    const item = store.get(table, exactStorageKeyOf(table, key));
    return item && paths ? project(item, paths) : item;
  };
}

type QueryOrScanRequest = TableRequest<'Scan'> &
  Partial<Pick<TableRequest<'Query'>, 'KeyConditionExpression' | 'ScanIndexForward'>>;

/** Runs a Query, or a Scan if there is no key condition. */
export function queryOrScan(store: TableStore, table: EmulatedTable, request: QueryOrScanRequest): OutputMap {
  const {
    IndexName,
    KeyConditionExpression,
    FilterExpression,
    ProjectionExpression,
    Limit = Number.POSITIVE_INFINITY,
  } = request;
  if (request.ConsistentRead && table.definition.GlobalSecondaryIndexes.some((index) => index.IndexName === IndexName))
    throw validationException('Consistent reads are not supported on global secondary indexes');
  const expressions = createExpressions(request.ExpressionAttributeNames, request.ExpressionAttributeValues);
  const order = keysOf(table, IndexName);
  const keys =
    KeyConditionExpression === undefined
      ? null
      : parseKeyCondition(expressions.condition(KeyConditionExpression), order);
  const filter = FilterExpression === undefined ? null : expressions.condition(FilterExpression);
  const paths = ProjectionExpression === undefined ? null : expressions.paths(ProjectionExpression);
  expressions.assertAllUsed();
  if (keys && filter && namesIn(filter).some((name) => order.includes(name)))
    throw validationException('FilterExpression cannot refer to key attributes: use KeyConditionExpression');

  const { ExclusiveStartKey: start, ScanIndexForward = true } = request;
  if (keys && start && !matchesCondition(keys.condition, start))
    throw validationException('ExclusiveStartKey is outside the queried key range');
  const range = { partition: keys?.partition, start, isBackward: !ScanIndexForward };
  const ordered = IndexName === undefined ? itemsOf(store, table, range) : itemsOfIndex(store, table, IndexName, range);
  const matches: Item[] = [];
  let scanned = 0;
  let bytes = 0;
  let last: Item | null = null;
  for (const item of ordered) {
    if (keys && !matchesCondition(keys.condition, item)) continue;
    scanned += 1;
    bytes += sizeOf(item);
    if (!filter || matchesCondition(filter, item)) matches.push(item);
    if (scanned < Limit && bytes < PAGE_BYTES) continue;
    last = item;
    break;
  }
  const projectedPaths = IndexName === undefined ? null : projectedAttributesOf(table, IndexName);
  const Items = matches.map((item) => {
    const projected = projectedPaths ? project(item, projectedPaths) : item;
    return paths ? project(projected, paths) : projected;
  });
  return {
    Count: matches.length,
    ScannedCount: scanned,
    ...(request.Select === 'COUNT' ? {} : { Items }),
    ...(last
      ? {
          LastEvaluatedKey: project(
            last,
            [...keysOf(table), ...order].map((name) => [name]),
          ),
        }
      : {}),
  };
}

interface ReadRange {
  /** The value of the partition key. */
  readonly partition: Value | undefined;
  readonly start: Item | undefined;
  readonly isBackward: boolean;
}

function itemsOf(store: TableStore, table: EmulatedTable, { partition, start, isBackward }: ReadRange): Iterable<Item> {
  const range: ItemRange = {
    isBackward,
    ...(partition ? { pk: sortableText(partition) ?? '' } : {}),
    ...(start ? { after: exactStorageKeyOf(table, start) } : {}),
  };
  return store.scan(table, range);
}

/** Indexes are not stored: each request sorts the table by the index keys. Items that lack an index key are skipped. */
function itemsOfIndex(
  store: TableStore,
  table: EmulatedTable,
  index: string,
  { start, isBackward }: ReadRange,
): readonly Item[] {
  const keys = keysOf(table, index);
  const rankOf = (item: Item): readonly Buffer[] => {
    const storageKey: StorageKey = storageKeyOf(table, item);
    const texts = keys.map((key) => sortableText(ownProperty(item, key) ?? {}) ?? '');
    return [...texts, storageKey.pk, storageKey.sk].map((text) => Buffer.from(text));
  };
  const sign = isBackward ? -1 : 1;
  const compare = (a: readonly Buffer[], b: readonly Buffer[]): number =>
    sign * (a.map((part, i) => Buffer.compare(part, b[i] ?? part)).find((order) => order !== 0) ?? 0);
  const startRank = start && rankOf(start);
  return [...store.scan(table, {})]
    .filter((item) => keys.every((key) => ownProperty(item, key) !== undefined))
    .map((item) => ({ item, rank: rankOf(item) }))
    .filter(({ rank }) => !startRank || compare(rank, startRank) > 0)
    .sort((a, b) => compare(a.rank, b.rank))
    .map(({ item }) => item);
}

/** The attributes projected into an index, or null for all. */
function projectedAttributesOf(table: EmulatedTable, index: string): readonly AttributePath[] | null {
  const { ProjectionType, NonKeyAttributes = [] } = indexOf(table.definition, index).Projection;
  if (ProjectionType === 'ALL') return null;
  return [...keysOf(table), ...keysOf(table, index), ...NonKeyAttributes].map((name) => [name]);
}

/** A key condition has one equality on the partition key, and optionally one condition on the sort key. */
function parseKeyCondition(condition: Term, [hash, range]: readonly string[]) {
  const parts = 'args' in condition && condition.op === 'AND' ? condition.args : [condition];
  const valuesFor = (name: string | undefined, operators: readonly string[]) =>
    parts.flatMap((part) => {
      if (!('args' in part) || !operators.includes(part.op)) return [];
      const [first, ...others] = part.args;
      const isOnKey = first && 'path' in first && first.path.length === 1 && first.path[0] === name;
      return isOnKey ? others.flatMap((arg) => ('value' in arg ? [arg.value] : [])) : [];
    });
  const [partition, ...others] = valuesFor(hash, ['=']);
  const ranges = valuesFor(range, ['=', '<', '<=', '>', '>=', 'BETWEEN', 'begins_with']);
  const usesAllParts = parts.length === (ranges.length > 0 ? 2 : 1);
  if (!partition || others.length > 0 || !usesAllParts)
    throw validationException('KeyConditionExpression must select one partition, and at most one range within it');
  return { partition, condition };
}

function namesIn(term: Term): readonly string[] {
  if ('path' in term) return [String(term.path[0])];
  return 'args' in term ? term.args.flatMap(namesIn) : [];
}
