import { lstatSync, statSync } from 'node:fs';
import { relative, resolve } from 'node:path';
import { gitStatesOf, realPathOf, repositoryOf, stageableIn } from '../../base/ask-git.ts';
import type { Caller } from '../../base/caller.ts';
import { badInput } from '../../base/exit.ts';
import { diskEntries, isWithin } from '../../compose/project/entries.ts';
import type { UsedFile } from '../../compose/project/reader.ts';
import { isSopsEncrypted } from '../../compose/sops.ts';
import { hasPrivateKey, isEnvFileName } from '../../compose/translate/content.ts';
import { ON_CONTROLLER_HOST } from '../../model/commands.ts';
import { isSecretFile } from '../../spec-files/delivery/stored-secrets.ts';
import { ignoredByGit, readIgnoreList } from '../../spec-files/ignored-files.ts';
import type { DeployDraft, DeployPlan, GitPlan } from './deploy-plan.ts';
import { isFromSource, type LocatedProject, pathsFrom, sourcePathOf } from './locate-project.ts';
import { type CopiedFile, MANIFEST } from './project-copy.ts';
import { ignoredInProject } from './project-ignores.ts';
import { type Redactor, secretValuesOf } from './redaction.ts';
import type { WorkTree } from './release/work-tree.ts';

/** Decides what must stay out of git. */

/** Throws if a secret would be written over a file that git tracks, or if git cannot answer. */
export async function planGit(
  draft: DeployDraft,
  used: ReadonlyMap<string, UsedFile>,
  caller: Caller,
): Promise<GitPlan> {
  const { project, paths, loaded, data } = draft;
  const { home, manifest } = project;
  const readSpecs = diskEntries(paths.specs);
  const ignored = new Map<string, string>();
  const untracked = [] as string[];
  const warnings = [] as string[];
  const advice = (path: string): string => `Encrypt the file with sops, or run: ${ON_CONTROLLER_HOST.untrack(path)}`;
  const warn = (path: string, reason: string) =>
    warnings.push(`git tracks ${relative(home, path)}, which may contain secrets (${reason}). ${advice(path)}`);

  const classified = await classify(draft, used, caller);
  const { tracked } = await gitStatesOf([...used.keys()].map(realPathOf), caller);
  const files = classified.map(({ path, bytes, secret, suspicion, isNew }): CopiedFile => {
    const reason = secret ?? suspicion;
    const isTracked = tracked.has(realPathOf(path));
    const current = readSpecs(path);
    if (secret && isTracked && !(current.kind === 'file' && current.bytes.equals(bytes)))
      throw badInput(
        `${sourcePathOf(project, path)} must stay out of git, which tracks its copy. Nothing was written.\n${advice(path)}`,
      );
    // A suspicion does not take a file out of git, because pipelines and controllers may depend on it there.
    const isPrivate = reason !== undefined && (!isTracked || (secret !== undefined && isFromSource(project, path)));
    if (reason && isTracked) warn(path, reason);
    if (isPrivate) ignored.set(path, reason);
    else if (isNew && !isTracked) untracked.push(path);
    return { path, bytes, isPrivate };
  });

  // The stack does not read the secrets of a build, or those of a profile that is not enabled.
  const declaredSecrets = [...loaded.secrets.values()].flatMap(({ value }) => value.file ?? []);
  const secretTargets = new Set([...ignored.keys(), ...declaredSecrets].map(realPathOf));
  for (const [path, isTracked] of await stageableIn(home, caller)) {
    const isOwn = used.has(path) || manifest.has(path) || ['.gitignore', MANIFEST].includes(relative(home, path));
    if (isOwn || !lstatSync(path, { throwIfNoEntry: false })?.isFile()) continue;
    const entry = readSpecs(path);
    const bytes = entry.kind === 'file' ? entry.bytes : Buffer.alloc(0);
    if (isSopsEncrypted(bytes)) continue;
    const volume = data.paths.map((name) => resolve(loaded.directory, name)).find((name) => isWithin(name, path));
    const reason = volume
      ? 'data directory'
      : (secretReasonOf(path, bytes, secretTargets.has(realPathOf(path))) ?? modeReasonOf(path, project));
    if (reason && isTracked) warn(path, reason);
    else if (reason) ignored.set(volume ?? path, reason);
    else if (!isTracked && repositoryOf(realPathOf(home))) untracked.push(path);
  }

  const byRule = await ignoredByGit(paths.specs, [...used.keys()], caller, true);
  // If git ignores even the Compose file, nobody deploys this stack from a clone.
  const isVersioned = !byRule.has(project.compose[0] ?? '');
  const isListed = await readIgnoreList(home);
  const unversioned = files.flatMap(({ path, isPrivate }) =>
    isPrivate || (isVersioned && byRule.has(path) && !isListed(path)) ? path : [],
  );
  return { files, ignored, unversioned, untracked: untracked.filter((path) => !byRule.has(path)), warnings };
}

