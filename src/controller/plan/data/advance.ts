import { isServerOn } from '../../../model/data/data-users.ts';
import { filledSourcesOf } from '../../../model/data/sources.ts';
import { copiesOfSources, isCurrent, normalizeSource, type VolumeCopy } from '../../../model/data/volumes.ts';
import { isAwaitingRestore } from '../../../model/policy/pinned-node.ts';
import { usesExistingMachines } from '../../../model/provider-traits.ts';
import type { StackRecord } from '../../../model/stack-record.ts';
import { servicesOf } from '../../../model/swarm/stack-services.ts';
import type { LiveSituation } from '../situation.ts';
import { admit, keyOf } from './admit.ts';
import { changeOf, type DataFinding } from './change.ts';
import { currentCopies } from './current-copies.ts';
import { wasReceived } from './unverified-moves.ts';
import { futureUsers, nodeNamed, willBeMounted } from './users.ts';
import { withVerification } from './verification.ts';

/**
 * A copy is the record of one source (a volume or host directory) on one disk: see `VolumeCopy` for its states. A
 * finding is a reason why `admit` holds a deployment. By confirming one, an operator may give a copy up, which lets its
 * services continue without it.
 */

/**
 * The volume copies to persist: what the swarm shows, and what operators have decided. This is the only writer of
 * `data` in the record.
 * @param stacks the stacks' records as this reconciliation writes them
 */
export const advanceData = (
  situation: LiveSituation,
  stacks: Readonly<Record<string, StackRecord>>,
): readonly VolumeCopy[] =>
  confirmedCopies(situation, stacks)
    .map((copy) => withRestored(withLeftBehind(copy, situation), situation))
    .map((copy) => withVerification(withReceived(copy, situation), situation));

/** Sets `wasReceived` once the node lists the label of a move, and retains it while the copy is current. */
function withReceived({ wasReceived: _, ...copy }: VolumeCopy, situation: LiveSituation): VolumeCopy {
  const node = nodeNamed(copy.disk?.node, situation);
  const isListed = node?.machine.localData?.some(({ name, isReceived }) => isReceived && name === copy.source);
  return isCurrent(copy) && (isListed || wasReceived(copy, situation)) ? { ...copy, wasReceived: true } : copy;
}

/** Sets `wasRestored` when a restore supersedes a copy on a user-provided server, and retains it while it is superseded. */
function withRestored(marked: VolumeCopy, situation: LiveSituation): VolumeCopy {
  const { desired, copies } = situation;
  if (marked.mark !== 'superseded' && !marked.wasRestored) return marked;
  const { wasRestored: _, ...copy } = marked;
  if (copy.mark !== 'superseded' || !usesExistingMachines(desired.spec.spec.provider)) return copy;
  const recorded = copiesOfSources(copies, [copy.source]).find(({ disk }) => disk?.node === copy.disk?.node);
  return recorded?.wasRestored || isFilledByRestore(copy.source, situation) ? { ...copy, wasRestored: true } : copy;
}

/** Whether the running restore has put data into the source. A dump leaves the other volumes of its service empty. */
function isFilledByRestore(source: string, { record, swarm: { services } }: LiveSituation): boolean {
  const { operation } = record.backups ?? {};
  if (operation?.kind !== 'restore' || operation.data !== 'new') return false;
  const service = services.find(({ name }) => name === operation.service);
  const filled = service ? filledSourcesOf(service, services) : [];
  return filled.some((name) => operation.sources.includes(name) && normalizeSource(name) === source);
}

/**
 * Sets `isLeftBehind` on a copy that an operator gave up or replaced while its EC2 instance was unreachable, so that
 * skep does not start that instance for it. The flag is cleared once the node responds or the copy is current again.
 */
function withLeftBehind(marked: VolumeCopy, situation: LiveSituation): VolumeCopy {
  if (isCurrent(marked) && !marked.isLeftBehind) return marked;
  const { isLeftBehind: _, ...copy } = marked;
  const { machine } = nodeNamed(copy.disk?.node, situation) ?? {};
  if (isCurrent(copy) || !machine?.instance || machine.engine !== null) return copy;
  const recorded = copiesOfSources(situation.copies, [copy.source]).find(({ disk }) => disk?.node === machine.id);
  const isReplaced =
    recorded && isCurrent(recorded) && (recorded.isGivenUp || situation.record.backups?.operation?.kind === 'restore');
  return recorded?.isLeftBehind || isReplaced ? { ...copy, isLeftBehind: true } : copy;
}

