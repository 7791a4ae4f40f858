import { REMEDIATION_COMMANDS, SKEP } from '../../../model/commands.ts';
import type { Move, RolloutMove } from '../../../model/data/move.ts';
import { moveThatLeftInPlace } from '../../../model/data/move-source.ts';
import { nodesRunning } from '../../../model/data/volume-locations.ts';
import { copiesOfSources, isCurrent } from '../../../model/data/volumes.ts';
import { type Advice, clearedBy, commandStep } from '../../../model/diagnosis.ts';
import type { Hold } from '../../../model/hold.ts';
import { isOutdated } from '../../../model/machine-hash.ts';
import { returnPrerequisite } from '../../../model/problems/recovery-steps.ts';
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

/** The hash of an operator's move. It matches no machine spec, so such a move counts as no attempt. */
const MANUAL = '';

/** The recorded moves without those of operators. */
export const attemptsOf = (rollout: Rollout | null): readonly RolloutMove[] =>
  (rollout?.moves ?? []).filter(({ hash }) => hash !== MANUAL);

/**
 * The rollout with an operator's move that has just done its work, so that the source gets the hold for its address. A move
 * back does not count, because it leaves a node whose address no client knows.
 */
function withManualMove(rollout: Rollout, move: Move, { nodes, record, now }: Situation): Rollout {
  const { sources: volumes, from, to, phase } = move;
  if (phase !== 'aside' || record.backups?.move?.phase === 'aside') return rollout;
  const [source, destination] = [from, to].map((hostname) => nodes.find(({ member }) => member?.hostname === hostname));
  if (!source?.pool?.rollout.moveData || !isOutdated(source.machine, source.pool, record)) return rollout;
  if (!destination?.pool || isOutdated(destination.machine, destination.pool, record)) return rollout;
  const others = (rollout.moves ?? []).filter((entry) => entry.hash !== MANUAL || entry.from !== from);
  return {
    ...rollout,
    moves: [...others, { volumes, from, to, hash: MANUAL, at: now, retriedAt: 0, cancellations: 0 }],
  };
}

/** The rollout with the start or the outcome of a move, as this reconciliation records that move. */
export function withMove(rollout: Rollout | null, move: Move | undefined, situation: Situation): Rollout | null {
  if (!rollout || !move) return rollout;
  if (!move.rollout) return withManualMove(rollout, move, situation);
  const { sources: volumes, from, to, asked, why } = move;
  const isKnown = asked === situation.record.backups?.move?.asked || rollout.moves?.some(({ at }) => at === asked);
  if (!isKnown) return withAttempt(rollout, { volumes, from, to }, situation);
  const moves = rollout.moves?.map((earlier): RolloutMove => {
    if (earlier.at !== asked) return earlier;
    // The phase answers the last retry, so its failure needs another one.
    const recorded =
      move.phase === 'aside' ? { ...earlier, retriedAt: retriedAt(situation.record.intents, 'rollout') } : earlier;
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

/** An attempt whose move left its superseded files in the source's volumes. `skep retry --rollout` repeats that phase. */
interface FailedAside {
  readonly attempt: RolloutMove;
  readonly move: Move;
}

/** The failure on this node, while the services of its move are still on the destination. */
export function failedAsideOn(node: Node, { record, copies, swarm }: LiveSituation): FailedAside | undefined {
  return copies.flatMap((copy) => {
    const move = copy.disk?.node === node.member?.hostname && moveThatLeftInPlace(copy, record, swarm.services);
    const attempt = move && record.rollout?.moves?.find(({ at }) => at === move.asked);
    return move && attempt ? { attempt, move } : [];
  })[0];
}

/**
 * The hold on the replacement of a node with such a move. Null after `skep retry --rollout`, if that phase can run. It does not
 * run without the destination, because it would replace the record of a later move, which names the latest snapshots.
 */
export function failedAsideHold(
  { machine }: Node,
  { attempt, move }: FailedAside,
  situation: LiveSituation,
): Hold | null {
  const { volumes, from, to } = attempt;
  const { cluster } = situation.record;
  const hold = {
    reason: 'ReplacementHeld',
    what: `replace ${machine.id}`,
    why: `${volumes.join(', ')} has moved to ${to}, but skep could not set the old files aside on ${from}: ${move.trouble}`,
  } as const;
  if (reachableNode(to, situation) === null) {
    const advice = `if ${to} is lost, choose between the files on ${from} and the other copies. The steps are in `;
    const access = `skep cannot reach the engine of ${to}. If that node still exists, restore access to it`;
    return { ...hold, ...clearedBy(access, commandStep(advice, SKEP.status(cluster))) };
  }
  const prerequisite = returnPrerequisite(situation.record);
  if (!isSinceRetry(attempt, situation) && !prerequisite) return null;
  const retry = commandStep('fix the cause, and run ', SKEP.retry(cluster, 'rollout'));
  return { ...hold, ...clearedBy(prerequisite, retry), ask: 'retry' };
}

/** Whether the attempt was canceled, its destination has nothing but its download, and its source has the original. */
export function hasLeftOnlyDownload({ from, to, volumes, why, at }: RolloutMove, situation: LiveSituation): boolean {
  const last = situation.record.backups?.move;
  if (last?.asked === at && !last.isFresh) return false;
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
    copiesOfSources(copies, volumes).every(({ mark }) => mark !== 'lost') &&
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
