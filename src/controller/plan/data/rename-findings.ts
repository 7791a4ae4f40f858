import type { DataUser } from '../../../model/data/data-users.ts';
import { describeCopy, type VolumeCopy } from '../../../model/data/volumes.ts';
import { type DataChange, type DataFinding, isEmpty, liveUserOf } from './change.ts';
import { describePossibleRename } from './possible-rename-advice.ts';
import { describeReplacement } from './rename-advice.ts';
import { type Candidate, candidatesOf, type Loss, type Start } from './rename-candidates.ts';
import { isRetained, liveServicesBySource } from './users.ts';

/**
 * Decides whether data that a deployment leaves behind (a loss) holds that deployment, and what a confirmation does to
 * the data. A start describes the volumes that a service newly mounts. A candidate is a service and a new volume that
 * may be meant to replace the loss. A finding is one reason for the hold.
 */

/**
 * At most one finding for each loss, about the service that most likely replaces its writer: either as a replacement,
 * or as a probably unrelated start. A loss has none if it has no candidate, or if no candidate is likely and the
 * deployment of another stack is held for it instead.
 */
export function findingsForLosses(
  losses: readonly Loss[],
  starts: readonly Start[],
  change: DataChange,
): readonly DataFinding[] {
  const candidates = losses.flatMap((loss) => candidatesOf(loss, starts, change)).sort((a, b) => b.score - a.score);
  const renames = matchRenames(candidates);
  const choices = losses.flatMap((loss) => {
    const own = candidates.filter((candidate) => candidate.loss === loss);
    const match = own.find(({ volume }) => renames.get(volume) === loss.copies[0].source);
    const best = match ?? own[0];
    return best ? { loss, own, match, best } : [];
  });
  const chosen = choices.map(({ best }) => best);
  const isReplacement = ({ loss, match }: (typeof choices)[number]) => loss.start || match?.isLikely;
  const unrelated = choices.flatMap((choice) => {
    const isAskedElsewhere =
      !choice.own.some(({ isLikely }) => isLikely) && isHeldElsewhere(choice.loss.copies[0], change);
    return isReplacement(choice) || isAskedElsewhere ? [] : choice.best;
  });
  const possible = candidates.filter(({ loss }) => unrelated.some((one) => one.loss === loss));
  return choices.flatMap((choice) => {
    const { match, best } = choice;
    if (isReplacement(choice)) return replacementFinding(best, leavingWith(best, chosen), best === match, change);
    return unrelated.includes(best) ? unrelatedFinding(best, possible, [...renames.keys()], change) : [];
  });
}

/**
 * Pairs each new volume with at most one old volume or host directory that it probably replaces, and each old one with
 * at most one new volume. The map's keys are the new volumes.
 * @param candidates the most likely first
 */
function matchRenames(candidates: readonly Candidate[]): ReadonlyMap<string, string> {
  const renames = new Map<string, string>();
  for (const { loss, volume, isLikely } of candidates) {
    const [{ source }] = loss.copies;
    if (isLikely && !renames.has(volume) && ![...renames.values()].includes(source)) renames.set(volume, source);
  }
  return renames;
}

/**
 * The services that leave the same copies for the same volume as the candidate, including its own. They get one text,
 * which the hold prints once.
 */
function leavingWith(candidate: Candidate, chosen: readonly Candidate[]): readonly DataUser[] {
  const editKeyOf = ({ loss, volume }: Candidate) => loss.start && `${loss.copies.map(describeCopy)} ${volume}`;
  const key = editKeyOf(candidate);
  return chosen.filter((other) => other === candidate || (key && editKeyOf(other) === key)).map(({ next }) => next);
}

/**
 * The text that identifies a finding for its confirmation: the data, and the service that leaves it or else the stack.
 */
const subjectOf = ({ loss, next }: Candidate): string =>
  `leave ${loss.copies.map(describeCopy).join(', ')} ${loss.start?.next.name ?? next.stack}`;

/**
 * The finding for a service that takes the place of the data's writer. A confirmation gives the data up, unless that
 * writer keeps running.
 * @param isMatched `matchRenames` has paired the candidate's volume with this data
 */
function replacementFinding(
  candidate: Candidate,
  leaving: readonly DataUser[],
  isMatched: boolean,
  change: DataChange,
): DataFinding {
  const { situation } = change;
  const { loss, next, volume } = candidate;
  const [writer = next.name] = loss.copies[0].users;
  const keepsRunning = situation.swarm.services.some((one) => one.name === writer && isRetained(one, situation));
  const canRenameVolume = isMatched && candidate.canTakeName && isEmpty(volume, change);
  return {
    subject: subjectOf(candidate),
    copies: loss.copies,
    ...describeReplacement(candidate, leaving, canRenameVolume, change),
    ...(keepsRunning ? { dismisses: true } : { givesUp: true, ...(volume && { replacedBy: volume }) }),
  };
}

/**
 * The finding for a start in which nothing suggests a rename, although skep cannot rule one out. A confirmation gives
 * nothing up, and only stops the data from holding later deployments.
 * @param possible the candidates of all losses with such a finding
 * @param renamed the new volumes that `matchRenames` has paired with other data
 */
function unrelatedFinding(
  candidate: Candidate,
  possible: readonly Candidate[],
  renamed: readonly string[],
  change: DataChange,
): DataFinding {
  const description = describePossibleRename(possible, renamed, change);
  return { subject: subjectOf(candidate), copies: candidate.loss.copies, ...description, dismisses: true };
}

/**
 * Whether the copy's writer still runs in another stack whose files add a new, empty volume. That stack's deployment is
 * held for the copy, so this one need not be.
 */
function isHeldElsewhere({ source, users: [name = ''] }: VolumeCopy, change: DataChange): boolean {
  const writer = liveUserOf({ name }, change);
  if (!writer?.writes.includes(source) || writer.stack === change.observed.name) return false;
  const isNew = (volume: string) => !liveServicesBySource(change.situation).has(volume) && isEmpty(volume, change);
  return change.future.some(
    ({ stack, isDiscarded, writes, kinds }) =>
      stack === writer.stack && !isDiscarded && writes.some((volume) => kinds[volume] !== 'scratch' && isNew(volume)),
  );
}
