import { dirname, relative } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { replaceFile } from '../../../base/replace-file.ts';
import type { ClusterSpec } from '../../../model/cluster-spec/schema.ts';
import { describeSourceCommit } from '../../../model/image-names.ts';
import { isSameJson } from '../../../model/same-json.ts';
import { isReleased, releasedFieldsOf, type SourceCommit, type StackSource } from '../../../model/stack-source.ts';
import { readStatus } from '../../../report/status-files.ts';
import { changeText } from '../../../spec-files/change-spec.ts';
import { encodeFile, filterFiles } from '../../../spec-files/delivery/cluster-files.ts';
import { filesToSend, type ReleaseStore } from '../../../spec-files/delivery/release-store.ts';
import { entryIn } from '../../../spec-files/delivery/releases.ts';
import { saveSpec } from '../../../spec-files/save-spec.ts';
import type { DeployContext } from '../deploy-context.ts';
import type { DeployPlan } from '../deploy-plan.ts';
import { relativePath, sourcePathOf } from '../locate-project.ts';
import { assertWritable } from '../write-deployment.ts';
import { checkoutRecordOf } from './checkout-record.ts';
import { canReplaceOlder, withText } from './choose-spec.ts';
import type { ReleaseDraft } from './release-draft.ts';
import { RESULT_FIELDS } from './result-fields.ts';
import { assertKeepsRollback, earlierDeploymentsOf } from './rollback-guard.ts';
import { writeSentSecrets } from './sent-secrets.ts';

/** Whether the run edits the spec in the specs directory. An older one also gets the controller's changes. */
export const editsLocalSpec = ({ text, located }: DeployPlan, { spec }: ReleaseDraft): boolean =>
  text !== located.file.text && (spec.kind !== 'older' || canReplaceOlder(spec, text));

export function sendsSpec({ text, located, project, controller }: DeployPlan, { spec }: ReleaseDraft): boolean {
  if (spec.kind === 'directory' || spec.kind === 'git') return false;
  return spec.kind === 'newer' || text !== located.file.text || !isReleased(entryIn(controller.located, project.name));
}

/** By Compose service. An image that a build has reproduced keeps its commit. */
export function imageCommitsOf({ stack, builds }: DeployPlan, { current, commit }: ReleaseDraft) {
  const commits = Object.entries(stack.built ?? {}).flatMap(([key, image]): [string, SourceCommit][] => {
    const earlier = Object.entries(current?.entry.built ?? {}).find(([, other]) => other === image)?.[0];
    const isBuilt = builds.targets.some(({ services }) => services.includes(key));
    const known = (earlier === undefined ? undefined : current?.imageCommits[earlier]) ?? (isBuilt ? commit : null);
    return known ? [[key, known]] : [];
  });
  return Object.fromEntries(commits);
}

function contentOf({ located, stack, git, rendered }: DeployPlan, { commit, secrets }: ReleaseDraft) {
  const directory = dirname(located.file.path);
  const files = git.files.map(({ path, bytes }) => [relativePath(directory, path), encodeFile(bytes)] as const);
  const paths = secrets.map((path) => relativePath(directory, path)).sort();
  return {
    entry: releasedFieldsOf(stack, rendered.startProbes),
    files: Object.fromEntries(files),
    commit,
    secrets: paths,
  };
}

/** Whether the current release has the same files, images and commit. */
export function repeatsRelease(plan: DeployPlan, release: ReleaseDraft): boolean {
  const content = contentOf(plan, release);
  const { entry, files, commit, secrets = content.secrets } = release.current ?? {};
  return isSameJson(content, { entry, files, commit, secrets });
}

/** The secrets that the release adds, changes or removes, by their paths in it. */
export function changedSecretsOf(plan: DeployPlan, release: ReleaseDraft): readonly string[] {
  const { files, secrets } = contentOf(plan, release);
  const directory = dirname(plan.located.file.path);
  const removed = release.chosen.map(({ path }) => relativePath(directory, path)).filter((path) => !(path in files));
  return [...secrets, ...removed].filter((path) => files[path] !== release.current?.files[path]);
}

function changesOnlySecrets(plan: DeployPlan, release: ReleaseDraft): boolean {
  const changed = changedSecretsOf(plan, release);
  const restOf = ({ entry, files }: Pick<StackSource, 'entry' | 'files'>) => [
    entry.built,
    filterFiles(files, (path) => !changed.includes(path)),
  ];
  const { current } = release;
  return changed.length > 0 && current !== null && isSameJson(restOf(contentOf(plan, release)), restOf(current));
}

