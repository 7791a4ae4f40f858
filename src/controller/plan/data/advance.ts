import { isServerOn } from '../../../model/data/data-users.ts';
import { type Copy, copiesOfSources, isCurrent } from '../../../model/data/volumes.ts';
import { isAwaitingRestore } from '../../../model/policy/pinned-node.ts';
import { STACK_LABEL } from '../../../model/stack.ts';
import type { StackRecord } from '../../../model/stack-record.ts';
import type { LiveSituation } from '../situation.ts';
import { admit, keyOf } from './admit.ts';
import { changeOf, type Finding } from './change.ts';
import { currentCopies } from './current-copies.ts';
import { futureUsers, nodeNamed } from './users.ts';

/**
 * The only writer of `data` in the record: what the swarm shows, and what operators have decided.
 * @param stacks the stacks' records as this reconciliation writes them
 */
export const advanceData = (situation: LiveSituation, stacks: Readonly<Record<string, StackRecord>>): readonly Copy[] =>
  confirmedCopies(situation, stacks).map((copy) => withLeftBehind(copy, situation));

/** An outdated copy on a node that has responded since, or that no operator replaced, does not keep its instance stopped. */
function withLeftBehind(marked: Copy, situation: LiveSituation): Copy {
  if (isCurrent(marked) && !marked.isLeftBehind) return marked;
  const { isLeftBehind: _, ...copy } = marked;
  const { machine } = nodeNamed(copy.disk?.node, situation) ?? {};
  if (isCurrent(copy) || !machine?.instance || machine.engine !== null) return copy;
  const before = copiesOfSources(situation.copies, [copy.source]).find(({ disk }) => disk?.node === machine.id);
  const isReplaced =
    before && isCurrent(before) && (before.isGivenUp || situation.record.backups?.operation?.kind === 'restore');
  return before?.isLeftBehind || isReplaced ? { ...copy, isLeftBehind: true } : copy;
}

function confirmedCopies(situation: LiveSituation, stacks: Readonly<Record<string, StackRecord>>): readonly Copy[] {
  const copies = currentCopies(situation);
  const confirmed = Object.values(stacks).flatMap(({ allowed = [] }) => allowed);
  if (confirmed.length === 0 && !copies.some(({ allowed, isGivenUp }) => allowed ?? isGivenUp)) return copies;
  const findings = findingsOf(situation);
  const abandoned = findings.flatMap((finding) => (confirmed.includes(keyOf(finding)) && finding.abandons) || []);
  const isFirst = (copy: Copy): boolean =>
    [...copies, ...abandoned].find(({ source, disk }) => source === copy.source && disk?.node === copy.disk?.node) ===
    copy;
  return [...copies, ...abandoned.filter(isFirst)].map((copy): Copy => {
    const { allowed: before = [], isGivenUp: wasGivenUp, ...facts } = copy;
    const about = findings.filter((finding) => finding.copies?.includes(copy));
    const accepted = about.filter((finding) => confirmed.includes(keyOf(finding)));
    const replacedBy = accepted.flatMap((finding) => finding.replacedBy ?? []);
    const rest = { ...facts, ...(replacedBy.length > 0 && { replacedBy }) };
    // The confirmation of one stack does not end the hold of another.
    const isDisputed = about.some(
      (finding) => (finding.givesUp ?? finding.dismisses) && !confirmed.includes(keyOf(finding)),
    );
    const own = isDisputed ? [] : accepted;
    if (own.length > 0 && own.every(({ dismisses }) => dismisses) && !wasGivenUp) return { ...rest, wasAsked: true };
    const allowed = own.length > 0 && { allowed: [...new Set(own.map(keyOf))] };
    if (own.some(({ givesUp }) => givesUp)) return { ...rest, ...allowed, isGivenUp: true };
    if (!wasGivenUp || !isCurrent(copy) || (isDisputed && copy.mark !== 'lost')) return { ...rest, ...allowed };
    // The finding is gone: the change has happened, or the files were reverted.
    const isWanted = futureUsers(situation).some(({ sources }) => sources.includes(copy.source));
    // A service that awaits a restore has not replaced the data yet.
    const isWaiting = situation.swarm.services.some((one) => copy.users.includes(one.name) && isAwaitingRestore(one));
    if (copy.releasedAt !== undefined && !isWanted && !isWaiting) return { ...rest, mark: 'abandoned' };
    const isPending = copy.mark === 'lost' ? before.length === 0 : !isWanted;
    // A database's volume that is still mounted, but that no server opens any more, must not hold each new server.
    const isUnopened =
      isWanted &&
      copy.database &&
      futureUsers(situation).every(
        (user) => !user.writes.includes(copy.source) || (user.database && !isServerOn(user, copy.source)),
      );
    const { replacedBy: _, ...kept } = rest;
    return isPending
      ? { ...rest, ...allowed, isGivenUp: true }
      : { ...kept, ...allowed, ...(isUnopened && { wasAsked: true }) };
  });
}

/** What the gate would find if every service were deployed now. */
const findingsOf = (situation: LiveSituation): readonly Finding[] =>
  situation.stacks.flatMap((observed) => {
    if (!observed.desired?.ok) return [];
    const desired = observed.desired.value;
    const liveServices = situation.swarm.services.filter(({ labels }) => labels[STACK_LABEL] === observed.name);
    const names = desired.services.map(({ name }) => name);
    return admit(changeOf({ observed, desired, liveServices, situation }), names).findings;
  });
