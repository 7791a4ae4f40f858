import type { Clock } from '../../../base/clock.ts';
import { sha256 } from '../../../model/hash.ts';
import { readInput } from '../../protocol/read-input.ts';
import { type AwsCaller, type AwsService, type OutputMap, ServiceError } from '../../protocol/service.ts';
import { changeDefinition } from './change-definition.ts';
import { checkDefinition, describe, type EmulatedTable } from './definition.ts';
import { createExpiry } from './expiry.ts';
import { prepareGet, queryOrScan } from './reads.ts';
import { REQUESTS, type TableRequest } from './requests.ts';
import type { TableStore } from './table-store.ts';
import { type Item, validationException } from './value.ts';
import { assertDistinctItems, exactStorageKeyOf, prepareWrite, returnedAttributesOf, runAll } from './writes.ts';

type Name = keyof typeof REQUESTS;
type Actions = { readonly [name in Name]: (request: TableRequest<name>) => OutputMap };

/** DynamoDB. Each request runs synchronously in one transaction, so requests are isolated from each other. */
export function createTableService(store: TableStore, clock: Clock): AwsService {
  const expire = createExpiry(store, clock);
  const handlerFor = (name: Name) => (input: unknown, caller: AwsCaller) => {
    const request = readInput<unknown>(REQUESTS[name], input);
    const run = actions(store, clock, caller, expire)[name] as (request: unknown) => OutputMap;
    return store.atomic(() => run(request));
  };
  return Object.fromEntries((Object.keys(REQUESTS) as Name[]).map((name) => [name, handlerFor(name)]));
}

function actions(store: TableStore, clock: Clock, caller: AwsCaller, expire: (table: EmulatedTable) => void): Actions {
  const arnOf = ({ definition }: Pick<EmulatedTable, 'definition'>): string =>
    `arn:aws:dynamodb:${caller.region}:${caller.account}:table/${definition.TableName}`;
  const find = (name: string): EmulatedTable => {
    const table = store.tables(caller).find(({ definition }) => definition.TableName === name);
    if (!table) throw new ServiceError('ResourceNotFoundException', `Table ${name} does not exist`);
    return table;
  };
  const describeTable = (name: string): OutputMap => {
    const table = find(name);
    return describe(table, arnOf(table), store.count(table));
  };
  const save = (table: Omit<EmulatedTable, 'id'>): OutputMap => {
    checkDefinition(table.definition);
    store.save(caller, table);
    return { TableDescription: describeTable(table.definition.TableName) };
  };
  const findToWrite = (name: string): EmulatedTable => {
    const table = find(name);
    expire(table);
    return table;
  };
  const write = (request: Parameters<typeof prepareWrite>[2]) => prepareWrite(store, findToWrite, request);

  return {
    CreateTable(definition) {
      const { TableName } = definition;
      if (store.tables(caller).some((table) => table.definition.TableName === TableName))
        throw new ServiceError('ResourceInUseException', `Table ${TableName} already exists`);
      return save({ definition, expiry: null, madeFor: null, since: clock.now() });
    },
    DescribeTable: ({ TableName }) => ({ Table: describeTable(TableName) }),
    DeleteTable({ TableName }) {
      const table = find(TableName);
      if (table.definition.DeletionProtectionEnabled)
        throw validationException(`${TableName} is protected against deletion`);
      const TableDescription = { ...describeTable(TableName), TableStatus: 'DELETING' };
      store.drop(table);
      return { TableDescription };
    },
    ListTables({ Limit, ExclusiveStartTableName = '' }) {
      const names = store.tables(caller).map(({ definition }) => definition.TableName);
      const remaining = names.filter((name) => name > ExclusiveStartTableName);
      const TableNames = remaining.slice(0, Limit);
      return { TableNames, ...(remaining.length > Limit ? { LastEvaluatedTableName: TableNames.at(-1) } : {}) };
    },
    UpdateTable({ TableName, ...changes }) {
      const table = find(TableName);
      return save({ ...table, definition: changeDefinition(table.definition, changes) });
    },
    DescribeTimeToLive({ TableName }) {
      const { expiry } = find(TableName);
      const ttlAttribute = expiry === null ? {} : { AttributeName: expiry };
      return { TimeToLiveDescription: { TimeToLiveStatus: expiry === null ? 'DISABLED' : 'ENABLED', ...ttlAttribute } };
    },
    UpdateTimeToLive({ TableName, TimeToLiveSpecification }) {
      const { AttributeName, Enabled } = TimeToLiveSpecification;
      store.save(caller, { ...find(TableName), expiry: Enabled ? AttributeName : null });
      return { TimeToLiveSpecification };
    },

    PutItem: ({ ReturnValues, ...Put }) => returnedAttributesOf(write({ Put }).run(), ReturnValues),
    DeleteItem: ({ ReturnValues, ...Delete }) => returnedAttributesOf(write({ Delete }).run(), ReturnValues),
    UpdateItem: ({ ReturnValues, ...Update }) => returnedAttributesOf(write({ Update }).run(), ReturnValues),
    BatchWriteItem({ RequestItems }) {
      const writes = Object.entries(RequestItems).flatMap(([TableName, requests]) =>
        requests.map((request) =>
          'PutRequest' in request
            ? write({ Put: { TableName, ...request.PutRequest } })
            : write({ Delete: { TableName, ...request.DeleteRequest } }),
        ),
      );
      if (writes.length === 0 || writes.length > 25) throw validationException('A request must write 1 to 25 items');
      for (const { run } of assertDistinctItems(writes)) run();
      return { UnprocessedItems: {} };
    },
    TransactWriteItems({ TransactItems, ClientRequestToken }) {
      const writes = assertDistinctItems(TransactItems.map(write));
      if (ClientRequestToken !== undefined) {
        // The SDK retries a request whose response was lost.
        const request = sha256(JSON.stringify(TransactItems));
        const previousRequest = store.requestOf(ClientRequestToken, request, caller, clock.now());
        if (previousRequest === request) return {};
        if (previousRequest !== null)
          throw new ServiceError('IdempotentParameterMismatchException', 'The token belongs to another request');
      }
      runAll(writes);
      return {};
    },

    GetItem({ TableName, Key, ...options }) {
      const Item = prepareGet(store, find(TableName), options)(Key);
      return Item ? { Item } : {};
    },
    BatchGetItem({ RequestItems }) {
      const lookups = Object.entries(RequestItems).map(([name, { Keys, ...options }]) => ({
        name,
        Keys,
        how: options,
        table: find(name),
      }));
      const targets = lookups.flatMap(({ name, table, Keys }) =>
        Keys.map((key) => JSON.stringify([name, exactStorageKeyOf(table, key)])),
      );
      if (targets.length === 0 || targets.length > 100) throw validationException('A request must read 1 to 100 items');
      if (new Set(targets).size < targets.length) throw validationException('A request cannot read an item twice');
      const Responses = lookups.map(({ name, table, Keys, how: options }): [string, readonly Item[]] => {
        const get = prepareGet(store, table, options);
        return [name, Keys.map(get).filter((item) => item !== undefined)];
      });
      return { Responses: Object.fromEntries(Responses), UnprocessedKeys: {} };
    },
    TransactGetItems({ TransactItems }) {
      const Responses = TransactItems.map(({ Get: { TableName, Key, ...options } }) => {
        const Item = prepareGet(store, find(TableName), options)(Key);
        return Item ? { Item } : {};
      });
      return { Responses };
    },
    Query: (request) => queryOrScan(store, find(request.TableName), request),
    Scan: (request) => queryOrScan(store, find(request.TableName), request),
  };
}
