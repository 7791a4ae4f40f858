import { dirname } from 'node:path';
import { badInput } from '../../../base/exit.ts';
import { SKEP } from '../../../model/commands.ts';
import type { Paths } from '../../../model/paths.ts';
import { dayAndTime } from '../../../report/time.ts';
import type { LocatedSpec } from '../../spec-files.ts';
import { saveControllerSpec } from '../controller-spec.ts';
import { entryIn } from '../releases.ts';
import { type Decision, partsWith, type SpecMerge } from './merge-spec.ts';
import { editParts, mergeParts, partsOf, pickParts, removedStacks } from './spec-parts.ts';

/** What a push and a release say about the parts that they do not send. */

const namesOf = (decisions: readonly Decision[]): string => decisions.map(({ part }) => part).join(', ');

export const withSenders = (decisions: readonly Decision[]): string =>
  decisions.map(({ part, origin: { by, at } }) => `${part} (sent by ${by}, ${dayAndTime(at)})`).join(', ');

/** @param takeCommand from `takeCommandOf`, if the operator can use it */
export function describeKeptParts(merge: SpecMerge, takeCommand: string | null = null): readonly string[] {
  const { local, decisions, isIncomplete } = merge;
  const { shown } = local.file;
  const outdated = outdatedPartsOf(merge);
  const reason = outdated.some(({ part }) => partsOf(local).has(part)) ? 'has an earlier version' : 'predates that';
  const trimmed = decisions.filter(({ verdict }) => verdict === 'trimmed');
  const skipped = decisions.filter(({ outcome }) => outcome === 'skip');
  return [
    outdated.length > 0 &&
      `The controller keeps its ${withSenders(outdated)}, because ${shown} ${reason}.${takeCommand ? ` Pull, or run: ${takeCommand}` : ''}`,
    outdated.length > 0 &&
      isIncomplete &&
      'Warning: this clone is shallow, and git could not fetch more history, so a revert looks like an earlier version. Check out the whole history (on GitHub, with fetch-depth: 0).',
    trimmed.length > 0 &&
      `The controller keeps ${namesOf(trimmed)}, because only a stack's own repository removes its entry.`,
    skipped.length > 0 &&
      `This release does not send the changes to ${namesOf(skipped)} in ${shown}. To send them now: ${SKEP.push(local.document.name ?? '')}`,
  ].filter((line) => line !== false);
}

export const outdatedPartsOf = ({ decisions }: SpecMerge): readonly Decision[] =>
  decisions.filter(({ verdict, outcome, isInScope }) => isInScope && verdict === 'outdated' && outcome === 'keep');

/** The command that gives the local file the controller's version of each refused or outdated part. Its other edits stay. */
export function takeCommandOf(merge: SpecMerge, paths: Paths): Promise<string | null> {
  const { local, remote, decisions, kept } = merge;
  const taken = decisions.flatMap(({ part, verdict, outcome }) =>
    outcome === 'refuse' || verdict === 'outdated' ? part : [],
  );
  const edited = editParts(local, pickParts(remote, taken));
  const offered = edited?.document.spec ? edited : mergeParts(local, remote, [...taken, ...kept]);
  return saveControllerSpec(offered, local.file.path, paths);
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
  const skipped = partsWith(merge, 'skip');
  throw badInput(
    [
      `${local.file.shown} does not fit the parts that the controller keeps (${kept.join(', ')}):`,
      // The positions would be those of a text that is in no file.
      ...merged.document.errors.map(({ message }) => `  ${message}`),
      skipped.length > 0
        ? `Nothing was sent. To send your changes to ${skipped.join(', ')} too, first run: ${SKEP.push(local.document.name ?? '')}`
        : 'Nothing was sent. Correct your file, or first change the other part in its own repository.',
    ].join('\n'),
  );
}
