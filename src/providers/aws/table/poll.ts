import { z } from 'zod';
import { ok, type Result } from '../../../base/result.ts';
import type { ClusterName } from '../../../model/ids.ts';
import type { Problem } from '../../../model/problem.ts';
import { type ItemFormat, readItem, writeItem } from './item.ts';
import { pollKey } from './keys.ts';
import type { Table } from './table.ts';

/**
 * A poll: the controller's request that all nodes of a cluster report. A report with this poll's number was written
 * after the poll started.
 */
export interface AgentPoll {
  /** Sequence number, incremented for each poll. */
  readonly look: number;
  readonly term: number;
  /** The declared number of managers. Omitted if the controller did not specify it. */
  readonly managers?: number;
  /** When it was started, in ms since the epoch. Omitted by skep 0.7 and earlier. */
  readonly at?: number;
}

export const AGENT_POLL: ItemFormat<AgentPoll> = {
  what: 'the agent poll',
  format: 1,
  schema: z.object({
    look: z.int(),
    term: z.int(),
    managers: z.exactOptional(z.int()),
    at: z.exactOptional(z.number()),
  }),
  columns: ({ look, term }) => ({ look, term }),
};

export const readAgentPoll = (table: Table, cluster: ClusterName, signal: AbortSignal) =>
  readItem(table, pollKey(cluster), AGENT_POLL, signal);

/**
 * Starts a new poll. Fails with `conflict` if another controller started one concurrently or has a newer term.
 * @param managers the declared number, if known
 */
export async function startAgentPoll(
  table: Table,
  cluster: ClusterName,
  term: number,
  signal: AbortSignal,
  managers?: number,
  at?: number,
): Promise<Result<AgentPoll, Problem>> {
  const last = await readAgentPoll(table, cluster, signal);
  if (!last.ok) return last;
  const next = {
    look: (last.value?.look ?? 0) + 1,
    term,
    ...(managers !== undefined && { managers }),
    ...(at !== undefined && { at }),
  };
  const condition = last.value ? { is: { look: last.value.look }, atMost: { term } } : { orAbsent: true as const };
  const written = await writeItem(table, pollKey(cluster), AGENT_POLL, next, condition, signal);
  return written.ok ? ok(next) : written;
}