function sourceOf(plan: DeployPlan, release: ReleaseDraft, now: number): StackSource {
  // Repeating a colleague's release, or rotating its secrets, must not give this directory the right to undo it.
  const maker =
    repeatsRelease(plan, release) || changesOnlySecrets(plan, release) ? release.current?.releasedFrom : undefined;
  return {
    format: 1,
    ...contentOf(plan, release),
    origin: plan.project.origin,
    imageCommits: imageCommitsOf(plan, release),
    releasedBy: plan.request.releasedBy ?? 'an unnamed operator',
    releasedAt: now,
    releasedFrom: maker ?? release.sent.id,
  };
}

/**
 * Returns the release, and the spec that the controller has with it. Null, with nothing changed, if another run has
 * published since the plan read the controller's files.
 */
export async function publishRelease(
  plan: DeployPlan,
  release: ReleaseDraft,
  store: ReleaseStore,
  context: DeployContext,
): Promise<{ readonly source: StackSource; readonly spec: ClusterSpec } | null> {
  const { request, paths, project, controller, text } = plan;
  const { file } = release.spec.local;
  await assertWritable(plan, context);
  const checkout = await checkoutRecordOf(plan.builds, release, context);
  // A rollback during the build causes no conflict in the store.
  const latest = { ...plan, status: (await readStatus(paths.status, request.cluster)) ?? plan.status };
  assertKeepsRollback(latest);
  const deployments = earlierDeploymentsOf(latest);
  const source = { ...sourceOf(plan, release, context.clock.now()), ...checkout };
  const sentText = withOtherResults(plan);
  const sent = sendsSpec(plan, release) ? withText(plan.located, sentText) : null;
  const files = sent ? await filesToSend(sent, controller, paths, context) : undefined;
  const isEdited = editsLocalSpec(plan, release);
  // If git restores an older spec, that must not count as this directory's successor of the colleagues' changes.
  const isOwn = release.spec.kind !== 'older' && sentText === (isEdited ? text : file.text);
  const spec = { isCommitted: sentText === file.text, isOwn };
  const result = await store.publish(controller, { stack: project.name, source, deployments, project: files, spec });
  if (result === 'conflict') return null;
  if (isEdited)
    await saveSpec({ path: file.path, shown: file.shown, before: file.text, after: text, name: request.cluster });
  if (request.takeover) await replaceFile(sourcePathOf(project, project.takeoverPath), request.takeover.text);
  await recordSecrets(plan, release, context);
  return { source, spec: sent?.document.spec ?? controllerSpecOf(plan, release) };
}

export const recordSecrets = ({ request, paths, project }: DeployPlan, release: ReleaseDraft, context: DeployContext) =>
  writeSentSecrets(paths, request.cluster, project.name, release.sent).catch((error: Error) =>
    context.warn(`Warning: cannot record this release in ${relative(context.cwd, paths.state)}: ${error.message}`),
  );

/** The spec that the controller has after a run that sends none. */
export function controllerSpecOf({ controller, spec }: DeployPlan, release: ReleaseDraft): ClusterSpec {
  const isPushed = release.spec.kind !== 'directory' && release.spec.kind !== 'git';
  return (isPushed ? controller.located?.document.spec : null) ?? spec;
}

/** Null while the controller still has the release, and if it cannot be asked. */
export async function whyReplaced({ project }: DeployPlan, published: StackSource, store: ReleaseStore) {
  const latest = await store
    .read()
    .then((files) => files.releaseOf(project.name))
    .catch(() => null);
  if (!latest || (latest.releasedFrom === published.releasedFrom && latest.releasedAt === published.releasedAt))
    return null;
  const commit = latest.commit ? `: ${describeSourceCommit(latest.commit)}` : '';
  return `a later release by ${latest.releasedBy} has replaced this one${commit}`;
}

/** The spec to send. The other stacks keep the images that they have, which the local spec may lack. */
function withOtherResults({ request, project, spec, text, controller }: DeployPlan): string {
  const changes = (spec.spec.stacks ?? []).flatMap((entry, index) => {
    const deployed = entry.name === project.name ? undefined : entryIn(controller.located, entry.name);
    const fields = [...RESULT_FIELDS, ...(entry.released === undefined ? (['released'] as const) : [])];
    return fields.flatMap((field) => {
      const value = deployed?.[field];
      const isKept = value === undefined || isDeepStrictEqual(value, entry[field]);
      return isKept ? [] : { path: `spec.stacks[${index}].${field}`, value };
    });
  });
  return changeText(text, request.cluster, changes).text;
}
