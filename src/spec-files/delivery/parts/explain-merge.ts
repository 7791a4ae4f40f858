import { dirname } from 'node:path';
import { badInput } from '../../../base/exit.ts';
import { SKEP } from '../../../model/commands.ts';
import type { Paths } from '../../../model/paths.ts';
import { dayAndTime } from '../../../report/time.ts';
import type { LocatedSpec } from '../../spec-files.ts';
import { saveControllerSpec } from '../controller-spec.ts';
import { entryIn } from '../releases.ts';
import { type Decision, partsWith, type SpecMerge } from './merge-spec.ts';
import { ABSENT, editParts, mergeParts, partsOf, pickParts, removedStacks, stackOf } from './spec-parts.ts';

/** What a push and a release say about the parts that they do not send. */

const namesOf = (decisions: readonly Decision[]): string => decisions.map(({ part }) => part).join(', ');

/** A part, or a file by its path in the specs directory, with the origin of the controller's version. */
export type Sent = Pick<Decision, 'part' | 'origin'>;

export const withSenders = (all: readonly Sent[], subject = ''): string =>
  all
    .map(({ part, origin: { version, earlier, by, at } }) => {
      const verb = version === ABSENT && earlier.length > 0 ? 'removed' : 'sent';
      return `${part} (${subject}${verb} by ${by}, ${dayAndTime(at)})`;
    })
    .join(', ');

const mergeFirst = ({ document }: LocatedSpec): string =>
  `Once that is merged, run on the default branch for the next step: ${SKEP.status(document.name ?? '')}`;
/** A push sends more than the parts that one line names, and only the status lists all of that. */
const checkedPush = (cluster: string): string =>
  `check with ${SKEP.status(cluster)} what a push would change, and then run: ${SKEP.push(cluster)}`;
const OF_CONTROLLER = "the controller's was ";

export interface KeptFiles {
  /** The files that still differ after a release, with their senders. */
  readonly differing: readonly Sent[];
  /** Why the files were not compared. */
  readonly error?: string;
}

interface KeptAdvice {
  /** From `takeCommandOf`, if the operator can use it. */
  readonly takeCommand?: string | null;
  /** The stack that a release deploys. */
  readonly stack?: string;
  readonly files?: KeptFiles | undefined;
}

export function describeKeptParts(merge: SpecMerge, { takeCommand, stack, files }: KeptAdvice = {}) {
  const { local, decisions, isIncomplete, isBranchJob } = merge;
  const { shown } = local.file;
  const cluster = local.document.name ?? '';
  const outdated = outdatedPartsOf(merge);
  const reason = outdated.some(({ part }) => partsOf(local).has(part)) ? 'has an earlier version' : 'predates that';
  const removed = outdated.filter(({ origin }) => origin.version === ABSENT);
  const present = outdated.filter((one) => !removed.includes(one));
  const kept = [
    ...(present.length > 0 ? [`keeps its ${withSenders(present)}`] : []),
    ...(removed.length > 0 ? [`stays without ${withSenders(removed)}`] : []),
  ];
  const ownEntry = outdated.find(({ part }) => stackOf(part) === stack);
  const isReplaceable = ownEntry !== undefined && ownEntry.origin.commit !== null;
  const trimmed = decisions.filter(({ verdict }) => verdict === 'trimmed');
  const protectedBy = (cause: Decision['doubt']) =>
    decisions.filter(({ outcome, doubt }) => outcome === 'protect' && doubt === cause);
  const [undone, unowned] = [protectedBy('undoesOther'), protectedBy('removesUnowned')];
  const skipped = decisions.filter(({ outcome }) => outcome === 'skip');
  // A copy of another repository's entry is not expected to be current.
  const behind = decisions.filter(
    ({ part, verdict, isInScope, owner }) =>
      !isInScope && verdict === 'outdated' && owner !== 'other' && partsOf(local).has(part),
  );
  const unsent = [
    ...behind.map((one) => withSenders([one], OF_CONTROLLER)),
    ...(files?.differing ?? []).map((one) =>
      one.origin.version === ABSENT ? `${one.part} (the controller lacks it)` : withSenders([one], OF_CONTROLLER),
    ),
  ];
  const seeStatus = `For the next steps, run in a clone: ${SKEP.status(cluster)}`;
  const pushStep = (purpose: string) => (isBranchJob ? mergeFirst(local) : `${purpose}, ${checkedPush(cluster)}`);
  const isSendable = undone.every(({ verdict }) => verdict !== 'conflict');
  return [
    outdated.length > 0 &&
      `The controller ${kept.join(', and ')}, because ${shown} ${reason}. ${takeCommand ? `Pull, or run: ${takeCommand}` : seeStatus}`,
    isReplaceable &&
      `If the controller's entry of ${stack} is unwanted, as from an abandoned branch, replace it with yours: ${SKEP.replaceRelease(cluster, stack ?? '')}`,
    // Without a copy to offer, the first line names the status.
    ownEntry?.origin.commit === null &&
      Boolean(takeCommand) &&
      `If the controller's entry of ${stack} is unwanted, --replace does not help, because it was sent before it was committed. ${seeStatus}`,
    outdated.length > 0 &&
      isIncomplete &&
      'Warning: this clone is shallow, and git could not fetch more history, so a revert looks like an earlier version. Check out the whole history (on GitHub, with fetch-depth: 0).',
    trimmed.length > 0 &&
      `The controller keeps ${namesOf(trimmed)}, because only a stack's own repository removes its entry.`,
    undone.length > 0 &&
      `This release does not change ${withSenders(undone)}: another repository sent that, and ${shown} has an earlier version or none. ${isSendable ? pushStep('To send yours') : seeStatus}`,
    unowned.length > 0 &&
      `This release does not remove ${withSenders(unowned)}, which may belong to another repository. ${pushStep(`To remove what ${shown} lacks`)}`,
    skipped.length > 0 &&
      `This release does not send the changes to ${namesOf(skipped)} in ${shown}. ${pushStep('To send them now')}`,
    unsent.length > 0 &&
      `This release does not send your version of ${unsent.join(', ')}. ${isBranchJob ? mergeFirst(local) : seeStatus}`,
    files?.error !== undefined && `The files of ${shown} were not compared with the controller's: ${files.error}`,
  ].filter((line) => line !== false);
}

