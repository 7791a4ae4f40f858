import { type Clock, SLEEP_CANCELLED } from '../base/clock.ts';
import { describeError, describeEvent, EVENTS, type EventSink } from '../base/events.ts';
import type { Random } from '../base/random.ts';
import { minorOf } from '../base/versions.ts';
import type { TableStateAccess } from '../cli/context.ts';
import type { LocatedLease } from '../model/lease.ts';
import { createDynamoDb } from '../providers/aws/dynamodb.ts';
import { createServerClock } from '../providers/aws/server-clock.ts';
import { createTableFiles, type TableFiles } from '../providers/aws/table/files.ts';
import { readLatestEvents, writeHistoryEvent } from '../providers/aws/table/history.ts';
import { createTableLease } from '../providers/aws/table/lease.ts';
import { createTable } from '../providers/aws/table/table.ts';
import { STATUS_FOLDER } from './shared-statuses.ts';
import { createTableDisk } from './table-disk.ts';

export interface TableState extends TableStateAccess {
  readonly lease: LocatedLease;
  readonly files: TableFiles;
  /** Stores events of level info and above. Errors go to `errorSink`, which must not write to this sink. */
  history(errorSink: EventSink): EventSink;
}

export interface TableStateDeps {
  readonly clock: Clock;
  readonly random: Random;
  /** skep's version, e.g. `0.4.0`. */
  readonly version: string;
  /** The table's region. Defaults to the SDK's. */
  readonly region?: string;
}

/** Maximum events queued while the table is unresponsive. Further events are dropped. */
const MAX_QUEUED_EVENTS = 500;
/** How long an exiting process waits for its last events to be written. */
const FLUSH_TIMEOUT_MS = 1_000;

/** Opens one owner's state in a table. */
export function openTableState(
  name: string,
  owner: string,
  { clock, random, version, region }: TableStateDeps,
): TableState {
  const writer = minorOf(version);
  const location = region === undefined ? {} : { region };
  const client = createDynamoDb(location);
  // This client does not retry, because a late retry could renew a lease that its holder has already given up.
  const singleAttemptClient = createDynamoDb({ ...location, attempts: 1 });
  const serverClock = createServerClock(clock);
  serverClock.follow(client);
  const tableOptions = { name, writer, clock, random };
  const table = createTable({ ...tableOptions, client });
  const files = createTableFiles(table, owner);
  let pendingWrites: Promise<void> = Promise.resolve();
  return {
    // `isInPlace` needs no check: if the item is removed while the lease is held, the next renewal detects it.
    lease: {
      ...createTableLease(createTable({ ...tableOptions, client: singleAttemptClient }), owner),
      isInPlace: () => true,
      storeId: () => `table ${name}`,
    },
    files,
    disk: createTableDisk(files),
    statuses: () => files.all(STATUS_FOLDER),
    clockLeadMs: serverClock.leadMs,
    latest: (query) => readLatestEvents(table, owner, query),
    history(errorSink) {
      let queued = 0;
      let isFailing = false;
      return {
        emit(code, data = {}) {
          const { level } = EVENTS[code];
          if (level === 'debug' || queued >= MAX_QUEUED_EVENTS) return;
          const event = {
            at: clock.now(),
            cluster: data.cluster ?? null,
            level,
            code,
            text: describeEvent(code, data),
          };
          queued++;
          pendingWrites = pendingWrites
            .then(() => writeHistoryEvent(table, owner, event, random.id(6)))
            .then(
              () => {
                isFailing = false;
              },
              (error) => {
                if (!isFailing) errorSink.emit('SKP413', { what: describeError(error) });
                isFailing = true;
              },
            )
            .finally(() => {
              queued--;
            });
        },
      };
    },
    async close() {
      const timer = new AbortController();
      await Promise.race([pendingWrites, clock.sleep(FLUSH_TIMEOUT_MS, timer.signal).catch(() => {})]);
      timer.abort(SLEEP_CANCELLED); // the timer would keep the process alive
      client.destroy();
      singleAttemptClient.destroy();
    },
  };
}
