import { REMEDIATION_COMMANDS, SKEP } from '../../../model/commands.ts';
import { lastGoodOf } from '../../../model/data/backups.ts';
import type { Move } from '../../../model/data/move.ts';
import {
  latestSourceOf,
  moveSourceOf,
  refusesDataWork,
  unsavedMovedVolumesOf,
} from '../../../model/data/move-source.ts';
import { replacedIdOf, replacedKeyOf } from '../../../model/data/replaced-data.ts';
import { isCurrent } from '../../../model/data/volumes.ts';
import { type Advice, clearedBy, commandStep, safestFirst } from '../../../model/diagnosis.ts';
import type { Hold } from '../../../model/hold.ts';
import { keptDiskAdvice } from '../../../model/instance.ts';
import type { Wait } from '../../../model/plan.ts';
import { isDestroyed, sinceDestroyed } from '../../../model/problems/lost-data-node.ts';
import {
  isBackupLater,
  recoverySteps,
  returnPrerequisite,
  returnStep,
} from '../../../model/problems/recovery-steps.ts';
import { STACK_LABEL } from '../../../model/stack.ts';
import { raftOf } from '../../../model/swarm/quorum.ts';
import { reachableNode } from '../backups/data-nodes.ts';
import { currentCopies } from '../data/current-copies.ts';
import { nodeNamed } from '../data/users.ts';
import { protectionProblemOf, type Verification, verificationsIn } from '../data/verification.ts';
import { hasMoveSource, localDataAdvice, protectedDataOn } from '../drains/local-data.ts';
import { isMoveInProgress } from '../moves/moves.ts';
import { checkMove } from '../moves/start-move.ts';
import type { Node } from '../nodes.ts';
import { underReplicatedServices } from '../rollout/pace.ts';
import { isEmpty, isLive, type LiveSituation, type PartialPlan, type Situation } from '../situation.ts';
import { moveAdvice } from './advice.ts';
import { TWO_MANAGERS } from './forecast-step.ts';

/** Decides what to report for a node that is held for its data. That changes no step: the guards still hold the node. */

/** A verification takes minutes, and a move requests its own reconciliations. */
const RECHECK_MS = 10_000;

export const dataWait = (what: string): Wait => ({ what, recheckMs: RECHECK_MS });

export const moveWait = ({ service, from, to, why }: Move): Wait =>
  dataWait(
    why === undefined
      ? `${service} is moving from ${from} to ${to} with its data`
      : `the move of ${service} is being canceled: ${why}`,
  );

/** The machines whose data a rollout moves, each with its obstacles. Without any, the rollout reports on the machine itself. */
export type SourceReports = ReadonlyMap<string, readonly string[]>;

/** Turns each hold for local data into a wait while that data is on its way, and otherwise gives it usable advice. */
export function withDataReports(plan: PartialPlan, sources: SourceReports, situation: Situation): PartialPlan {
  const held = plan.holds.flatMap(({ reason, machine }) => (reason === 'LocalDataHeld' && machine) || []);
  if (held.length + sources.size === 0 || !isLive(situation)) return plan;
  const reports = plan.holds.flatMap((hold) => reportOf(hold, held, sources, situation) ?? []);
  const waits = [...reports.filter((report) => 'recheckMs' in report), ...plan.waits];
  const hasTwoManagers = situation.desired.pools[0].count === 1 && raftOf(situation.swarm.members).n === 2;
  const reported = {
    ...plan,
    holds: reports
      .filter((report) => 'reason' in report)
      .map((hold) => (hasTwoManagers ? { ...hold, why: `${hold.why}; ${TWO_MANAGERS}` } : hold)),
    waits: [...new Map(waits.map((wait) => [wait.what, wait])).values()],
  };
  // An empty plan would make the cluster Ready.
  return isEmpty(reported) ? { ...reported, waits: [dataWait('nodes with data are replaced last')] } : reported;
}

