import { join, relative, resolve } from 'node:path';
import { gitStatesOf, realPathOf } from '../../base/ask-git.ts';
import type { Caller } from '../../base/caller.ts';
import { badInput, CliError } from '../../base/exit.ts';
import type { Project } from '../../compose/project/load-project.ts';
import type { ReadProject } from '../../compose/read-project.ts';
import { isCredential } from '../../compose/service-settings.ts';
import type { DeployDraft } from './deploy-plan.ts';
import { sourcePathOf } from './locate-project.ts';
import { apparentValuesIn } from './release/env-edit.ts';

/** Checks for mistakes with variables that would expose a secret, or deploy a development one. */

/**
 * `--env` replaces only the file that Compose interpolates, so `env_file: .env` still gives a service the development
 * values. On a first run, asks about that file, or throws if its credentials differ. Returns a warning if nobody was asked.
 */
export async function checkDefaultEnv(
  draft: Pick<DeployDraft, 'request' | 'project' | 'loaded' | 'running' | 'operator'>,
  translate: () => ReadProject,
  caller: Caller,
): Promise<string | undefined> {
  const { request, project, loaded, running, operator } = draft;
  const path = join(loaded.directory, '.env');
  if (project.existing || running || !request.envFile || project.env === path) return undefined;
  const { bytes } = translate().files.get(path) ?? {};
  const source = sourcePathOf(project, path);
  if (!bytes || (await gitStatesOf([realPathOf(source)], caller)).tracked.has(realPathOf(source))) return undefined;

  const name = relative(project.home, path);
  const problem = `service also reads ${name}, which --env ${request.envFile} does not replace`;
  const edit = `To give it production's values, set "env_file: !override [${relative(loaded.directory, project.env ?? '')}]" for that service in compose.skep.yaml`;
  if (!request.secrets?.some((secret) => resolve(project.source, secret) === source)) {
    const answer = await operator.confirm(`A ${problem}. Send your ${name} to ${request.cluster} too?`);
    if (answer === true) return undefined;
    if (answer === false) throw new CliError(`${edit}. Nothing was written.`);
    const conflicts = Object.entries(apparentValuesIn(path, bytes) ?? {}).flatMap(([variable, value]) => {
      const other = loaded.values[variable] ?? value;
      return other !== value && [value, other].some((one) => isCredential(variable, one)) ? variable : [];
    });
    if (conflicts.length > 0)
      throw badInput(
        `A ${problem}, and the two files differ in ${conflicts.join(', ')}. ${edit}. To send ${name} too, add --secret ${name}. Nothing was written.`,
      );
  }
  return `a ${problem}, so it runs with the values of your ${name}. ${edit}`;
}

/** In a list, `- NAME:${PASSWORD}` makes the value part of a variable's name, which plans and the status show. */
export function assertNoSecretInNames({ services, variables, values, locate }: Project): void {
  for (const variable of variables) {
    const [start] = isCredential(variable, values[variable]) ? (values[variable]?.split('=') ?? []) : [];
    const hasValue = (name: string): boolean => name.endsWith(`:${start}`) || name.endsWith(`: ${start}`);
    const [key] =
      [...services].find(([, { value }]) => start && Object.keys(value.environment ?? {}).some(hasValue)) ?? [];
    if (key !== undefined)
      throw badInput(
        `${locate(['services', key, 'environment'])}: service ${key}: the name of a variable contains the value of ${variable}: in a list, write = instead of : after the name. Nothing was written.`,
      );
  }
}
