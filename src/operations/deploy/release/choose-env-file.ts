import { relative } from 'node:path';
import { badInput } from '../../../base/exit.ts';
import type { ReadProject } from '../../../compose/read-project.ts';
import { isSopsEncrypted } from '../../../compose/sops.ts';
import type { LocatedProject } from '../locate-project.ts';
import { valuesIn } from './env-edit.ts';
import { bytesIn, findUse, type LoadProject, valueIn, variablesFileOf, withVariable } from './env-files.ts';
import type { NamedVariable, ProjectSecrets } from './secrets.ts';

/** Chooses the env files in which `--secret VARIABLE` sets its value. */

export interface EnvFileInputs {
  readonly project: LocatedProject;
  /** The project without the new values. It may have errors for lack of them. */
  readonly before: ReadProject;
  readonly secrets: ProjectSecrets;
  readonly load: LoadProject;
  /** The stack has no secrets yet, so an env file that is missing is neither lost nor mistyped. */
  readonly isNew: boolean;
}

type Variable = NamedVariable & { readonly value: string };

export const variableRefusal = (name: string, problem: string) =>
  badInput(`--secret ${name}: ${problem}. Nothing was written.`);

export const optionsFor = (name: string, paths: readonly string[], { project }: EnvFileInputs): string =>
  paths.map((path) => `--secret ${relative(project.home, path)}:${name}`).join(' or ');

/** For a variable that the project does not refer to. Its operator then means the Compose secret of that name. */
export function assertNoComposeSecret(name: string, { project, before }: EnvFileInputs): void {
  const secret = before.project.secrets.get(name)?.value;
  if (!secret || secret.environment === name) return;
  const source = secret.file === undefined ? secret.environment : relative(project.home, secret.file);
  const advice = source ? `To replace that secret, pass --secret ${source}` : 'It is external, so skep cannot set it';
  throw variableRefusal(name, `that is the name of a Compose secret, and not of a variable. ${advice}`);
}

function whyNotEditable(path: string, { project, secrets }: EnvFileInputs): string | null {
  if (isSopsEncrypted(bytesIn(project, path))) return 'is encrypted: set the variable with sops';
  if (secrets.followsGit(path))
    return 'is in git, so the next release would undo this: name an ignored file with --env';
  return valuesIn(bytesIn(project, path)) ? null : 'has a syntax error: correct it, and send it with --secret';
}

const secretEnvFilesOf = (inputs: EnvFileInputs): readonly string[] =>
  [...inputs.before.files].flatMap(([path, { role, bytes }]) =>
    role === 'env' && (bytes || inputs.isNew) && !inputs.secrets.followsGit(path) ? path : [],
  );

/** Those of `paths` from which the value would reach anything. The default is every file that could have it. */
export async function effectiveFilesOf(
  { name, value }: Variable,
  inputs: EnvFileInputs,
  paths: readonly string[] = [variablesFileOf(inputs.project), ...secretEnvFilesOf(inputs)],
): Promise<readonly string[]> {
  const effective: string[] = [];
  for (const path of new Set(paths.filter((one) => whyNotEditable(one, inputs) === null))) {
    const assignment = { name, value, paths: [path] };
    const { users, altered } = await findUse(withVariable(inputs.project, assignment), assignment, inputs.load);
    if (users.length + altered.length > 0) effective.push(path);
  }
  return effective;
}

/** Throws if the choice is ambiguous, or if skep cannot edit the file. */
export async function chooseEnvFiles(variable: Variable, inputs: EnvFileInputs): Promise<readonly string[]> {
  const { name, path: named } = variable;
  const { project, before, secrets } = inputs;
  const refuse = (path: string, problem: string) => variableRefusal(name, `${relative(project.home, path)} ${problem}`);
  if (named !== undefined) {
    const role = (before.files.get(named) ?? secrets.production.secrets.get(named))?.role;
    const isKnown = role === 'env' || named === variablesFileOf(project);
    // An optional env file is read only once it exists.
    if (!isKnown && (role || (await effectiveFilesOf(variable, inputs, [named])).length === 0))
      throw refuse(named, 'is no env file of the stack: correct the path');
  }
  const paths = named === undefined ? await findEnvFiles(variable, inputs) : [named];
  for (const path of paths) {
    const problem = whyNotEditable(path, inputs);
    if (problem !== null) throw refuse(path, problem);
  }
  return paths;
}

async function findEnvFiles(variable: Variable, inputs: EnvFileInputs): Promise<readonly string[]> {
  const { name } = variable;
  const { project, before, secrets } = inputs;
  const ambiguity = (problem: string, paths: readonly string[]) =>
    variableRefusal(name, `${problem}. Choose its file with ${optionsFor(name, paths, inputs)}`);
  const differ = (values: readonly unknown[]): boolean => new Set(values.filter(Boolean)).size > 1;
  const valuesOf = (paths: readonly string[]) => paths.map((path) => valueIn(project, path, name));
  const hasName = (path: string): boolean => valueIn(project, path, name) !== undefined;
  const holders = secretEnvFilesOf(inputs).filter(hasName);
  const received = [...before.project.services.values()].map(({ value }) => value.environment?.[name]);
  if (differ(received) || differ(valuesOf(holders))) {
    // A file whose value a later file overrides causes no ambiguity.
    const effective = await effectiveFilesOf(variable, inputs, holders.length > 0 ? holders : undefined);
    if (effective.length > 0 && (differ(received) || differ(valuesOf(effective))))
      throw ambiguity('the services get different values under that name', effective);
  }
  if (holders.length > 0) return holders;

  const stackFile = variablesFileOf(project);
  if (before.project.variables.has(name)) return [stackFile];
  assertNoComposeSecret(name, inputs);
  // A pipeline still names the key of a service that a commit has removed. No other service must get it.
  const carried = [...secrets.production.secrets].flatMap(([path, { role }]) =>
    role === 'env' && !before.files.has(path) && hasName(path) ? path : [],
  );
  if (differ(valuesOf(carried))) throw ambiguity('several stored files have different values for it', carried);
  if (carried.length > 0) return carried;
  const effective = await effectiveFilesOf(variable, inputs);
  if (effective.includes(stackFile)) return [stackFile];
  if (effective.length > 1) throw ambiguity('the stack has several env files, and none has that name yet', effective);
  const [only, ...more] = secretEnvFilesOf(inputs);
  return [effective[0] ?? (more.length === 0 ? only : undefined) ?? stackFile];
}
