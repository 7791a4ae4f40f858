import { join } from 'node:path';
import type { Caller } from '../../../base/caller.ts';
import type { Paths } from '../../../model/paths.ts';
import { isReleased } from '../../../model/stack-source.ts';
import { collectClusterFiles, encodeFile, filterFiles, specsPath } from '../cluster-files.ts';
import { saveControllerFile, saveControllerSpec } from '../controller-spec.ts';
import { unseenPaths } from '../overwrite-check.ts';
import { entryIn } from '../releases.ts';
import { differingFilesOf } from './differing-files.ts';
import { type Sent, withTakenParts } from './explain-merge.ts';
import { ancestryOf, historyOf } from './history.ts';
import { createJudge, type TwoSpecs } from './judge-part.ts';
import { withKeptFiles, withoutFilesOf } from './merge-files.ts';
import { type Decision, mergeForPush, type SpecMerge } from './merge-spec.ts';
import { originsIn, type PartOrigin } from './origins.ts';
import { ownershipOf, releaseHeadsIn } from './ownership.ts';
import { filesOfOtherEntries } from './shared-files.ts';
import { ABSENT, choicesOf, partsOf, stackOf, versionOf } from './spec-parts.ts';

/** How a checkout's spec and files differ from the controller's, and what resolves each difference. It sends nothing. */

/**
 * - `push`: the local version is newer.
 * - `undo`: the local version is outdated, but a push sends it, because this directory sent the controller's.
 * - `pull`: the upstream branch has the controller's version.
 * - `replace`: a release with `--replace` sends this entry.
 * - `take`: the history must first have the controller's version.
 * - `takeOther`: the same, for what another repository has sent.
 * - `rename`: another repository's entry has its own file at this path.
 * - `lacking`: a file that only the controller has. A push deletes it if it `isPushed`.
 * - `unlisted`: an entry that this file has never had or deleted, such as that of a preview.
 */
export type Remedy = 'push' | 'undo' | 'pull' | 'replace' | 'take' | 'takeOther' | 'rename' | 'lacking' | 'unlisted';

export interface CheckoutDifference extends Sent {
  readonly remedy: Remedy;
  /** Set for a file: its path in the file set. */
  readonly file?: string;
  /** Set for the remedy `rename`: the other repository's entry. */
  readonly usedBy?: string;
  /** `skep push` is refused because of it. */
  readonly blocksPush: boolean;
  /** `skep push` would send the local version. */
  readonly isPushed: boolean;
  /** The checkout lacks this part or file. */
  readonly isAbsent: boolean;
  /** The entry of a released stack, which differs in more than its images. It may not fit the code that the controller has. */
  readonly mayNeedCode?: boolean;
  /** An entry that the checkout lacks, and that is not certainly this repository's. */
  readonly isUnowned?: boolean;
  /** A file whose version on the controller came from another repository. */
  readonly isFromOther?: boolean;
}

export interface CheckoutComparison {
  readonly differences: readonly CheckoutDifference[];
  /**
   * Copies the controller's version of everything with the remedy `take`, or else with `takeOther`. Never of both, because the revert
   * of one's own copy must not undo another repository's changes. Null if it cannot be saved.
   */
  readonly takeCommand: string | null;
  /** See `SpecMerge`. */
  readonly isIncomplete: boolean;
}

