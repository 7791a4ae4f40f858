import { access } from 'node:fs/promises';
import { join } from 'node:path';
import { type Level, levelsFrom } from '../../base/events.ts';
import { CliError } from '../../base/exit.ts';
import { ownerOf } from '../../controller/store/owner.ts';
import { describeDuration } from '../../model/cluster-spec/duration.ts';
import type { Paths } from '../../model/paths.ts';
import { assertFleetComplete } from '../../report/complete-fleet.ts';
import { readFleet } from '../../report/status-files.ts';
import type { CliContext } from '../context.ts';

/** A past event or change. */
export interface EventLogEntry {
  /** ms since the epoch */
  readonly at: number;
  readonly cluster: string | null;
  /** The event's code; empty for a change that comes from a status file. */
  readonly code: string;
  readonly text: string;
}

export interface EventLogQuery {
  /** Null for all clusters. */
  readonly cluster: string | null;
  readonly level: Level;
  readonly limit: number;
}

/** The controller's history database. */
const historyPath = (state: string): string => join(state, 'history.sqlite');

/** The latest entries, oldest first. Reads the history or, if there is none, the changes listed in the status files. */
export async function readLog(
  query: EventLogQuery,
  paths: Paths,
  context: CliContext,
): Promise<readonly EventLogEntry[]> {
  if (paths.table !== undefined) return fromTable(paths.table, query, paths, context);
  const path = historyPath(paths.state);
  const exists = await access(path).then(
    () => true,
    () => false,
  );
  return exists ? fromHistory(path, query) : fromStatuses(paths.status, query);
}

async function fromHistory(path: string, { cluster, level, limit }: EventLogQuery): Promise<readonly EventLogEntry[]> {
  const [{ readEvents }, { assertSqliteLoads }] = await Promise.all([
    import('../../controller/store/read-history.ts'),
    import('../../controller/store/need-sqlite.ts'),
  ]);
  assertSqliteLoads();
  try {
    return readEvents(path, { ...(cluster === null ? {} : { cluster }), level, limit });
  } catch (error) {
    throw new CliError(`${path} cannot be read: ${(error as Error).message}`);
  }
}

async function fromTable(
  table: string,
  { cluster, level, limit }: EventLogQuery,
  paths: Paths,
  context: CliContext,
): Promise<readonly EventLogEntry[]> {
  const owner = await ownerOf(null, paths, context);
  const shared = await context.sharedState(table, owner, paths.instances?.[owner]?.region);
  try {
    return await shared.latest({ cluster, levels: levelsFrom(level), limit });
  } catch (error) {
    throw new CliError(`table ${table} cannot be read: ${(error as Error).message}`);
  } finally {
    await shared.close();
  }
}

async function fromStatuses(statusDir: string, { cluster, limit }: EventLogQuery): Promise<readonly EventLogEntry[]> {
  const fleet = await readFleet(statusDir);
  if (!fleet.clusters.some(({ metadata }) => metadata.name === cluster)) assertFleetComplete(fleet, statusDir);
  const entries = fleet.clusters
    .filter(({ metadata }) => cluster === null || metadata.name === cluster)
    .flatMap(({ metadata, status }) =>
      status.history.map(({ at, change, durationMs, result }): EventLogEntry => {
        const text = `${result === 'Deleted' ? change : `${change}: ${result}`} after ${describeDuration(durationMs)}`;
        return { at: Date.parse(at), cluster: metadata.name, code: '', text };
      }),
    );
  return entries.sort((a, b) => a.at - b.at).slice(-limit);
}
