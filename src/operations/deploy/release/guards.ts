import { gitLines } from '../../../base/ask-git.ts';
import { confirm } from '../../../base/confirm.ts';
import { CliError } from '../../../base/exit.ts';
import { describeSourceCommit, shortCommit } from '../../../model/image-names.ts';
import type { SourceCommit } from '../../../model/stack-source.ts';
import { ago } from '../../../report/time.ts';
import { plural } from '../../../report/words.ts';
import type { DeployContext } from '../deploy-context.ts';
import type { DeployDraft } from '../deploy-plan.ts';
import { type Comparison, compareCommits } from './compare-commits.ts';
import { assertKeepsRollback, rollbackOf } from './rollback-guard.ts';

/** The checks that keep a release from undoing another one. They run before the build, and again after a lost race. */

const MAX_LISTED_COMMITS = 10;

const DOUBTS = {
  shallow: {
    cause: 'this clone is shallow, and git could not fetch more history',
    advice: 'Check out the whole history (on GitHub, with fetch-depth: 0)',
  },
  unavailable: {
    cause: 'this clone lacks that commit, and git could not fetch it from origin',
    advice: 'Have that commit pushed, and pull or merge it',
  },
  diverged: {
    cause: 'no commit here has the same changes, and a trial merge was inconclusive',
    advice: 'Merge that commit first',
  },
} as const;

/** Prints what this release replaces. Throws if it would undo something without the operator's consent. */
export async function guardRelease(draft: DeployDraft, context: DeployContext): Promise<void> {
  const { request, project, release } = draft;
  if (!release) return;
  assertKeepsRollback(draft);
  const { current, commit, tree, sent } = release;
  const title = `${project.name} → ${request.cluster}: ${commit ? describeSourceCommit(commit) : 'files without a commit'}`;
  if (!current?.commit || !tree.head || !tree.root) return context.print(title);

  const deployed = current.commit;
  const { root, head } = tree;
  const comparison = await compareCommits({ root, head }, deployed, current.branch, context);
  const origin = `released by ${current.releasedBy}, ${ago(current.releasedAt, context.clock.now())}`;
  const position = describePosition(comparison);
  const relation =
    head.commit === deployed.commit ? 'the commit of the current release' : `${position} ${shortCommit(deployed)}`;
  context.print(`${title}, ${relation} (${origin})`);
  // The status may not show the stored release yet, and its rollback is then that of an earlier one.
  const reported = draft.status?.status.stacks?.find(({ name }) => name === project.name)?.release?.commit;
  if (rollbackOf(project.name, draft.status) && (reported ?? deployed.commit) === deployed.commit)
    context.print(
      `Production is rolled back from ${shortCommit(deployed)}. Any other files or images end that rollback.`,
    );
  const isOwn = current.releasedFrom === sent.id;
  // Only commits are protected: no other clone can have uncommitted changes, so they would block the pipeline.
  if (deployed.isDirty && !isOwn) context.print(`This replaces uncommitted changes by ${current.releasedBy}.`);
  if (comparison.kind === 'contains') return;

  const subject = `the release of ${project.name} by ${current.releasedBy}`;
  const isUndo = comparison.kind === 'lacks';
  context.print(
    isUndo
      ? await describeUndone(deployed, root, context)
      : `skep cannot tell whether this checkout has the changes of ${describeSourceCommit(deployed)}, because ${DOUBTS[comparison.reason].cause}.`,
  );
  // A runner may keep its state directory between jobs, and a late job is nobody's decision to go back.
  if (request.isReplacing || (isOwn && context.env.SKEP_PIPELINE !== 'true')) return;
  const question = `Type yes to ${isUndo ? 'undo' : 'replace'} the release by ${current.releasedBy}`;
  if (request.isPrompted && (await confirm(context, question, 'yes')) === 'confirmed') return;
  throw new CliError(
    isUndo
      ? `This checkout lacks ${subject}. Pull or merge it first. To undo that release, add --replace. Nothing was written.`
      : `This checkout may lack ${subject}. ${DOUBTS[comparison.reason].advice}. If its changes are already merged, as by a squash, or are unwanted, add --replace. Nothing was written.`,
  );
}

function describePosition(comparison: Comparison): string {
  if (comparison.kind !== 'contains') return 'instead of';
  const { distance } = comparison;
  if (distance === null) return 'with the changes of';
  return distance === 0 ? 'after' : `${plural(distance, 'commit')} after`;
}

async function describeUndone(deployed: SourceCommit, root: string, context: DeployContext) {
  const format = [`--max-count=${MAX_LISTED_COMMITS}`, '--abbrev=8', '--format=%h “%s” by %an'];
  const range = ['--cherry-pick', '--right-only', `HEAD...${deployed.commit}`];
  const undone = await gitLines(root, ['log', ...format, ...range], context);
  return ['This undoes:', ...(undone?.length ? undone : [describeSourceCommit(deployed)]).map((line) => `  ${line}`)];
}
