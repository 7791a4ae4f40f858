import { isSameLease } from '../../controller/loop/lease-times.ts';
import type { FileSetHead } from '../../model/installed/file-set.ts';
import { NO_HOLDER, type SharedState } from '../../model/installed/shared-state.ts';
import type { Lease, LeaseStore } from '../../model/lease.ts';
import { type LocalSwarm, NotAManagerError, type StoredState } from '../../providers/installed.ts';
import type { RaftLink } from './raft-link.ts';

/** A flag on this manager's disk. `set` returns once the value is durable. */
export interface DurableFlag {
  get(): boolean;
  set(value: boolean): Promise<void>;
}

export interface SwarmLeaseOptions {
  readonly link: RaftLink;
  readonly swarm: Pick<LocalSwarm, 'managers'>;
  readonly machine: string;
  readonly id: string;
  /** True only while the stored lease names this manager as `sole`. */
  readonly isSole: DurableFlag;
  readonly isAppointed: () => boolean;
  readonly activeFiles: () => FileSetHead | null;
  /** Why this copy may not acquire the lease in this state, or without raft if it is null. Null if it may. */
  readonly obstacle: (state: SharedState | null) => string | null;
}

/** A registration or a publication can change the shared state between a read and the write. */
const MAX_SWAP_ATTEMPTS = 3;

/**
 * The lease in the swarm's raft store. Two kinds of holder continue without raft, on a lease in memory:
 *
 * - The copy on a swarm's only manager, so that it can stop and upgrade its own engine. The stored lease says so, and
 *   no other copy acquires it. It is not renewed either, which saves the writes.
 * - A copy that an operator appointed for a recovery. It stores its lease as soon as raft responds.
 */
export function createSwarmLease(options: SwarmLeaseOptions): LeaseStore {
  const { link, swarm, machine, id, isSole, isAppointed, activeFiles, obstacle } = options;
  /** This copy's lease, if it is newer than the stored one. */
  let unstored: Lease | null = null;

  /** Returns null if raft is unavailable and this copy may continue without it. */
  async function readOrActAlone(signal: AbortSignal): Promise<StoredState | null> {
    try {
      const stored = await link.read(signal);
      if (stored.state?.sole !== machine) await isSole.set(false);
      return stored;
    } catch (error) {
      if (isAppointed() || (isSole.get() && !(error instanceof NotAManagerError))) return null;
      throw error;
    }
  }

  function leaseWithoutRaft(): Lease {
    return unstored ?? { holder: NO_HOLDER, term: link.view().state?.lease.term ?? 0, renewals: 0, released: true };
  }

  function leaseIn(state: SharedState | null): Lease {
    if (state === null) throw new Error('the swarm has no lease (the config skep-lease)');
    const { lease, sole } = state;
    if (unstored && (sole === machine || (isAppointed() && lease.term < unstored.term))) return unstored;
    // Only one process runs on a manager, so an earlier holder on this one has exited.
    return sole === machine && lease.holder !== id ? { ...lease, released: true } : lease;
  }

  /** Returns null if another copy changed the shared state first. */
  async function trySwap(seen: Lease | null, next: Lease, signal: AbortSignal): Promise<boolean | null> {
    const isAcquiring = seen?.holder !== id || seen.term !== next.term;
    const stored = await readOrActAlone(signal);
    if (stored === null) {
      if (isAcquiring) assertNoObstacle(null);
      unstored = next;
      return true;
    }
    const { state } = stored;
    if (state === null || !isSameLease(leaseIn(state), seen)) return false;
    const managers = await swarm.managers(signal);
    if (isAcquiring) assertNoObstacle(state);
    if (state.sole !== null && state.sole !== machine && managers.includes(state.sole) && !isAppointed())
      throw new Error(`${state.sole} last led as the only manager: start skep there, or demote that node`);
    const sole = managers.length === 1 && managers[0] === machine ? machine : null;
    const copies = Object.fromEntries(Object.entries(state.copies).filter(([name]) => managers.includes(name)));
    const files = isAcquiring ? state.files : newerOf(state.files, activeFiles());
    const isUnchanged = files === state.files && Object.keys(copies).length === Object.keys(state.copies).length;
    const isStored = state.lease.holder === id && state.lease.term === next.term && !next.released;
    if (sole !== null && isSole.get() && isStored && isUnchanged) {
      unstored = next;
      return true;
    }
    // The write may succeed without a response, and other copies could then acquire the lease.
    if (sole === null) await isSole.set(false);
    if (!(await stored.replace({ ...state, lease: next, sole, copies, files }, signal))) return null;
    unstored = null;
    if (sole !== null) await isSole.set(true);
    return true;
  }

  function assertNoObstacle(state: SharedState | null): void {
    const reason = obstacle(state);
    if (reason !== null) throw new Error(reason);
  }

  return {
    async read(signal) {
      const stored = await readOrActAlone(signal);
      return stored ? leaseIn(stored.state) : leaseWithoutRaft();
    },
    async swap(seen, next, signal) {
      for (let attempt = 0; attempt < MAX_SWAP_ATTEMPTS; attempt++) {
        const isSwapped = await trySwap(seen, next, signal);
        if (isSwapped !== null) return isSwapped;
      }
      throw new Error('the lease (the config skep-lease) changed during every attempt to update it');
    },
  };
}

/** A recovered swarm may have missed the publication of the files that its leader already has. */
const newerOf = (stored: FileSetHead | null, active: FileSetHead | null): FileSetHead | null =>
  (active?.sequence ?? 0) > (stored?.sequence ?? 0) ? active : stored;
