import { z } from 'zod';
import type { Stored } from '../stored.ts';

export interface SwarmSecurity {
  /**
   * When the root certificate expires, in ms since the epoch. Null if unreadable. Docker does not report the expiry of
   * node certificates.
   */
  readonly rootExpiresAt: number | null;
  /** True if a restarted manager waits for the unlock key. */
  readonly autolock: boolean;
  /** Docker's `ForceRotate`. Changing it rotates the root certificate. Omitted by older agents. */
  readonly rootRotations?: number;
}

/** Settings that a recovery needs, and that a swarm without a quorum cannot report. */
export const knownSecuritySchema = z.object({ autolock: z.boolean(), rootRotations: z.number() });
export type KnownSecurity = Stored<typeof knownSecuritySchema>;
/** Docker's defaults for a new swarm. */
export const DEFAULT_SWARM_SECURITY: KnownSecurity = { autolock: false, rootRotations: 0 };
