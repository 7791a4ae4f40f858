import { ON_CONTROLLER_HOST, SKEP } from '../../../model/commands.ts';
import { dayAndTime } from '../../../report/time.ts';
import type { CheckoutComparison, CheckoutDifference, Remedy } from './compare-checkout.ts';
import { ABSENT, stackOf } from './spec-parts.ts';

/** What `skep status` and `skep plan` say about a checkout that differs from the controller: one line for each remedy. */

function nameOf({ part, origin: { version, by, at, earlier } }: CheckoutDifference): string {
  if (version !== ABSENT) return `${part} (sent by ${by}, ${dayAndTime(at)})`;
  return earlier.length > 0 ? `${part} (removed by ${by}, ${dayAndTime(at)})` : `${part} (absent)`;
}

const namesOf = (some: readonly CheckoutDifference[]): string => some.map(nameOf).join(', ');
const partsIn = (some: readonly CheckoutDifference[]): string => some.map(({ part }) => part).join(', ');

/** @param shown the spec's file */
export function describeDifferences(
  cluster: string,
  shown: string,
  { differences, takeCommand, isIncomplete }: CheckoutComparison,
): readonly string[] {
  const of = (remedy: Remedy) => differences.filter((one) => one.remedy === remedy);
  const line = (remedy: Remedy, describe: (names: string, some: readonly CheckoutDifference[]) => string) =>
    of(remedy).length > 0 ? [describe(namesOf(of(remedy)), of(remedy))] : [];
  const [push, pull] = [SKEP.push(cluster), ON_CONTROLLER_HOST.pullCommits()];
  // A conflict stops that release, and the entry stops the push.
  const release = of('replace').length > 0 ? ' then the release with --replace below,' : '';
  const revert = ON_CONTROLLER_HOST.revertCommits(['HEAD']);
  /** @param waiting what a push would also undo, and the next status therefore resolves first */
  function describeCopy(some: readonly CheckoutDifference[], waiting: readonly string[] = []): string {
    if (!takeCommand)
      return `To get a command that copies the controller's version, run in a writable clone: ${SKEP.status(cluster)}`;
    const absent = some.flatMap(({ part, isAbsent }) => (isAbsent ? part : []));
    const removal = absent.length > 0 ? `, which removes ${absent.join(', ')}` : '';
    const last =
      waiting.length > 0
        ? `${SKEP.status(cluster)} for the next step. Do not push yet, because that would also undo ${waiting.join(', ')}.`
        : `${push}${removal}.${describeNeededCode(some)}`;
    return `Commit any edits first, because the copy below overwrites them. To deploy yours instead, commit that copy, run ${revert},${release} and then ${last} To copy the controller's version: ${takeCommand}`;
  }
  const undone = of('takeOther').flatMap(({ part, isPushed }) => (isPushed ? part : []));
  const outdated = [...of('pull'), ...of('undo')].flatMap(({ part, isPushed }) => (isPushed ? part : []));
  const refused = differences.flatMap(({ part, blocksPush }) => (blocksPush ? part : []));
  const blockers = [...refused, ...undone, ...outdated];
  function describeNeededCode(some: readonly CheckoutDifference[]): string {
    const entries = some.filter(({ mayNeedCode }) => mayNeedCode);
    const releases = entries.map(({ part }) => SKEP.deploy(cluster, stackOf(part) ?? '')).join(' and ');
    return releases
      ? ` A push sends no code. If ${partsIn(entries)} needs this checkout's code, as for a new port or a first release, run ${releases} in that project's directory before the push.`
      : '';
  }
  const absentFiles = partsIn(
    differences.filter(({ file, isAbsent, remedy }) => file && isAbsent && remedy !== 'pull'),
  );
  const lines = [
    ...line('pull', (names) => `This clone is behind the controller's ${names}. Run: ${pull}`),
    ...line('undo', (names, some) => {
      const absent = partsIn(some.filter(({ isAbsent }) => isAbsent));
      return `This checkout predates the controller's ${names}, as after a switch to an older branch. To keep the controller's version, merge the branch that has it. A push from this directory would undo that${absent && `, and remove ${absent}`}.${describeNeededCode(some)} Only if you want that, run: ${push}`;
    }),
    ...(absentFiles
      ? [
          `skep cannot tell whether ${absentFiles} was deleted here, or is not checked out. If this clone is behind, sparse or has an empty submodule, complete it before you take any step below.`,
        ]
      : []),
    ...line(
      'take',
      (names, some) =>
        `The controller has another version of ${names}. If this clone is behind, run ${pull}. ${describeCopy(some, undone)}`,
    ),
    ...line('takeOther', (names, some) => {
      const effect = undone.length > 0 ? ` The next push from here would undo that for ${undone.join(', ')}.` : '';
      const step =
        of('take').length > 0 ? `After the step above, run ${SKEP.status(cluster)} again.` : describeCopy(some);
      return `Another repository has changed ${names}.${effect} ${step}`;
    }),
    ...of('replace').map(
      (one) =>
        `The controller has another version of ${nameOf(one)}. If this clone is behind, run ${pull}. To replace that entry and its release with this checkout's, run in that project's directory: ${SKEP.replaceRelease(cluster, stackOf(one.part) ?? '')}`,
    ),
    ...of('rename').map(
      (one) =>
        `The controller's ${nameOf(one)} belongs to ${one.usedBy} of another repository, and your stacks get that version too. To deploy yours, give it another path, update the references to it, and run for the next step: ${SKEP.status(cluster)}`,
    ),
    ...line('unlisted', (names, some) => {
      const stack = some.length === 1 ? stackOf(some[0]?.part ?? '') : null;
      const refusal = some.some(({ blocksPush }) => blocksPush)
        ? ' A push is refused meanwhile, and prints a command that adds the entry. If it is from another repository, give that a git remote, and release it again.'
        : '';
      return `The controller also has ${names}, which ${shown} does not list.${refusal} If this clone is behind, run ${pull}. To remove a stack: ${SKEP.pushWithoutStack(cluster, stack ?? 'STACK')}`;
    }),
    ...line('lacking', (names, some) => {
      const [deleted, kept] = [true, false].map((one) => partsIn(some.filter(({ isPushed }) => isPushed === one)));
      return [
        `The controller has ${names}, which this checkout lacks.`,
        kept &&
          `A push keeps ${kept} while a stack uses that. To delete it, remove the reference or rename the mounted directory, and run ${SKEP.status(cluster)} for the next step.`,
        deleted && `A push deletes ${deleted}. If you want that, run: ${push}`,
      ]
        .filter(Boolean)
        .join(' ');
    }),
    ...line('push', (names, some) => {
      const own = partsIn(some.filter(({ isAbsent, isUnowned }) => isAbsent && !isUnowned));
      const unowned = partsIn(some.filter(({ isUnowned }) => isUnowned));
      const removal = `${own && ` A push removes ${own}.`}${unowned && ` A push removes ${unowned}, which may belong to another repository.`}`;
      const others = partsIn(some.filter(({ isFromOther }) => isFromOther));
      const replacement = others && ` A push replaces another repository's version of ${others}.`;
      const step = blockers.length > 0 ? `First resolve ${blockers.join(', ')}, and then run` : 'To send your version';
      return `This checkout is newer than the controller's ${names}.${removal}${replacement}${describeNeededCode(some)} ${step}: ${push}`;
    }),
  ];
  const shallow =
    'This clone is shallow, and git could not fetch more history, so a revert looks like an earlier version.';
  return [...lines, ...(isIncomplete && lines.length > 0 ? [shallow] : [])].map((text) => `${cluster}: ${text}`);
}