function reportOf(
  hold: Hold,
  held: readonly string[],
  sources: SourceReports,
  situation: LiveSituation,
): Hold | Wait | null {
  const { nodes, record, swarm } = situation;
  const node = nodes.find(({ machine }) => machine.id === hold.machine);
  const { purpose } = hold;
  if (!purpose || !node) return hold;
  const isNodeOnly = hasMoveSource(situation);
  const adviceWith = (moves: readonly Advice[]) =>
    localDataAdvice(record.cluster, node, swarm, purpose, moves, isNodeOnly);
  const withoutMoves = isNodeOnly ? { ...hold, ...adviceWith([]) } : hold;
  if (!node.member) return withoutMoves;
  const { hostname, state } = node.member;
  const obstacles = sources.get(node.machine.id);
  if (obstacles?.length === 0 && state !== 'down' && node.machine.state !== 'stopped') return null;
  const move = record.backups?.move;
  if (move?.from === hostname && isMoveInProgress(move)) return moveWait(move);
  const verifications = verificationsIn(situation).filter(({ from }) => from === hostname);
  const hasFailed = verifications.some(({ shortfall }) => shortfall?.hasFailed);
  const report =
    (hasFailed || hasOnlyMovedData(node, situation)) && verificationReport(verifications, node, hold.what, situation);
  if (report) return report;
  if (state !== 'ready' || node.machine.engine === null) return withoutMoves;
  return {
    ...hold,
    ...(obstacles && { why: `${hold.why}; the rollout cannot move it: ${obstacles.join('; ')}` }),
    ...adviceWith(moveAdvice(node, held, situation)),
  };
}

const hasOnlyMovedData = ({ machine, member }: Node, situation: LiveSituation): boolean =>
  protectedDataOn(machine, member, situation.swarm.services, situation.swarm).every(({ name }) =>
    currentCopies(situation).some(
      ({ source, disk, mark }) => source === name && disk?.node === member?.hostname && mark === 'emptied',
    ),
  );

/**
 * The hold on `action` if one of the verifications has failed, or else the wait for one. Null if there are none.
 * @param node the node that stays meanwhile
 */
export function verificationReport(
  verifications: readonly Verification[],
  node: Node,
  action: string,
  situation: LiveSituation,
): Hold | Wait | null {
  const verification =
    verifications.find(({ shortfall }) => shortfall?.hasFailed) ??
    verifications.find(({ shortfall }) => shortfall) ??
    verifications[0];
  if (!verification) return null;
  const { service, from, to, shortfall } = verification;
  const { cluster } = situation.record;
  if (!shortfall) return dataWait(`the verification of the move of ${service} has ended`);
  if (!shortfall.hasFailed)
    return dataWait(`${node.machine.id} stays until the move of ${service} is verified: ${shortfall.why}`);
  const { aside } = verification.unverified;
  const source = nodeNamed(from, situation)?.machine.id ?? from;
  const isSourceDown = reachableNode(from, situation) === null;
  const remedies = safestFirst(...remediesOf(verification, situation));
  // After consecutive moves, each source stays with its own files, and no other hold names them.
  const otherSources = verifications.flatMap(({ files }) =>
    files.node !== from && files.services.includes(service) ? [[files.node, files] as const] : [],
  );
  const otherReturns = [...new Map(otherSources).values()].map((files) => returnStep('or', cluster, service, files));
  const copiesOnSource = situation.copies.filter(({ disk }) => disk?.node === from);
  const localData = copiesOnSource.map((copy) => copy.source);
  const unsaved = unsavedMovedVolumesOf({ localData }, copiesOnSource, situation.swarm.services);
  const including = unsaved.length > 0 ? `, including those of ${unsaved.join(', ')}, which no backup has` : '';
  return {
    reason: 'LocalDataHeld',
    what: action,
    machine: node.machine.id,
    why: `the move of ${service} from ${from}${to && ` to ${to}`} is not verified: ${shortfall.why}`,
    ...clearedBy(
      isSourceDown && `to use or delete the files on ${from}, first bring ${from} back`,
      returnPrerequisite(situation.record),
      ...remedies,
      ...otherReturns.filter(({ command }) => remedies.every((step) => step.command !== command)),
      aside
        ? commandStep(
            `or delete the files on ${from} permanently${including}: `,
            SKEP.removeReplaced(cluster, replacedIdOf(source, replacedKeyOf(aside))),
          )
        : commandStep(`to find the files on ${from}, run `, SKEP.listReplaced(cluster)),
      isSourceDown && lostSourceStep(from, situation),
    ),
  };
}

