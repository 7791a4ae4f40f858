import { describeDuration } from '../../../model/cluster-spec/duration.ts';
import { backsUp, userOf } from '../../../model/data/data-users.ts';
import { hasCompleted, lastingServicesOf } from '../../../model/data/lasting-services.ts';
import { type MoveSource, moveSourceOf } from '../../../model/data/move-source.ts';
import { pendingRequests } from '../../../model/data/requests.ts';
import type { VolumeCopy } from '../../../model/data/volumes.ts';
import { sha256 } from '../../../model/hash.ts';
import { formatUtcTime, fromIsoTime } from '../../../model/iso-time.ts';
import { isDestroyed } from '../../../model/problems/lost-data-node.ts';
import { describeDivergence } from '../../../model/problems/recovery-steps.ts';
import { type HttpCheck, isCheckDown, withoutCertificateFaults } from '../../../model/sites/http-check.ts';
import { STACK_LABEL } from '../../../model/stack.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { backupMethodOf, reasonCannotStop } from '../backups/method.ts';
import { isJob, tasksOn } from '../drains/placement.ts';
import { servicesSharingVolumes } from '../moves/may-move.ts';
import { discardsData, type Node } from '../nodes.ts';
import { underReplicatedServices } from '../rollout/pace.ts';
import type { LiveSituation } from '../situation.ts';
import { currentCopies } from './current-copies.ts';
import { areFilesGone, type FollowedMove, leadingVolumeOf, movesFrom } from './unverified-moves.ts';
import { nodeNamed } from './users.ts';

/**
 * Verifies a move: its source keeps the files as of the stop, and may be removed only once the services have worked on
 * the delivered data, and have been backed up from there. Whatever skep cannot observe counts against the move.
 */

/** A move that is still unverified after this many periods of `health.unhealthyAfter` needs an operator. */
const MAX_PERIODS = 3;
/** An HTTP check that had been down for this long when the services stopped was not broken by their move. */
const MIN_PRIOR_OUTAGE_MS = 60_000;

interface Shortfall {
  /** What is still missing. */
  readonly why: string;
  /** True if waiting is unlikely to help. */
  readonly hasFailed: boolean;
  /** True: nothing is missing, but the source may have later writes. */
  readonly isDoubt?: boolean;
  /** The service whose backup is missing. */
  readonly lacksBackup?: string;
}

/** The state of one moved volume. */
export interface Verification {
  /** A service that mounts it, preferably one with backups. */
  readonly service: string;
  /** The host names of the source, and of the node that has the delivered data. `to` is empty if none has. */
  readonly from: string;
  readonly to: string;
  readonly unverified: FollowedMove;
  /** The files on the source. */
  readonly files: MoveSource;
  /** When the current tasks will have run for long enough, in ms since the epoch. */
  readonly stableAt: number;
  /** Null if the source need not stay any longer. */
  readonly shortfall: Shortfall | null;
}

/**
 * The copy with its unverified moves brought up to date. A move leaves them once it is verified, or has failed and the
 * source no longer has its files. This is the only writer of `unverified`, `verified` and `failedAside`.
 */
export function withVerification(copy: VolumeCopy, situation: LiveSituation): VolumeCopy {
  const { unverified: _, verified: __, failedAside: ___, ...facts } = copy;
  const moves = movesFrom(copy, situation);
  const [latest, ...others] = moves.unverified;
  const verification = latest && verificationOf(copy, latest, situation);
  const hasEnded = verification
    ? verification.shortfall === null
    : latest && areFilesGone(latest, copy.disk?.node ?? '', situation);
  const [unverified, ...earlier] = latest && !hasEnded ? [verification?.unverified ?? latest, ...others] : others;
  const isBackedUp = () =>
    situation.swarm.services.some((service) => service.replicas !== 0 && backsUp(userOf(service), copy.source));
  const isOnlyOtherCopy =
    hasEnded &&
    latest &&
    (latest.needsNoProof || !isBackedUp()) &&
    !areFilesGone(latest, copy.disk?.node ?? '', situation);
  const verified = isOnlyOtherCopy ? latest : moves.verified;
  return {
    ...facts,
    ...(unverified && { unverified: { ...unverified, ...(earlier.length > 0 && { earlier }) } }),
    ...(verified && { verified }),
    ...(moves.failedAside && { failedAside: moves.failedAside }),
  };
}

