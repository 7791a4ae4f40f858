import { join, relative } from 'node:path';
import type { Caller } from '../../base/caller.ts';
import { isWithin } from '../../compose/project/entries.ts';
import { nameList } from '../../report/words.ts';
import { isDefaultOverride } from '../../spec-files/default-files.ts';
import type { DeployDraft } from './deploy-plan.ts';
import type { CopiedFile, CopyPlan } from './project-copy.ts';

/** Warnings about where the deployment differs from what its operator may expect of this directory and shell. Pure. */
export function projectWarnings(
  draft: DeployDraft,
  files: readonly CopiedFile[],
  copy: CopyPlan | null,
  { env }: Caller,
): readonly string[] {
  const { home, found, existing, isFromElsewhere, name } = draft.project;
  const show = (path: string): string => relative(home, path);
  const variablesFile = draft.project.env === null ? '.env' : show(draft.project.env);
  const shell = shellVariablesOf(draft, env);
  const isNew = (path: string): boolean =>
    !existing || (copy ? copy.write.some((file) => file.path === path) : !draft.running?.files.has(path));
  const defaultEnv = join(draft.loaded.directory, '.env');
  const readsBoth =
    draft.project.env !== defaultEnv && files.some(({ path }) => path === defaultEnv) && isNew(defaultEnv);
  const isEnvUnused = draft.project.env === null && found.env !== null && isWithin(home, found.env);
  return [
    shell.length > 0 &&
      `your shell sets ${nameList(shell)} differently, and skep uses no shell variables: ${draft.loaded.variableAdvice}`,
    overrideWarningOf(draft),
    draft.defaultEnvWarning ??
      (readsBoth &&
        `a service also reads ${show(defaultEnv)}, although the stack's variables file is ${variablesFile}`),
    isEnvUnused &&
      `docker compose would read ${show(found.env)}, but the stack does not. To use it, add --name ${name} --env ${show(found.env)}`,
    draft.project.isRenamed &&
      `stack ${name} was deployed from another git address with the same history, so skep treats both as one project. If this is a fork, choose another name with --name`,
    namesakeWarningOf(draft),
    isFromElsewhere &&
      `stack ${name} was last deployed from another directory. If this is another project, choose another name with --name`,
  ].filter((warning) => typeof warning === 'string');
}

/** A renamed repository that creates a staging stack before it has released to production looks like a fork. */
function namesakeWarningOf({ project: { name, origin }, request, current }: DeployDraft): string | undefined {
  const other = current.spec.stacks?.find((stack) => stack.name === origin.name && stack.name !== name);
  if (!other || request.name !== undefined || request.files.length > 0) return undefined;
  return `this run deploys ${name}, although the project is named ${other.name}, because stack ${other.name} came from another git address or directory. If you meant that stack, add --name ${other.name}`;
}

/** Undefined unless the stack has an override that Compose reads by default, and that this run has not named. */
export function overrideWarningOf({ project: { home, compose }, request }: DeployDraft): string | undefined {
  const override = compose.slice(1).find(isDefaultOverride);
  if (override === undefined || request.files.length > 0) return undefined;
  const rest = compose.flatMap((path) => (path === override ? [] : `--file ${relative(home, path)}`)).join(' ');
  return `${relative(home, override)} is usually a development override, and is deployed too. To leave it out, add ${rest}`;
}

/** Compose takes these from the shell too, although no file refers to them. */
const COMPOSE_VARIABLES = ['COMPOSE_FILE', 'COMPOSE_PROFILES', 'COMPOSE_PROJECT_NAME'];

/** The variables for which Compose would use the shell's value instead of the stack's. */
function shellVariablesOf({ loaded, project }: DeployDraft, shell: Caller['env']): readonly string[] {
  const values: Readonly<Record<string, string>> = { ...loaded.values, COMPOSE_PROJECT_NAME: project.name };
  return [...new Set([...loaded.variables, ...COMPOSE_VARIABLES])].filter(
    (name) => name !== 'PWD' && Object.hasOwn(shell, name) && shell[name] !== values[name],
  );
}
