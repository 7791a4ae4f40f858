import { basename, relative } from 'node:path';
import type { Caller } from '../../../base/caller.ts';
import { badInput } from '../../../base/exit.ts';
import { diskEntries, isWithin } from '../../../compose/project/entries.ts';
import type { ReadProject } from '../../../compose/read-project.ts';
import { isSopsEncrypted } from '../../../compose/sops.ts';
import type { SourceCommit } from '../../../model/stack-source.ts';
import { realPathOf } from '../../../spec-files/ask-git.ts';
import type { DeployDraft, GitPlan } from '../deploy-plan.ts';
import { sourcePathOf } from '../locate-project.ts';
import { secretReasonOf } from '../private-files.ts';
import { secretValuesOf } from '../redaction.ts';
import type { SpecChoice } from './choose-spec.ts';
import type { ReleaseDraft, SetVariable } from './release-draft.ts';
import { ignoredIn, isSecret, isTrackedIn, type ProjectSecrets, type SecretInputs } from './secrets.ts';
import { sentFileOf, withoutKept } from './sent-secrets.ts';

/** Classifies the files that a loaded project reads, for a stack whose controller keeps its release. */

export interface ReleaseInputs extends SecretInputs {
  readonly secrets: ProjectSecrets;
  readonly set: readonly SetVariable[];
  /** The controller has no entry for the stack, so no secret needs to be named. */
  readonly isNew: boolean;
}

