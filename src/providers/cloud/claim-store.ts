import { z } from 'zod';
import type { ClusterName, MachineId } from '../../model/ids.ts';
import type { TextStore } from '../remote/host-store.ts';
import type { MachineClaim, StoredClaims } from './machine-claim.ts';

const claimSchema = z.object({
  name: z.string().transform((name) => name as MachineId),
  pool: z.string(),
  zone: z.string(),
  hash: z.string(),
  at: z.number(),
  id: z.exactOptional(z.string()),
  isListed: z.exactOptional(z.literal(true)),
  hostKey: z.exactOptional(z.string()),
  againAt: z.exactOptional(z.number()),
  isGoing: z.exactOptional(z.literal(true)),
  isFound: z.exactOptional(z.literal(true)),
  isMissing: z.exactOptional(z.literal(true)),
});
/** The stored format calls claims `orders`. */
const storedSchema = z
  .object({
    account: z.string().nullable(),
    orders: z.array(claimSchema),
    emptySince: z.exactOptional(z.number()),
  })
  .transform(({ orders, ...others }): StoredClaims => ({ ...others, claims: orders }));

const serializeClaims = ({ account, claims, ...others }: StoredClaims): string =>
  `${JSON.stringify({ account, orders: claims, ...others }, null, 2)}\n`;

/** Persists each cluster's machine claims. Rejects if they cannot be read or written. */
export interface ClaimStore {
  /** Returns null if nothing is stored for the cluster. */
  read(cluster: ClusterName): Promise<StoredClaims | null>;
  /**
   * Changes to one cluster are serialized. Returning null from `next` deletes all its claims. Resolves once the change
   * is stored.
   */
  change(cluster: ClusterName, next: (stored: StoredClaims | null) => StoredClaims | null): Promise<void>;
  close(): Promise<void>;
}

export function createClaimStore(store: TextStore): ClaimStore {
  const pendingChanges = new Map<ClusterName, Promise<void>>();

  async function read(cluster: ClusterName): Promise<StoredClaims | null> {
    const text = await store.read(cluster);
    if (text === null) return null;
    const claims = parseStoredClaims(text);
    // Unreadable claims must not be treated as empty, or skep would create every machine again.
    if (claims === null)
      throw new Error(
        `they are corrupt or were written by a newer skep: run the latest skep, or remove ${store.locationOf(cluster)} so that skep rediscovers the machines by their tags`,
      );
    return claims;
  }

  async function write(
    cluster: ClusterName,
    next: (stored: StoredClaims | null) => StoredClaims | null,
  ): Promise<void> {
    const stored = await read(cluster);
    const changed = next(stored);
    if (changed === null) await store.remove(cluster);
    else if (changed !== stored) await store.write(cluster, serializeClaims(changed));
  }

  return {
    read,
    change(cluster, next) {
      const previous = pendingChanges.get(cluster) ?? Promise.resolve();
      const change = previous.catch(() => {}).then(() => write(cluster, next));
      pendingChanges.set(cluster, change);
      return change;
    },
    close: () => store.close(),
  };
}

export const withClaims = (stored: StoredClaims | null, claims: readonly MachineClaim[]): StoredClaims => {
  const { account = null, claims: existing = [], ...rest } = stored ?? {};
  const names = new Set(existing.map(({ name }) => name));
  return { account, ...rest, claims: [...existing, ...claims.filter(({ name }) => !names.has(name))] };
};

const updateClaim = (
  stored: StoredClaims | null,
  name: MachineId,
  changes: Partial<MachineClaim>,
): StoredClaims | null =>
  stored && {
    ...stored,
    claims: stored.claims.map((claim) => (claim.name === name ? { ...claim, ...changes } : claim)),
  };

/** Never overwrites an ID: a late response may report a duplicate after the first machine has become a node. */
export const withId = (stored: StoredClaims | null, name: MachineId, id: string): StoredClaims | null =>
  updateClaim(stored, name, { id: stored?.claims.find((claim) => claim.name === name)?.id ?? id });

/** Records the zone that the next create request names, unless an earlier request has produced a machine meanwhile. */
export const withZone = (stored: StoredClaims | null, name: MachineId, zone: string): StoredClaims | null =>
  stored?.claims.find((claim) => claim.name === name)?.id === undefined ? updateClaim(stored, name, { zone }) : stored;

/** Records when the listing first became suspect. */
export const withEmptySince = (stored: StoredClaims | null, timestamp: number): StoredClaims | null =>
  stored && stored.emptySince === undefined ? { ...stored, emptySince: timestamp } : stored;

export const withRetryTime = (stored: StoredClaims | null, name: MachineId, againAt: number): StoredClaims | null =>
  updateClaim(stored, name, { againAt });

/**
 * Marks a machine as being deleted, so that an empty listing is trusted once the last machine is gone.
 *
 * @param missing machines absent from the listing that contains this one
 * @param account the account of that listing, or null if unknown
 */
export function withDeleting(
  stored: StoredClaims | null,
  name: MachineId,
  missing: readonly MachineId[] = [],
  account: string | null = null,
): StoredClaims | null {
  const deleting = updateClaim(stored, name, { isGoing: true });
  const updated = missing.reduce(
    (current, missingName) => updateClaim(current, missingName, { isMissing: true }),
    deleting,
  );
  return updated && account !== null ? { ...updated, account } : updated;
}

/** @param id the ID of the machine that has the key, or null if unknown */
export const withHostKey = (
  stored: StoredClaims | null,
  name: MachineId,
  hostKey: string,
  id: string | null,
): StoredClaims | null => updateClaim(id === null ? stored : withId(stored, name, id), name, { hostKey });

export const withoutClaim = (stored: StoredClaims | null, name: MachineId): StoredClaims | null =>
  stored && { ...stored, claims: stored.claims.filter((claim) => claim.name !== name) };

function parseStoredClaims(text: string): StoredClaims | null {
  try {
    return storedSchema.safeParse(JSON.parse(text)).data ?? null;
  } catch {
    return null;
  }
}
