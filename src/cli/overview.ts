import { SKEP } from '../model/commands.ts';
import { comingDeletion } from '../model/status/coming-deletion.ts';
import { headlineProblemOf } from '../model/status/health.ts';
import type { StatusFile } from '../model/status/status.ts';
import { type Branch, branch, drawTree } from '../report/branch.ts';
import { clusterLine, holdsOf } from '../report/cluster-branch.ts';
import { controllerTrouble, toneOf } from '../report/fleet-tree.ts';
import { describeLostQuorum } from '../report/lost-quorum.ts';
import { paintFor, widthOf } from '../report/paint.ts';
import { printable, printableDeep } from '../report/printable.ts';
import { type Fleet, readFleet } from '../report/status-files.ts';
import { byTrouble, nameList, plural } from '../report/words.ts';
import type { CliContext } from './context.ts';
import { pathsOf } from './files/paths.ts';
import { allPlaces, readSpecDirectory } from './files/spec-files.ts';

/** Maximum number of clusters that are listed individually. */
const SHOWN = 5;

/** The output of `skep` without arguments on a terminal: a summary of the clusters and a suggested next command. */
export async function overview(context: CliContext): Promise<readonly string[]> {
  const { specs, status } = pathsOf({}, context);
  const [files, read] = await Promise.all([readSpecDirectory(specs), readFleet(status)]);
  const fleet = printableDeep(read);
  const living = fleet.clusters.filter((file) => file.status.phase !== 'Deleted');
  const seen = new Set(fleet.clusters.map(({ metadata }) => metadata.name));
  const declared = allPlaces(files).flatMap(({ document: { name } }) => name ?? []);
  const unseen = declared.filter((name) => !seen.has(name));
  const branches =
    living.length + unseen.length === 0
      ? nothingIn(specs)
      : howTheyAre({ ...fleet, clusters: living }, { declared, unseen }, context);
  return drawTree(
    aligned([...branches, branch('', 'skep help', 'all commands')]),
    widthOf(context.stdout, context.env),
    paintFor(context.stdout, context.env),
  );
}

/** Aligns the descriptions of the suggested commands in one column. */
function aligned(branches: readonly Branch[]): readonly Branch[] {
  const isCommand = ({ sign, head, tail }: Branch): boolean => sign === '' && tail !== '' && head.startsWith('skep ');
  const widest = Math.max(...branches.filter(isCommand).map(({ head }) => head.length));
  return branches.map((one) => (isCommand(one) ? { ...one, head: one.head.padEnd(widest) } : one));
}

/** Names the directory, because the user may simply be in the wrong one. */
const nothingIn = (specs: string): readonly Branch[] => [
  branch('', `No clusters in ${printable(specs)} yet.`),
  branch('', SKEP.doctor('root@SERVER'), 'says how a swarm is that you have, and changes nothing'),
  branch('', SKEP.runDemo(), 'makes a small one to try'),
];

interface Names {
  readonly declared: readonly string[];
  /** The declared clusters that no controller has reconciled yet. */
  readonly unseen: readonly string[];
}

function howTheyAre(fleet: Fleet, { declared, unseen }: Names, { clock }: CliContext): readonly Branch[] {
  const clusters = [...fleet.clusters].sort((a, b) => byTrouble(toneOf(a), toneOf(b)));
  const [worst] = clusters;
  const more = clusters.length - SHOWN;
  const away = controllerTrouble(fleet, clock.now());
  const isLeft = (file: StatusFile): boolean => !declared.includes(file.metadata.name) && isOfBefore(file);
  return [
    ...away,
    ...clusters.slice(0, SHOWN).map((file) => {
      if (isLeft(file)) return withReason(file, 'this is how it was: no file declares it any more');
      return file === worst ? withReason(file, whyOf(file)) : clusterLine(file);
    }),
    ...(more > 0 ? [branch('', `and ${plural(more, 'cluster')} more`, '', 'dim')] : []),
    ...(unseen.length > 0 ? [branch('◌', `declared, and not looked at yet: ${nameList(unseen)}`)] : []),
    ...(away.length > 0 && declared.length > 0 ? [branch('', SKEP.run(), 'keeps them from now on')] : []),
    ...(worst && !isLeft(worst) ? [nextStep(worst, clusters.length)] : []),
  ];
}

/**
 * For a cluster without a spec: whether the status does not reflect the removal, because the cluster was released or
 * has not been reconciled since.
 */
const isOfBefore = (file: StatusFile): boolean =>
  comingDeletion(file) === null &&
  (file.status.phase === 'Ready' || file.status.holds.some(({ why }) => why.startsWith(`paused by ${SKEP.release()}`)));

/** The most important problem of a cluster. */
const whyOf = (file: StatusFile): string | undefined =>
  comingDeletion(file) ??
  describeLostQuorum(file.status) ??
  file.status.complaints[0] ??
  holdsOf(file.status)[0]?.why ??
  headlineProblemOf(file.status)?.message;

const withReason = (file: StatusFile, why: string | undefined): Branch => ({
  ...clusterLine(file),
  children: why === undefined ? [] : [branch('', why)],
});

function nextStep(worst: StatusFile, count: number): Branch {
  if (toneOf(worst) === 'good') return branch('', SKEP.status(), `shows ${count === 1 ? 'its' : 'their'} nodes`);
  const { name } = worst.metadata;
  return worst.status.phase === 'Paused'
    ? branch('', SKEP.resume(name), 'ends the pause')
    : branch('', SKEP.explain(name), 'says why, and what you can do');
}
