import { basename, dirname } from 'node:path';
import { badInput } from '../../base/exit.ts';
import { decodeText } from '../../base/text-file.ts';
import type { ReadEntry } from '../../compose/project/entries.ts';
import { readProject } from '../../compose/read-project.ts';
import { defaultEnvOf, type FileChoice } from '../../spec-files/default-files.ts';
import { isSameProject, type ProjectOrigin } from './project-origin.ts';

/** Decides which stack a run without `--name` is about. Pure. */

/** A stack with a copy or a release. Its paths are those that its files have in the project. */
export interface CopiedStack extends FileChoice {
  readonly name: string;
  readonly origin: ProjectOrigin;
  /** Reads the project as the stack does. */
  readonly read: ReadEntry;
  /** An operator has sent its secrets from this directory. */
  readonly hasLocalSecrets: boolean;
}

export interface NameInputs {
  /** The files that Compose would read. */
  readonly found: FileChoice;
  /** The part of `found` that flags have named. */
  readonly named: Partial<FileChoice>;
  readonly origin: ProjectOrigin;
  readonly copies: readonly CopiedStack[];
  readonly read: ReadEntry;
}

export function chooseName({ found, named, origin, copies, read }: NameInputs): string {
  const name = projectNameOf(found, read);
  // skep 0.8 did not read the name from a `.env` that names Compose files in another directory.
  const olderEnv = named.env ?? defaultEnvOf(found.compose, read);
  const olderName = olderEnv === found.env ? name : projectNameOf({ ...found, env: olderEnv }, read);
  // One directory can have several projects, which --file selects.
  const own = copies.filter(
    (copy) => isSameProject(origin, copy.origin) && (!named.compose || named.compose[0] === copy.compose[0]),
  );
  const meant = copies.filter(
    (copy) =>
      (copy.name === name && isSameProject(origin, copy.origin) !== false) ||
      (copy.name === olderName && !copy.origin.directory && copy.compose[0] === found.compose[0]) ||
      (own.includes(copy) && declaredNameOf({ ...copy, ...named }, copy.read) === copy.origin.name),
  );
  if (meant.length === 0 && own.length > 0 && !named.compose && !named.env)
    throw badInput(
      `This project is deployed as ${namesOf(own)}, and its files now give it another name. Choose the stack with --name: a new name creates a second stack, with empty volumes. Nothing was written.`,
    );
  // A second stack, such as one for staging, needs --name. Its files must not reach the first one if that is forgotten.
  const isDefault = (copy: CopiedStack): boolean =>
    copy.name === name &&
    (copy.hasLocalSecrets || !meant.some((other) => other.hasLocalSecrets)) &&
    (named.env ?? copy.env) === copy.env &&
    (named.compose ?? []).every((path) => copy.compose.includes(path));
  return meant.some(isDefault) ? name : (onlyNameOf(meant) ?? name);
}

const namesOf = (stacks: readonly { readonly name: string }[]): string => stacks.map(({ name }) => name).join(', ');

/** Throws if there are several. */
export function onlyNameOf(stacks: readonly { readonly name: string }[]): string | undefined {
  if (stacks.length > 1)
    throw badInput(
      `This project could be any of the stacks ${namesOf(stacks)}. Choose one with --name. Nothing was written.`,
    );
  return stacks[0]?.name;
}

const normalize = (name: string): string =>
  name
    .toLowerCase()
    .replace(/[^a-z\d_-]/g, '')
    .replace(/^[_-]+/, '');

const directoryNameOf = ({ compose: [first = '/'] }: FileChoice): string => normalize(basename(dirname(first)));

/** The top-level `name`, or `COMPOSE_PROJECT_NAME` from the env file. */
export function declaredNameOf(files: FileChoice, read: ReadEntry): string | undefined {
  const declaration = { name: directoryNameOf(files), compose: [...files.compose], env: files.env };
  // Loading only the lines with the name spares a load of the whole project.
  const readName: ReadEntry = (path) => {
    const entry = read(path);
    if (entry.kind !== 'file' || !files.compose.includes(path)) return entry;
    return { ...entry, bytes: Buffer.from(nameDeclarationsIn(decodeText(entry.bytes))) };
  };
  const { name } = readProject(declaration, '/', readName).project;
  return name === null ? undefined : normalize(name);
}

/** A Compose file with only the top-level `name` of each document. Unless it is in plain block style, the whole file. */
function nameDeclarationsIn(text: string): string {
  const names = text.match(/^name\s*:.*(\r?\n([ \t].*)?)*/gm) ?? [];
  const isPlain = /^services:/m.test(text) && !/^(---[ \t]+[^\s#]|[{"'?<&!])/m.test(text);
  return isPlain && !names.some((name) => name.includes('*')) ? names.join('\n---\n') : text;
}

/** The name that Compose gives the project. */
export const projectNameOf = (files: FileChoice, read: ReadEntry): string =>
  declaredNameOf(files, read) ?? directoryNameOf(files);
