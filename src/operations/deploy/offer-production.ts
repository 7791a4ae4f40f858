import { basename, join, relative } from 'node:path';
import { SKEP } from '../../model/commands.ts';
import { nameList } from '../../report/words.ts';
import { defaultEnvOf, type FileChoice, listedComposeFiles } from '../../spec-files/default-files.ts';
import type { LocatedSpec } from '../../spec-files/spec-files.ts';
import { projectNameOf } from './choose-name.ts';
import type { DeployRequest } from './deploy-plan.ts';
import type { FoundProject } from './locate-project.ts';
import type { Operator, Suggestion } from './operator.ts';
import {
  emptyProductionFiles,
  envFilesOf,
  isProductionEnv,
  productionComposeFiles,
  productionEnvOf,
  servicesLeavingData,
} from './production-choices.ts';

/** Compose's default files are often those for development, so a stack's first run offers the production files. */

interface OfferInputs {
  readonly operator: Operator;
  /** The specs of all other clusters. */
  readonly others: readonly LocatedSpec[];
  find(request: DeployRequest): Promise<FoundProject>;
  /** Whether a stack has neither an entry nor a release. */
  isNew(project: FoundProject): boolean;
}

/** Finds the project. The returned request has the operator's choice, as if `--file` and `--env` had named it. */
export async function findOfferedProject(
  request: DeployRequest,
  inputs: OfferInputs,
): Promise<{ readonly request: DeployRequest; readonly found: FoundProject }> {
  const { find, isNew } = inputs;
  const found = await find(request);
  const choice = isNew(found) && (await askForFiles(request, found, inputs));
  if (!choice) return { request, found };
  const chosen = { ...request, ...choice };
  const renamed = await find(chosen);
  if (isNew(renamed)) return { request: chosen, found: renamed };
  // The production files name a stack that exists, which keeps its own files.
  const existing = { ...request, name: renamed.name };
  return { request: existing, found: await find(existing) };
}

/** Null keeps the default files. If no question can be asked, the operator gets the command for the other choice. */
async function askForFiles(request: DeployRequest, project: FoundProject, { operator, others }: OfferInputs) {
  const { source, read, named, found } = project;
  const show = (path: string): string => relative(source, path);
  const isSecond = project.hasOtherStack || hasProductionElsewhere(project, others);
  const listed = named.compose ? null : listedComposeFiles(source, named.env, read);
  const options = (named.compose || listed ? [] : productionComposeFiles(project)).filter(
    (paths) => !(isSecond && envFilesOf(paths, project).some(isProductionEnv)),
  );
  const empty = emptyProductionFiles(project);
  for (const name of [...(named.compose || listed ? [] : empty.compose), ...(named.env || isSecond ? [] : empty.env)])
    operator.warn(`${name} is empty, so skep does not offer it in place of Compose's default file.`);
  let isAsked = true;
  async function choose(question: string, choices: readonly string[], preferred = 0): Promise<number> {
    const answer = await operator.choose(question, choices, preferred);
    isAsked &&= answer !== null;
    return answer ?? preferred;
  }

  const describe = (paths: readonly string[]): string => paths.map(show).toReversed().join(' on top of ');
  const choices = [...options.map(describe), found.compose[0] ? show(found.compose[0]) : 'another file'];
  const compose = options[0] && options[await choose(`Which Compose files should ${request.cluster} run?`, choices)];
  const files = compose ? { compose, env: named.env ?? defaultEnvOf(compose, read) } : found;

  const offer = named.env || isSecond || files.compose.length === 0 ? undefined : productionEnvOf(files, project);
  let env: string | undefined;
  if (offer) {
    const lacks = offer.lacking.length > 0 ? `, which lacks ${nameList(offer.lacking)}` : '';
    const question = `Which file has the variables for ${request.cluster}?`;
    const usual = files.env === null ? 'none' : show(files.env);
    if ((await choose(question, [show(offer.path) + lacks, usual], offer.isLikely ? 0 : 1)) === 0) env = offer.path;
  }
  if (!compose && !env) return null;

  // Another variables file would drop the COMPOSE_FILE of the default one.
  const paths = (compose ?? listed ?? []).map(show);
  if (isAsked) return { ...(paths.length > 0 && { files: paths }), ...(env && { envFile: show(env) }) };
  const flags = [...paths.flatMap((path) => ['--file', path]), ...(env ? ['--env', show(env)] : [])];
  const isEnvFile = env !== undefined && envFilesOf(found.compose, project).includes(env);
  const unused = [
    ...(compose ?? []).slice(-1).map(show),
    ...(env ? [`${show(env)}${isEnvFile ? ' for the variables in its Compose files' : ''}`] : []),
  ];
  if (found.compose.length > 0)
    operator.warn(`this run deploys Compose's default files, and does not use ${unused.join(' and ')}.`);
  operator.suggest(suggestionOf(request, project, { ...files, env: env ?? files.env }, unused, flags));
  return null;
}

