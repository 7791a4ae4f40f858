import type { LeaseTimes } from '../../controller/loop/lease-times.ts';

/**
 * A leader survives a raft election, which takes 10 to 20 s. A standby sees the last renewal at most 1.2 s late, so it
 * takes over within 29 s of a crash. Only renewals write to the raft log.
 */
export const SWARM_LEASE_TIMES: LeaseTimes = {
  leaseMs: 27_000,
  renewMs: 5_000,
  renewDeadlineMs: 23_000,
  pollMs: 1_000,
  pollJitter: 0.2,
  callMs: 5_000,
};

/** Timeout for a read from raft. Shorter than `callMs`, so that a copy that may act alone has time to do so. */
export const RAFT_READ_TIMEOUT_MS = 4_000;
/** Raft starts an election 10 to 20 s after it has lost its leader, and may need a second one. */
export const ELECTION_WAIT = { limitMs: 60_000, pauseMs: 2_000 };
/** After this long without raft, an operator may have appointed another copy, or declared this manager lost. */
export const LONG_OUTAGE_MS = 2 * SWARM_LEASE_TIMES.leaseMs;
/** A copy starts observing after this long without a leader. A normal failover is faster. */
export const OBSERVE_AFTER_MS = 40_000;

export const PEER_POLL_MS = 3_000;
/** Longer than ssh's connect timeout of 5 s. */
export const PEER_TIMEOUT_MS = 7_000;
/** A peer's report counts for this long after it was requested. Must be less than `leaseMs - callMs`. */
export const PEER_REPORT_TTL_MS = 20_000;
/** Interval for reading the cluster record on each manager. */
export const RECORD_POLL_MS = 30_000;
/** Timeout for sending or fetching a file set. */
export const TRANSFER_TIMEOUT_MS = 30_000;

/** A copy that has handed the lease over leaves it to the standbys for this long. They poll it every second. */
export const YIELD_MS = 15_000;

export const DISK_CHECK_MS = 3_000;
/** A leader resigns once its disk has been unwritable for this long. With the handover, less than a lease time. */
export const RESIGN_AFTER_MS = 10_000;
