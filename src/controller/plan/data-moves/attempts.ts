import { REMEDIATION_COMMANDS, SKEP } from '../../../model/commands.ts';
import { type Move, type RolloutMove, servicesInMove } from '../../../model/data/move.ts';
import { nodesRunning } from '../../../model/data/volume-locations.ts';
import { copiesOfSources, isCurrent } from '../../../model/data/volumes.ts';
import { type Advice, clearedBy, commandStep } from '../../../model/diagnosis.ts';
import type { Hold } from '../../../model/hold.ts';
import { pinnedNodeFromConstraints } from '../../../model/policy/pinned-node.ts';
import type { Rollout } from '../../../model/record.ts';
import { retriedAt } from '../../../model/retry.ts';
import { reachableNode } from '../backups/data-nodes.ts';
import { nodeNamed } from '../data/users.ts';
import { hasGuardedData, hasProtectedData, protectedDataOn } from '../drains/local-data.ts';
import type { Node } from '../nodes.ts';
import type { LiveSituation, Situation } from '../situation.ts';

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
export function withMove(recorded: Rollout | null, move: Move | undefined, situation: Situation): Rollout | null {
  const rollout = recorded && move ? withoutDisturbedAside(recorded, move) : recorded;
  if (!rollout || !move?.rollout) return rollout;
  const { sources: volumes, from, to, asked, why } = move;
  const isKnown = asked === situation.record.backups?.move?.asked || rollout.moves?.some(({ at }) => at === asked);
  if (!isKnown) return withAttempt(rollout, { volumes, from, to }, situation);
  const moves = rollout.moves?.map((earlier): RolloutMove => {
    if (earlier.at !== asked) return earlier;
    const recorded = withAsideOutcome(earlier, move, situation);
    if (recorded.why === why) return recorded;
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

/**
 * The rollout without a failed `aside` on the destination of this move. Even a canceled move takes those files out of their
 * volume, so repeating the phase would set an empty volume aside, and offer a return to it.
 */
function withoutDisturbedAside(rollout: Rollout, { to, sources }: Move): Rollout {
  const isDisturbed = ({ from, volumes, failedAside }: RolloutMove): boolean =>
    failedAside !== undefined && from === to && volumes.some((volume) => sources.includes(volume));
  if (!rollout.moves?.some(isDisturbed)) return rollout;
  const moves = rollout.moves.map((attempt) => {
    const { failedAside: _, ...rest } = attempt;
    return isDisturbed(attempt) ? rest : attempt;
  });
  return { ...rollout, moves };
}

/** The attempt with the failure of its move's phase `aside`, or without it while a retry repeats that phase. */
function withAsideOutcome(attempt: RolloutMove, move: Move, { record }: Situation): RolloutMove {
  const { failedAside, ...rest } = attempt;
  if (move.phase === 'aside' && failedAside) return { ...rest, retriedAt: retriedAt(record.intents, 'rollout') };
  const hasFailed = move.phase === 'over' && move.why === undefined && move.trouble !== undefined;
  return hasFailed && !failedAside ? { ...attempt, failedAside: move } : attempt;
}

/** The move that left its superseded files in the node's volumes, while its services are still on the destination. */
export function failedAsideOn(node: Node, { record, copies, swarm }: LiveSituation): RolloutMove | undefined {
  return record.rollout?.moves?.find(({ from, to, volumes, failedAside }) => {
    if (!failedAside || from !== node.member?.hostname) return false;
    const isOnSource = copiesOfSources(copies, volumes).some(
      ({ disk, mark }) => disk?.node === from && mark === 'superseded',
    );
    return (
      isOnSource &&
      servicesInMove(failedAside).every((name) => {
        const service = swarm.services.find((candidate) => candidate.name === name);
        return service && pinnedNodeFromConstraints(service) === to;
      })
    );
  });
}

/** The hold on the replacement of a node with such a move. Null after `skep retry --rollout`. */
export function failedAsideHold({ machine }: Node, attempt: RolloutMove, situation: Situation): Hold | null {
  const { volumes, from, to, failedAside } = attempt;
  if (!isSinceRetry(attempt, situation)) return null;
  return {
    reason: 'ReplacementHeld',
    what: `replace ${machine.id}`,
    why: `${volumes.join(', ')} has moved to ${to}, but skep could not set the old files aside on ${from}: ${failedAside?.trouble}`,
    ...clearedBy(commandStep('fix the cause, and run ', SKEP.retry(situation.record.cluster, 'rollout'))),
    ask: 'retry',
  };
}

/** Whether the attempt was canceled, its destination has nothing but its download, and its source has the original. */
export function hasLeftOnlyDownload({ from, to, volumes, why }: RolloutMove, situation: LiveSituation): boolean {
  const destination = nodeNamed(to, situation);
  if (why === undefined || !destination?.member || !hasGuardedData(destination, situation)) return false;
  const { machine, member } = destination;
  const { swarm, copies } = situation;
  const data = protectedDataOn(machine, member, swarm.services, swarm);
  const hasOnlyDownload =
    data.length > 0 &&
    data.every(({ name }) => volumes.includes(name)) &&
    !copies.some(
      (copy) => copy.disk?.node === to && (isCurrent(copy) || copy.unverified || copy.mark === 'superseded'),
    ) &&
    !swarm.services.some(
      (service) =>
        hasProtectedData(service) && service.localData.length > 0 && nodesRunning(service, swarm).includes(to),
    );
  return (
    hasOnlyDownload &&
    // Otherwise the download may be the last copy.
    reachableNode(from, situation) !== null &&
    !nodeNamed(from, situation)?.machine.leaving
  );
}

/** Gives up a destination that has nothing but the download of a canceled move. False if it may have other data. */
const discardAdvice = (attempt: RolloutMove, situation: LiveSituation): Advice =>
  hasLeftOnlyDownload(attempt, situation) &&
  commandStep(
    `${attempt.to} has only the download of that move. To let skep delete that node: `,
    REMEDIATION_COMMANDS.discardNodeData(situation.record.cluster, attempt.to),
  );

/** The hold on the replacement of a node if one of its volumes has had its attempt. Otherwise null. */
export function attemptHold(
  { machine, pool }: Node,
  volumes: readonly string[],
  situation: LiveSituation,
): Hold | null {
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
      discardAdvice(attempt, situation),
    ),
    ask: 'retry',
  };
}
