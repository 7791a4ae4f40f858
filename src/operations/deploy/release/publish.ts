import { dirname, relative } from 'node:path';
import { replaceFile } from '../../../base/replace-file.ts';
import type { ClusterSpec } from '../../../model/cluster-spec/schema.ts';
import { describeSourceCommit } from '../../../model/image-names.ts';
import { isSameJson } from '../../../model/same-json.ts';
import { isReleased, releasedFieldsOf, type SourceCommit, type StackSource } from '../../../model/stack-source.ts';
import { readStatus } from '../../../report/status-files.ts';
import { encodeFile, filterFiles } from '../../../spec-files/delivery/cluster-files.ts';
import { partsWith } from '../../../spec-files/delivery/parts/merge-spec.ts';
import { withText } from '../../../spec-files/delivery/parts/spec-parts.ts';
import type { ReleaseStore } from '../../../spec-files/delivery/release-store.ts';
import { entryIn } from '../../../spec-files/delivery/releases.ts';
import { saveSpec } from '../../../spec-files/save-spec.ts';
import type { LocatedSpec } from '../../../spec-files/spec-files.ts';
import type { DeployContext } from '../deploy-context.ts';
import type { DeployPlan } from '../deploy-plan.ts';
import { relativePath, sourcePathOf } from '../locate-project.ts';
import { assertWritable } from '../write-deployment.ts';
import { checkoutRecordOf } from './checkout-record.ts';
import type { ReleaseDraft } from './release-draft.ts';
import { assertKeepsRollback, earlierDeploymentsOf } from './rollback-guard.ts';
import { localSpecAfter, rememberSpec, specPublicationOf } from './send-spec.ts';
import { writeSentSecrets } from './sent-secrets.ts';

/** Whether the run edits the spec in the specs directory. */
export const editsLocalSpec = ({ text }: DeployPlan, { spec }: ReleaseDraft): boolean =>
  localSpecAfter(spec, text).file.text !== spec.local.file.text;

export function sendsSpec({ text, located, project, controller }: DeployPlan, { spec }: ReleaseDraft): boolean {
  if (spec.kind !== 'pushed') return false;
  const sendsEdits = !spec.merge || partsWith(spec.merge, 'send').length > 0;
  return sendsEdits || text !== located.file.text || !isReleased(entryIn(controller.located, project.name));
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
  const sent = sendsSpec(plan, release) ? withText(plan.located, text) : null;
  const spec = sent && (await specPublicationOf(release.spec, sent, controller, paths, context));
  const earlier = release.spec.merge?.earlier;
  const result = await store.publish(controller, { stack: project.name, source, deployments, earlier, ...spec });
  if (result === 'conflict') return null;
  const after = localSpecAfter(release.spec, text).file.text;
  if (after !== file.text)
    await saveSpec({ path: file.path, shown: file.shown, before: file.text, after, name: request.cluster });
  if (request.takeover) await replaceFile(sourcePathOf(project, project.takeoverPath), request.takeover.text);
  await recordRelease(plan, release, sent, context);
  return { source, spec: sent?.document.spec ?? controllerSpecOf(plan, release) };
}

/** Writes to the state directory. @param sent null if the controller has kept its spec */
export const recordRelease = (
  { request, paths, project }: DeployPlan,
  release: ReleaseDraft,
  sent: LocatedSpec | null,
  context: DeployContext,
) =>
  writeSentSecrets(paths, request.cluster, project.name, release.sent)
    .then(() => rememberSpec(release.spec, sent, paths, context))
    .catch((error: Error) =>
      context.warn(`Warning: cannot record this release in ${relative(context.cwd, paths.state)}: ${error.message}`),
    );

/** The spec that the controller has after a run that sends none. */
export function controllerSpecOf({ controller, spec }: DeployPlan, release: ReleaseDraft): ClusterSpec {
  const isPushed = release.spec.kind === 'pushed';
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