/** Gives up a source that is down, where no command can delete the files. False while it has current data. */
const lostSourceStep = (from: string, situation: LiveSituation): Advice =>
  nodeNamed(from, situation)?.member?.state === 'down' &&
  !currentCopies(situation).some((copy) => isCurrent(copy) && copy.disk?.node === from) &&
  commandStep(
    `or, if ${from} is permanently lost, let skep delete it with all its data: `,
    REMEDIATION_COMMANDS.discardNodeData(situation.record.cluster, from),
  );

/** The moved service, unless it runs while another service of its stack lacks tasks, which also fails a verification. */
function suspectOf(moved: string, { swarm }: LiveSituation): string {
  const stack = swarm.services.find(({ name }) => name === moved)?.labels[STACK_LABEL];
  const ids = underReplicatedServices(swarm).map(({ id }) => id);
  const names = swarm.services.flatMap(({ id, name, labels }) =>
    stack !== undefined && labels[STACK_LABEL] === stack && ids.includes(id) ? name : [],
  );
  return names.includes(moved) ? moved : (names[0] ?? moved);
}

/** What an operator can do about a failed verification without deleting the files on the source. */
function remediesOf(
  { service, from, to, files, shortfall, unverified }: Verification,
  situation: LiveSituation,
): readonly Advice[] {
  const { record, infrastructure } = situation;
  const { cluster } = record;
  if (files.isDiverged) return [returnStep('to give up the later writes,', cluster, service, files)];
  if (reachableNode(to, situation) === null) {
    const entries = [service, ...files.services].flatMap((name) => record.backups?.services[name] ?? []);
    const backups = entries.flatMap((entry) => lastGoodOf(entry) ?? []);
    // The data may have moved on from another source, whose files are then the later ones.
    const sources = situation.copies.map((copy) => moveSourceOf(copy, record, situation.swarm.services));
    const latest = latestSourceOf(service, [files, ...sources]) ?? files;
    const backup = backups.find(({ at }) => isBackupLater(at, latest)) ?? backups[0];
    const isGone = isDestroyed(to, infrastructure, record.spec);
    const condition = isGone ? sinceDestroyed(to) : `if ${to} is permanently lost`;
    return [
      !isGone && (keptDiskAdvice(infrastructure.keptDisks, to) ?? `to lose no data, bring ${to} back`),
      ...recoverySteps(condition, cluster, service, backup && { node: to, at: backup.at }, latest),
      latest.node !== from && returnStep('or', cluster, service, files),
    ];
  }
  if (shortfall?.isDoubt)
    return [
      commandStep(`to look for later writes, read the files on ${from} as shown by `, SKEP.listReplaced(cluster)),
      returnStep('or', cluster, service, files),
    ];
  const { lacksBackup } = shortfall ?? {};
  const destination = nodeNamed(to, situation);
  const isUnprotected = destination && shortfall?.why === protectionProblemOf(destination, situation);
  const diagnosis = isUnprotected
    ? 'allow the actions in "Protect instances and disks" in docs/reference/aws-permissions.md'
    : commandStep(
        'find and fix the cause: ',
        lacksBackup ? SKEP.listBackups(cluster, lacksBackup) : SKEP.explain(cluster, suspectOf(service, situation)),
      );
  return [
    destination?.machine.leaving ? `move the data to another node before ${to} is terminated` : diagnosis,
    !unverified.isUncertain &&
      !refusesDataWork(to, record, situation.data) &&
      checkMove(service, from, situation).ok &&
      commandStep('or move the current data back: ', SKEP.move(cluster, service, from)),
    returnStep('or', cluster, service, files),
  ];
}
