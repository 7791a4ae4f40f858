import { z } from 'zod';
import type { ClusterName, MachineId, SwarmId } from '../../../model/ids.ts';
import type { LiveSwarmOptions, SwarmInitOptions } from '../../../model/swarm/swarm-view.ts';
import { brandedString } from './field-types.ts';
import { type ItemFormat, readItem, writeItem } from './item.ts';
import { foundingKey } from './keys.ts';
import type { Table } from './table.ts';

/** The one machine that may initialize a cluster's swarm (the founder), and the resulting swarm. */
export interface FounderClaim {
  readonly founder: MachineId;
  /** Unique per appointment. Lets the founder recognize its own item after a lost response. */
  readonly nonce: string;
  readonly term: number;
  readonly options: SwarmInitOptions & LiveSwarmOptions;
  /** Null until the swarm is initialized. */
  readonly swarm: SwarmId | null;
}

export const FOUNDING: ItemFormat<FounderClaim> = {
  what: 'the swarm initialization record',
  format: 1,
  schema: z.object({
    founder: brandedString<MachineId>(),
    nonce: z.string(),
    term: z.int(),
    options: z.object({
      addressPools: z.array(z.string()),
      subnetSize: z.int(),
      dataPathPort: z.int(),
      taskHistoryLimit: z.int(),
      dispatcherHeartbeatMs: z.number(),
      certExpiryMs: z.number(),
    }),
    swarm: brandedString<SwarmId>().nullable(),
  }),
  columns: ({ nonce, term, swarm }) => ({ nonce, term, ...(swarm === null ? {} : { swarm }) }),
};

export const readFounding = (table: Table, cluster: ClusterName, signal: AbortSignal) =>
  readItem(table, foundingKey(cluster), FOUNDING, signal);

/**
 * Appoints a founder, replacing any that has not initialized a swarm. Called by the controller. Fails with `conflict`
 * if a swarm exists or a newer term made an appointment.
 * @param lost the swarm that was declared lost, which is required to initialize a second one
 */
export function appointFounder(
  table: Table,
  cluster: ClusterName,
  appointment: Omit<FounderClaim, 'swarm'>,
  lost: SwarmId | null,
  signal: AbortSignal,
) {
  const atMost = { term: appointment.term };
  const condition =
    lost === null ? { lacks: ['swarm'], atMost, orAbsent: true as const } : { is: { swarm: lost }, atMost };
  return writeItem(table, foundingKey(cluster), FOUNDING, { ...appointment, swarm: null }, condition, signal);
}

/**
 * Publishes the swarm that the founder initialized. Fails with `conflict` if another founder was appointed or the item
 * already names a swarm. After a lost response that may be this swarm, so read the item to check.
 */
export function publish(
  table: Table,
  cluster: ClusterName,
  founding: FounderClaim,
  swarm: SwarmId,
  signal: AbortSignal,
) {
  const condition = { is: { nonce: founding.nonce }, lacks: ['swarm'] };
  return writeItem(table, foundingKey(cluster), FOUNDING, { ...founding, swarm }, condition, signal);
}
