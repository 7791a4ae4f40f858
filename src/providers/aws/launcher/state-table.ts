import { basename, dirname } from 'node:path/posix';
import {
  DeleteTableCommand,
  DescribeTableCommand,
  type DynamoDBClient,
  paginateScan,
  UpdateTableCommand,
} from '@aws-sdk/client-dynamodb';
import { mapLimit } from '../../../base/concurrency.ts';
import { minorOf } from '../../../base/versions.ts';
import type { ClusterName, SwarmId } from '../../../model/ids.ts';
import { decodeRecord } from '../../../model/record-size.ts';
import type { AwsTable } from '../../aws-account.ts';
import { createTableFiles } from '../table/files.ts';
import {
  digestKeyKey,
  folderOf,
  foundingKey,
  historyOf,
  joinKey,
  type Key,
  leaseKey,
  orderKey,
  pollKey,
  RECORDS,
  recordKey,
  reportKey,
  viewKey,
  wakeupKey,
} from '../table/keys.ts';
import { createTable } from '../table/table.ts';
import { on, type Session } from './session.ts';

const PARALLEL_DELETIONS = 16;

export function openStateTable(TableName: string, client: DynamoDBClient, session: Session): AwsTable {
  const { read, write, clock, random, signal } = session;
  const table = createTable({ client, name: TableName, writer: minorOf(session.version), clock, random });
  const reading = `read the table ${TableName}`;
  const writing = `write to the table ${TableName}`;

  async function allKeys(): Promise<readonly Key[]> {
    const keys: Key[] = [];
    for await (const page of paginateScan(
      { client },
      { TableName, ProjectionExpression: 'pk, sk', ConsistentRead: true },
    ))
      keys.push(...(page.Items ?? []).map(({ pk, sk }) => ({ pk: pk?.S ?? '', sk: sk?.S ?? '' })));
    return keys;
  }

  return {
    exists: () =>
      read(reading, (options) =>
        client
          .send(new DescribeTableCommand({ TableName }), options)
          .then(({ Table }) => Table?.TableStatus !== 'DELETING', on(['ResourceNotFoundException'], false)),
      ),
    async record(cluster) {
      const [row] = await read(reading, () => table.read([recordKey(cluster as ClusterName)], signal));
      return row ? { owner: String(row.columns.owner), text: decodeRecord(row.body) } : null;
    },
    readFile: (owner, path) => read(reading, () => createTableFiles(table, owner).read(dirname(path), basename(path))),
    writeFile(owner, path, text) {
      const files = createTableFiles(table, owner);
      const folder = dirname(path);
      const name = basename(path);
      return write(writing, () =>
        text === null ? files.remove(folder, name, null) : files.write(folder, name, text, null),
      );
    },
    deleteRecord: (cluster) =>
      write(writing, async () => void (await table.remove(recordKey(cluster as ClusterName), null, signal))),
    async forget(owner, name) {
      const cluster = name as ClusterName;
      const keys = await read(reading, allKeys);
      const isDeleted = !keys.some(({ pk, sk }) => pk === RECORDS && sk === cluster);
      const partitions = [pollKey, foundingKey, orderKey, viewKey, digestKeyKey, wakeupKey].map(
        (key) => key(cluster).pk,
      );
      partitions.push(joinKey(cluster, '' as SwarmId).pk);
      const isOwn = ({ pk, sk }: Key): boolean =>
        pk === historyOf(owner) ||
        pk.startsWith(folderOf(owner, '')) ||
        (pk === leaseKey(owner).pk && sk === owner) ||
        (isDeleted && (pk.startsWith(reportKey(cluster, '').pk) || partitions.includes(pk)));
      await write(writing, () =>
        mapLimit(keys.filter(isOwn), PARALLEL_DELETIONS, (key) => table.remove(key, null, signal)),
      );
    },
    users: () =>
      read(reading, async () => [
        ...(await table.sortKeys(RECORDS, signal)),
        ...(await table.sortKeys(leaseKey('').pk, signal)),
      ]),
    async delete() {
      const action = `delete the table ${TableName}`;
      const { Table } = await read(action, (options) => client.send(new DescribeTableCommand({ TableName }), options));
      if (Table?.DeletionProtectionEnabled)
        await write(action, (options) =>
          client.send(new UpdateTableCommand({ TableName, DeletionProtectionEnabled: false }), options),
        );
      await write(action, (options) => client.send(new DeleteTableCommand({ TableName }), options));
    },
  };
}
