import { dirname, relative, resolve } from 'node:path';
import type { Caller } from '../../base/caller.ts';
import { badInput } from '../../base/exit.ts';
import { runProgram } from '../../base/run-program.ts';
import { withBuiltImages } from '../../compose/built-images.ts';
import { loadDecryptedProject } from '../../compose/read-project.ts';
import { describeStackError } from '../../compose/render.ts';
import { createSopsDecryptor } from '../../compose/sops.ts';
import { SKEP } from '../../model/commands.ts';
import type { Paths } from '../../model/paths.ts';
import { controllerOlderThan } from '../../report/older-controller.ts';
import { readStatus } from '../../report/status-files.ts';
import { findClusterSpec } from '../../spec-files/find-spec.ts';
import { allLocatedSpecs, readSpecDirectory } from '../../spec-files/spec-files.ts';
import { chooseBuilds } from './choose-builds.ts';
import { planData } from './data-directories.ts';
import type { DeployDraft, DeployRequest } from './deploy-plan.ts';
import { isFromSource, type LocatedProject, locateProject, pathsFrom, sourcePathOf } from './locate-project.ts';
import { isEnvTracked } from './private-files.ts';
import { entryOf } from './stack-entry.ts';

/** Finds and loads the project, and proposes its entry. Writes nothing. */
export async function draftDeployment(request: DeployRequest, paths: Paths, caller: Caller): Promise<DeployDraft> {
  if (/^\.|\//.test(request.cluster))
    throw badInput(`${request.cluster} is not a cluster name. Name the cluster first, and then the directory.`);
  const located = await findClusterSpec(request.cluster, paths);
  const current = located.document.spec;
  if (!current) throw badInput(`the spec of ${request.cluster} has errors: ${SKEP.validate(located.file.path)}`);
  const others = allLocatedSpecs(await readSpecDirectory(paths.specs)).filter(
    ({ document }) => document.name !== request.cluster,
  );
  const project = await locateProject(request, located, others, paths.specs, caller);
  const { name, home, existing, read } = project;
  const decryptFile = createSopsDecryptor(runProgram, caller.env);
  const decrypt = (path: string) =>
    decryptFile(isFromSource(project, path) ? sourcePathOf(project, path) : path, caller.signal).catch((error) => {
      throw badInput(describeStackError(error));
    });

  const specDirectory = dirname(located.file.path);
  const absent = absentPrivateFiles(project, specDirectory, request);
  const profiles = request.profiles.length > 0 ? [...request.profiles] : existing?.profiles;
  const declaration = {
    name,
    ...pathsFrom(home, project),
    ...(profiles && { profiles }),
    isEnvTracked: await isEnvTracked(project, caller),
  };
  const { project: loaded, translate } = await loadDecryptedProject(declaration, home, read, decrypt);
  const builds = chooseBuilds(loaded, project, request.buildMode);
  // The bind of a build context is source code, however much it looks like data.
  const deployed = withBuiltImages(loaded, {
    name,
    built: builds.built,
    data: [...(existing?.data ?? []), ...request.data],
  });
  const data = await planData(request, project, deployed, absent, caller);
  const status = await readStatus(paths.status, request.cluster);
  const olderController = await controllerOlderThan('0.9', request.cluster, paths.status);
  const draft = {
    request,
    paths,
    located,
    others,
    current,
    status,
    olderController,
    project,
    loaded,
    translate,
    builds,
    data,
    decrypt,
  };
  return { ...draft, entry: entryOf(draft) };
}

/** The private files of the last deployment that the project lacks. Throws unless the request is forced. */
function absentPrivateFiles(
  { source, home, existing, env, read }: LocatedProject,
  specDirectory: string,
  { isForced }: DeployRequest,
): readonly string[] {
  const isMissing = (path: string): boolean => read(path).kind === 'missing';
  const absent = (existing?.privateFiles ?? []).map((path) => resolve(specDirectory, path)).filter(isMissing);
  if (absent.length === 0 || isForced) return absent;
  const names = [...(env !== null && isMissing(env) ? [env] : []), ...absent].map((path) => relative(home, path));
  throw badInput(
    `The last deployment used files that are not in git, and that ${source} lacks: ${names.join(', ')}. Nothing was written.\n` +
      'Add them, or if the project no longer needs them, add --force.',
  );
}
