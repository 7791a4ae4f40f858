import { SKEP } from '../../../model/commands.ts';
import { DOWNTIME_PHASES, type Move } from '../../../model/data/move.ts';
import { clearedBy, commandStep } from '../../../model/diagnosis.ts';
import type { Hold } from '../../../model/hold.ts';
import { formatUtcTime } from '../../../model/iso-time.ts';
import { pinnedNodeFromConstraints } from '../../../model/policy/pinned-node.ts';
import { saveSnapshotStep } from '../../../model/problems/save-snapshot.ts';
import { isTerminating } from '../../../model/terminating-machine.ts';
import { completeListingOf, type Node } from '../nodes.ts';
import type { LiveSituation } from '../situation.ts';

/**
 * Once the final copy is in the repository, a move no longer needs its source. If that node then fails, the snapshot may
 * be the only copy with every write, and a return to the source would not start the service. So the move finishes.
 */

/** A server that has rejoined can be listed twice. */
export function memberNamed(hostname: string, { nodes }: LiveSituation): Node | undefined {
  const named = nodes.filter(({ member }) => member?.hostname === hostname);
  return named.find(({ member }) => member?.state !== 'down') ?? named[0];
}

/** Whether the service could not return to the source of its move now. */
export function isSourceUnusable({ from }: Move, situation: LiveSituation): boolean {
  const source = memberNamed(from, situation);
  return source?.member?.state !== 'ready' || source.machine.state === 'stopped' || isTerminating(source.machine);
}

/**
 * Whether `copied` has every write of the stopped service. A new version of the service may mean that it was started, so a
 * source that is ready repeats the copy. But a new Raft leader changes the version too, and the source may have been the
 * leader. So without that node, the copy counts for as long as the service is seen to be stopped.
 */
function hasFinalCopy({ phase, service, from, version, finalVersion }: Move, situation: LiveSituation): boolean {
  const isUploaded = phase === 'last-bring' || phase === 'start' || (phase === 'last-copy' && finalVersion === version);
  const view = situation.swarm.services.find(({ name }) => name === service);
  const isSourceReady = memberNamed(from, situation)?.member?.state === 'ready';
  return isUploaded && (view?.version === version || (view?.replicas === 0 && !isSourceReady));
}

/** Whether the source has not reported to a new Raft leader yet. The leader soon lists it as ready or down. */
export const isSourceUnknown = ({ from }: Move, situation: LiveSituation): boolean =>
  memberNamed(from, situation)?.member?.state === 'unknown';

/** Whether the move finishes without its source, whatever its limits. */
export const isFinishingWithoutSource = (move: Move, situation: LiveSituation): boolean =>
  isSourceUnusable(move, situation) && hasFinalCopy(move, situation);

/**
 * Whether a source with a termination notice takes the final copy of a service that is already stopped. It has seconds or
 * minutes left, so the service must not return to it. The downtime limit applies until the copy is uploaded.
 */
function isCopyingBeforeTermination({ from, phase }: Move, situation: LiveSituation): boolean {
  const source = memberNamed(from, situation);
  return DOWNTIME_PHASES.includes(phase) && source?.member?.state === 'ready' && isTerminating(source.machine);
}

/** Whether a cancellation would leave the stopped service down, although the move can still deliver every write. */
export const hasNoWayBack = (move: Move, situation: LiveSituation): boolean =>
  isFinishingWithoutSource(move, situation) || isCopyingBeforeTermination(move, situation);

/**
 * Why a move that still needs its source ends now, or null. Until it has ended, no advice names its snapshots, and a restore
 * would wait behind it.
 */
export const reasonSourceLost = ({ from, isWhole }: Move, { swarm }: LiveSituation): string | null =>
  isWhole || swarm.members.some(({ hostname, state }) => hostname === from && state !== 'down')
    ? null
    : `${from} is down or has left the swarm`;

/**
 * Repeats the final download of a move without its source, if a volume was deleted on the destination before the switch.
 * No verification would follow an empty start. Otherwise returns the same object.
 */
export function applyDeletedDownload(move: Move, situation: LiveSituation): Move {
  const { isWhole: _, received = [], finalCopies = 0, ...rest } = move;
  const service = situation.swarm.services.find(({ name }) => name === move.service);
  const isWaiting = move.phase === 'start' && service && pinnedNodeFromConstraints(service) === move.from;
  const listing =
    isWaiting && isFinishingWithoutSource(move, situation) && completeListingOf(memberNamed(move.to, situation));
  if (!listing) return move;
  // A deleted volume counts again once it is listed, so an outdated listing repeats nothing.
  const listed = received.filter((volume) => listing.some(({ name, isReceived }) => isReceived && name === volume));
  if (listed.length === received.length) return move;
  return { ...rest, phase: 'last-bring', since: situation.now, received: listed, finalCopies: finalCopies + 1 };
}

/** Why a move without its source cannot finish. Null while the destination exists: one that is down may return before the source. */
export function reasonDestinationLost({ to }: Move, situation: LiveSituation): string | null {
  const destination = memberNamed(to, situation);
  return destination && !isTerminating(destination.machine) ? null : `${to} no longer exists or is being terminated`;
}

/** The hold for a move that is late without its source, or was canceled and has left its service down. Otherwise null. */
export function failedSourceHold(move: Move, situation: LiveSituation): Hold | null {
  const { service, from, to, stoppedAt = 0, limitMs, trouble, finalVersion, why, copied } = move;
  const { record, swarm, now } = situation;
  const writes = `has every write up to the stop at ${formatUtcTime(stoppedAt)}`;
  const common = { reason: 'DataMissing', what: `start ${service}` } as const;
  const isCanceled = why !== undefined && finalVersion !== undefined && move.awayMs === undefined;
  if (isCanceled && copied && isSourceUnusable(move, situation)) {
    const view = swarm.services.find(({ name }) => name === service);
    if (!view?.replicas || pinnedNodeFromConstraints(view) !== from) return null;
    return {
      ...common,
      why: `${from} has failed or is being terminated, and the move to ${to} was canceled: ${why}. The snapshot ${copied.id} in the backup repository ${writes}`,
      ...clearedBy(
        `if ${from} still exists, bring it back`,
        saveSnapshotStep('otherwise, before you restore a backup,', copied.id),
      ),
    };
  }
  if (!isFinishingWithoutSource(move, situation) || (trouble === undefined && now - stoppedAt <= limitMs)) return null;
  return {
    ...common,
    why: `${from} has failed or is being terminated, and the snapshot ${copied?.id} ${writes}, so skep keeps trying to finish the move to ${to}, also past the downtime limit${trouble === undefined ? '' : `: ${trouble}`}`,
    ...clearedBy(
      `make sure that ${to} is up, can reach the backup repository and has free disk space`,
      commandStep(
        `or cancel the move, which leaves ${service} down until ${from} is back: `,
        SKEP.move(record.cluster, service, from),
      ),
    ),
  };
}
