import { basename } from 'node:path';
import { realPathOf, repositoryOf } from '../../../base/ask-git.ts';
import type { Caller } from '../../../base/caller.ts';
import type { Paths } from '../../../model/paths.ts';
import { isReleased } from '../../../model/stack-source.ts';
import { searchHistory } from '../../git-history.ts';
import type { LocatedSpec } from '../../spec-files.ts';
import { entryIn } from '../releases.ts';
import { createJudge, type Judgment, type TwoSpecs } from './judge-part.ts';
import type { PartOrigin } from './origins.ts';
import { isSecondStack, type ReleaseHeads, releaseHeadsIn } from './ownership.ts';
import { ABSENT, choicesOf, differingParts, entryPart, mergeParts, partsOf, stackOf, versionOf } from './spec-parts.ts';

/** Which parts of the local spec a push or a release sends. The controller keeps the others. */

/** `skip`: a local edit that this command does not send. `protect`: it does not send the local version because of its `doubt`. */
type Outcome = 'send' | 'keep' | 'skip' | 'protect' | 'refuse';

export interface Decision extends Judgment {
  readonly outcome: Outcome;
  /** False for a part that the command would not have sent even if it were newer. */
  readonly isInScope: boolean;
}

export interface SpecMerge extends TwoSpecs {
  readonly decisions: readonly Decision[];
  /** The parts that differ, and for which `merged` has the controller's version. */
  readonly kept: readonly string[];
  /** The local spec itself if nothing is kept. It may be invalid. */
  readonly merged: LocatedSpec;
  /** By part: the local version, if it is outdated. What skep 0.11 has sent is recorded this way. */
  readonly earlier: Readonly<Record<string, string>>;
  /** The clone is shallow, and the history that a verdict needed could not be fetched. */
  readonly isIncomplete: boolean;
  /** A pipeline releases a second stack from a branch. That branch is not merged, so no message may advise a push from it. */
  readonly isBranchJob?: boolean;
}

type Judge = Awaited<ReturnType<typeof createJudge>>;

const OUTCOMES: Readonly<Record<Judgment['verdict'], Outcome>> = {
  foreign: 'keep',
  trimmed: 'keep',
  outdated: 'keep',
  newer: 'send',
  new: 'send',
  conflict: 'refuse',
};

export const partsWith = ({ decisions }: Pick<SpecMerge, 'decisions'>, ...outcomes: readonly Outcome[]) =>
  decisions.flatMap(({ part, outcome }) => (outcomes.includes(outcome) ? part : []));

/** A deployment is about one stack, so it leaves a doubtful change of anything else to `skep push`. */
function outcomeInDeployment({ verdict, doubt }: Judgment): Outcome {
  const outcome = OUTCOMES[verdict];
  const isProtected = doubt === 'undoesOther' ? outcome !== 'keep' : doubt !== null && outcome === 'send';
  return isProtected ? 'protect' : outcome;
}

/** @param needed the parts that the command works with, and that must not be outdated. An entry makes it a deployment */
export function mergeForPush(specs: TwoSpecs, needed: readonly string[], paths: Paths, caller: Caller) {
  const isDeployment = needed.some((part) => stackOf(part) !== null);
  return merge(specs, paths, caller, async (part, { judge, isShared }, releases) => {
    const judgment = await judge(part, { ignoresResults: false, undoesOwn: true });
    const { verdict, sender, origin } = judgment;
    if (needed.includes(part) && stackOf(part) !== null && origin.version === ABSENT)
      return { ...judgment, verdict: 'newer', isInScope: true, outcome: 'send' };
    const outcome = isDeployment && !needed.includes(part) ? outcomeInDeployment(judgment) : OUTCOMES[verdict];
    if (verdict !== 'outdated') return { ...judgment, isInScope: true, outcome };
    const stack = stackOf(part) ?? '';
    const project = releases.get(stack)?.origin;
    const name = project?.name ?? basename(repositoryOf(realPathOf(paths.specs)) ?? '');
    const isSecond = project !== undefined && isSecondStack(stack, { ...project, name }, releases);
    // A clone that is behind its own repository must not exit with 0.
    const isBehind = !isSecond && (sender === 'own' || (sender === 'unknown' && !(await isShared())));
    return { ...judgment, isInScope: true, outcome: isBehind || needed.includes(part) ? 'refuse' : 'keep' };
  });
}

