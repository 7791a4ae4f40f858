import { resolve, sep } from 'node:path';
import { isWithin, memoryEntries } from '../../compose/project/entries.ts';
import type { Project } from '../../compose/project/load-project.ts';
import type { UsedFile } from '../../compose/project/reader.ts';
import { readProject } from '../../compose/read-project.ts';
import { hasPrivateKey, isEnvFileName } from '../../compose/translate/content.ts';
import { type ReplacedSecret, releaseFilesIn, type StackSource } from '../../model/stack-source.ts';

/** Which files of a release are secrets, and which of their earlier versions it retains. Pure. */

/** Of each file. That is more than a stack has rollback targets. */
const MAX_REPLACED_VERSIONS = 10;

/** Stands for the spec's directory. It is deep, because stored paths may start with `..`. */
const SPEC_DIRECTORY = `${sep}specs`.repeat(16);

/** Whether a file that git does not track is a secret. */
export function isSecretFile(path: string, { role, bytes }: UsedFile, isIgnored: boolean, project: Project): boolean {
  if (role === 'env' || role === 'secret' || isEnvFileName(path) || (bytes && hasPrivateKey(bytes))) return true;
  const isBound = [...project.services.values()].some(({ value }) =>
    value.volumes?.some(
      ({ source = '', target, isRelative }) =>
        source === path || (isRelative && isWithin('/run/secrets', target) && isWithin(source, path)),
    ),
  );
  return isIgnored && (isBound || [...project.configs.values()].some(({ value }) => value.file === path));
}

/** A release of skep 0.10 has no list of its secrets, and nor has a converted copy. Their files are classified here. */
export function secretPathsOf(source: StackSource): readonly string[] {
  if (source.secrets) return source.secrets;
  const { entry, releasedFrom } = source;
  const contents = releaseFilesIn(SPEC_DIRECTORY, source);
  const declaration = { ...entry, name: 'stack', privateFiles: [] };
  const { project, files } = readProject(declaration, SPEC_DIRECTORY, memoryEntries(contents));
  return Object.keys(source.files).filter((name) => {
    // The entry of a copy does not list its variables file as private.
    if (!entry.privateFiles?.includes(name)) return name === entry.env && releasedFrom === undefined;
    const path = resolve(SPEC_DIRECTORY, name);
    return isSecretFile(path, files.get(path) ?? { role: 'content', bytes: contents.get(path) ?? null }, true, project);
  });
}

/** The replaced versions of `stored`, followed by each of its secrets that `next` lacks, changes or hands to git. */
export function replacedSecretsOf(
  stored: StackSource,
  next: StackSource,
  deployments: readonly string[],
): ReplacedSecret[] {
  const added = secretPathsOf(stored).flatMap((path) => {
    const content = stored.files[path];
    const isHandedToGit = stored.secrets && next.secrets && !next.secrets.includes(path);
    if (content === undefined || (content === next.files[path] && !isHandedToGit)) return [];
    return { path, content, at: next.releasedAt, by: next.releasedBy, deployments: [...deployments] };
  });
  const all = [...(stored.replaced ?? []), ...added];
  return all.filter(
    ({ path }, i) => all.slice(i).filter((later) => later.path === path).length <= MAX_REPLACED_VERSIONS,
  );
}

/** Gives a copy the secrets that it lacks, from the release that the stack had before it returned to that copy. */
export function withStoredSecrets(copy: StackSource, stored: StackSource | null): StackSource {
  if (!stored) return copy;
  const carried = secretPathsOf(stored);
  const secrets = [...carried, ...secretPathsOf(copy).filter((path) => !(path in stored.files))].sort();
  const isPublic = (path: string): boolean => path in stored.files && !stored.entry.privateFiles?.includes(path);
  const others = (copy.entry.privateFiles ?? []).filter((path) => !isPublic(path));
  return {
    ...copy,
    entry: { ...copy.entry, privateFiles: [...new Set([...others, ...secrets])].sort() },
    files: { ...Object.fromEntries(carried.map((path) => [path, stored.files[path] ?? ''])), ...copy.files },
    secrets,
    replaced: stored.replaced,
  };
}
