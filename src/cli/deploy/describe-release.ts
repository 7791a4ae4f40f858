import { existsSync } from 'node:fs';
import { join, relative } from 'node:path';
import { SKEP } from '../../model/commands.ts';
import { describeImage, type ImageLabels, imageLabelsOf, shortCommit } from '../../model/image-names.ts';
import type { DeployPlan } from '../../operations/deploy/deploy-plan.ts';
import { MANIFEST } from '../../operations/deploy/project-copy.ts';
import { unsentImagesOf } from '../../operations/deploy/release/entry-images.ts';
import { editsLocalSpec, imageCommitsOf, sendsSpec } from '../../operations/deploy/release/publish.ts';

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
    ...release.setVariables.map(({ name, path }) => `${name} in ${nameOf(path)}`),
  ];
  const changesOlder = release.spec.kind === 'older' && text !== located.file.text;
  const local = show(release.spec.local.file.path);
  const outcome = editsLocalSpec(plan, release)
    ? `This run replaces ${local} with the controller's spec, including the changes to the entry. Commit it.`
    : `Only the controller gets the changes to the entry, not ${local}.`;
  // The run that converts a stack sends the spec, and so says this once.
  const hasCopy = project.source !== project.home && existsSync(join(project.home, MANIFEST));
  const isConverted = sendsSpec(plan, release) || release.current?.releasedFrom === undefined;
  return [
    ...release.spec.lines,
    ...(changesOlder ? [outcome] : []),
    ...(secrets.length > 0 ? [`Secrets to send: ${secrets.join('; ')}`] : []),
    ...(request.isPrompted ? describeKeptSecrets(plan) : []),
    ...describeDroppedSecrets(plan),
    ...(hasCopy && isConverted
      ? [
          `The release replaces the copy in ${show(project.home)}. Move any file that you added there into the project, and then delete that directory, including the files that git ignores.`,
        ]
      : []),
  ];
}

/** The controller may have the only copy, and neither `git revert` nor a later release brings it back. */
function describeDroppedSecrets({ running, git, project }: DeployPlan): readonly string[] {
  const dropped = (running?.privateFiles ?? []).filter((path) => {
    const role = running?.files.get(path)?.role;
    return (role === 'env' || role === 'secret') && !git.files.some((file) => file.path === path);
  });
  const names = dropped.map((path) => relative(project.home, path)).join(', ');
  return names ? [`Secrets to delete, because the stack no longer reads them: ${names}. skep keeps no backup.`] : [];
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

/** For the result: the images that `withUnsentImages` has left out. */
export function describeUnsentImages(plan: DeployPlan): readonly string[] {
  const { release, request, project, controller, stack } = plan;
  if (release?.spec.kind !== 'same' || request.buildMode !== 'none' || sendsSpec(plan, release)) return [];
  const { local } = release.spec;
  const unsent = unsentImagesOf(local, project.name, controller).flatMap(([key, image]) =>
    image === stack.built?.[key] ? [] : `${image} for ${key}`,
  );
  if (unsent.length === 0) return [];
  return [
    `Warning: ${local.file.shown} names ${unsent.join(', ')}, which this run did not deploy, because the controller's image may be newer. Pull, and if the entry still names it, run: ${SKEP.push(request.cluster)}`,
  ];
}

/** For the result. */
export function describeSecretResults(plan: DeployPlan): readonly string[] {
  const unsaved = new Set((plan.release?.setVariables ?? []).flatMap(({ name, isSaved }) => (isSaved ? [] : name)));
  const warning = `No local file has ${[...unsaved].join(', ')}, and skep keeps no backup of secrets. Save each value in a password manager.`;
  return [...describeKeptSecrets(plan), ...(unsaved.size > 0 ? [warning] : [])];
}
