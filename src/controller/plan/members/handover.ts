import type { Wait } from '../../../model/plan.ts';
import type { Step } from '../../../model/step.ts';
import type { LiveSituation } from '../situation.ts';

/** A new manager needed up to 2 s to apply the Raft log on a busy machine (measured). */
const CATCH_UP_MS = 10_000;

/**
 * The wait that delays the leader's demotion until new managers have caught up. Null if `steps` do not demote the
 * leader, no other member has changed recently, or this is a forecast. The leader transfers leadership to any reachable
 * manager, even one that has just joined. That manager cannot stand for election while it applies the Raft log, so the
 * swarm rejects changes for 25 s and often has no leader afterwards (swarmkit, `TransferLeadership`).
 */
export function handoverWait(steps: readonly Step[], { swarm, now, facts }: LiveSituation): Wait | null {
  const leader = swarm.members.find(({ manager }) => manager?.leader);
  if (facts.isForecast || !steps.some((step) => step.kind === 'demote' && step.node === leader?.id)) return null;
  // Allow for clock skew by including the near future. A timestamp far in the future does not block.
  const recentlyChanged = swarm.members.find((m) => m !== leader && Math.abs(now - (m.changedAt ?? 0)) < CATCH_UP_MS);
  if (!recentlyChanged) return null;
  return {
    what: `${recentlyChanged.hostname} catches up with the Raft log before leadership is transferred`,
    recheckMs: 1_000,
  };
}