interface ReleaseScope {
  readonly stack: string;
  /** A second stack is released from another branch than the default one. */
  readonly isOnlyEntry: boolean;
  /** Whether the release replaces the code that this commit sent the stack's entry with. */
  readonly replaces: (commit: string, origin: PartOrigin) => Promise<boolean>;
  /** The entry names images from `skep set-image`, which count as an edit. */
  readonly hasImages: boolean;
}

/** Whether a release may send a part. It changes the entry of no other released stack, except to remove it. */
function isInReleaseScope(part: string, { local, remote }: TwoSpecs, scope: ReleaseScope): boolean {
  const stack = stackOf(part) ?? '';
  const entry = entryIn(local, stack);
  if (stack === scope.stack) return true;
  return !scope.isOnlyEntry && !(entry && isReleased(entryIn(remote, stack) ?? entry));
}

export function mergeForRelease(specs: TwoSpecs, scope: ReleaseScope, paths: Paths, caller: Caller) {
  const { local, remote } = specs;
  return merge(specs, paths, caller, async (part, { judge }) => {
    const isOwn = part === entryPart(scope.stack);
    const [mine, theirs] = [versionOf(partsOf(local), part), versionOf(partsOf(remote), part)];
    // The run that created the entry need not have committed it.
    if (isOwn && mine === ABSENT) return 'remote';
    const ignoresResults = isOwn || isReleased(entryIn(remote, stackOf(part) ?? ''));
    if (ignoresResults && choicesOf(mine) === choicesOf(theirs)) {
      const images = isOwn && scope.hasImages && (await judge(part, { ignoresResults: false, undoesOwn: true }));
      if (images) return { ...images, isInScope: true, outcome: images.verdict === 'newer' ? 'send' : 'keep' };
      return isOwn && isReleased(entryIn(local, scope.stack)) ? 'local' : 'remote';
    }
    const judgment = await judge(part, { ignoresResults, undoesOwn: false });
    const outcome = isOwn ? OUTCOMES[judgment.verdict] : outcomeInDeployment(judgment);
    if (!isInReleaseScope(part, specs, scope))
      return { ...judgment, isInScope: false, outcome: outcome === 'keep' || outcome === 'protect' ? outcome : 'skip' };
    // An entry belongs to the code of its commit. An uncommitted one could not be restored.
    const { commit } = judgment.origin;
    const wins =
      isOwn &&
      (theirs === ABSENT || (outcome !== 'send' && commit !== null && (await scope.replaces(commit, judgment.origin))));
    return { ...judgment, isInScope: true, ...(wins ? { verdict: 'newer', outcome: 'send' } : { outcome }) };
  });
}

/** `local` and `remote` select a version without a judgment, where the difference is nobody's edit. */
type Decide = (part: string, judge: Judge, releases: ReleaseHeads) => Promise<Decision | 'local' | 'remote'>;

async function merge(specs: TwoSpecs, paths: Paths, caller: Caller, decide: Decide): Promise<SpecMerge> {
  const { local, remote, pushed } = specs;
  const differing = differingParts(local, remote);
  const results = new Map<string, Awaited<ReturnType<Decide>>>();
  const decided = () => [...results.values()].filter((result) => typeof result === 'object');
  async function decideAll(): Promise<true | null> {
    if (differing.length === 0) return true;
    const releases = releaseHeadsIn(pushed.files, remote);
    const judge = await createJudge(specs, releases, paths, caller);
    for (const part of differing) results.set(part, await decide(part, judge, releases));
    return decided().some(needsHistory) ? null : true;
  }
  const { isIncomplete } = await searchHistory(paths.specs, decideAll, caller);
  const decisions = decided();
  const staying = partsWith({ decisions }, 'keep', 'skip', 'protect');
  const kept = differing.filter((part) => results.get(part) === 'remote' || staying.includes(part));
  const earlier = decisions.flatMap(({ part, verdict }) =>
    verdict === 'outdated' && partsOf(local).has(part) ? [[part, versionOf(partsOf(local), part)] as const] : [],
  );
  let merged: LocatedSpec | undefined;
  return {
    ...specs,
    decisions,
    kept,
    // Editing the text takes half of a merge's time, and a comparison needs only the decisions.
    get merged() {
      merged ??= mergeParts(local, remote, kept);
      return merged;
    },
    earlier: Object.fromEntries(earlier),
    isIncomplete,
  };
}

const needsHistory = ({ isInScope, verdict }: Decision): boolean =>
  isInScope && (verdict === 'outdated' || verdict === 'conflict' || verdict === 'new');
