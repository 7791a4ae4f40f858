import type { Clock } from '../../base/clock.ts';
import type { EventSink } from '../../base/events.ts';
import { sleepUnlessAborted } from '../../controller/loop/lease-times.ts';
import { type CopyFacts, exclusionOf, otherLeaderOf } from './eligibility.ts';
import { hasQuorum } from './raft-link.ts';
import { LONG_OUTAGE_MS, SWARM_LEASE_TIMES } from './times.ts';

/** Longer than an operator's confirmation of a recovery is valid. */
const APPOINTMENT_TTL_MS = 20 * 60_000;
const POLL_MS = 500;

/** An operator's choice of this copy to recover a swarm that has no quorum, and so no lease. */
export interface Appointment {
  /** True from the request on. Other copies then do not acquire the lease. */
  isAnnounced(): boolean;
  /** True once no other copy can be leading. */
  isActive(): boolean;
  /** Returns why this copy cannot be appointed, or null once it is. */
  request(signal: AbortSignal): Promise<string | null>;
  /** For a copy that leads already. */
  extend(): void;
  end(): void;
}

export function createAppointment(facts: () => CopyFacts, clock: Clock, sink: EventSink): Appointment {
  const startedAt = clock.monotonic();
  let waiting = 0;
  let activeUntil = Number.NEGATIVE_INFINITY;
  const isActive = (): boolean => clock.monotonic() < activeUntil;
  const extend = (): void => {
    activeUntil = clock.monotonic() + APPOINTMENT_TTL_MS;
  };

  function objection(now: CopyFacts): string | null {
    if (hasQuorum(now.raft)) return 'the swarm has a quorum';
    const rival = otherLeaderOf(now) ?? now.peers.find(({ isAppointed }) => isAppointed)?.machine;
    return rival ? `the copy on ${rival} is leading, or is already recovering the swarm` : exclusionOf(now);
  }

  /**
   * A copy acquires the lease only shortly after asking its peers. So one lease time after the announcement, it has
   * either seen the announcement or reports that it leads. If raft returns later, the long outage makes it ask again.
   */
  function hasWaited({ now, raft, peers }: CopyFacts, announcedAt: number): boolean {
    const quietAt = announcedAt + SWARM_LEASE_TIMES.leaseMs;
    const hasAskedAll = peers.every(({ polledAt }) => polledAt !== null && polledAt >= quietAt);
    return now >= quietAt && hasAskedAll && now - (raft.readAt ?? startedAt) >= LONG_OUTAGE_MS;
  }

  return {
    isAnnounced: () => waiting > 0 || isActive(),
    isActive,
    extend,
    async request(signal) {
      const announcedAt = clock.monotonic();
      waiting += 1;
      try {
        while (!signal.aborted) {
          const now = facts();
          const reason = objection(now);
          if (reason !== null) return reason;
          if (hasWaited(now, announcedAt)) {
            extend();
            sink.emit('SKP422');
            return null;
          }
          await sleepUnlessAborted(clock, POLL_MS, signal);
        }
        return 'the request was canceled';
      } finally {
        waiting -= 1;
      }
    },
    end() {
      activeUntil = Number.NEGATIVE_INFINITY;
    },
  };
}
