import type { Wait } from '../../../model/plan.ts';
import type { Step } from '../../../model/step.ts';
import type { LiveSituation } from '../situation.ts';

/** Our choice: a new manager needed up to 2 s for the raft log on a busy machine (measured). */
const CATCH_UP_MS = 10_000;

/**
 * Why the leader is not demoted yet. It hands over to any manager that it reaches, also to one that joined a second ago.
 * While that one still applies the raft log it cannot stand for election: the swarm takes no change for 25 s, and often
 * has no leader after that (swarmkit, `TransferLeadership`). Null: nothing to wait for.
 */
export function handoverWait(steps: readonly Step[], { swarm, now, facts }: LiveSituation): Wait | null {
  const leader = swarm.members.find(({ manager }) => manager?.leader);
  if (facts.isForecast || !steps.some((step) => step.kind === 'demote' && step.node === leader?.id)) return null;
  // Also a moment ahead, since the clocks differ. One that is far ahead holds nothing up.
  const newest = swarm.members.find((m) => m !== leader && Math.abs(now - (m.changedAt ?? 0)) < CATCH_UP_MS);
  if (!newest) return null;
  return { what: `${newest.hostname} catches up with raft before the leader hands over`, recheckMs: 1_000 };
}