/**
 * Whether the project's repository tracks the plain text of the stack's env file.
 * @param tree spares the calls of git for a file that it does not track
 */
export async function isEnvTracked(
  project: LocatedProject,
  tree: WorkTree | undefined,
  caller: Caller,
): Promise<boolean> {
  if (project.env === null) return false;
  const entry = project.read(project.env);
  if (entry.kind !== 'file' || isSopsEncrypted(entry.bytes)) return false;
  const path = realPathOf(sourcePathOf(project, project.env));
  if (tree && isWithin(realPathOf(project.source), path) && !tree.tracked.has(path)) return false;
  const { tracked, filtered } = await gitStatesOf([path], caller);
  return tracked.has(path) && !filtered.has(path);
}

/** `secret` is why a file certainly is private, and `suspicion` why it may be. `isNew`: the specs' repository lacks its source. */
async function classify({ project, paths, loaded }: DeployDraft, used: ReadonlyMap<string, UsedFile>, caller: Caller) {
  // The copy of a symbolic link has the content of its target, which git did not.
  const sourceOf = (path: string): string =>
    realPathOf(isFromSource(project, path) ? sourcePathOf(project, path) : path);
  const ignored = await ignoredInProject(project, [...used.keys()], caller);
  const secrets = new Set([...used].flatMap(([path, { role }]) => (/^(env|secret)$/.test(role) ? sourceOf(path) : [])));
  const ignoredSources = new Set([...ignored].map(sourceOf));
  const { tracked, filtered } = await gitStatesOf([...used.keys()].map(sourceOf), caller);
  const specsRepository = repositoryOf(realPathOf(paths.specs));
  const isListed = await readIgnoreList(project.home);
  const secretMounts = [...loaded.services.values()]
    .flatMap(({ value }) => value.volumes ?? [])
    .flatMap(({ source, target, isRelative }) =>
      isRelative && source && isWithin('/run/secrets', target) ? source : [],
    );

  return [...used].map(([path, { role, bytes: content }]) => {
    const source = sourceOf(path);
    const bytes = content ?? Buffer.alloc(0);
    const repository = tracked.has(source) ? null : repositoryOf(source);
    const isCompose = role === 'compose' || project.compose.includes(path);
    function suspicion(): string | undefined {
      if (filtered.has(source)) return 'git filters it';
      if (repository !== null && repository !== specsRepository) return "not in the project's repository";
      if (secretMounts.some((mount) => isWithin(mount, path))) return 'mounted under /run/secrets';
      return modeReasonOf(source, project);
    }
    // An archive of the project has neither the repository nor the modes that showed why a file is private.
    const earlier = isListed(path) && !tracked.has(source) ? 'already private' : undefined;
    const reasons = {
      secret:
        secretReasonOf(source, bytes, secrets.has(source)) ?? (ignoredSources.has(source) ? 'ignored' : undefined),
      suspicion: (isCompose ? undefined : suspicion()) ?? earlier,
      isNew: !isCompose && repository !== null,
    };
    return { path, bytes, ...(isSopsEncrypted(bytes) ? ({} as Partial<typeof reasons>) : reasons) };
  });
}

export function secretReasonOf(path: string, bytes: Buffer, isUsedAsSecret: boolean): string | undefined {
  if (hasPrivateKey(bytes)) return 'private key';
  return isUsedAsSecret || isEnvFileName(path) ? 'secret or env file' : undefined;
}

/** Tells the redactor every value that the stack's services get from a private file, an env file or sops. Rejects without the sops key. */
export async function concealSecretsOf(
  { git, project, stack, translate, rendered, loaded, decrypt }: DeployPlan,
  { conceal }: Redactor,
): Promise<void> {
  const used = translate({ ...stack, ...pathsFrom(project.home, project), privateFiles: [] }).files;
  for (const { path, bytes, isPrivate } of git.files) {
    const role = used.get(path)?.role ?? 'content';
    if (isSopsEncrypted(bytes)) conceal(secretValuesOf(path, { role, bytes: await decrypt(path) }));
    else if (role === 'env' || role === 'secret' || (isPrivate && isSecretFile(path, { role, bytes }, true, loaded)))
      conceal(secretValuesOf(path, { role, bytes }));
  }
  conceal(rendered.values);
}

/** With a strict umask, every file has such a mode, and it means nothing. */
function modeReasonOf(path: string, project: LocatedProject): string | undefined {
  const isShared = (file: string): boolean =>
    ((statSync(file, { throwIfNoEntry: false })?.mode ?? 0o044) & 0o044) !== 0;
  return !isShared(path) && isShared(sourcePathOf(project, project.compose[0] ?? ''))
    ? 'only its owner may read it'
    : undefined;
}