/**
 * The moved volumes that the record does not have as verified yet, the latest move first. Among the volumes of one move,
 * a replaced one comes first: a return swaps it too, and the later backups of its services are not of the moved data.
 */
export const verificationsIn = (situation: LiveSituation): readonly Verification[] =>
  currentCopies(situation)
    .flatMap((copy) => {
      const [latest] = movesFrom(copy, situation).unverified;
      return (latest && verificationOf(copy, latest, situation)) ?? [];
    })
    .sort((a, b) => b.files.until - a.files.until || Number(b.files.isDiverged) - Number(a.files.isDiverged));

/** The time until the next period of a verification ends, in ms, or null. That causes no event. */
export function msUntilVerification(situation: LiveSituation): number | null {
  const delays = verificationsIn(situation).flatMap(({ stableAt }) =>
    stableAt > situation.now ? stableAt - situation.now : [],
  );
  return delays.length > 0 ? Math.min(...delays) : null;
}

/** Null if no service uses the data any longer. The move then stays unverified. */
function verificationOf(copy: VolumeCopy, recorded: FollowedMove, situation: LiveSituation): Verification | null {
  const { swarm, record, infrastructure, desired, now } = situation;
  const source = leadingVolumeOf(copy.source, situation);
  const users = swarm.services.filter((service) => !isJob(service) && service.localData.includes(source));
  const user = users.find((service) => backsUp(userOf(service), source)) ?? users[0];
  const files = moveSourceOf({ ...copy, source, unverified: recorded }, record, swarm.services);
  if (!user || !files) return null;
  const { to } = recorded;
  const destination = nodeNamed(to, situation);
  const hasLeftDisk = infrastructure.keptDisks?.some(({ machine }) => machine === to);
  const isGone = (hasLeftDisk || isDestroyed(to, infrastructure, record.spec)) && !destination?.machine.engine;
  // A job's own volume may have been deleted, while the service still has its data.
  const job =
    source !== copy.source &&
    files.restoredFrom === undefined &&
    swarm.services.find(({ localData }) => localData.includes(copy.source));
  const loss = files.isDiverged ? describeDivergence((job || user).name, files) : isGone && `${to} no longer exists`;
  const group = servicesSharingVolumes(user, swarm).filter((service) => !isJob(service) && service.replicas !== 0);
  const lasting = lastingServicesOf(group);
  const tasks = taskDigestOf(lasting, destination, situation);
  const unverified = tasks === recorded.tasks ? recorded : { ...recorded, since: now, tasks };
  const periodMs = (destination?.pool ?? desired.pools[0]).health.unhealthyAfterMs;
  const stableAt = unverified.since + periodMs;
  const isOverdue = now - recorded.at > MAX_PERIODS * periodMs;
  const names = lasting.map(({ name }) => name).join(' and ') || user.name;
  const instability =
    tasks === '' || isOverdue
      ? `the tasks of ${names} have not run on ${to} for ${describeDuration(periodMs)} without a restart`
      : `${names} must keep running on ${to} until ${formatUtcTime(stableAt)}`;
  const why = recorded.needsNoProof
    ? readinessProblemOf(to, destination)
    : (destinationProblemOf(to, destination, situation) ??
      (tasks === '' || now < stableAt ? instability : stackProblemOf(group, situation, recorded.stoppedAt)) ??
      stoppedServiceProblemOf(recorded, situation));
  const lateStart =
    tasks === '' && destination?.member?.state === 'ready' && lateStartOf(copy, unverified, destination, situation);
  const shortfalls: readonly Shortfall[] = [
    ...(loss ? [{ why: loss, hasFailed: true }] : []),
    ...(lateStart ? [{ why: lateStart, hasFailed: true }] : []),
    ...(why === null ? [] : [{ why, hasFailed: isOverdue }]),
    ...(recorded.needsNoProof ? [] : group).flatMap(
      (service) => missingBackupOf(service, to, recorded.at, situation) ?? [],
    ),
    ...(isRestorePending(files, situation) ? [{ why: 'a restore or a return is pending', hasFailed: false }] : []),
  ];
  // It comes last, because its hold offers the deletion of the files.
  const doubt =
    recorded.isUncertain && shortfalls.length === 0
      ? { why: describeUncertainty(user.name, files.node), hasFailed: true, isDoubt: true }
      : undefined;
  const failure = shortfalls.find(({ hasFailed }) => hasFailed) ?? doubt;
  // An operator has deleted the files, so the source has nothing left to protect.
  const isGivenUp = failure && areFilesGone(recorded, files.node, situation);
  const shortfall = isGivenUp ? null : (failure ?? shortfalls[0] ?? null);
  return { service: user.name, from: files.node, to, unverified, files, stableAt, shortfall };
}