/** Throws if the stack needs a secret that production lacks, and that the operator has not named. */
export async function draftRelease(
  draft: Omit<DeployDraft, 'entry' | 'release'>,
  { files: used, project: loaded }: ReadProject,
  spec: SpecChoice,
  inputs: ReleaseInputs,
  caller: Caller,
): Promise<{ readonly release: ReleaseDraft; readonly releaseFiles: GitPlan }> {
  const { place, tree, secrets, set, previous, sent, isNew, operator } = inputs;
  const show = (path: string): string => relative(place.home, path);
  const inMemory = (path: string): boolean => secrets.fromProduction.has(path) || set.some((one) => one.path === path);
  const untracked = [...used.keys()].filter((path) => !inMemory(path) && !isTrackedIn(tree, place, path));
  const ignored = await ignoredIn(place, untracked, caller);
  const isSecretFile = (path: string): boolean => {
    const file = used.get(path);
    return file !== undefined && isSecret(path, file, ignored.has(path) || inMemory(path), loaded);
  };
  const local = untracked.filter(isSecretFile);
  const unnamed = local.filter((path) => !secrets.named.includes(path));
  // Setting one variable of a file that production lacks would send all the others.
  const partial = set.flatMap(({ path }) => {
    const isLocal = !secrets.fromProduction.has(path) && secrets.read(path).kind === 'file';
    return isLocal && !isNew && !secrets.named.includes(path) ? path : [];
  });
  const lacking = [...new Set([...unnamed, ...partial])].map(show);
  if (lacking.length > 0 && !isNew)
    throw badInput(
      `The stack needs ${lacking.join(', ')}, which the controller ${previous ? 'does not have' : 'lacks, because it has no release'}. To send production's version from this directory, add ${lacking.map((name) => `--secret ${name}`).join(' ')}. Nothing was written.`,
    );
  const unused = secrets.named.filter((path) => !used.has(path) && !previous?.files.has(path));
  if (unused.length > 0)
    throw badInput(
      `--secret: the stack does not read ${unused.map(show).join(', ')}. Name a file that it reads, or omit the option. Nothing was written.`,
    );

  const { takeoverPath } = draft.project;
  const isPrivate = (path: string): boolean =>
    inMemory(path) || ignored.has(path) || local.includes(path) || (path === takeoverPath && untracked.includes(path));
  const files = [...used].flatMap(([path, { bytes }]) => (bytes ? { path, bytes, isPrivate: isPrivate(path) } : []));
  const unversioned = files.flatMap(({ path }) => (isPrivate(path) ? path : []));
  // Production's values are concealed already. These include the ones that this run sends, or has decrypted.
  for (const [path, file] of used)
    if (path === draft.project.env && file.bytes && isSopsEncrypted(file.bytes)) operator.conceal(loaded.values);
    else if (isPrivate(path) && isSecretFile(path)) operator.conceal(secretValuesOf(path, file));
  const reasons = unversioned.filter(isSecretFile).map((path) => [path, 'secret'] as const);
  const exposed = local.filter(
    (path) =>
      tree.changed.includes(realPathOf(sourcePathOf(place, path))) &&
      !isSopsEncrypted(used.get(path)?.bytes ?? Buffer.alloc(0)),
  );
  // Listing a build context also finds secrets that the stack would never read.
  const isWanted = (path: string): boolean =>
    basename(path) === '.env' ||
    [...used.values()].some(({ role, bytes }) => role === 'compose' && bytes?.includes(basename(path))) ||
    [...loaded.services.values()].some(({ value }) =>
      value.volumes?.some(({ source, isRelative }) => isRelative && source && isWithin(source, path)),
    );
  const warnings = [
    ...exposed.map((path) => `git does not ignore ${show(path)}, which has secrets: add it to .gitignore`),
    ...[...secrets.withheld]
      .filter(isWanted)
      .map((path) => `${show(path)} is not sent, because production does not have it: --secret ${show(path)} sends it`),
  ];
  // A variable that `--secret` sets is no part of the local file, whose later edits are compared with this record.
  const whole = [...used].flatMap(([path, { role }]) => {
    const isSent = !secrets.fromProduction.has(path) && !isTrackedIn(tree, place, path) && isSecretFile(path);
    const entry = isSent ? secrets.read(path) : null;
    return entry?.kind === 'file'
      ? { path, variables: [], sent: sentFileOf(sent.id, entry.bytes, role === 'env') }
      : [];
  });
  const sentFiles = [...whole, ...secrets.edited];
  const records = Object.fromEntries(sentFiles.map((file) => [show(file.path), file.sent]));
  const isUnchanged = (path: string): boolean => {
    const bytes = used.get(path)?.bytes;
    return Boolean(bytes && previous?.files.get(path)?.bytes?.equals(bytes));
  };
  const isSet = (path: string, name: string): boolean => set.some((one) => one.path === path && one.name === name);
  const keptFiles = secrets.kept.flatMap(({ path, variables: all }) => {
    const variables = all.filter((name) => !isSet(path, name));
    return used.has(path) && (variables.length > 0 || all.length === 0) ? { path, variables } : [];
  });
  return {
    releaseFiles: { files, ignored: new Map(reasons), unversioned, untracked: [], warnings },
    release: {
      current: previous?.source ?? null,
      spec,
      tree,
      commit: commitOf(draft, inputs, unversioned.filter(isSecretFile)),
      sentFiles: sentFiles.filter(({ path }) => !isUnchanged(path)),
      setVariables: set,
      keptFiles,
      sent: withoutKept({ id: sent.id, files: { ...sent.files, ...records } }, keptFiles, show),
    },
  };
}

/** The specs, skep's own directories and secrets are no part of the source code. */
function commitOf(
  { paths, located, project }: Pick<DeployDraft, 'paths' | 'located' | 'project'>,
  { place, tree }: SecretInputs,
  secrets: readonly string[],
): SourceCommit | null {
  if (!tree.head) return null;
  const specs = place.source === place.home ? located.file.path : paths.specs;
  const inSource = [project.takeoverPath, ...secrets].map((path) => sourcePathOf(place, path));
  const excluded = [specs, paths.statusCopy ?? paths.status, paths.state, ...inSource]
    .map(realPathOf)
    .filter((path) => path !== realPathOf(place.source));
  const read = diskEntries(realPathOf(place.source));
  function isCode(path: string): boolean {
    if (excluded.some((other) => isWithin(other, path))) return false;
    const entry = tree.tracked.has(path) ? null : read(path);
    return entry?.kind !== 'file' || secretReasonOf(path, entry.bytes, false) === undefined;
  }
  const { parents: _, ...commit } = tree.head;
  return { ...commit, isDirty: tree.changed.some(isCode) };
}
