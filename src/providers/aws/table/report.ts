import { z } from 'zod';
import { ok, type Result } from '../../../base/result.ts';
import type { ClusterName, MachineId, NodeId } from '../../../model/ids.ts';
import type { EngineView } from '../../../model/observed.ts';
import type { Problem } from '../../../model/problem.ts';
import type { Leaving } from '../../../model/swarm/leaving.ts';
import { type LocalDataItem, localDataItemSchema } from '../../../model/swarm/local-data-item.ts';
import { callAws } from '../problems.ts';
import { brandedString, problemSchema } from './field-types.ts';
import { decode, type ItemFormat, writeItem } from './item.ts';
import { reportKey } from './keys.ts';
import type { Table } from './table.ts';

/** A node's report about itself. Only that instance can write it. */
export interface Report {
  readonly machine: MachineId;
  /** The last poll that the agent saw before it queried the engine, or 0. */
  readonly look: number;
  /** Private address. Null if not known yet. */
  readonly address: string | null;
  /** Omitted if the instance has none, or the agent is older than 0.8. */
  readonly publicAddress?: string;
  /** Null if the engine is unreachable. */
  readonly engine: EngineView | null;
  /** The last request to the node and its result, if any. */
  readonly request: { readonly id: string; readonly problem: Problem | null } | null;
  /** Null unless the node knows that the provider will terminate it. */
  readonly leaving: Leaving | null;
  /**
   * The machine hash, from the tags set by the launch template. Omitted if the tag is missing or the agent is version
   * 0.3.
   */
  readonly hash?: string;
  /**
   * The node's local data, as last reported by its engine. Null if the engine never reported it, or responds but has
   * failed to list it. Omitted by agent releases that do not support this.
   */
  readonly things?: readonly LocalDataItem[] | null;
}

export const REPORT: ItemFormat<Report> = {
  what: 'the report of a node',
  format: 1,
  schema: z.object({
    machine: brandedString<MachineId>(),
    look: z.int(),
    address: z.string().nullable(),
    publicAddress: z.exactOptional(z.string()),
    engine: z
      .object({
        id: z.exactOptional(z.string()),
        version: z.string(),
        swarm: z.enum(['inactive', 'pending', 'active', 'locked', 'error']),
        nodeId: brandedString<NodeId>().nullable(),
        isManager: z.boolean(),
        error: z.string().nullable(),
        peers: z.exactOptional(z.array(brandedString<NodeId>())),
      })
      .nullable(),
    request: z.object({ id: z.string(), problem: problemSchema.nullable() }).nullable(),
    leaving: z.object({ cause: z.enum(['terminating', 'spot', 'rebalance']), at: z.number().nullable() }).nullable(),
    hash: z.exactOptional(z.string()),
    things: z.exactOptional(z.array(localDataItemSchema).nullable()),
  }),
  columns: ({ look }) => ({ look }),
};

/** A report expires after this time unless its node renews it. */
const REPORT_TTL_MS = 7 * 86_400_000;

/**
 * Fails with `conflict` if this node has already responded to a newer poll, or if its report was deleted with the
 * cluster.
 * @param source the instance and its time in ms since the epoch. With `isNew` (the default), this may be the node's first
 *   report. Otherwise a report must exist, so that a deleted one is not recreated
 */
export function writeReport(
  table: Table,
  cluster: ClusterName,
  source: { readonly arn: string; readonly now: number; readonly isNew?: boolean },
  report: Report,
  signal: AbortSignal,
) {
  const expires = Math.ceil((source.now + REPORT_TTL_MS) / 1_000);
  const format = { ...REPORT, columns: (value: Report) => ({ ...REPORT.columns(value), expires }) };
  const atMost = { look: report.look };
  const condition = source.isNew === false ? { atMost } : { atMost, orAbsent: true as const };
  return writeItem(table, reportKey(cluster, source.arn), format, report, condition, signal);
}

/**
 * Results are in the order of the instances, with null for an instance that has not reported. An unreadable report does
 * not fail the others.
 */
export async function readReports(
  table: Table,
  cluster: ClusterName,
  instanceArns: readonly string[],
  signal: AbortSignal,
): Promise<Result<readonly Result<Report | null, Problem>[], Problem>> {
  const keys = instanceArns.map((arn) => reportKey(cluster, arn));
  const rows = await callAws('the reports of the nodes', signal, () => table.read(keys, signal));
  return rows.ok ? ok(rows.value.map((row) => (row ? decode(REPORT, row) : ok(null)))) : rows;
}
