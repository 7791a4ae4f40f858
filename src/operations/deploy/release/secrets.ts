import { existsSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import type { Caller } from '../../../base/caller.ts';
import { badInput } from '../../../base/exit.ts';
import { isWithin, memoryEntries, type ReadEntry } from '../../../compose/project/entries.ts';
import type { Project } from '../../../compose/project/load-project.ts';
import type { UsedFile } from '../../../compose/project/reader.ts';
import { isSopsEncrypted } from '../../../compose/sops.ts';
import { realPathOf } from '../../../spec-files/ask-git.ts';
import { ignoredByGit } from '../../../spec-files/ignored-files.ts';
import type { DeployRequest } from '../deploy-plan.ts';
import { type ProjectPlace, sourcePathOf } from '../locate-project.ts';
import type { Operator } from '../operator.ts';
import type { PreviousStack } from '../previous-stack.ts';
import { secretReasonOf } from '../private-files.ts';
import { secretValuesOf } from '../redaction.ts';
import { differingNames, valuesIn } from './env-edit.ts';
import type { SecretDifference } from './release-draft.ts';
import { ownEditOf, type SentFile, type SentSecrets } from './sent-secrets.ts';
import type { WorkTree } from './work-tree.ts';

/**
 * Combines the project's files with the private files of production, in memory. A secret of production is replaced
 * only if the operator names it, or has edited what this directory sent. Paths are under the project's `home`.
 */

export interface ProjectSecrets {
  /** Reads the project as the release will have it. */
  readonly read: ReadEntry;
  /** The files that are read from memory. */
  readonly fromProduction: ReadonlyMap<string, Buffer>;
  /** The files that `--secret` names. */
  readonly named: readonly string[];
  /** The variables that `--secret` names. */
  readonly variables: readonly string[];
  /** Production keeps these, although the local ones differ. */
  readonly kept: readonly SecretDifference[];
  readonly edited: readonly (SecretDifference & { readonly sent: SentFile })[];
  /** The local secrets that production lacks, and that `read` has hidden so far. */
  readonly withheld: ReadonlySet<string>;
}

export interface SecretInputs {
  readonly request: DeployRequest;
  readonly place: ProjectPlace;
  readonly tree: WorkTree;
  readonly previous: PreviousStack | null;
  readonly sent: SentSecrets;
  readonly operator: Operator;
}

export const isTrackedIn = ({ tracked }: WorkTree, place: ProjectPlace, path: string): boolean =>
  tracked.has(realPathOf(sourcePathOf(place, path)));

/** Whether a file that git does not track is a secret. */
export function isSecret(path: string, { role, bytes }: UsedFile, isIgnored: boolean, project: Project): boolean {
  if (secretReasonOf(path, bytes ?? Buffer.alloc(0), role === 'env' || role === 'secret')) return true;
  const isBound = [...project.services.values()].some(({ value }) =>
    value.volumes?.some(({ source }) => source === path),
  );
  return isIgnored && (isBound || [...project.configs.values()].some(({ value }) => value.file === path));
}

/** Those of `paths` that the project ignores. They need not exist. */
export async function ignoredIn(place: ProjectPlace, paths: readonly string[], caller: Caller) {
  const inSource = paths.map((path) => sourcePathOf(place, path));
  const ignored = await ignoredByGit(place.source, inSource, caller, true);
  return new Set(paths.filter((path) => ignored.has(sourcePathOf(place, path))));
}

export async function readSecrets(inputs: SecretInputs, caller: Caller): Promise<ProjectSecrets> {
  const { request, place, tree, previous, sent, operator } = inputs;
  const { named, variables } = parseNames(inputs);
  const { secrets, others } = await privateFilesOf(inputs, caller);
  const fromProduction = new Map(request.isForced ? [] : others);
  const kept: SecretDifference[] = [];
  const edited: ProjectSecrets['edited'][number][] = [];
  for (const [path, { role, bytes }] of secrets) {
    operator.conceal(secretValuesOf(path, { role, bytes }));
    if (bytes && named.includes(path) && !request.isForced) assertNotEmptied(path, bytes, place);
    if (bytes === null || named.includes(path)) continue;
    fromProduction.set(path, bytes);
    const local = place.read(path);
    if (local.kind !== 'file' || local.bytes.equals(bytes)) continue;
    const name = relative(place.home, path);
    const earlier = previous?.source.releasedFrom === sent.id ? sent.files[name] : undefined;
    const edit = earlier && ownEditOf(sent.id, earlier, local.bytes, bytes);
    const subject = edit?.variables.length ? `${edit.variables.join(', ')} in ${name}` : name;
    const isSent = edit && (await operator.confirm(`You have edited ${subject}. Send that to production?`)) !== false;
    if (isSent) {
      fromProduction.set(path, edit.bytes);
      edited.push({ path, variables: edit.variables, sent: edit.sent });
    }
    kept.push(...differenceOf(path, role, local.bytes, isSent ? edit.bytes : bytes));
  }
  const withheld = new Set<string>();
  function isWithheld(path: string, bytes: Buffer): boolean {
    if (!previous || named.includes(path) || isTrackedIn(tree, place, path)) return false;
    if (secretReasonOf(path, bytes, false) === undefined) return false;
    withheld.add(path);
    return true;
  }
  const read = overlay(place.read, fromProduction, isWithheld);
  return { read, fromProduction, named, variables, kept, edited, withheld };
}

/** A pipeline writes an empty file if its own secret is not set, and skep has no backup of the one that it replaces. */
function assertNotEmptied(path: string, production: Buffer, place: ProjectPlace): void {
  const isBlank = (bytes: Buffer): boolean => bytes.toString().trim() === '';
  const local = place.read(path);
  if (local.kind !== 'file' || !isBlank(local.bytes) || isBlank(production)) return;
  throw badInput(
    `--secret ${relative(place.home, path)}: the file is empty, and would replace production's, of which skep keeps no backup. To send it anyway, add --force. Nothing was written.`,
  );
}

function parseNames({ request, place, previous }: SecretInputs) {
  const named: string[] = [];
  const variables: string[] = [];
  for (const name of request.secrets ?? []) {
    const outside = resolve(place.source, name);
    const path = previous?.files.has(outside) ? outside : join(place.home, relative(place.source, outside));
    const isFile = place.read(path).kind === 'file';
    // A file that production has, and the project lacks, is removed on request.
    if (isFile || (previous?.files.has(path) && request.isForced)) named.push(path);
    else if (isVariableName(name) && !previous?.files.has(path)) variables.push(name);
    else
      throw badInput(
        `--secret ${name}: ${place.source} has no such file. Create it, or correct the path. Nothing was written.`,
      );
  }
  return { named, variables };
}

const isVariableName = (name: string): boolean => /^[A-Za-z_]\w*$/.test(name);

/** Production's secrets, and those of its other files that git does not have and that this project lacks. */
async function privateFilesOf({ place, tree, previous }: SecretInputs, caller: Caller) {
  const secrets = new Map<string, UsedFile>();
  const others = new Map<string, Buffer>();
  if (!previous) return { secrets, others };
  const candidates = [...previous.files].filter(
    ([path]) => previous.privateFiles.includes(path) || !isTrackedIn(tree, place, path),
  );
  function existingParentOf(path: string): string {
    const parent = dirname(path);
    return isWithin(place.home, parent) && !existsSync(sourcePathOf(place, parent)) ? existingParentOf(parent) : parent;
  }
  const unclear = candidates.filter(([path, file]) => !isSecret(path, file, false, previous.project));
  const asked = unclear.flatMap(([path]) => [path, existingParentOf(path)]);
  const ignored = await ignoredIn(place, asked, caller);
  for (const [path, file] of candidates) {
    if (isSecret(path, file, ignored.has(path), previous.project)) secrets.set(path, file);
    // An ignored directory that exists here, such as a new build of dist/, replaces production's as a whole.
    else if (file.bytes && previous.privateFiles.includes(path) && !ignored.has(existingParentOf(path)))
      if (place.read(path).kind === 'missing') others.set(path, file.bytes);
  }
  return { secrets, others };
}

/** Empty if the files differ only in comments or order. */
function differenceOf(path: string, role: UsedFile['role'], local: Buffer, production: Buffer): SecretDifference[] {
  if (local.equals(production)) return [];
  const [mine, theirs] = [local, production].map((bytes) =>
    role === 'env' && !isSopsEncrypted(bytes) ? valuesIn(bytes) : null,
  );
  if (!mine || !theirs) return [{ path, variables: [] }];
  const variables = differingNames(mine, theirs);
  return variables.length > 0 ? [{ path, variables }] : [];
}

/** Reads `files` instead of those of `base`, also in the listings of directories. */
export function overlay(
  base: ReadEntry,
  files: ReadonlyMap<string, Buffer>,
  isHidden: (path: string, bytes: Buffer) => boolean = () => false,
): ReadEntry {
  const inMemory = memoryEntries(files);
  const isShown = (path: string, entry = base(path)): boolean => entry.kind !== 'file' || !isHidden(path, entry.bytes);
  return (path) => {
    const added = inMemory(path);
    if (added.kind === 'file') return added;
    const entry = base(path);
    if (entry.kind !== 'directory') return entry.kind === 'missing' || !isShown(path, entry) ? added : entry;
    const more = added.kind === 'directory' ? added.names : [];
    const names = entry.names.filter((name) => !more.includes(name) && isShown(join(path, name)));
    return { kind: 'directory', names: [...names, ...more].sort() };
  };
}