export async function compareCheckout(specs: TwoSpecs, paths: Paths, caller: Caller): Promise<CheckoutComparison> {
  const merge = await mergeForPush(specs, [], paths, caller);
  const outdated = await outdatedAmongSent(merge, paths, caller);
  const parts = merge.decisions.flatMap((decision): CheckoutDifference | [] => {
    const { part, origin, outcome, doubt } = decision;
    const remedy = outdated.includes(part) ? 'undo' : remedyOf(decision, specs);
    if (!remedy) return [];
    const isAbsent = !partsOf(specs.local).has(part);
    const mayNeedCode = isReleased(entryIn(specs.local, stackOf(part) ?? '')) && hasOtherChoices(decision, specs);
    const [blocksPush, isPushed] = [outcome === 'refuse', outcome === 'send'];
    return { part, origin, remedy, blocksPush, isPushed, isAbsent, mayNeedCode, isUnowned: doubt === 'removesUnowned' };
  });
  const [isInHead, isInUpstream] = [
    ancestryOf(paths.specs, caller),
    ancestryOf(paths.specs, caller, [], '@{upstream}'),
  ];
  const found: CheckoutDifference[] = [];
  for (const one of [...parts, ...(await compareFiles(merge, paths, caller))]) {
    const { commit } = one.origin;
    const mayBeBehind = !one.isPushed || one.remedy === 'undo';
    const isBehind = mayBeBehind && commit !== null && (await isInUpstream(commit)) && !(await isInHead(commit));
    found.push(isBehind ? { ...one, remedy: 'pull' } : one);
  }
  const differences = withRemediesOfParts(found, specs, paths);
  const next = differences.some(({ remedy }) => remedy === 'take') ? 'take' : 'takeOther';
  const taken = differences.filter(({ remedy }) => remedy === next);
  return { differences, takeCommand: await saveTaken(taken, merge, paths), isIncomplete: merge.isIncomplete };
}

/** A file that the controller lacks has no sender and cannot be copied, so it shares the remedy of a part that cannot be pushed yet. */
function withRemediesOfParts(all: readonly CheckoutDifference[], { local, pushed }: TwoSpecs, { specs }: Paths) {
  const isUnsent = ({ file }: CheckoutDifference): boolean => file !== undefined && !(file in pushed.files);
  if (!all.some(isUnsent)) return all;
  const blocked = all.flatMap(({ part, file, isPushed, remedy }) => {
    if (file || isPushed) return [];
    const alone = withoutFilesOf((other) => other !== part, local);
    return { remedy, files: collectClusterFiles(alone, specs, pushed.files).files };
  });
  return all.map((one) => {
    const part = isUnsent(one) && blocked.find(({ files }) => (one.file ?? '') in files);
    return part ? { ...one, remedy: part.remedy, isPushed: false } : one;
  });
}

/** The parts that a push sends only because this directory sent the controller's version, as after the checkout of an older branch. */
async function outdatedAmongSent(merge: SpecMerge, paths: Paths, caller: Caller): Promise<readonly string[]> {
  const sent = merge.decisions.filter(({ outcome, doubt }) => outcome === 'send' && doubt !== 'undoesOther');
  if (sent.length === 0) return [];
  const { judge } = await createJudge(merge, releaseHeadsIn(merge.pushed.files, merge.remote), paths, caller);
  const outdated: string[] = [];
  for (const { part } of sent)
    if ((await judge(part, { ignoresResults: false, undoesOwn: false })).verdict === 'outdated') outdated.push(part);
  return outdated;
}

const hasOtherChoices = ({ part, origin }: Sent, { local }: Pick<TwoSpecs, 'local'>): boolean =>
  choicesOf(versionOf(partsOf(local), part)) !== choicesOf(origin.version);

/** Null for the entry of another repository that the file does not list. */
function remedyOf(
  { part, verdict, outcome, doubt, sender, owner, origin }: Decision,
  { local, remote }: TwoSpecs,
): Remedy | null {
  if (verdict === 'foreign' || verdict === 'trimmed') return null;
  if (doubt === 'undoesOther') return 'takeOther';
  const stack = stackOf(part);
  const isUnlisted = stack !== null && !partsOf(local).has(part);
  if (outcome === 'send') return 'push';
  if (isUnlisted && verdict === 'outdated') return 'unlisted';
  const isOwnRelease =
    stack !== null && owner !== 'other' && [local, remote].every((one) => isReleased(entryIn(one, stack)));
  // A release leaves an entry alone that differs only in its images.
  if (isOwnRelease && hasOtherChoices({ part, origin }, { local }) && origin.commit !== null) return 'replace';
  return (stack === null ? sender : owner) === 'other' ? 'takeOther' : 'take';
}

