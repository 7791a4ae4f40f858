import { dirname, join } from 'node:path';
import type { Project } from '../../../compose/project/load-project.ts';
import type { LocatedProject } from '../locate-project.ts';
import { assignmentOf, valuesIn, withAssignment } from './env-edit.ts';
import { overlay } from './secrets.ts';
import { otherValueOf, type VariableUse, variableUseOf } from './variable-users.ts';

/** Edits a project's env files in memory, and finds out what an edit would reach. */

export type LoadProject = (project: LocatedProject) => Promise<Project>;

/** The file that Compose interpolates. It need not exist. */
export const variablesFileOf = ({ env, compose }: LocatedProject): string =>
  env ?? join(dirname(compose[0] ?? ''), '.env');

/** Empty if the file does not exist. */
export function bytesIn({ read }: Pick<LocatedProject, 'read'>, path: string): Buffer {
  const entry = read(path);
  return entry.kind === 'file' ? entry.bytes : Buffer.alloc(0);
}

export const valueIn = (project: LocatedProject, path: string, name: string): string | undefined =>
  valuesIn(bytesIn(project, path))?.[name];

export interface Assignment {
  readonly name: string;
  readonly value: string;
  readonly paths: readonly string[];
}

/** @param line the text to write, if it is not the usual one */
export function withVariable(
  project: LocatedProject,
  { name, value, paths }: Assignment,
  line = assignmentOf(name, value),
): LocatedProject {
  const files = new Map(paths.map((path) => [path, withAssignment(bytesIn(project, path), name, line)]));
  const env = files.has(variablesFileOf(project)) ? variablesFileOf(project) : project.env;
  return { ...project, env, read: overlay(project.read, files) };
}

/** @param project has the assignment */
export async function findUse(
  project: LocatedProject,
  assignment: Assignment,
  load: LoadProject,
): Promise<VariableUse> {
  const other = withVariable(project, { ...assignment, value: otherValueOf(assignment.value) });
  return variableUseOf(assignment.value, await load(project), await load(other));
}
