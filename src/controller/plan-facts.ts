import type { ClusterName } from '../model/ids.ts';
import { fromIsoTime } from '../model/iso-time.ts';
import type { StatusFile } from '../model/status/status.ts';
import type { PlanFacts } from './plan/situation.ts';
import type { Reconciliation } from './reconcile-context.ts';

/** What the planner needs to know about the controller and the previous status. */
export function factsFor(
  cluster: ClusterName,
  context: Reconciliation,
  now: number,
  previousStatus: StatusFile | null,
): PlanFacts {
  return {
    owner: context.owner,
    term: context.term,
    ...(context.keeper && { keeper: context.keeper }),
    takesOver: context.takesOver ?? false,
    writer: context.writer,
    listedAt: context.listedAt,
    deletionsLastHour: context.ledger.countOthers(cluster, now),
    maxDeletions: context.maxDeletions,
    unreachableSince: unreachableSinceOf(previousStatus, context),
    ...(context.succession && { succession: context.succession }),
    announced: {
      graceMs: context.deletionGraceMs,
      deletesAt: announcedDeletionTime(previousStatus, context.term, now),
    },
  };
}

/**
 * Returns the time since which every observation has failed. Time before this term does not count, because after a
 * power outage the managers need time to elect a leader.
 */
function unreachableSinceOf(previousStatus: StatusFile | null, { leadsSince = 0 }: Reconciliation): number | null {
  return previousStatus?.status.staleSince ? Math.max(fromIsoTime(previousStatus.status.staleSince), leadsSince) : null;
}

/**
 * Ignores a deadline that passed while no controller was running: an operator may have stopped the controller to save
 * the cluster.
 */
function announcedDeletionTime(previousStatus: StatusFile | null, term: number, now: number): number | null {
  if (!previousStatus?.status.deletesAt) return null;
  const deletesAt = fromIsoTime(previousStatus.status.deletesAt);
  return deletesAt > now || previousStatus.status.controller?.term === term ? deletesAt : null;
}
