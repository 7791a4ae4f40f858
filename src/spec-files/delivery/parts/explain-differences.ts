import { ON_CONTROLLER_HOST, SKEP } from '../../../model/commands.ts';
import { dayAndTime } from '../../../report/time.ts';
import type { CheckoutComparison, CheckoutDifference, Remedy } from './compare-checkout.ts';
import { ABSENT, stackOf } from './spec-parts.ts';

/**
 * What `skep status` and `skep plan` say about a checkout that differs from the controller: one line for each remedy.
 * A push sends everything at once, so only the last line advises it, with all of its effects. Other steps lead back to the status.
 */

type Differences = readonly CheckoutDifference[];

function nameOf({ part, origin: { version, by, at, earlier } }: CheckoutDifference): string {
  if (version !== ABSENT) return `${part} (sent by ${by}, ${dayAndTime(at)})`;
  return earlier.length > 0 ? `${part} (removed by ${by}, ${dayAndTime(at)})` : `${part} (absent)`;
}

const partsIn = (some: Differences): string => some.map(({ part }) => part).join(', ');

/** @param shown the spec's file */
export function describeDifferences(
  cluster: string,
  shown: string,
  { differences, takeCommand, isIncomplete }: CheckoutComparison,
): readonly string[] {
  const of = (remedy: Remedy) => differences.filter((one) => one.remedy === remedy);
  const line = (remedy: Remedy, describe: (names: string, some: Differences) => string) =>
    of(remedy).length > 0 ? [describe(of(remedy).map(nameOf).join(', '), of(remedy))] : [];
  const [status, pull] = [SKEP.status(cluster), ON_CONTROLLER_HOST.pullCommits()];
  function describeCopy(some: Differences): string {
    // The copy is this checkout's file with the controller's parts, so it would undo whatever a pull brings.
    if (of('pull').length > 0) return `After the pull, run ${status} again.`;
    if (!takeCommand)
      return `To get a command that copies the controller's version, run in a writable clone: ${status}`;
    const revert = some.every(({ isPushed }) => isPushed)
      ? ''
      : ` To deploy yours instead, commit that copy, run ${ON_CONTROLLER_HOST.revertCommits(['HEAD'])}, and then ${status}, which says what a push will change.`;
    return `Commit any edits first, because the copy below overwrites them. It would also undo a pull or a merge, so run ${status} again after one. To keep the controller's version, commit that copy.${revert} To copy the controller's version: ${takeCommand}`;
  }
  const absentFiles = partsIn(
    differences.filter(({ file, isAbsent, remedy }) => file && isAbsent && remedy !== 'pull'),
  );
  const lines = [
    ...line('pull', (names) => `This clone is behind the controller's ${names}. Run: ${pull}`),
    ...line(
      'undo',
      (names) =>
        `This checkout predates the controller's ${names}, as after a switch to an older branch. To keep the controller's version, merge the branch that has it, or repeat the edit.`,
    ),
    ...(absentFiles
      ? [
          `skep cannot tell whether ${absentFiles} was deleted here, or is not checked out. If this clone is behind, sparse or has an empty submodule, complete it before you take any step below.`,
        ]
      : []),
    ...line(
      'take',
      (names, some) =>
        `The controller has another version of ${names}. If this clone is behind, run ${pull}. ${describeCopy(some)}`,
    ),
    ...line('takeOther', (names, some) => {
      const step = of('take').length > 0 ? `After the step above, run ${status} again.` : describeCopy(some);
      return `Another repository has changed ${names}. ${step}`;
    }),
    ...of('replace').map(
      (one) =>
        `The controller has another version of ${nameOf(one)}. If this clone is behind, run ${pull}. To replace that entry and its release with this checkout's, run in that project's directory: ${SKEP.replaceRelease(cluster, stackOf(one.part) ?? '')}`,
    ),
    ...of('rename').map(
      (one) =>
        `The controller's ${nameOf(one)} belongs to ${one.usedBy} of another repository, and your stacks get that version too. To deploy yours, give it another path, update the references to it, and run for the next step: ${status}`,
    ),
    ...line('unlisted', (names, some) => {
      const stack = some.length === 1 ? stackOf(some[0]?.part ?? '') : null;
      const refusal = some.some(({ blocksPush }) => blocksPush)
        ? ' A push is refused meanwhile, and prints a command that adds the entry. If it is from another repository, give that a git remote, and release it again.'
        : '';
      return `The controller also has ${names}, which ${shown} does not list.${refusal} If this clone is behind, run ${pull}. To remove a stack: ${SKEP.pushWithoutStack(cluster, stack ?? 'STACK')}`;
    }),
    ...line('lacking', (names, some) => {
      const kept = partsIn(some.filter(({ isPushed }) => !isPushed));
      const step = ` A push keeps ${kept} while a stack uses that. To delete it, remove the reference or rename the mounted directory, and run ${status} for the next step.`;
      return `The controller has ${names}, which this checkout lacks.${kept && step}`;
    }),
    ...line('push', (names) => `This checkout is newer than the controller's ${names}.`),
    ...describePush(cluster, differences),
  ];
  const shallow =
    'This clone is shallow, and git could not fetch more history, so a revert looks like an earlier version.';
  return [...lines, ...(isIncomplete && lines.length > 0 ? [shallow] : [])].map((text) => `${cluster}: ${text}`);
}

/** No line if a push would send nothing, or only what a pull replaces. */
function describePush(cluster: string, differences: Differences): readonly string[] {
  const sent = differences.filter(({ isPushed }) => isPushed);
  if (sent.every(({ remedy }) => remedy === 'pull')) return [];
  const blockers = differences.filter(
    ({ blocksPush, isPushed, remedy }) => blocksPush || (isPushed && remedy === 'pull'),
  );
  if (blockers.length > 0)
    return [`Do not push yet. First resolve ${partsIn(blockers)}, and then run: ${SKEP.status(cluster)}`];

  const effect = (some: Differences, describe: (parts: string) => string) =>
    some.length > 0 ? describe(partsIn(some)) : [];
  const present = sent.filter(({ isAbsent }) => !isAbsent);
  const removed = sent.filter(({ isAbsent, isUnowned }) => isAbsent && !isUnowned);
  const unowned = sent.filter(({ isUnowned }) => isUnowned);
  const later = sent.filter(({ remedy }) => remedy === 'undo');
  const ofOthers = sent.filter(({ remedy, isFromOther }) => remedy === 'takeOther' || isFromOther);
  const entries = sent.filter(({ mayNeedCode }) => mayNeedCode);
  const releases = entries.map(({ part }) => SKEP.deploy(cluster, stackOf(part) ?? '')).join(' and ');
  const isRisky = [removed, unowned, later, ofOthers].some((some) => some.length > 0);
  const sentences = [
    effect(present, (parts) => `A push sends your version of ${parts}.`),
    effect(removed, (parts) => `A push removes ${parts}.`),
    effect(unowned, (parts) => `A push removes ${parts}, which may belong to another repository.`),
    effect(later, (parts) => `That undoes the later change of ${parts}.`),
    effect(ofOthers, (parts) => `That undoes another repository's change of ${parts}.`),
    effect(
      entries,
      (parts) =>
        `A push sends no code. If ${parts} needs this checkout's code, as for a new port or a first release, run ${releases} in that project's directory before the push.`,
    ),
    `${isRisky ? 'Only if you want all of that, run' : 'Run'}: ${SKEP.push(cluster)}`,
  ];
  return [sentences.flat().join(' ')];
}
