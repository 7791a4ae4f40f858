import { hostname } from 'node:os';
import { join } from 'node:path';
import { EVENTS, type EventCode, type EventSink, levelsFrom } from '../base/events.ts';
import type { ControllerOptions } from '../controller/loop/controller.ts';
import { createFileLedger, type FileLedger } from '../controller/loop/file-ledger.ts';
import { createHistory } from '../controller/store/history.ts';
import { createInbox, enqueueIntent, type Inbox, isIntentPending } from '../controller/store/inbox.ts';
import { assertSqliteLoads } from '../controller/store/need-sqlite.ts';
import { readEvents } from '../controller/store/read-history.ts';
import { createSqliteLease } from '../controller/store/sqlite-lease.ts';
import { createStatusFiles, type StatusStore } from '../controller/store/status-files.ts';
import type { RunOptions } from '../model/run-options.ts';
import type { WebDependencies } from '../web/dependencies.ts';
import type { TableStateDeps } from './table-state.ts';

const LEDGER_FOLDER = 'used-files';

/** The controller's own state: on this host next to the statuses, or in a table that several hosts share. */
export interface OpenState {
  readonly lease: ControllerOptions['lease'];
  readonly statuses: StatusStore;
  readonly history: EventSink;
  readonly inbox: Inbox;
  readonly onStandby: () => void;
  /** Only for controllers on several hosts, each of which has its own files. */
  readonly fileLedger?: FileLedger | undefined;
  /** The web UI's access to this state. */
  readonly forWeb: Pick<WebDependencies, 'queueIntent' | 'isWaiting' | 'events'>;
  close(): Promise<void>;
}

export async function openState(
  { paths, owner }: RunOptions,
  deps: TableStateDeps,
  sink: EventSink,
): Promise<OpenState> {
  if (paths.table === undefined) return openLocalState({ paths, owner }, deps, sink);
  const { openTableState } = await import('./table-state.ts');
  const { createSharedStatuses } = await import('./shared-statuses.ts');
  const shared = openTableState(paths.table, owner, deps);
  const statuses = createSharedStatuses(paths.status, shared.files, deps.clock, sink);
  // Fetch the statuses of other hosts first. Otherwise an empty directory would look like a first start.
  await statuses.follow();
  return {
    lease: shared.lease,
    statuses,
    history: shared.history(sink),
    inbox: { ...createInbox('/', sink, shared.disk), directory: null },
    onStandby: () => void statuses.follow(),
    fileLedger: createFileLedger(
      {
        read: (name) => shared.files.read(LEDGER_FOLDER, name),
        write: (name, text, term) => shared.files.write(LEDGER_FOLDER, name, text, term),
      },
      paths.specs,
      `${hostname()}:${paths.specs}`,
    ),
    forWeb: {
      queueIntent: (pending) => enqueueIntent('/', pending, shared.disk),
      isWaiting: (id) => isIntentPending('/', id, shared.disk),
      async events({ level, after, ...query }) {
        const latestEvents = await shared.latest({ ...query, levels: levelsFrom(level) });
        const events = latestEvents.map((event) => ({
          ...event,
          id: event.at,
          level: EVENTS[event.code as EventCode]?.level ?? 'info',
        }));
        return events.filter(({ id }) => id > after);
      },
    },
    close: () => shared.close(),
  };
}

function openLocalState(
  { paths: { status, state }, owner }: Pick<RunOptions, 'paths' | 'owner'>,
  { clock }: TableStateDeps,
  sink: EventSink,
): OpenState {
  assertSqliteLoads();
  const lease = createSqliteLease(join(status, '_lease.sqlite'), owner);
  const history = createHistory(join(state, 'history.sqlite'), clock, sink);
  return {
    lease,
    statuses: createStatusFiles(status),
    history,
    inbox: createInbox(state, sink),
    onStandby: () => {},
    forWeb: {
      queueIntent: (pending) => enqueueIntent(state, pending),
      isWaiting: (id) => isIntentPending(state, id),
      events: async ({ cluster, ...query }) =>
        readEvents(join(state, 'history.sqlite'), { ...query, ...(cluster !== null && { cluster }) }),
    },
    async close() {
      lease.close();
      history.close();
    },
  };
}
