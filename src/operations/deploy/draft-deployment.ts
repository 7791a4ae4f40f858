import { existsSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import type { Caller } from '../../base/caller.ts';
import { badInput } from '../../base/exit.ts';
import { withBuiltImages } from '../../compose/built-images.ts';
import { isSopsEncrypted } from '../../compose/sops.ts';
import { RELEASED_VARIABLE_ADVICE, variableAdviceOf } from '../../compose/variable-advice.ts';
import { stacksSchema } from '../../model/cluster-spec/stacks-schema.ts';
import type { Paths } from '../../model/paths.ts';
import { isReleased } from '../../model/stack-source.ts';
import { explainOlderController } from '../../report/older-controller.ts';
import { readStatus } from '../../report/status-files.ts';
import { isDefaultOverride } from '../../spec-files/default-files.ts';
import type { ControllerFiles } from '../../spec-files/delivery/release-store.ts';
import { DamagedRelease, entryIn } from '../../spec-files/delivery/releases.ts';
import { findClusterSpec } from '../../spec-files/find-spec.ts';
import {
  allLocatedSpecs,
  formatValidationErrors,
  type LocatedSpec,
  readSpecDirectory,
  validationErrorsIn,
} from '../../spec-files/spec-files.ts';
import { assertNoSecretInNames, checkDefaultEnv } from './check-variables.ts';
import { chooseBuilds, withSetImages } from './choose-builds.ts';
import { projectNameOf } from './choose-name.ts';
import { planData } from './data-directories.ts';
import type { DeployDraft, DeployRequest } from './deploy-plan.ts';
import { findProject } from './find-project.ts';
import { keptPartsOf, specWithKeptParts } from './kept-parts.ts';
import { chooseFiles, type LocatedProject, pathsFrom, placeProject } from './locate-project.ts';
import { findOfferedProject, withoutOverride } from './offer-production.ts';
import { ABSENT_OPERATOR, type Operator } from './operator.ts';
import { loadPreviousStack } from './previous-stack.ts';
import { isEnvTracked } from './private-files.ts';
import { assertProfilesKeepServices, profilesOf } from './profiles.ts';
import { createProjectLoader, type ProjectLoader } from './project-loader.ts';
import { publicNamesOf } from './redaction.ts';
import { releaseAdvice } from './release/advice.ts';
import { chooseSpec, isSecondStackOn, type SpecChoice } from './release/choose-spec.ts';
import { draftRelease, type ReleaseInputs } from './release/draft-release.ts';
import { bytesIn } from './release/env-files.ts';
import { type ProjectSecrets, readSecrets, type SecretInputs } from './release/secrets.ts';
import { readSentSecrets } from './release/sent-secrets.ts';
import { withVariables } from './release/set-variables.ts';
import { readWorkTree } from './release/work-tree.ts';
import { entryOf } from './stack-entry.ts';

export interface DraftStart {
  readonly controller: ControllerFiles;
  readonly operator: Operator;
}

/** Throws unless the spec is valid. */
export async function findValidSpec(cluster: string, paths: Paths): Promise<LocatedSpec> {
  if (/^\.|\//.test(cluster))
    throw badInput(`${cluster} is not a cluster name. Name the cluster first, and then the directory.`);
  const located = await findClusterSpec(cluster, paths);
  specOf(located);
  return located;
}

function specOf({ file, document }: LocatedSpec) {
  if (document.spec) return document.spec;
  throw badInput(
    [`The spec of ${document.name} has errors:`, ...formatValidationErrors(validationErrorsIn(file))].join('\n'),
  );
}

/**
 * Finds and loads the project, and proposes its entry. Writes nothing.
 * @param start defaults to a controller on this computer, and to no questions
 */
export async function draftDeployment(
  typed: DeployRequest,
  paths: Paths,
  caller: Caller,
  start?: DraftStart,
): Promise<DeployDraft> {
  const { cluster } = typed;
  const local = await findValidSpec(cluster, paths);
  const { controller, operator } = start ?? (await localStart(cluster, paths));
  const others = allLocatedSpecs(await readSpecDirectory(paths.specs)).filter(
    ({ document }) => document.name !== cluster,
  );
  const { request, found } = await findOfferedProject(typed, {
    operator,
    others,
    find: (variant) => findProject(variant, local, controller, paths, caller),
    isNew: ({ name, entry }) => !entry && !entryIn(controller.located, name) && !controller.releases.has(name),
  });
  const { name } = found;
  operator.exempt([cluster, name, ...(request.routes ?? [])]);
  const whyNoReleases = await explainOlderController('0.10', cluster, paths.status);
  if (isReleased(found.entry) && whyNoReleases !== null)
    throw badInput(`Stack ${name} has released: true, which needs skep 0.10. ${whyNoReleases} Nothing was written.`);
  const deployed = entryIn(controller.located, name);
  const keepsImages = isReleased(deployed) && request.buildMode === 'none';
  const originOf = () => ({ ...found.origin, name: projectNameOf(found.found, found.read) });
  function choose(): Promise<SpecChoice> {
    const isReplacing = request.isReplacing === true;
    const stack = { name, project: originOf(), source: found.source, isReplacing, keepsImages };
    return chooseSpec(local, stack, controller, paths, caller);
  }
  // The secrets of a stack outlive its entry, so a run that adds the entry again is no first run.
  const isLeftover = !found.entry && !deployed && controller.releases.has(name) && whyNoReleases === null;
  const earlyChoice = isReleased(found.entry) || isLeftover ? await choose() : null;
  const located = earlyChoice?.base ?? local;
  // A local controller reads a project in the specs directory itself, so it has no earlier version of it.
  const hasSource = earlyChoice || (found.entry && (controller.set || !found.isInPlace));
  const source = hasSource ? releaseToReplace(controller, name, request) : null;
  const release = earlyChoice || isReleased(deployed) ? source : null;
  const place = await placeProject(request, found, { located, others, specs: paths.specs, release });
  const entry =
    deployed ??
    found.entry ??
    (source && stacksSchema.element.parse({ name, format: 'Compose', compose: source.entry.compose }));
  const running = source && entry ? await loadPreviousStack({ located, entry, source }, place.home, caller) : null;

  // Whether a new entry gets the field depends on what the project builds, which only loading it shows.
  const isEligible = !found.entry && !deployed && controller.specOrigin !== null && whyNoReleases === null;
  let stored: StoredSecrets | null = null;
  if (earlyChoice || isEligible) {
    const tree = await readWorkTree(place.source, caller);
    const sent = await readSentSecrets(paths, cluster, name);
    // As in KEY_FILE=key.json. The plan and the advice of a refusal must be able to name that file.
    const isPath = (value: string) =>
      running?.files.has(join(place.home, value)) || existsSync(join(place.source, value));
    const conceal: Operator['conceal'] = (values) => {
      operator.exempt(Object.values(values).filter(isPath));
      operator.conceal(values);
    };
    const known = { request, place, tree, previous: running, sent, operator: { ...operator, conceal } };
    stored = { ...known, secrets: await readSecrets(known, caller) };
  }
  const read = stored?.secrets.read ?? place.read;
  const chosen = await withOverrideChoice(chooseFiles(request, found, { ...place, read }), request, operator);
  const profiles = profilesOf(request, chosen.existing);
  const variableAdvice = await variableAdviceFor(chosen, stored, caller);
  const loader = createProjectLoader(chosen, { ...(profiles && { profiles }), variableAdvice }, caller);
  operator.exempt(publicNamesOf(name, (await loader.load(chosen)).project));
  const inputs =
    stored && (await releaseInputsOf(chosen, { ...stored, isNew: !deployed && !isLeftover }, loader, caller));
  const project = inputs?.variables.project ?? chosen;

  const absent = earlyChoice ? [] : absentPrivateFiles(project, located, request, controller);
  const isRebuilt = earlyChoice !== null && !source;
  const loaded = await loadProject(request, project, { absent, isRebuilt, loader }, caller);
  // Nobody commits a job's copy, and a copied preview would push the settings of its unmerged branch.
  const isPreview = () => caller.env.SKEP_PIPELINE === 'true' && isSecondStackOn(controller, name, originOf(), local);
  const getsField = isEligible && (loaded.builds.targets.length > 0 || isPreview());
  const spec = earlyChoice ?? (getsField ? await choose() : null);
  if (!spec) assertNoVariables(request, project, located, controller);
  const { declaration, ...parts } = loaded;
  const keptParts = spec ? [] : await keptPartsOf(local, name, controller, paths, caller);
  const base = {
    request,
    paths,
    located: spec?.base ?? local,
    others,
    keptParts,
    current: specWithKeptParts({ located: local, controller, keptParts }) ?? specOf(spec?.base ?? local),
    status: await readStatus(paths.status, cluster),
    olderController: await explainOlderController('0.9', cluster, paths.status),
    controller,
    operator,
    running,
    project,
    ...parts,
    builds:
      spec && running && keepsImages
        ? withSetImages(
            parts.builds,
            parts.loaded,
            { project: running.project, built: running.source.entry.built ?? {} },
            spec.images,
          )
        : parts.builds,
  };
  const used = () => parts.translate({ ...declaration, built: parts.builds.built, data: [...parts.data.paths] });
  assertNoSecretInNames(parts.loaded);
  assertProfilesKeepServices(base);
  const defaultEnvWarning = await checkDefaultEnv(base, used, caller);
  const released = spec && inputs && (await draftRelease(base, used(), spec, inputs, caller));
  const draft = { ...base, defaultEnvWarning, release: null, ...released };
  const fields = entryOf(draft);
  operator.exempt([...(fields.routes ?? []).map(({ host }) => host), ...parts.data.paths]);
  return { ...draft, entry: fields };
}

/** With `--replace`, a damaged release counts as a lost one. */
function releaseToReplace(controller: ControllerFiles, stack: string, { isReplacing }: DeployRequest) {
  try {
    return controller.releaseOf(stack);
  } catch (error) {
    if (isReplacing && error instanceof DamagedRelease) return null;
    throw error;
  }
}

async function localStart(cluster: string, paths: Paths): Promise<DraftStart> {
  const { localReleaseStore } = await import('../../spec-files/delivery/local-release-store.ts');
  return { controller: await localReleaseStore(cluster, paths).read(), operator: ABSENT_OPERATOR };
}

/** On a first run, an operator decides separately about an override that Compose reads by default. */
async function withOverrideChoice(project: LocatedProject, request: DeployRequest, operator: Operator) {
  const override = project.compose.slice(1).find(isDefaultOverride);
  if (project.existing || request.files.length > 0 || override === undefined) return project;
  const question = `${relative(project.home, override)} is usually a development override. Deploy it too?`;
  const compose = project.compose.filter((path) => path !== override);
  const answer = await operator.confirm(question);
  if (answer === null) operator.suggest(withoutOverride(request, project.home, override, compose));
  return answer === false ? { ...project, compose } : project;
}

type StoredSecrets = SecretInputs & { readonly secrets: ProjectSecrets };

async function variableAdviceFor(project: LocatedProject, stored: StoredSecrets | null, caller: Caller) {
  const { home, env } = project;
  const isSettable = env === null || !(stored?.secrets.followsGit(env) || isSopsEncrypted(bytesIn(project, env)));
  if (stored?.previous && isSettable) return RELEASED_VARIABLE_ADVICE;
  return variableAdviceOf(pathsFrom(home, project).env, await isEnvTracked(project, stored?.tree, caller));
}

/** Sets the variables of `--secret`. */
async function releaseInputsOf(
  project: LocatedProject,
  inputs: Omit<ReleaseInputs, 'variables' | 'load'>,
  loader: ProjectLoader,
  caller: Caller,
): Promise<ReleaseInputs> {
  const { secrets, isNew, operator } = inputs;
  const load = async (variant: LocatedProject) => (await loader.load(variant)).project;
  if (secrets.variables.length === 0) return { ...inputs, load, variables: { project, set: [], warnings: [] } };
  const { translate, declaration } = await loader.load(project);
  const before = translate(declaration);
  return {
    ...inputs,
    load,
    variables: await withVariables({ project, before, secrets, load, isNew }, operator, caller),
  };
}

interface LoadInputs {
  readonly absent: readonly string[];
  /** The controller has lost the release, and with it the list of the services that were built. */
  readonly isRebuilt: boolean;
  readonly loader: ProjectLoader;
}

async function loadProject(
  request: DeployRequest,
  project: LocatedProject,
  { absent, isRebuilt, loader: { load, decrypt } }: LoadInputs,
  caller: Caller,
) {
  const { name, existing } = project;
  const { project: loaded, translate, declaration } = await load(project);
  const builds = chooseBuilds(loaded, isRebuilt ? { name, existing: undefined } : project, request.buildMode);
  // The bind of a build context is source code, however much it looks like data.
  const deployed = withBuiltImages(loaded, {
    name,
    built: builds.built,
    data: [...(existing?.data ?? []), ...request.data],
  });
  const data = await planData(request, project, deployed, absent, caller);
  return { declaration, loaded, translate, builds, data, decrypt };
}

/** Without `released: true`, every run sends every file, so naming one changes nothing. */
function assertNoVariables(
  { secrets = [] }: DeployRequest,
  project: LocatedProject,
  located: LocatedSpec,
  controller: ControllerFiles,
): void {
  const name = secrets.find((secret) => project.read(resolve(project.home, secret)).kind !== 'file');
  if (name === undefined) return;
  const advice = releaseAdvice(project.name, located, controller);
  throw badInput(
    `--secret ${name.replace(/=.*/s, '')}: the project has no such file, and a variable can be set only in a stack with released: true. Nothing was written.${advice}`,
  );
}

/** The private files of the last deployment that the project lacks. Throws unless the request is forced. */
function absentPrivateFiles(
  { name, source, home, existing, env, read }: LocatedProject,
  located: LocatedSpec,
  { isForced }: DeployRequest,
  controller: ControllerFiles,
): readonly string[] {
  const isMissing = (path: string): boolean => read(path).kind === 'missing';
  const directory = dirname(located.file.path);
  const absent = (existing?.privateFiles ?? []).map((path) => resolve(directory, path)).filter(isMissing);
  if (absent.length === 0 || isForced) return absent;
  const names = [...(env !== null && isMissing(env) ? [env] : []), ...absent].map((path) => relative(home, path));
  throw badInput(
    `The last deployment used files that are not in git, and that ${source} lacks: ${names.join(', ')}. Nothing was written.\n` +
      `Add them, or if the project no longer needs them, add --force.${releaseAdvice(name, located, controller)}`,
  );
}