const PASSWORD_CAVEAT =
  ' Any database that it initializes keeps its first password, also under other files: see docs/guides/rotate-password.md.';

function suggestionOf(
  { cluster, name, typedArguments = [cluster] }: DeployRequest,
  project: FoundProject,
  files: FileChoice,
  unused: readonly string[],
  flags: readonly string[],
) {
  const sentence = (caveat = '', ...more: readonly string[]): string =>
    `This run does not use ${unused.join(' and ')}.${caveat} To deploy the project's production setup, run: ${SKEP.deployWith([...typedArguments, ...flags, ...more])}`;
  // Once this run has created its stack, files with another project name would create a second one.
  const isRenamed = name === undefined && projectNameOf(files, project.read) !== project.name;
  // Only the first run of a released stack sends a secret without being asked to.
  const secrets = [...new Set([files.env ?? '', ...envFilesOf(files.compose, project)])]
    .filter((path) => isProductionEnv(path) && project.read(path).kind === 'file')
    .flatMap((path) => ['--secret', relative(project.source, path)]);
  const leaving = project.found.compose.length > 0 ? servicesLeavingData(project.found, files, project) : [];
  const hold = `The controller will hold that command, because it gives ${nameList(leaving)} other volumes. The hold's step with ${SKEP.confirm(cluster, 'DIGEST')} starts production's database, on empty volumes. Its other steps keep the data of this run.`;
  return {
    afterRefusal: sentence(),
    afterPlan: (isReleased: boolean) => [
      sentence(PASSWORD_CAVEAT, ...(isRenamed ? ['--name', project.name] : []), ...(isReleased ? secrets : [])),
      ...(leaving.length > 0 ? [hold] : []),
    ],
  };
}

/** For a first run that includes a default override without a question. The plan has its own warning. */
export function withoutOverride(
  { cluster, typedArguments = [cluster] }: DeployRequest,
  home: string,
  override: string,
  others: readonly string[],
): Suggestion {
  const command = SKEP.deployWith([...typedArguments, ...others.flatMap((path) => ['--file', relative(home, path)])]);
  return {
    afterRefusal: `This run includes ${relative(home, override)}, which is usually a development override. To leave it out, run: ${command}`,
    afterPlan: () => [],
  };
}

/** A staging cluster has a second stack of the project too. Another cluster's entry shows only its name and files. */
function hasProductionElsewhere(project: FoundProject, others: readonly LocatedSpec[]): boolean {
  const { source, read } = project;
  const stacks = others.flatMap(({ document }) => document.spec?.spec.stacks ?? []);
  return stacks.some((stack) => {
    const here = (path: string): string => join(source, basename(path));
    const files = { compose: stack.compose.map(here), env: stack.env && here(stack.env) };
    return (
      [files.env ?? '', ...envFilesOf(files.compose, project)].some(isProductionEnv) &&
      [project.name, projectNameOf(files, read)].includes(stack.name)
    );
  });
}