/** The up-to-date copies with operators' confirmations applied, plus the copies that a confirmed finding abandons. */
function confirmedCopies(
  situation: LiveSituation,
  stacks: Readonly<Record<string, StackRecord>>,
): readonly VolumeCopy[] {
  const copies = currentCopies(situation);
  const confirmedKeys = Object.values(stacks).flatMap(({ allowed = [] }) => allowed);
  if (confirmedKeys.length === 0 && !copies.some(({ allowed, isGivenUp }) => allowed ?? isGivenUp)) return copies;
  const findings = findingsOf(situation);
  const abandoned = findings.flatMap((finding) => (confirmedKeys.includes(keyOf(finding)) && finding.abandons) || []);
  const isFirstOnItsNode = (copy: VolumeCopy): boolean =>
    [...copies, ...abandoned].find(({ source, disk }) => source === copy.source && disk?.node === copy.disk?.node) ===
    copy;
  return [...copies, ...abandoned.filter(isFirstOnItsNode)].map((copy) =>
    withDecision(copy, findings, confirmedKeys, situation),
  );
}

/**
 * Applies the confirmed findings to one copy. A finding can give the copy up (`isGivenUp`), or only stop it from
 * holding later deployments (`wasAsked`). Neither happens while another such finding about it is unconfirmed. A
 * given-up copy becomes `abandoned` once its services have left it, and an ordinary one again if the files are
 * reverted.
 * @param confirmed the keys of the confirmed findings
 */
function withDecision(
  copy: VolumeCopy,
  findings: readonly DataFinding[],
  confirmed: readonly string[],
  situation: LiveSituation,
): VolumeCopy {
  const { allowed: _, isGivenUp: wasGivenUp, ...facts } = copy;
  const findingsAboutCopy = findings.filter((finding) => finding.copies?.includes(copy));
  const accepted = findingsAboutCopy.filter((finding) => confirmed.includes(keyOf(finding)));
  const replacedBy = accepted.flatMap((finding) => finding.replacedBy ?? []);
  const undecided = { ...facts, ...(replacedBy.length > 0 && { replacedBy }) };
  // The confirmation of one stack does not end the hold of another.
  const isDisputed = findingsAboutCopy.some(
    (finding) => (finding.givesUp ?? finding.dismisses) && !accepted.includes(finding),
  );
  const effective = isDisputed ? [] : accepted;
  const isDismissed = effective.length > 0 && effective.every(({ dismisses }) => dismisses);
  if (isDismissed && !wasGivenUp) return { ...undecided, wasAsked: true };
  const decided = { ...undecided, ...(effective.length > 0 && { allowed: [...new Set(effective.map(keyOf))] }) };
  if (effective.some(({ givesUp }) => givesUp)) return { ...decided, isGivenUp: true };
  if (!wasGivenUp || !isCurrent(copy) || (isDisputed && copy.mark !== 'lost')) return decided;
  // The copy was given up, and that finding is gone: the change has happened, is under way, or was reverted.
  if (isReplacementOver(copy, situation)) return { ...undecided, mark: 'abandoned' };
  if (isReplacementPending(copy, situation)) return { ...decided, isGivenUp: true };
  const { replacedBy: __, ...withoutReplacement } = decided;
  return isUnopenedDatabase(copy, situation) ? { ...withoutReplacement, wasAsked: true } : withoutReplacement;
}

/**
 * Whether the services of a given-up copy have left it permanently, so that it can be marked as abandoned: no live
 * service uses it, none will mount it again, and none of its users awaits a restore.
 */
function isReplacementOver({ source, users, releasedAt }: VolumeCopy, situation: LiveSituation): boolean {
  // A service that awaits a restore has not replaced the data yet.
  const isWaiting = situation.swarm.services.some((one) => users.includes(one.name) && isAwaitingRestore(one));
  return releasedAt !== undefined && !willBeMounted(source, situation) && !isWaiting;
}

/**
 * Whether a given-up copy stays given up although its finding is gone. It does while no service's files mount it. A
 * copy whose disk is lost does only if it has no confirmed findings (`allowed`): the operator then accepted the loss
 * itself, and not a deployment that could be reverted.
 */
const isReplacementPending = ({ source, mark, allowed = [] }: VolumeCopy, situation: LiveSituation): boolean =>
  mark === 'lost' ? allowed.length === 0 : !willBeMounted(source, situation);

/**
 * Whether a database's volume stays mounted although no database server will open it. The caller then sets `wasAsked`,
 * because the volume would otherwise hold the deployment of every new server.
 */
const isUnopenedDatabase = ({ source, database }: VolumeCopy, situation: LiveSituation): boolean =>
  database !== undefined &&
  willBeMounted(source, situation) &&
  futureUsers(situation).every((user) => !user.writes.includes(source) || (user.database && !isServerOn(user, source)));

/** The findings that `admit` would report if every stack with valid files were deployed now. */
const findingsOf = (situation: LiveSituation): readonly DataFinding[] =>
  situation.stacks.flatMap((observed) => {
    if (!observed.desired?.ok) return [];
    const desired = observed.desired.value;
    const liveServices = servicesOf(observed.name, situation.swarm);
    const names = desired.services.map(({ name }) => name);
    return admit(changeOf({ observed, desired, liveServices, situation }), names).findings;
  });
