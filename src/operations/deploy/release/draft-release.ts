import { basename, relative, resolve } from 'node:path';
import { realPathOf } from '../../../base/ask-git.ts';
import type { Caller } from '../../../base/caller.ts';
import { badInput } from '../../../base/exit.ts';
import { diskEntries, isWithin } from '../../../compose/project/entries.ts';
import type { UsedFile } from '../../../compose/project/reader.ts';
import type { ReadProject } from '../../../compose/read-project.ts';
import { isCredential } from '../../../compose/service-settings.ts';
import { isSopsEncrypted } from '../../../compose/sops.ts';
import { SKEP } from '../../../model/commands.ts';
import type { SourceCommit } from '../../../model/stack-source.ts';
import { isSecretFile } from '../../../spec-files/delivery/stored-secrets.ts';
import type { DeployDraft, GitPlan } from '../deploy-plan.ts';
import { sourcePathOf } from '../locate-project.ts';
import { secretReasonOf } from '../private-files.ts';
import { secretValuesOf } from '../redaction.ts';
import { leftoverAdvice } from './advice.ts';
import { assertNoExampleValues, assertNotEmptied } from './check-credentials.ts';
import type { SpecChoice } from './choose-spec.ts';
import { bytesIn, findUse, type LoadProject, valueIn } from './env-files.ts';
import { ignoredIn } from './production-files.ts';
import type { ReleaseDraft, SecretDifference, VariableUser } from './release-draft.ts';
import type { ProjectSecrets, SecretInputs } from './secrets.ts';
import { sentFileOf, withoutKept } from './sent-secrets.ts';
import type { SetVariables } from './set-variables.ts';

/** Classifies the files that a loaded project reads, for a stack whose controller keeps its release. */

export interface ReleaseInputs extends SecretInputs {
  readonly secrets: ProjectSecrets;
  readonly variables: SetVariables;
  readonly load: LoadProject;
  /** The controller has neither an entry nor a release for the stack, so no secret needs to be named. */
  readonly isNew: boolean;
}

type Draft = Omit<DeployDraft, 'entry' | 'release'>;

