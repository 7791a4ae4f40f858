import { SKEP } from '../../../model/commands.ts';
import type { Move, RolloutMove } from '../../../model/data/move.ts';
import { clearedBy, commandStep } from '../../../model/diagnosis.ts';
import type { Hold } from '../../../model/hold.ts';
import type { Rollout } from '../../../model/record.ts';
import { retriedAt } from '../../../model/retry.ts';
import type { Node } from '../nodes.ts';
import type { Situation } from '../situation.ts';

/**
 * Records a rollout's attempts to move volumes. Apart from giving way, no volume gets a second attempt for the same
 * machine spec until `skep retry --rollout`. So a failure does not loop, and an operator's move back stands.
 */

/** A move that has given way this often is unlikely ever to finish. */
const MAX_CANCELLATIONS = 3;

export type Attempt = Pick<RolloutMove, 'volumes' | 'from' | 'to' | 'why'>;

const overlaps = (entry: RolloutMove, volumes: readonly string[], hash: string | undefined): boolean =>
  entry.hash === hash && entry.volumes.some((volume) => volumes.includes(volume));

const isSinceRetry = (entry: RolloutMove, { record }: Situation): boolean =>
  entry.retriedAt >= retriedAt(record.intents, 'rollout');

/** The rollout with an attempt that starts now, in place of the earlier ones for its volumes. */
export function withAttempt(rollout: Rollout, attempt: Attempt, situation: Situation): Rollout {
  const { nodes, desired, record, now } = situation;
  const nodeOf = (hostname: string) => nodes.find(({ member }) => member?.hostname === hostname);
  const hash = nodeOf(attempt.from)?.pool?.machineHash ?? '';
  const { moves = [] } = rollout;
  const earlier = moves.filter((entry) => overlaps(entry, attempt.volumes, hash));
  const cancellations = earlier.find((entry) => isSinceRetry(entry, situation))?.cancellations ?? 0;
  const retained = moves.filter(
    (entry) =>
      !earlier.includes(entry) &&
      (nodeOf(entry.from) || desired.pools.some(({ machineHash }) => machineHash === entry.hash)),
  );
  return {
    ...rollout,
    moves: [...retained, { ...attempt, hash, at: now, retriedAt: retriedAt(record.intents, 'rollout'), cancellations }],
  };
}

/** The rollout with the start or the outcome of its move, as this reconciliation records that move. */
export function withMove(rollout: Rollout | null, move: Move | undefined, situation: Situation): Rollout | null {
  if (!rollout || !move?.rollout) return rollout;
  const { sources: volumes, from, to, asked, why } = move;
  if (asked !== situation.record.backups?.move?.asked) return withAttempt(rollout, { volumes, from, to }, situation);
  const moves = rollout.moves?.map((recorded): RolloutMove => {
    if (recorded.at !== asked || recorded.why === why) return recorded;
    // A cancellation can come too late.
    const { why: _, ...entry } = recorded;
    const isPostponed = move.rollout?.isPostponed && !entry.isPostponed;
    return {
      ...entry,
      ...(why !== undefined && { why }),
      ...(isPostponed && { isPostponed, cancellations: entry.cancellations + 1 }),
    };
  });
  return moves ? { ...rollout, moves } : rollout;
}

/** The hold on the replacement of a node if one of its volumes has had its attempt. Otherwise null. */
export function attemptHold({ machine, pool }: Node, volumes: readonly string[], situation: Situation): Hold | null {
  const { rollout, cluster } = situation.record;
  const attempt = rollout?.moves?.findLast(
    (entry) =>
      overlaps(entry, volumes, pool?.machineHash) &&
      isSinceRetry(entry, situation) &&
      !(entry.isPostponed && entry.cancellations < MAX_CANCELLATIONS),
  );
  if (!attempt) return null;
  const { to, why, isPostponed, cancellations } = attempt;
  const subject = attempt.volumes.join(', ');
  const outcome = isPostponed ? `was postponed ${cancellations} times` : 'did not take place';
  return {
    reason: 'ReplacementHeld',
    what: `replace ${machine.id}`,
    why:
      why === undefined
        ? `the rollout has moved ${subject} to ${to} once, and does not repeat that by itself`
        : `the move of ${subject} to ${to} ${outcome}: ${why}`,
    ...clearedBy(
      commandStep('fix the cause, and run ', SKEP.retry(cluster, 'rollout')),
      'or revert the change to the machines in the spec',
    ),
    ask: 'retry',
  };
}
