import { z } from 'zod';
import type { ClusterName, SwarmId } from '../../../model/ids.ts';
import { type ItemFormat, readItem, writeItem } from './item.ts';
import { joinKey } from './keys.ts';
import type { Table } from './table.ts';

/**
 * The details that a worker needs to join a swarm. The controller is not permitted to read this item. The manager join
 * token is never stored in the table.
 */
export interface PublishedJoinInfo {
  /** Addresses of all reachable managers, `host:port`. */
  readonly addresses: readonly string[];
  /** A secret. */
  readonly workerToken: string;
  /** Incremented on each change. */
  readonly revision: number;
}

export const JOIN_INFO: ItemFormat<PublishedJoinInfo> = {
  what: 'the swarm join information',
  format: 1,
  schema: z.object({ addresses: z.array(z.string()), workerToken: z.string(), revision: z.int() }),
  columns: ({ revision }) => ({ revision }),
};

export const readJoinInfo = (table: Table, cluster: ClusterName, swarm: SwarmId, signal: AbortSignal) =>
  readItem(table, joinKey(cluster, swarm), JOIN_INFO, signal);

/**
 * Written by a manager before it publishes a new swarm, and by the leader's agent when the addresses or token change.
 * Fails with `conflict` if another manager wrote first.
 * @param previous null if the item does not exist yet
 */
export function writeJoinInfo(
  table: Table,
  cluster: ClusterName,
  swarm: SwarmId,
  previous: PublishedJoinInfo | null,
  next: Omit<PublishedJoinInfo, 'revision'>,
  signal: AbortSignal,
) {
  const condition = previous ? { is: { revision: previous.revision } } : { orAbsent: true as const };
  const joinInfo = { ...next, revision: (previous?.revision ?? 0) + 1 };
  return writeItem(table, joinKey(cluster, swarm), JOIN_INFO, joinInfo, condition, signal);
}