/** Throws if the stack needs a secret that production lacks, and that the operator has not named. */
export async function draftRelease(
  draft: Draft,
  read: ReadProject,
  spec: SpecChoice,
  inputs: ReleaseInputs,
  caller: Caller,
): Promise<{ readonly release: ReleaseDraft; readonly releaseFiles: GitPlan }> {
  const { files: used, project: loaded } = read;
  const { project } = draft;
  const { place, tree, secrets, variables, previous, sent, operator } = inputs;
  const show = (path: string): string => relative(place.home, path);
  const withVariables = variables.set.flatMap(({ paths }) => paths);
  const inMemory = (path: string): boolean => secrets.fromProduction.has(path) || withVariables.includes(path);
  const untracked = [...used.keys()].filter((path) => !inMemory(path) && !secrets.followsGit(path));
  const ignored = await ignoredIn(place, untracked, caller);
  const local = [...used].flatMap(([path, file]) =>
    untracked.includes(path) && (secrets.named.includes(path) || isSecretFile(path, file, ignored.has(path), loaded))
      ? path
      : [],
  );
  assertNamed(local, draft, read, inputs);

  const stored = new Map<string, UsedFile>();
  for (const path of [...secrets.production.secrets.keys(), ...withVariables, ...local, ...secrets.named]) {
    const entry = project.read(path);
    if (entry.kind !== 'file' || secrets.followsGit(path)) continue;
    // The history in git still has a file that a commit deleted together with its reference.
    const isUnread = !used.has(path) && !withVariables.includes(path) && !secrets.named.includes(path);
    if (isUnread && previous?.source.commit && secrets.production.adopted.includes(path)) continue;
    const { role = 'secret' } = used.get(path) ?? secrets.production.secrets.get(path) ?? {};
    stored.set(path, { role, bytes: used.get(path)?.bytes ?? entry.bytes });
  }
  // Production's values are concealed already. These include the ones that this run sends, or has decrypted.
  for (const [path, file] of stored) operator.conceal(secretValuesOf(path, file));
  if (isSopsEncrypted(used.get(project.env ?? '')?.bytes ?? Buffer.alloc(0))) operator.conceal(loaded.values);
  assertNotEmptied(project, read, inputs);
  assertNoExampleValues(project, inputs);

  const isPrivate = (path: string): boolean =>
    stored.has(path) ||
    inMemory(path) ||
    ignored.has(path) ||
    (path === project.takeoverPath && untracked.includes(path));
  const files = [...new Map([...used, ...stored])].flatMap(([path, { bytes }]) =>
    bytes ? { path, bytes, isPrivate: isPrivate(path) } : [],
  );
  // A variable that `--secret` sets is no part of the local file, whose later edits are compared with this record.
  const whole = [...stored].flatMap(([path, { role }]) => {
    const entry = secrets.fromProduction.has(path) ? null : secrets.read(path);
    return entry?.kind === 'file'
      ? { path, variables: [], sent: sentFileOf(sent.id, entry.bytes, role === 'env') }
      : [];
  });
  const written = [...whole, ...secrets.edited];
  const records = Object.fromEntries(written.map((file) => [show(file.path), file.sent]));
  const changed = written.filter(
    ({ path }) => !previous?.files.get(path)?.bytes?.equals(stored.get(path)?.bytes ?? Buffer.alloc(0)),
  );
  const { sentFiles, setVariables, unread } = await splitByUse(changed, draft, read, inputs);
  const isSet = (path: string, name: string) =>
    setVariables.some((one) => one.name === name && one.paths.includes(path));
  const kept = secrets.kept.flatMap(({ path, variables: all }) => {
    const names = all.filter((name) => !isSet(path, name));
    return names.length > 0 || all.length === 0 ? { path, variables: names } : [];
  });
  const warnings = [
    ...unread.map((name) => `${name} is only stored, because nothing in this release reads it`),
    ...variables.warnings,
    ...fileWarningsOf(local, read, inputs),
  ];
  return {
    releaseFiles: {
      files,
      ignored: new Map([...stored.keys()].map((path) => [path, 'secret'])),
      unversioned: files.flatMap((file) => (file.isPrivate ? file.path : [])),
      untracked: [],
      warnings,
    },
    release: {
      current: previous?.source ?? null,
      spec,
      tree,
      commit: commitOf(draft, inputs, [...stored.keys()]),
      secrets: [...stored.keys()],
      restoredFiles: previous?.unread.filter((path) => used.has(path) && stored.has(path)) ?? [],
      chosen: [
        ...secrets.named.map((path) => ({ path, variables: [] })),
        // An edit of a comment chooses no value.
        ...secrets.edited.filter((edit) => edit.variables.length > 0 || !edit.sent.variables),
        ...setVariables.flatMap(({ name, paths }) => paths.map((path) => ({ path, variables: [name] }))),
      ],
      sentFiles,
      setVariables,
      keptFiles: kept.filter(({ path }) => used.has(path)),
      sent: withoutKept({ id: sent.id, files: { ...sent.files, ...records } }, kept, show),
    },
  };
}