const describeUncertainty = (service: string, from: string): string =>
  `after the final copy, a job has run or ${service} was updated, for example by an election, so skep cannot tell whether ${from} has later writes. It has none unless a job or ${service} ran there`;

/** Whether an operator has requested a return to the files or other data for their services, and that has not ended yet. */
function isRestorePending({ services }: MoveSource, { record, now }: LiveSituation): boolean {
  const { operation } = record.backups ?? {};
  if (operation?.kind === 'restore' && operation.request && services.includes(operation.service)) return true;
  return pendingRequests(record).some(
    ({ ref, service, expiresAt }) => ref.kind !== 'Backup' && services.includes(service) && now <= expiresAt,
  );
}

/** Describes the copy's move if its services have not run since their stop, and its downtime limit has passed. Otherwise null. */
function lateStartOf(
  { source, disk }: VolumeCopy,
  { at, since, to, started: [service] = [], stoppedAt = at, needsNoProof }: FollowedMove,
  destination: Node,
  { record, now }: LiveSituation,
): string | null {
  const last = record.backups?.move;
  const move = last?.from === disk?.node && last?.sources.includes(source) && !last.why ? last : undefined;
  // The next request replaces that record. skep 0.12, which has no `finalVersion`, did not record a start after the end of the move.
  const hasRun = move ? move.finalVersion === undefined || move.awayMs !== undefined : since !== at || needsNoProof;
  const limitMs = move?.limitMs ?? destination.pool?.rollout.maxDowntimeMs ?? Number.POSITIVE_INFINITY;
  return service !== undefined && !hasRun && now - stoppedAt > limitMs
    ? `${service} has not run on ${to} within the downtime limit of ${describeDuration(limitMs)}`
    : null;
}

/**
 * Describes a service that the move has started, and that was then scaled to 0 or removed. It may have failed on the data,
 * so the services that share its volumes prove nothing. Otherwise null.
 */
function stoppedServiceProblemOf({ started = [] }: FollowedMove, { swarm }: LiveSituation): string | null {
  for (const name of started) {
    const service = swarm.services.find((candidate) => candidate.name === name);
    if (!service) return `${name} was removed or renamed`;
    if (service.replicas === 0) return `${name} is scaled to 0`;
  }
  return null;
}

/** Identifies the tasks that run on the node. Empty unless every service runs all its replicas there. */
function taskDigestOf(group: readonly ServiceView[], node: Node | undefined, { swarm }: LiveSituation): string {
  const running = (node?.member ? tasksOn(node.member.id, swarm) : []).filter(
    ({ serviceId, desired, state }) =>
      desired === 'running' && state === 'running' && group.some(({ id }) => id === serviceId),
  );
  const isComplete = group.every(
    ({ id, replicas, isHanging }) =>
      !isHanging && running.filter(({ serviceId }) => serviceId === id).length >= (replicas ?? 1),
  );
  return running.length > 0 && isComplete
    ? sha256(
        running
          .map(({ id }) => id)
          .sort()
          .join(' '),
      ).slice(0, 12)
    : '';
}

