import { dirname, join, relative } from 'node:path';
import type { Caller } from '../../../base/caller.ts';
import { badInput } from '../../../base/exit.ts';
import { isSopsEncrypted } from '../../../compose/sops.ts';
import type { LocatedProject } from '../locate-project.ts';
import { assignmentOf, valuesIn, withAssignment } from './env-edit.ts';
import type { SetVariable } from './release-draft.ts';
import { isTrackedIn, overlay, type ProjectSecrets, type SecretInputs } from './secrets.ts';

/** `--secret VARIABLE`. The value comes from the shell or a prompt, because an argument is visible to other processes. */

/** Returns the project with the variables in its env files, which exist only in memory. */
export async function withVariables(
  project: LocatedProject,
  { variables }: ProjectSecrets,
  { place, tree, previous, operator }: SecretInputs,
  { env }: Caller,
): Promise<{ readonly project: LocatedProject; readonly set: readonly SetVariable[] }> {
  const files = new Map<string, Buffer>();
  const read = overlay(project.read, files);
  const bytesOf = (path: string, from = read): Buffer => {
    const entry = from(path);
    return entry.kind === 'file' ? entry.bytes : Buffer.alloc(0);
  };
  const stackFile = project.env ?? join(dirname(project.compose[0] ?? ''), '.env');
  const envFiles = [...(previous?.files ?? [])].flatMap(([path, { role }]) =>
    role === 'env' && !isTrackedIn(tree, place, path) ? path : [],
  );
  const set: SetVariable[] = [];
  for (const name of variables) {
    const value = env[name] || (await operator.askSecret(name));
    if (!value)
      throw badInput(
        `--secret ${name}: the project has no such file, and the variable has no value. Export it, or run the command in a terminal. Nothing was written.`,
      );
    operator.conceal({ [name]: value });
    // A service's env_file has the variable under the same name, and would keep the old value.
    const holders = envFiles.filter((path) => valuesIn(bytesOf(path))?.[name] !== undefined);
    for (const path of holders.length > 0 ? holders : [stackFile]) {
      const refuse = (problem: string) =>
        badInput(`--secret ${name}: ${relative(project.home, path)} ${problem}. Nothing was written.`);
      if (isSopsEncrypted(bytesOf(path))) throw refuse('is encrypted: set the variable with sops');
      if (isTrackedIn(tree, place, path))
        throw refuse('is in git, so the next release would undo this: name an ignored file with --env');
      if (valuesIn(bytesOf(path)) === null) throw refuse('has a syntax error: correct it, and send it with --secret');
      files.set(path, withAssignment(bytesOf(path), name, assignmentOf(name, value)));
      if (valuesIn(bytesOf(path))?.[name] !== value)
        throw refuse('cannot hold that value: put it into a file, and declare that under secrets');
      set.push({ name, path, isSaved: valuesIn(bytesOf(path, place.read))?.[name] === value });
    }
  }
  if (set.length === 0) return { project, set };
  return { project: { ...project, read, env: files.has(stackFile) ? stackFile : project.env }, set };
}