/** @param local the secrets that the stack would take from this checkout */
function assertNamed(
  local: readonly string[],
  draft: Draft,
  { files: used }: ReadProject,
  inputs: ReleaseInputs,
): void {
  const { place, secrets, variables, previous, isNew } = inputs;
  const show = (path: string): string => relative(place.home, path);
  // Setting one variable of a file that production lacks would send all the others.
  const partial = variables.set
    .flatMap(({ paths }) => paths)
    .filter((path) => !secrets.fromProduction.has(path) && secrets.read(path).kind === 'file');
  const lacking = [...new Set([...local, ...partial])].filter((path) => !secrets.named.includes(path)).map(show);
  const renameAdvice =
    secrets.production.secrets.size > 0
      ? `\nIf a file was renamed, get production's version with: ${SKEP.saveSecrets(draft.request.cluster, draft.project.name)}`
      : leftoverAdvice(draft);
  if (lacking.length > 0 && !isNew)
    throw badInput(
      `The stack needs ${lacking.join(', ')}, which the controller ${previous ? 'does not have' : 'lacks, because it has no release'}. To send production's version from this directory, add ${lacking.map((name) => `--secret ${name}`).join(' ')}. Nothing was written.${renameAdvice}`,
    );
  // Only the release records a `.env` that appeared after the first run, and a rebuilt controller has no release.
  const credentials = [...draft.loaded.variables].filter((name) => isCredential(name, 'any value'));
  if (!previous && !isNew && draft.project.env === null && credentials.length > 0 && !draft.request.isForced)
    throw badInput(
      `The stack reads ${credentials.join(', ')}, and the controller has no release with a value. Send production's values with --secret, or add --force to deploy without them. Nothing was written.${leftoverAdvice(draft)}`,
    );
  const replaced = previous?.source.replaced?.map(({ path }) => resolve(previous.directory, path)) ?? [];
  const unused = secrets.named.filter(
    (path) => !used.has(path) && !previous?.files.has(path) && !replaced.includes(path),
  );
  if (unused.length > 0)
    throw badInput(
      `--secret: the stack does not read ${unused.map(show).join(', ')}. Name a file that it reads, or omit the option. Nothing was written.`,
    );
}

/** Separates what reaches a service or a build of this run from what is only stored. */
async function splitByUse(
  changed: readonly SecretDifference[],
  { project, builds, loaded }: Draft,
  { files: used }: ReadProject,
  { variables: { set }, load }: ReleaseInputs,
) {
  const show = (path: string): string => relative(project.home, path);
  // A service whose profile is not enabled is built only as the base of another.
  const isReached = ({ kind, name }: VariableUser): boolean =>
    kind !== 'build' || builds.targets.some(({ services }) => services.includes(name) || !loaded.services.has(name));
  const setVariables = set.map((one) => ({ ...one, users: one.users.filter(isReached) }));
  const unread = setVariables.flatMap(({ name, paths, users, isAltered }) =>
    users.length > 0 || isAltered ? [] : `${name} in ${paths.map(show).join(', ')}`,
  );
  const sentFiles: SecretDifference[] = [];
  for (const { path, variables } of changed) {
    if (!used.has(path)) {
      unread.push(show(path));
      continue;
    }
    const reached: string[] = [];
    for (const name of variables) {
      const value = isSopsEncrypted(bytesIn(project, path)) ? undefined : valueIn(project, path, name);
      const use = value === undefined ? null : await findUse(project, { name, value, paths: [path] }, load);
      if (!use || [...use.users, ...use.altered].some(isReached)) reached.push(name);
      else unread.push(`${name} in ${show(path)}`);
    }
    if (variables.length === 0 || reached.length > 0) sentFiles.push({ path, variables: reached });
  }
  return { sentFiles, setVariables, unread };
}

function fileWarningsOf(
  local: readonly string[],
  { files: used, project: loaded }: ReadProject,
  { place, tree, secrets }: ReleaseInputs,
): readonly string[] {
  const show = (path: string): string => relative(place.home, path);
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
  return [
    ...exposed.map((path) => `git does not ignore ${show(path)}, which has secrets: add it to .gitignore`),
    ...secrets.production.adopted
      .filter((path) => used.has(path))
      .map((path) => `${show(path)} has left git, which now ignores it, so it becomes a secret of the stack`),
    ...[...secrets.withheld]
      .filter(isWanted)
      .map((path) => `${show(path)} is not sent, because production does not have it: --secret ${show(path)} sends it`),
  ];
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