const readinessProblemOf = (hostname: string, node: Node | undefined): string | null =>
  node?.member?.state === 'ready' && node.machine.engine !== null ? null : `${hostname} is not ready`;

function destinationProblemOf(hostname: string, node: Node | undefined, situation: LiveSituation): string | null {
  if (situation.swarm.members.some(({ state }) => state === 'unknown'))
    return 'the swarm does not list all its nodes yet';
  const problem = readinessProblemOf(hostname, node);
  if (!node || problem !== null) return problem;
  if (node.machine.hasStaleListing) return `the volumes on ${hostname} cannot be listed`;
  if (node.machine.leaving) return `${hostname} is being terminated`;
  // skep does not protect such a node.
  if (discardsData(node)) return null;
  return protectionProblemOf(node, situation);
}

/** Null if EC2 confirms the node's termination protection, or skep does not protect such a machine. */
export function protectionProblemOf({ machine: { id, instance } }: Node, { desired }: LiveSituation): string | null {
  const { aws } = desired.spec.spec;
  const { protection } = instance ?? {};
  const isUnconfirmed = instance ? protection && protection.state !== 'on' : aws && !aws.template;
  const cause = instance ? (protection?.error ?? 'it is not on') : 'skep could not read the instance in EC2';
  return isUnconfirmed ? `the termination protection of ${id} is not confirmed: ${cause}` : null;
}

/**
 * Describes a service of the group's stacks that lacks tasks, or an HTTP check of them that does not pass. Otherwise null.
 * @param stoppedAt when a move stopped the group. A check that has been down since before then is ignored
 */
export function stackProblemOf(
  group: readonly ServiceView[],
  { swarm, httpChecks }: LiveSituation,
  stoppedAt?: number,
): string | null {
  const stacks = group.flatMap(({ labels }) => labels[STACK_LABEL] ?? []);
  const services = swarm.services.filter(({ labels }) => stacks.includes(labels[STACK_LABEL] ?? ''));
  const wasDown = (check: HttpCheck): boolean =>
    stoppedAt !== undefined && isCheckDown(check) && fromIsoTime(check.since) <= stoppedAt - MIN_PRIOR_OUTAGE_MS;
  const check = withoutCertificateFaults(httpChecks).find(
    (each) => stacks.includes(each.stack) && each.state !== 'Passing' && !wasDown(each),
  );
  return (
    underReplicatedServices({ ...swarm, services })[0]?.what ??
    (check ? `the check of ${check.url} does not pass` : null)
  );
}

/** Null if the service has no backup method, or has a good backup from the destination. A global one is backed up from any node. */
function missingBackupOf(
  service: ServiceView,
  to: string,
  movedAt: number,
  { record, desired, swarm }: LiveSituation,
): Shortfall | null {
  const { name } = service;
  const { good, movedTo, failed, shrunk } = record.backups?.services[name] ?? {};
  const method = backupMethodOf(service);
  if (method === null || service.mode === 'global' || (good?.node === to && movedTo === undefined)) return null;
  const failure = (why: string): Shortfall => ({ why, hasFailed: true, lacksBackup: name });
  if (!desired.spec.spec.backups) return failure(`${name} cannot be backed up from ${to} without spec.backups`);
  const obstacle = hasCompleted(service)
    ? 'its tasks have exited'
    : method.mode === 'stop' && reasonCannotStop(service, swarm);
  if (obstacle) return failure(`${name} cannot be backed up from ${to}: ${obstacle}`);
  if (failed && failed.at >= movedAt) return failure(`the backup of ${name} from ${to} failed: ${failed.why}`);
  if (shrunk?.node === to) return failure(`the backup of ${name} from ${to} has less than half of the previous size`);
  return { why: `${name} has not been backed up from ${to} yet`, hasFailed: false };
}
