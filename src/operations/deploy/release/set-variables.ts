import { relative } from 'node:path';
import type { Caller } from '../../../base/caller.ts';
import type { Project } from '../../../compose/project/load-project.ts';
import { isCredential } from '../../../compose/service-settings.ts';
import type { LocatedProject } from '../locate-project.ts';
import type { Operator } from '../operator.ts';
import {
  assertNoComposeSecret,
  chooseEnvFiles,
  type EnvFileInputs,
  effectiveFilesOf,
  optionsFor,
  variableRefusal,
} from './choose-env-file.ts';
import { type Assignment, findUse, valueIn, withVariable } from './env-files.ts';
import type { SetVariable } from './release-draft.ts';
import { describeUsers } from './variable-users.ts';

/** `--secret VARIABLE`. The value comes from the shell or a prompt, because an argument is visible to other processes. */

export interface SetVariables {
  /** With the variables in its env files, which exist only in memory. */
  readonly project: LocatedProject;
  readonly set: readonly SetVariable[];
  readonly warnings: readonly string[];
}

/** A shorter value may occur in another variable by chance. */
const MIN_SEARCHED_LENGTH = 8;

/** Sets the variables, and checks on the loaded project what gets them. Throws if a value would not arrive as it is. */
export async function withVariables(inputs: EnvFileInputs, operator: Operator, { env }: Caller): Promise<SetVariables> {
  const { secrets, load } = inputs;
  let { project } = inputs;
  const assignments: Assignment[] = [];
  for (const variable of secrets.variables) {
    const { name, path } = variable;
    const value = env[name] || (await operator.askSecret(path ? `${name} in ${relative(project.home, path)}` : name));
    if (!value)
      throw variableRefusal(
        name,
        'the project has no such file, and the variable has no value. Export it, or run the command in a terminal',
      );
    operator.conceal({ [name]: value });
    const assignment = { name, value, paths: await chooseEnvFiles({ ...variable, value }, inputs) };
    project = withVariable(project, assignment);
    const unfit = assignment.paths.find((one) => valueIn(project, one, name) !== value);
    if (unfit) throw variableRefusal(name, `${relative(project.home, unfit)} cannot hold that value: ${USE_A_FILE}`);
    assignments.push(assignment);
  }
  const set: SetVariable[] = [];
  const warnings: string[] = [];
  // One value may replace the only reference to another, so all are set before the first is checked.
  for (const assignment of assignments) {
    const { name, value, paths } = assignment;
    let use = await findUse(project, assignment, load);
    if (use.altered.length > 0) {
      // `format: raw` would pass the quotes on.
      const unquoted = withVariable(project, assignment, `${name}=${value}`);
      const isReadable = paths.every((path) => valueIn(unquoted, path, name) !== undefined);
      const rawUse = isReadable ? await findUse(unquoted, assignment, load) : use;
      if (rawUse.altered.length === 0) [project, use] = [unquoted, rawUse];
    }
    if (use.altered.length > 0) {
      const problem = `${describeUsers(use.altered)} would not get exactly that value, because a command or an env file interprets its spaces, quotes or line breaks`;
      if (isCredential(name, value))
        throw variableRefusal(name, `${problem}. Choose a value without them, or ${USE_A_FILE}`);
      warnings.push(`${name}: ${problem}`);
    } else if (use.users.length === 0) await assertNotShadowed(assignment, await load(project), inputs);
    if (use.isInLogin && /[\s/?#@]/.test(value))
      warnings.push(`${name} is part of a URL, which its value may break: avoid spaces and the characters / ? # @`);
    warnings.push(...staleCopiesOf(assignment, await load(project), inputs));
    set.push({ name, paths, users: use.users, isAltered: use.altered.length > 0 });
  }
  return { project, set, warnings };
}

const USE_A_FILE = 'put it into a file, and declare that under secrets';

/** A value that nothing reads may precede its code. It is a mistake if something else has its name. */
async function assertNotShadowed({ name, value, paths }: Assignment, loaded: Project, inputs: EnvFileInputs) {
  const { before, secrets } = inputs;
  assertNoComposeSecret(name, inputs);
  const isForUnreadFile = secrets.variables.some(
    (one) => one.name === name && one.path && paths.includes(one.path) && !before.files.has(one.path),
  );
  const [service] = [...loaded.services].find(([, item]) => (item.value.environment?.[name] ?? value) !== value) ?? [];
  if (service === undefined || isForUnreadFile) return;
  const effective = await effectiveFilesOf({ name, value }, inputs);
  const advice =
    effective.length > 0
      ? `Pass ${optionsFor(name, effective, inputs)}`
      : `Set "${name}: \${${name}}" under its environment (${loaded.locate(['services', service, 'environment'])})`;
  throw variableRefusal(
    name,
    `nothing would get that value, and ${service} gets another one under that name. ${advice}`,
  );
}

/** A connection string often has its own copy of a password. */
function staleCopiesOf({ name, value, paths }: Assignment, loaded: Project, { project }: EnvFileInputs): string[] {
  const old = valueIn(project, paths[0] ?? '', name) ?? '';
  if (old.length < MIN_SEARCHED_LENGTH || value.includes(old) || !isCredential(name, old)) return [];
  const copies = [...loaded.services].flatMap(([key, item]) =>
    Object.entries(item.value.environment ?? {}).flatMap(([other, text]) =>
      text?.includes(`:${old}@`) ? `${other} of ${key}` : [],
    ),
  );
  return copies.length > 0 ? [`the previous value of ${name} remains in ${copies.join(', ')}`] : [];
}
