import { join, relative, resolve } from 'node:path';
import type { Caller } from '../../../base/caller.ts';
import { badInput } from '../../../base/exit.ts';
import { memoryEntries, type ReadEntry } from '../../../compose/project/entries.ts';
import type { UsedFile } from '../../../compose/project/reader.ts';
import { isSopsEncrypted } from '../../../compose/sops.ts';
import type { DeployRequest } from '../deploy-plan.ts';
import { type ProjectPlace, relativePath } from '../locate-project.ts';
import type { Operator } from '../operator.ts';
import type { PreviousStack } from '../previous-stack.ts';
import { secretReasonOf } from '../private-files.ts';
import { possibleValuesOf, secretValuesOf, storedFilesOf } from '../redaction.ts';
import { differingNames, valuesIn } from './env-edit.ts';
import { isTrackedIn, type ProductionFiles, productionFilesOf } from './production-files.ts';
import type { SecretDifference } from './release-draft.ts';
import { ownEditOf, type SentFile, type SentSecrets } from './sent-secrets.ts';
import type { WorkTree } from './work-tree.ts';

/**
 * Combines the project's files with the private files of production, in memory. A secret of production is replaced
 * only if the operator names it, or has edited what this directory sent. Paths are under the project's `home`.
 */

export interface NamedVariable {
  readonly name: string;
  /** From the form `FILE:VARIABLE`. */
  readonly path?: string;
}

interface EditedSecret extends SecretDifference {
  readonly sent: SentFile;
  /** False if nobody was asked. */
  readonly isConfirmed: boolean;
}

export interface ProjectSecrets {
  readonly production: ProductionFiles;
  /** Whether the release takes a file from the checkout, as it does source code. */
  followsGit(path: string): boolean;
  /** Reads the project as the release will have it. */
  readonly read: ReadEntry;
  /** The files that are read from memory. */
  readonly fromProduction: ReadonlyMap<string, Buffer>;
  /** The files that `--secret` names. */
  readonly named: readonly string[];
  /** The variables that `--secret` names. */
  readonly variables: readonly NamedVariable[];
  /** Production keeps these, although the local ones differ. */
  readonly kept: readonly SecretDifference[];
  readonly edited: readonly EditedSecret[];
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

export async function readSecrets(inputs: SecretInputs, caller: Caller): Promise<ProjectSecrets> {
  const { request, place, tree, previous, sent, operator } = inputs;
  const { named, variables } = parseNames(inputs);
  const production = await productionFilesOf(previous, place, tree, caller);
  const fromProduction = new Map(request.isForced ? [] : [...production.others]);
  const kept: SecretDifference[] = [];
  const edited: EditedSecret[] = [];
  if (previous) {
    const unread = previous.unread.map((path) => relativePath(previous.directory, path));
    for (const { path, bytes } of storedFilesOf(previous.source, unread))
      for (const values of possibleValuesOf(path, bytes)) operator.conceal(values);
  }
  for (const [path, { role, bytes }] of production.secrets) {
    operator.conceal(secretValuesOf(path, { role, bytes }));
    if (bytes === null || named.includes(path)) continue;
    fromProduction.set(path, bytes);
    const local = place.read(path);
    if (local.kind !== 'file' || local.bytes.equals(bytes)) continue;
    const name = relative(place.home, path);
    // git overwrites an ignored file without a warning once a colleague commits one of that name.
    const isOwn =
      previous?.source.releasedFrom === sent.id && !isTrackedIn(tree, place, path) && !isBlank(local.bytes, role);
    const earlier = isOwn ? sent.files[name] : undefined;
    const edit = earlier && ownEditOf(sent.id, earlier, local.bytes, bytes);
    const subject = edit?.variables.length ? `${edit.variables.join(', ')} in ${name}` : name;
    const answer = edit && (await operator.confirm(`You have edited ${subject}. Send that to production?`));
    const isSent = edit && answer !== false;
    if (isSent) {
      fromProduction.set(path, edit.bytes);
      edited.push({ path, variables: edit.variables, sent: edit.sent, isConfirmed: answer === true });
    }
    kept.push(...differenceOf(path, role, local.bytes, isSent ? edit.bytes : bytes));
  }
  function followsGit(path: string): boolean {
    if (fromProduction.has(path)) return false;
    if (tree.tracked.size > 0) return isTrackedIn(tree, place, path);
    // Without git, only the current release can tell.
    return Boolean(previous?.files.has(path) && !previous.privateFiles.includes(path) && !named.includes(path));
  }
  const withheld = new Set<string>();
  function isWithheld(path: string, bytes: Buffer): boolean {
    if (!previous || named.includes(path) || followsGit(path)) return false;
    if (secretReasonOf(path, bytes, false) === undefined) return false;
    withheld.add(path);
    return true;
  }
  const read = overlay(place.read, fromProduction, isWithheld);
  return { production, followsGit, read, fromProduction, named, variables, kept, edited, withheld };
}

/** Whether a file has only white space or, if it is an env file, no variable. */
export function isBlank(bytes: Buffer, role: UsedFile['role']): boolean {
  const values = role === 'env' ? valuesIn(bytes) : null;
  return values ? Object.keys(values).length === 0 : bytes.toString().trim() === '';
}

function parseNames({ request, place, previous }: SecretInputs) {
  const named: string[] = [];
  const variables: NamedVariable[] = [];
  const replaced = previous?.source.replaced?.map(({ path }) => resolve(previous.directory, path)) ?? [];
  function pathOf(name: string): string {
    const outside = resolve(place.source, name);
    return previous?.files.has(outside) ? outside : join(place.home, relative(place.source, outside));
  }
  for (const text of request.secrets ?? []) {
    const path = pathOf(text);
    const isStored = previous?.files.has(path);
    const [, file, name] = /^(?:(.+):)?([A-Za-z_]\w*)$/.exec(text) ?? [];
    const [assigned] = /^[\w./:-]+(?==)/.exec(text) ?? [];
    // A file that production has, and the project lacks, is removed on request. After a rollback, that is asked again.
    if (place.read(path).kind === 'file' || (request.isForced && (isStored || replaced.includes(path))))
      named.push(path);
    else if (name !== undefined && !isStored) variables.push({ name, ...(file && { path: pathOf(file) }) });
    else if (assigned !== undefined)
      throw badInput(
        `--secret takes no value, because other processes can read a command's arguments. Pass --secret ${assigned}, and export the variable or enter it at the prompt. Nothing was written.`,
      );
    else
      throw badInput(
        `--secret ${text}: ${place.source} has no such file. Create it, or correct the path. Nothing was written.`,
      );
  }
  return { named, variables };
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
