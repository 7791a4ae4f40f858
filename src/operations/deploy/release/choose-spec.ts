import type { Caller } from '../../../base/caller.ts';
import { CliError } from '../../../base/exit.ts';
import type { ClusterSpec } from '../../../model/cluster-spec/schema.ts';
import { SKEP } from '../../../model/commands.ts';
import type { Paths } from '../../../model/paths.ts';
import { changesOf } from '../../../model/spec-changes.ts';
import { isReleased } from '../../../model/stack-source.ts';
import { projectPath, specIn } from '../../../spec-files/delivery/cluster-files.ts';
import { takeSpecAdvice } from '../../../spec-files/delivery/controller-spec.ts';
import { readRemoteFiles } from '../../../spec-files/delivery/git/work-tree.ts';
import {
  assertMergeable,
  describeKeptParts,
  type KeptFiles,
  mayOfferForce,
  outdatedPartsOf,
  takeCommandOf,
  withSenders,
} from '../../../spec-files/delivery/parts/explain-merge.ts';
import { mergeForRelease, partsWith, type SpecMerge } from '../../../spec-files/delivery/parts/merge-spec.ts';
import type { PartOrigin } from '../../../spec-files/delivery/parts/origins.ts';
import { isSecondStack, releaseHeadsIn } from '../../../spec-files/delivery/parts/ownership.ts';
import { differingParts, entryPart, mergeParts } from '../../../spec-files/delivery/parts/spec-parts.ts';
import type { ControllerFiles } from '../../../spec-files/delivery/release-store.ts';
import { entryIn } from '../../../spec-files/delivery/releases.ts';
import { specDigestOf } from '../../../spec-files/delivery/spec-origin.ts';
import { formatValidationErrors, type LocatedSpec } from '../../../spec-files/spec-files.ts';
import type { ProjectOrigin } from '../project-origin.ts';
import { isOnDefaultBranch } from './branch-changes.ts';
import { chooseSpecFiles } from './choose-files.ts';
import { setImagesOf } from './entry-images.ts';
import { isInRelease, wasReleasedWith } from './released-entry.ts';
import { withoutResults } from './result-fields.ts';

/** Decides which parts of the local spec go with a release. */

export interface SpecChoice {
  /** `directory`: the controller reads the specs directory. `git`: it follows a branch. `pushed`: commands send its spec. */
  readonly kind: 'directory' | 'git' | 'pushed';
  /** The spec that the release starts from. */
  readonly base: LocatedSpec;
  /** The spec as the specs directory has it. */
  readonly local: LocatedSpec;
  /** Set if the controller has a pushed spec. */
  readonly merge?: SpecMerge;
  readonly keptFiles?: KeptFiles;
  /** By Compose service: the images under the local entry's `built` that this run deploys. */
  readonly images?: Readonly<Record<string, string>>;
  /** For the plan: the local edits that the run sends. */
  readonly sentLines?: readonly string[];
  /** For the plan: what it does not send. */
  readonly lines: readonly string[];
}

interface ReleasedStack {
  readonly name: string;
  /** With the name that Compose gives the project. */
  readonly project: ProjectOrigin;
  /** The project's directory. */
  readonly source: string;
  readonly isReplacing: boolean;
  /** The run builds nothing. */
  readonly keepsImages: boolean;
}

/** Throws if a part has changed both here and in the controller's spec, or if that spec cannot be read. */
export async function chooseSpec(
  local: LocatedSpec,
  { name: stack, project, source, isReplacing, keepsImages }: ReleasedStack,
  controller: ControllerFiles,
  paths: Paths,
  caller: Caller,
): Promise<SpecChoice> {
  const { located: remote, set, git } = controller;
  if (!set?.pushed) return { kind: 'directory', base: local, local, lines: [] };
  if (remote && !remote.document.spec && !git) throw unreadableSpec(remote);
  if (!remote?.document.spec) return { kind: git ? 'git' : 'pushed', base: local, local, lines: [] };
  if (git) return chooseBranchSpec(local, remote, stack, controller, paths, caller);

  const { pushed } = set;
  const isPipeline = caller.env.SKEP_PIPELINE === 'true';
  const isSecond = isSecondStackOn(controller, stack, project, isPipeline ? local : null);
  const unsent = keepsImages ? setImagesOf(local, stack, controller) : [];
  const current = controller.releaseOf(stack);
  // An entry goes back only with its code, which stays if the run keeps the built images.
  const keepsCode = keepsImages && Object.keys(current?.entry.built ?? {}).length > 0;
  const scope = {
    stack,
    isOnlyEntry: isSecond && !(await isOnDefaultBranch(paths.specs, caller)),
    async replaces(commit: string, origin: PartOrigin) {
      if (isReplacing || keepsCode) return isReplacing;
      return (
        (await isInRelease(commit, current, source, caller)) || wasReleasedWith(origin, stack, current, local, caller)
      );
    },
    hasImages: unsent.length > 0,
  };
  const isBranchJob = isPipeline && scope.isOnlyEntry;
  const merge = { ...(await mergeForRelease({ local, remote, pushed }, scope, paths, caller)), isBranchJob };
  await assertNoConflict(merge, paths);
  assertMergeable(merge);
  const sent = partsWith(merge, 'send');
  const images = sent.includes(entryPart(stack)) ? unsent : [];
  const files = await chooseSpecFiles(merge, set, paths, caller);
  const fields = [
    ...fieldsChanged(remote, merge.merged),
    ...images.map(([key, image]) => `  stacks.${stack}.built.${key}: ${image}`),
    ...files.sent.map((path) => `  file ${path}`),
  ];
  // A pipeline's checkout is discarded, so a copy into it would help nobody.
  const offersCopy = outdatedPartsOf(merge).length > 0 && !isPipeline;
  return {
    kind: 'pushed',
    base: merge.merged,
    local,
    merge,
    keptFiles: files.kept,
    ...(images.length > 0 && { images: Object.fromEntries(images) }),
    sentLines: sent.length > 0 && fields.length > 0 ? [`Also sends ${local.file.shown}:`, ...fields] : [],
    lines: describeKeptParts(merge, {
      takeCommand: offersCopy ? await takeCommandOf(merge, paths) : null,
      stack,
      files: files.kept,
    }),
  };
}