async function compareFiles(merge: SpecMerge, paths: Paths, caller: Caller): Promise<readonly CheckoutDifference[]> {
  const { local, remote, pushed, kept } = merge;
  const cluster = local.document.name ?? '';
  const { changed, lacking } = await differingFilesOf(merge, paths, caller);
  const differing = [...changed, ...lacking];
  if (differing.length === 0) return [];
  // The controller's files after a push. Unlike that, this prediction must not fail for a Compose file with errors.
  const withOwnFiles = withoutFilesOf((part) => kept.includes(part), local);
  const { files, missing } = collectClusterFiles(withOwnFiles, paths.specs, pushed.files);
  const sent = { ...filterFiles(pushed.files, (path) => missing.includes(path)), ...files };
  const after = kept.length > 0 ? withKeptFiles(sent, pushed.files, cluster) : sent;
  const project = { ...filterFiles(pushed.files, (path) => !differing.includes(path)), ...after };
  const unseen = await unseenPaths(cluster, { sequence: 0, git: null, pushed }, project, paths, caller);
  const originOf = originsIn(pushed, remote);
  const releases = releaseHeadsIn(pushed.files, remote);
  const isInHead = ancestryOf(paths.specs, caller);
  const { senderOf } = await ownershipOf(releases, isInHead, paths.specs, caller);
  /** The history lacks the controller's version, and nobody has edited the file here since that was sent. */
  async function isOutdated(file: string, { version, commit, at }: PartOrigin): Promise<boolean> {
    if (version === ABSENT || (commit !== null && (await isInHead(commit)))) return false;
    const history = historyOf(join(paths.specs, specsPath(file)), encodeFile, caller);
    if (await history.hadSince(at, (content) => content === pushed.files[file])) return false;
    return (await history.at('HEAD')) === files[file] && !(await history.changedSince(at, (content) => content));
  }
  const shared = await filesOfOtherEntries(merge, [...partsOf(remote).keys()], files, paths, caller);
  const differences: CheckoutDifference[] = [];
  for (const file of differing) {
    const [origin, isAbsent, blocksPush] = [originOf(file), lacking.includes(file), unseen.includes(file)];
    const [named, usedBy] = [{ part: specsPath(file), file, origin, blocksPush, isAbsent }, shared.get(file)];
    if (usedBy) {
      differences.push({ ...named, remedy: 'rename', usedBy, isPushed: false });
      continue;
    }
    const isPushed = after[file] !== pushed.files[file] && !blocksPush;
    const isFromOther = (await senderOf(file, origin)) === 'other';
    const take = isFromOther ? 'takeOther' : 'take';
    const push = isPushed && !isAbsent && (await isOutdated(file, origin)) ? 'undo' : 'push';
    const remedy = isAbsent && !blocksPush ? 'lacking' : isPushed ? push : take;
    differences.push({ ...named, remedy, isPushed, isFromOther });
  }
  return differences;
}

async function saveTaken(taken: readonly CheckoutDifference[], merge: SpecMerge, paths: Paths): Promise<string | null> {
  const { local, pushed } = merge;
  const parts = taken.flatMap(({ part, file }) => (file ? [] : part));
  const commands =
    parts.length > 0 ? [await saveControllerSpec(withTakenParts(merge, parts), local.file.path, paths)] : [];
  for (const { part, file } of taken) {
    const content = file && pushed.files[file];
    if (content !== undefined)
      commands.push(await saveControllerFile(local.document.name ?? '', part, Buffer.from(content, 'base64'), paths));
  }
  return commands.length === 0 || commands.includes(null) ? null : commands.join(' && ');
}
