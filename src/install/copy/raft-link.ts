import type { Clock } from '../../base/clock.ts';
import { withTimeout } from '../../base/limit.ts';
import { isSameLease, type LeaseTimes } from '../../controller/loop/lease-times.ts';
import type { SharedState } from '../../model/installed/shared-state.ts';
import type { LocalSwarm, StoredState } from '../../providers/installed.ts';
import { LONG_OUTAGE_MS, RAFT_READ_TIMEOUT_MS } from './times.ts';

/** What a copy knows from its latest reads of the shared state. All times are monotonic. */
export interface RaftView {
  /** The last state that was read or written. Null if there was none. */
  readonly state: SharedState | null;
  /** The error of the latest read. Null if it succeeded. */
  readonly error: unknown;
  /** The last successful read. Null if there was none. */
  readonly readAt: number | null;
  /** When raft responded for the first time, or for the first time after a long outage. */
  readonly steadySince: number | null;
  /** When the lease was first seen as it is now. */
  readonly leaseSeenAt: number;
}

export interface RaftLink {
  view(): RaftView;
  read(signal: AbortSignal): Promise<StoredState>;
  /**
   * Applies `change` by compare-and-swap, and repeats it if another copy wrote first. `change` returns null to write
   * nothing. Returns whether it wrote.
   */
  update(change: (state: SharedState | null) => SharedState | null, signal: AbortSignal): Promise<boolean>;
}

/** Writers are the leader every 5 s, and rarely another copy, so repeated conflicts mean that reads are outdated. */
const MAX_UPDATE_ATTEMPTS = 5;

export function createRaftLink(swarm: LocalSwarm, clock: Clock, { callMs }: LeaseTimes): RaftLink {
  let view: RaftView = { state: null, error: null, readAt: null, steadySince: null, leaseSeenAt: clock.monotonic() };

  function remember(state: SharedState | null): void {
    const now = clock.monotonic();
    const wasSteady = view.readAt !== null && now - view.readAt < LONG_OUTAGE_MS;
    const isSame = isSameLease(state?.lease ?? null, view.state?.lease ?? null);
    const steadySince = wasSteady ? view.steadySince : now;
    view = { state, error: null, readAt: now, steadySince, leaseSeenAt: isSame ? view.leaseSeenAt : now };
  }

  async function read(signal: AbortSignal): Promise<StoredState> {
    try {
      const stored = await withTimeout(clock, RAFT_READ_TIMEOUT_MS, signal, (inner) => swarm.read(inner));
      remember(stored.state);
      return {
        state: stored.state,
        async replace(next, outer) {
          const isReplaced = await withTimeout(clock, callMs, outer, (inner) => stored.replace(next, inner));
          if (isReplaced) remember(next);
          return isReplaced;
        },
      };
    } catch (error) {
      if (!signal.aborted) view = { ...view, error };
      throw error;
    }
  }

  return {
    view: () => view,
    read,
    async update(change, signal) {
      for (let attempt = 0; attempt < MAX_UPDATE_ATTEMPTS; attempt++) {
        const stored = await read(signal);
        const next = change(stored.state);
        if (next === null) return false;
        if (await stored.replace(next, signal)) return true;
      }
      throw new Error('the lease (the config skep-lease) changed during every attempt to update it');
    },
  };
}

export const hasQuorum = ({ error, readAt }: RaftView): boolean => error === null && readAt !== null;