/**
 * Whether the controller has another released stack of this project, and this one lacks the project's name.
 * @param jobSpec the spec of a pipeline's checkout. A stack that it does not list needs no other one, because production
 * may run on another cluster, or may have been released before the repository was renamed
 */
export function isSecondStackOn(
  { located, set }: ControllerFiles,
  stack: string,
  project: ProjectOrigin,
  jobSpec: LocatedSpec | null,
): boolean {
  if (stack === project.name || !located || !set?.pushed) return false;
  if (jobSpec && !entryIn(jobSpec, stack)) return true;
  return isSecondStack(stack, project, releaseHeadsIn(set.pushed.files, located));
}

/** Replacing such a spec would remove the entries and settings of everybody else. */
const unreadableSpec = ({ document }: LocatedSpec): CliError =>
  new CliError(
    [
      "This version of skep cannot read the controller's spec:",
      ...formatValidationErrors(document.errors).map((line) => `  ${line}`),
      `Nothing was written. If a newer skep sent that spec, upgrade this one. Otherwise correct the spec in the directory that sent it, and run there: ${SKEP.push(document.name ?? '')}`,
    ].join('\n'),
  );

async function assertNoConflict(merge: SpecMerge, paths: Paths): Promise<void> {
  const { local, remote, decisions, kept, isIncomplete } = merge;
  const refused = decisions.filter(({ outcome }) => outcome === 'refuse');
  if (refused.length === 0) return;
  const others = differingParts(local, remote).filter((part) => !refused.some((one) => one.part === part));
  const force = mayOfferForce(local, remote, kept)
    ? ` To replace the controller's spec anyway: ${SKEP.push(local.document.name ?? '', { force: true })}`
    : '';
  const remedy = isIncomplete
    ? 'This clone is shallow, and git could not fetch more history. Check out the whole history (on GitHub, with fetch-depth: 0).'
    : `Pull or merge the other change first.${force}`;
  throw new CliError(
    [
      `Both ${local.file.shown} and the controller's spec have changed ${withSenders(refused)}. Yours would set:`,
      ...fieldsChanged(remote, mergeParts(local, remote, others)),
      `Nothing was written. ${remedy}`,
      ...takeSpecAdvice(await takeCommandOf(merge, paths)),
    ].join('\n'),
  );
}

/** The branch decides, also if the controller has not fetched its latest commit yet, as just after a merge. */
async function chooseBranchSpec(
  local: LocatedSpec,
  remote: LocatedSpec,
  stack: string,
  { git }: ControllerFiles,
  paths: Paths,
  caller: Caller,
): Promise<SpecChoice> {
  let base = remote;
  if (git && (digestIn(local) !== digestIn(remote) || !isReleased(entryIn(remote, stack)))) {
    const path = projectPath(paths.specs, local.file.path);
    const branch = await readRemoteFiles(paths.specs, git, [path], caller).catch(() => null);
    const latest = branch && specIn(branch.files, local.document.name ?? '', paths.specs);
    if (latest?.document.spec) base = latest;
  }
  const line = `The controller takes its spec from the branch ${git?.branch}, from which ${local.file.shown} differs.`;
  return { kind: 'git', base, local, lines: digestIn(local) === digestIn(base) ? [] : [line] };
}

const digestIn = ({ document: { spec } }: LocatedSpec): string => (spec ? specDigestOf(spec) : '');

export function fieldsChanged(from: LocatedSpec, to: LocatedSpec): readonly string[] {
  const choicesOf = (spec: ClusterSpec) => ({
    ...spec,
    spec: { ...spec.spec, stacks: (spec.spec.stacks ?? []).map(withoutResults) },
  });
  const before = from.document.spec;
  const after = to.document.spec;
  return before && after ? changesOf(choicesOf(before), choicesOf(after), Infinity).map((line) => `  ${line}`) : [];
}