export const outdatedPartsOf = ({ decisions }: SpecMerge): readonly Decision[] =>
  decisions.filter(({ verdict, outcome, isInScope }) => isInScope && verdict === 'outdated' && outcome === 'keep');

/**
 * The command that gives the local file the controller's version of each refused or outdated part. Its other edits stay. An entry that
 * the file lacks and that stops no command is left out, because it may be a preview's. Null if no part remains.
 */
export async function takeCommandOf(merge: SpecMerge, paths: Paths): Promise<string | null> {
  const isUnlisted = (part: string): boolean => stackOf(part) !== null && !partsOf(merge.local).has(part);
  const taken = merge.decisions.flatMap(({ part, verdict, outcome }) =>
    outcome === 'refuse' || (verdict === 'outdated' && !isUnlisted(part)) ? part : [],
  );
  return taken.length > 0 ? saveControllerSpec(withTakenParts(merge, taken), merge.local.file.path, paths) : null;
}

/** The local spec with the controller's version of these parts, and of all kept ones if it would otherwise be invalid. */
export function withTakenParts({ local, remote, kept }: SpecMerge, taken: readonly string[]): LocatedSpec {
  const edited = editParts(local, pickParts(remote, taken));
  return edited?.document.spec ? edited : mergeParts(local, remote, [...taken, ...kept]);
}

/** Whether a message may offer `skep push --force`, which must replace no more than what was refused. */
export const mayOfferForce = (local: LocatedSpec, remote: LocatedSpec | null, kept: readonly string[]): boolean =>
  kept.length === 0 &&
  removedStacks(remote, local).length === 0 &&
  !remote?.document.spec?.spec.stacks?.some(({ name, released }) => released && !entryIn(local, name)?.released);

/** Throws unless the controller can use the merged spec. */
export function assertMergeable(merge: SpecMerge): void {
  const { local, remote, merged, kept } = merge;
  if (kept.length === 0) return;
  if (dirname(local.file.path) !== dirname(remote.file.path))
    throw badInput(
      `The controller has this spec as ${remote.file.shown}, and keeps its ${kept.join(', ')}. Paths in a spec are relative to its file, so move ${local.file.shown} to the same subdirectory. Nothing was sent.`,
    );
  if (merged.document.spec) return;
  const skipped = partsWith(merge, 'skip', 'protect');
  throw badInput(
    [
      `${local.file.shown} does not fit the parts that the controller keeps (${kept.join(', ')}):`,
      // The positions would be those of a text that is in no file.
      ...merged.document.errors.map(({ message }) => `  ${message}`),
      skipped.length > 0 && merge.isBranchJob
        ? `Nothing was sent. This release does not send the changes to ${skipped.join(', ')}. ${mergeFirst(local)}`
        : skipped.length > 0
          ? `Nothing was sent. To send your changes to ${skipped.join(', ')} too, first ${checkedPush(local.document.name ?? '')}`
          : 'Nothing was sent. Correct your file, or first change the other part in its own repository.',
    ].join('\n'),
  );
}
