/**
 * Durations in a simulated world, in milliseconds. "Measured" values come from real engines (20.10 and 28.5) in
 * containers. The simulation uses one fixed value from each range, so that it is deterministic.
 */

/** From an accepted join until the node is listed. Measured: 0.6–0.7 s for four concurrent joins, counted from init. */
export const JOIN_MS = 400;
/** How long a new member is `unknown` before its agent connects. An estimated share of the measured join time. */
export const FIRST_SESSION_MS = 200;
/** From promotion to Raft peer, and from peer to reachable. Measured together: 0.6–1.0 s. */
export const PEER_MS = 500;
export const CONTACT_MS = 300;
/** From a follower's demotion until it leaves the manager list. Measured: 0.04–0.1 s. */
export const DEMOTE_MS = 100;
/** The same for the leader. Measured: 0.05–1.2 s. A hung request twice took 30 s; inject a fault to simulate that. */
export const DEMOTE_LEADER_MS = 600;
/**
 * Leadership transfer, during which no manager responds. An estimate within the 1.2 s measured for the whole demotion.
 */
export const HANDOVER_MS = 500;
/** From the leader's death until a new leader responds. Measured: 9.6–15.3 s. */
export const ELECTION_MS = 10_000;
/** A single manager does not wait for votes. Not measured. */
export const ELECTION_ALONE_MS = 500;
/** How long members are `unknown` after a leader change. An estimate below the 5 s heartbeat period. */
export const REPORT_MS = 3_000;
/** From a crash, leave or lost connection until the node is Down. Measured: 10.2–15.4 s. */
export const DOWN_MS = 12_000;
/** From a lost connection until the manager is reported as unreachable. An estimate that models the reporting lag. */
export const UNREACHABLE_MS = 1_000;
/** Time for a running manager to rejoin Raft after another forced a new cluster. SwarmKit waits 16 s twice. */
export const REJOIN_RAFT_MS = 32_000;
/**
 * Interval at which the leader tries to evict Raft peers that are not in the node list (SwarmKit,
 * manager/role_manager.go).
 */
export const EVICT_MS = 5_000;
/** A root CA rotation with all members available. Measured: 3 s. */
export const ROTATION_MS = 3_000;
/** Boot time after power returns. Equals the default of `simulated.bootTime`. */
export const BOOT_MS = 2_000;
/** Engine downtime during an apt upgrade. Measured: 10–20 s. */
export const ENGINE_UPGRADE_MS = 15_000;
/** Engine downtime during a server reboot. An estimate for a virtual machine. */
export const REBOOT_MS = 40_000;
/** From a machine's restart until its member is Ready again. Measured: 1.2 s. */
export const RESTART_MS = 1_200;
/** From thawing a frozen machine until Ready. Measured: 7 s. */
export const THAW_MS = 7_000;
/** From the return of a worker's network until Ready. Measured: 2 s. */
export const HEAL_MS = 2_000;
/** From the return of a manager's network until reachable. Measured: 40–50 s. */
export const HEAL_MANAGER_MS = 45_000;
/** From placing a task until it runs. Measured: all tasks run again 0.3–0.9 s after a drain. */
export const TASK_START_MS = 300;
/** From a task's failure until its replacement is created: Docker's default `restart_policy.delay`. */
export const RESTART_DELAY_MS = 5_000;
/** Time for a cooperative task to stop. Not measured. */
export const TASK_STOP_MS = 200;
/** From the return of a Down node until its old containers have exited. Measured: 3 s after their replacements started. */
export const LATE_STOP_MS = 3_000;
/** Time for a container with mounts to stop after its service was removed: Docker's default `stop_grace_period`. */
export const REMOVAL_STOP_MS = 10_000;
/** From an update's last task until the update completes: SwarmKit's default `Monitor`. */
export const MONITOR_MS = 5_000;
/** From one start of a failing task to the next. */
export const CRASH_LOOP_PERIOD_MS = RESTART_DELAY_MS + TASK_START_MS;
