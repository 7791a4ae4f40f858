import { confirm } from '../../../base/confirm.ts';
import { CliError } from '../../../base/exit.ts';
import { SKEP } from '../../../model/commands.ts';
import { describeSourceCommit, shortCommit } from '../../../model/image-names.ts';
import type { SourceCommit, StackSource } from '../../../model/stack-source.ts';
import { ago } from '../../../report/time.ts';
import { plural } from '../../../report/words.ts';
import type { DeployContext } from '../deploy-context.ts';
import type { DeployDraft } from '../deploy-plan.ts';
import { gitLines, searchHistory, type WorkTree } from './work-tree.ts';

/** The checks that keep a release from undoing another one. They run before the build, and again after a lost race. */

type Head = NonNullable<WorkTree['head']>;

const MAX_LISTED_COMMITS = 10;

/** Prints what this release replaces. Throws if it would undo something without the operator's consent. */
export async function guardRelease(draft: DeployDraft, context: DeployContext): Promise<void> {
  const { request, project, release } = draft;
  if (!release) return;
  assertNotRolledBack(draft);
  const { current, commit, tree, sent } = release;
  const title = `${project.name} → ${request.cluster}: ${commit ? describeSourceCommit(commit) : 'files without a commit'}`;
  if (!current?.commit || !tree.head || !tree.root) return context.print(title);

  const deployed = current.commit;
  const { root, head } = tree;
  const isNext = head.parents.includes(deployed.commit) && head.parents.length === 1;
  const { found: distance, isIncomplete } =
    isNext || head.commit === deployed.commit
      ? { found: isNext ? 1 : 0, isIncomplete: false }
      : await searchHistory(root, () => distanceFrom(deployed, head, root, context), context);
  const origin = `released by ${current.releasedBy}, ${ago(current.releasedAt, context.clock.now())}`;
  const position = distance === null ? 'instead of' : distance === 0 ? 'after' : `${plural(distance, 'commit')} after`;
  const relation =
    head.commit === deployed.commit ? 'the commit of the current release' : `${position} ${shortCommit(deployed)}`;
  context.print(`${title}, ${relation} (${origin})`);
  if (rollbackOf(draft))
    context.print(
      `Production is rolled back from ${shortCommit(deployed)}. Any other files or images end that rollback.`,
    );
  const isOwn = current.releasedFrom === sent.id;
  // Only commits are protected: no other clone can have uncommitted changes, so they would block the pipeline.
  if (deployed.isDirty && !isOwn) context.print(`This replaces uncommitted changes by ${current.releasedBy}.`);
  if (distance !== null) return;

  const range = [
    `--max-count=${MAX_LISTED_COMMITS}`,
    '--abbrev=8',
    '--format=%h “%s” by %an',
    `HEAD..${deployed.commit}`,
  ];
  const undone = await gitLines(root, ['log', ...range], context);
  const lines = undone?.length ? undone : [describeSourceCommit(deployed)];
  context.print(['This undoes:', ...lines.map((line) => `  ${line}`)]);
  if (!isOwn && !request.isReplacing) await confirmUndo(draft, current, isIncomplete, context);
}

/** How many commits HEAD is ahead of the deployed commit. Null if its history has neither that commit nor its content. */
async function distanceFrom(deployed: SourceCommit, head: Head, root: string, context: DeployContext) {
  const range = ['--left-right', '--count', '--end-of-options', `${deployed.commit}...${head.commit}`];
  const [counts = ''] = (await gitLines(root, ['rev-list', ...range], context)) ?? [];
  const [behind, ahead] = counts.split('\t');
  if (behind === '0') return Number(ahead);
  if (deployed.committedAt === undefined) return null;
  // A squash or a rewording keeps the tree. An earlier commit with that tree proves nothing: production's may be a revert.
  const since = `--since=${new Date(deployed.committedAt + 1_000).toISOString()}`;
  const index = (await gitLines(root, ['log', '--format=%T', since, head.commit], context))?.indexOf(
    deployed.tree ?? '',
  );
  return index === undefined || index < 0 ? null : index;
}

async function confirmUndo(
  { request, project }: DeployDraft,
  { releasedBy }: StackSource,
  isIncomplete: boolean,
  context: DeployContext,
): Promise<void> {
  const answer = request.isPrompted
    ? await confirm(context, `Type yes to undo the release by ${releasedBy}`, 'yes')
    : null;
  if (answer === 'confirmed') return;
  const problem = isIncomplete
    ? `This shallow clone cannot tell whether it has the release of ${project.name} by ${releasedBy}, and git could not fetch more history. Check out all of it (on GitHub, with fetch-depth: 0).`
    : `This checkout lacks the release of ${project.name} by ${releasedBy}. Pull or merge it first.`;
  throw new CliError(`${problem} To undo that release, add --replace. Nothing was written.`);
}

/** A withdrawal does not count: any new files retry that version, and the controller withdraws it again if it fails. */
function rollbackOf({ project, status }: DeployDraft) {
  const { rollback, isRetryable } = status?.status.stacks?.find(({ name }) => name === project.name) ?? {};
  return rollback?.by === null && isRetryable ? undefined : rollback;
}

/** The release still names the images that the rollback has replaced, and any change of it would end the rollback. */
function assertNotRolledBack(draft: DeployDraft): void {
  const { request, project, builds } = draft;
  if (!rollbackOf(draft) || builds.targets.length > 0 || Object.keys(builds.built).length === 0) return;
  const cancel = SKEP.rollback(request.cluster, project.name, { cancel: true });
  throw new CliError(
    `Stack ${project.name} is rolled back, so a run that builds nothing would bring back the newer images. Run it without --no-build, or end the rollback first: ${cancel}\nNothing was written.`,
  );
}
