import { existsSync } from 'node:fs';
import { join, relative } from 'node:path';
import { SKEP } from '../../model/commands.ts';
import { describeImage, type ImageLabels, imageLabelsOf, shortCommit } from '../../model/image-names.ts';
import { isReleased } from '../../model/stack-source.ts';
import type { DeployPlan } from '../../operations/deploy/deploy-plan.ts';
import { MANIFEST } from '../../operations/deploy/project-copy.ts';
import { unsentImagesOf } from '../../operations/deploy/release/entry-images.ts';
import {
  changedSecretsOf,
  editsLocalSpec,
  imageCommitsOf,
  sendsSpec,
} from '../../operations/deploy/release/publish.ts';
import { describeUsers } from '../../operations/deploy/release/variable-users.ts';
import { describeKeptParts } from '../../spec-files/delivery/parts/explain-merge.ts';
import { partsOf, stackOf } from '../../spec-files/delivery/parts/spec-parts.ts';
import { entryIn } from '../../spec-files/delivery/releases.ts';

/** What `skep deploy` says about a stack whose controller keeps its release. It never shows a secret's value. */

/** The commits of the running images and of the new ones. */
export function imageLabelsIn(plan: DeployPlan): ImageLabels {
  const { release, stack, status } = plan;
  const labelsOf = (built: Readonly<Record<string, string>> = {}, commits: ReturnType<typeof imageCommitsOf> = {}) =>
    imageLabelsOf(Object.fromEntries(Object.entries(built).map(([key, image]) => [image, commits[key]])));
  return {
    ...status?.status.imageLabels,
    ...labelsOf(release?.current?.entry.built, release?.current?.imageCommits),
    ...(release && labelsOf(stack.built, imageCommitsOf(plan, release))),
  };
}

/** For the plan. */
export function describeRelease(plan: DeployPlan, show: (path: string) => string): readonly string[] {
  const { release, project, request, text, located } = plan;
  if (!release) return [];
  const nameOf = (path: string): string => relative(project.home, path);
  const secrets = [
    ...release.sentFiles.map(({ path, variables }) =>
      variables.length > 0 ? `${variables.join(', ')} in ${nameOf(path)}` : nameOf(path),
    ),
    ...release.setVariables.flatMap(({ name, paths, users }) =>
      users.length > 0 ? `${name} in ${paths.map(nameOf).join(', ')} (to ${describeUsers(users)})` : [],
    ),
  ];
  const removed = release.chosen.flatMap(({ path }) =>
    plan.running?.files.has(path) && !plan.git.files.some((file) => file.path === path) ? path : [],
  );
  const listed = (title: string, paths: readonly string[]) =>
    paths.length > 0 ? [`${title}: ${paths.map(nameOf).join(', ')}`] : [];
  const { sentLines = [], lines, local, merge, keptFiles } = release.spec;
  const isEdited = editsLocalSpec(plan, release);
  // The run that converts a stack sends the spec, and so says this once.
  const hasCopy = project.source !== project.home && existsSync(join(project.home, MANIFEST));
  const isConverted = sendsSpec(plan, release) || release.current?.releasedFrom === undefined;
  return [
    ...sentLines,
    // The copy that these lines offer would lack this run's edit of the file.
    ...(merge && isEdited ? describeKeptParts(merge, { stack: project.name, files: keptFiles }) : lines),
    ...(text !== located.file.text && !isEdited
      ? [`Only the controller gets the changes to the entry, not ${show(local.file.path)}.`]
      : []),
    ...(secrets.length > 0 ? [`Secrets to send: ${secrets.join('; ')}`] : []),
    ...(request.isPrompted ? describeKeptSecrets(plan) : []),
    ...listed('Secrets to remove', removed),
    ...listed('Stored secrets that the stack reads again', release.restoredFiles),
    ...(hasCopy && isConverted
      ? [
          `The release replaces the copy in ${show(project.home)}. Move any file that you added there into the project, and then delete that directory, including the files that git ignores.`,
        ]
      : []),
  ];
}

/** For a pipeline's annotations: what the checkout has, and the controller does not get. */
export function describeUnsentParts({ release, project }: DeployPlan): readonly string[] {
  const { merge, keptFiles: files } = release?.spec ?? {};
  if (!merge) return [];
  // Each preview has an entry that is in no file.
  const mayBePreview = (part: string): boolean =>
    !partsOf(merge.local).has(part) && isReleased(entryIn(merge.remote, stackOf(part) ?? ''));
  const decisions = merge.decisions.filter(
    ({ part, verdict }) => verdict !== 'trimmed' && !(verdict === 'outdated' && mayBePreview(part)),
  );
  return describeKeptParts({ ...merge, decisions }, { stack: project.name, files });
}

function describeKeptSecrets({ release, project }: DeployPlan): readonly string[] {
  return (release?.keptFiles ?? []).map(({ path, variables }) => {
    const name = relative(project.home, path);
    return variables.length > 0
      ? `Production keeps its ${name}. Yours differs in ${variables.join(', ')}; --secret VARIABLE sends a value.`
      : `Production keeps its ${name}. Yours differs; --secret ${name} sends it.`;
  });
}

/** For the result, whose commit is otherwise taken for that of the running code. */
export function describeOlderImages(plan: DeployPlan): readonly string[] {
  const { release, builds, stack } = plan;
  if (!release?.commit || builds.targets.length > 0) return [];
  const commits = imageCommitsOf(plan, release);
  const own = shortCommit(release.commit);
  const kept = Object.entries(stack.built ?? {}).flatMap(([key, image]) => {
    const label = commits[key] ? shortCommit(commits[key]) : describeImage(image);
    return label === own || release.spec.images?.[key] ? [] : `${key} (${label})`;
  });
  return kept.length > 0 ? [`Nothing was built, so these services keep their images: ${kept.join(', ')}.`] : [];
}

/** For the result: the images of `skep set-image` that the run has left out. */
export function describeUnsentImages(plan: DeployPlan): readonly string[] {
  const { release, request, project, controller, stack } = plan;
  if (release?.spec.kind !== 'pushed' || request.buildMode !== 'none' || sendsSpec(plan, release)) return [];
  const { local } = release.spec;
  const unsent = unsentImagesOf(local, project.name, controller).flatMap(([key, image]) =>
    image === stack.built?.[key] ? [] : `${image} for ${key}`,
  );
  if (unsent.length === 0) return [];
  return [
    `Warning: ${local.file.shown} names ${unsent.join(', ')}, which this run did not deploy, because the controller's image may be newer. Pull, and if the entry still names it, run: ${SKEP.push(request.cluster)}`,
  ];
}

/** For the result, also of a release that has failed: its secrets are stored all the same. */
export function describeSecretResults(plan: DeployPlan): readonly string[] {
  const { release, request, project, defaultEnvWarning } = plan;
  const changed = release ? changedSecretsOf(plan, release) : [];
  const previous = changed.some((path) => release?.current?.files[path] !== undefined)
    ? ', with their previous values'
    : '';
  const advice = `The secrets of ${project.name} are in no backup. To save a copy${previous}: ${SKEP.saveSecrets(request.cluster, project.name)}`;
  return [
    // An operator who was asked has seen this in the plan.
    ...(request.isPrompted ? [] : describeKeptSecrets(plan)),
    ...(changed.length > 0 && !release?.spec.merge?.isBranchJob ? [advice] : []),
    ...(defaultEnvWarning ? [`Warning: ${defaultEnvWarning}.`] : []),
  ];
}
