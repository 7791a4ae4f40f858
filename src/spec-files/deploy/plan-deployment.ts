import { realpathSync } from 'node:fs';
import { dirname, join, relative, resolve, sep } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { Caller } from '../../base/caller.ts';
import { badInput } from '../../base/exit.ts';
import { isTracked } from '../../base/git.ts';
import { runProgram } from '../../base/run-program.ts';
import { diskEntries, isWithin } from '../../compose/project/entries.ts';
import { readDecryptedProject, readProject } from '../../compose/read-project.ts';
import { describeStackError } from '../../compose/render.ts';
import { renderProject } from '../../compose/render-project.ts';
import { createSopsDecryptor, isSopsEncrypted } from '../../compose/sops.ts';
import { hasPrivateKey, isEnvFileName, projectPathOf } from '../../compose/translate/content.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { ON_CONTROLLER_HOST, SKEP } from '../../model/commands.ts';
import type { Paths } from '../../model/paths.ts';
import { appendTo, changeText } from '../change-spec.ts';
import { findClusterSpec } from '../find-spec.ts';
import { checkSpec, saveSpec } from '../save-spec.ts';
import { allLocatedSpecs, type LocatedSpec, readSpecDirectory } from '../spec-files.ts';
import { filesIn, proposeData, writableBindsOf } from './data-directories.ts';
import { type PublishedPort, publishedPortsOf } from './exposure.ts';
import { ignoredByGit, updateGitignore } from './ignored-files.ts';
import { type LocatedProject, locateProject, type ProjectRequest } from './locate-project.ts';
import { type CopiedFile, type CopyPlan, PRIVATE_MANIFEST, planCopy, writeCopy } from './project-copy.ts';
import { assertRoutable, routesWith, withAcmeAccount } from './routes.ts';

/** Works out what `skep deploy` writes to the specs directory, and then writes it. */

export interface DeployRequest extends ProjectRequest {
  readonly cluster: string;
  readonly profiles: readonly string[];
  /** More data directories, as the Compose file writes them. */
  readonly data: readonly string[];
  /** Start with empty volumes, although a data directory has files. */
  readonly isEmptyAccepted: boolean;
  /** Deploy without the private files of the last deployment that the project lacks. */
  readonly isRemovalAccepted: boolean;
  /** Ports to open in the security group of an AWS cluster. */
  readonly open: readonly number[];
  /** Each as `HOST=SERVICE:PORT`. */
  readonly routes?: readonly string[] | undefined;
  readonly acmeEmail?: string | undefined;
}

export interface DeployPlan {
  readonly located: LocatedSpec;
  readonly project: LocatedProject;
  /** The fields of the stack's entry that this command sets. */
  readonly entry: Readonly<Record<string, unknown>>;
  /** The spec file afterwards. */
  readonly text: string;
  readonly spec: ClusterSpec;
  readonly services: readonly string[];
  readonly removedServices: readonly string[];
  /** The directories that become volumes with this run. */
  readonly newData: readonly string[];
  readonly warnings: readonly string[];
  readonly ports: readonly PublishedPort[];
  readonly files: readonly CopiedFile[];
  /** Null if the project is in the specs directory already. */
  readonly copy: CopyPlan | null;
}

/** Writes nothing. */
export async function planDeployment(request: DeployRequest, paths: Paths, caller: Caller): Promise<DeployPlan> {
  if (/^\.|\//.test(request.cluster))
    throw badInput(`${request.cluster} is not a cluster name. Name the cluster first, and then the directory.`);
  const located = await findClusterSpec(request.cluster, paths);
  if (!located.document.spec)
    throw badInput(`the spec of ${request.cluster} has errors: ${SKEP.validate(located.file.path)}`);
  const others = allLocatedSpecs(await readSpecDirectory(paths.specs)).filter(
    ({ document }) => document.name !== request.cluster,
  );
  const project = await locateProject(request, located, others, paths.specs);
  const { name, source, home, existing, read } = project;
  const inSource = (path: string): string => join(source, relative(home, path));
  const decryptFile = createSopsDecryptor(runProgram, caller.env);
  const isFromSource = (path: string): boolean =>
    isWithin(home, path) && diskEntries(source)(inSource(path)).kind !== 'missing';
  const decrypt = (path: string) =>
    decryptFile(isFromSource(path) ? inSource(path) : path, caller.signal).catch((error) => {
      throw badInput(describeStackError(error));
    });
  const ignoredOf = async (files: readonly string[]): Promise<ReadonlySet<string>> => {
    const ignored = await ignoredByGit(source, files.map(inSource), caller, true);
    return new Set(files.filter((path) => ignored.has(inSource(path))));
  };
  const pathsFrom = (directory: string) => ({
    compose: project.compose.map((path) => relative(directory, path).split(sep).join('/')),
    env: project.env === null ? null : relative(directory, project.env).split(sep).join('/'),
  });

  const specDirectory = dirname(located.file.path);
  const absent = (existing?.privateFiles ?? [])
    .map((path) => resolve(specDirectory, path))
    .filter((path) => read(path).kind === 'missing');
  const absentEnv = project.env !== null && read(project.env).kind === 'missing' ? [project.env] : [];
  if (absent.length > 0 && !request.isRemovalAccepted)
    throw badInput(
      `The last deployment used files that are not in git, and that ${source} lacks: ${[...absentEnv, ...absent].map((path) => relative(home, path)).join(', ')}. Nothing was written.\n` +
        'Add them, or if the project no longer needs them, add --force.',
    );

  const profiles = request.profiles.length > 0 ? [...request.profiles] : existing?.profiles;
  const declaration = { name, ...pathsFrom(home), ...(profiles && { profiles }) };
  const loaded = (await readDecryptedProject(declaration, home, read, decrypt)).project;
  const absolute = (list: readonly string[] = []) => list.map((path) => resolve(loaded.directory, path));
  const declaredData = absolute([...(existing?.data ?? []), ...request.data]);
  const sources = writableBindsOf(loaded).map((bind) => bind.source);
  const ignoredBinds = await ignoredOf(
    sources.flatMap((path) => [path, ...(read(path).kind === 'directory' ? (filesIn(path, read) ?? []) : [])]),
  );
  const proposed = proposeData(loaded, declaredData, ignoredBinds, read).filter(
    // The loader reports a path that it may not read because it is outside the project.
    (path) => !absent.some((file) => isWithin(path, file)) && (isWithin(home, path) || read(path).kind !== 'refused'),
  );
  const dataPaths = [...new Set([...declaredData, ...proposed])];
  const data = dataPaths.map((path) => projectPathOf(path, { project: loaded }));
  const filled = dataPaths.filter(
    (path) => !absolute(existing?.data).includes(path) && filesIn(path, read)?.length !== 0,
  );
  const dataErrors =
    filled.length > 0 && !request.isEmptyAccepted
      ? [
          `These data directories have files, which skep does not copy: ${filled.map((path) => projectPathOf(path, { project: loaded })).join(', ')}.`,
          'To keep the data, follow docs/guides/from-compose.md. If a directory has only configuration, mount it with :ro. To start with empty volumes, add --empty.',
        ]
      : [];

  const { compose, env } = pathsFrom(specDirectory);
  const routes = routesWith(existing?.routes, request.routes);
  const fields = {
    name,
    format: 'Compose',
    compose,
    ...(env !== null && { env }),
    ...(profiles && { profiles }),
    ...(data.length > 0 && { data }),
    ...(routes.length > 0 && { routes }),
  };
  const { spec: current } = located.document;
  const textWith = (entry: DeployPlan['entry']): string =>
    withAcmeAccount(writeEntry(located, request.cluster, entry), current, routes, request.acmeEmail);
  const stack = checkSpec(located.file.shown, textWith(fields), request.cluster).spec.stacks?.find(
    (candidate) => candidate.name === name,
  );
  if (!stack) throw new Error(`the entry of stack ${name} was not written`);
  const local = { ...stack, ...pathsFrom(home), privateFiles: [] };
  const rendered = await renderProject(local, { directory: home, read, run: runProgram, decrypt }, caller.signal);
  if (!rendered.ok) {
    const problem = rendered.isEnvMissing && project.env ? `${inSource(project.env)} does not exist` : rendered.problem;
    throw badInput([...(rendered.errors ?? [problem]), ...dataErrors, 'Nothing was written.'].join('\n'));
  }
  if (dataErrors.length > 0) throw badInput([...dataErrors, 'Nothing was written.'].join('\n'));
  assertRoutable(routes, rendered.value.file);

  const used = [...(await readDecryptedProject(local, home, read, decrypt)).files].filter(([path]) =>
    isFromSource(path),
  );
  const ignored = await ignoredOf(used.map(([path]) => path));
  // The copy of a symbolic link has the content of its target, which git did not.
  const realPathOf = (path: string): string => realpathSync(inSource(path));
  const secrets = used.filter(([path, { role }]) => role === 'env' || role === 'secret' || ignored.has(path));
  const secretPaths = new Set(secrets.map(([path]) => realPathOf(path)));
  const files = used.map(([path, { bytes: content }]): CopiedFile => {
    const bytes = content ?? Buffer.alloc(0);
    if (source !== home && /\.(ya?ml|json)$/.test(path) && bytes.includes('ClusterSpec'))
      throw badInput(
        `${inSource(path)} mentions ClusterSpec, so the controller would read its copy as a cluster spec. Nothing was written.`,
      );
    const isSensitive = secretPaths.has(realPathOf(path)) || isEnvFileName(realPathOf(path)) || hasPrivateKey(bytes);
    return { path, bytes, isPrivate: isSensitive && !isSopsEncrypted(bytes) };
  });
  const copy = source === home ? null : await planCopy(files, project.manifest);
  const trackedWarnings: string[] = [];
  for (const file of files) {
    if (!file.isPrivate || !(await isTracked(file.path, caller))) continue;
    const advice = `Encrypt the file with sops, or run: ${ON_CONTROLLER_HOST.untrack(file.path)}`;
    if (copy?.write.includes(file))
      throw badInput(
        `${inSource(file.path)} must stay out of git, which tracks its copy. Nothing was written.\n${advice}`,
      );
    trackedWarnings.push(`git tracks ${relative(home, file.path)}, which may contain secrets. ${advice}`);
  }
  const privateFiles = files
    .flatMap(({ path, isPrivate }) => (isPrivate && path !== project.env ? relative(specDirectory, path) : []))
    .map((path) => path.split(sep).join('/'))
    .sort();
  const entry = { ...fields, ...((privateFiles.length > 0 || existing?.privateFiles) && { privateFiles }) };
  const ports = publishedPortsOf(rendered.value.file);
  const text = withOpenPorts(textWith(entry), located, request, ports);
  const services = Object.keys(rendered.value.file.services);
  const before = existing ? readProject(existing, specDirectory, diskEntries(paths.specs)).project.services.keys() : [];
  return {
    ...{
      located,
      project,
      entry,
      text,
      spec: checkSpec(located.file.shown, text, request.cluster),
      services,
      ports,
      files,
    },
    ...{
      removedServices: [...before].filter((key) => !services.includes(key)),
      warnings: [...rendered.value.notices, ...trackedWarnings],
    },
    newData: dataPaths
      .filter((path) => !absolute(existing?.data).includes(path) && sources.some((bind) => isWithin(path, bind)))
      .map((path) => projectPathOf(path, { project: loaded })),
    copy,
  };
}

/** Leaves the entry's other fields, and all other entries, as they are. */
function writeEntry(
  { file, document }: LocatedSpec,
  cluster: string,
  entry: Readonly<Record<string, unknown>>,
): string {
  const stacks = document.spec?.spec.stacks ?? [];
  const index = stacks.findIndex(({ name }) => name === entry.name);
  const current: Readonly<Record<string, unknown>> | undefined = stacks[index];
  if (!current) return appendTo(file.text, cluster, 'spec.stacks', [entry]);
  const changed = Object.entries(entry).filter(([field, value]) => !isDeepStrictEqual(current[field], value));
  return changeText(
    file.text,
    cluster,
    changed.map(([field, value]) => ({ path: `spec.stacks[${index}].${field}`, value })),
  ).text;
}

function withOpenPorts(
  text: string,
  { document }: LocatedSpec,
  { cluster, open }: DeployRequest,
  ports: readonly PublishedPort[],
): string {
  if (open.length === 0) return text;
  const { aws } = document.spec?.spec ?? {};
  if (aws?.template !== null)
    throw badInput("--open applies only to an AWS cluster with skep's own template. Nothing was written.");
  const unknown = open.filter((number) => !ports.some(({ port }) => port === number));
  if (unknown.length > 0)
    throw badInput(`--open: the stack does not publish port ${unknown.join(', ')}. Nothing was written.`);
  const rules = ports
    .filter(({ port }) => open.includes(port))
    .map(({ port, protocol }) => ({ port, protocol, from: ['0.0.0.0/0'] }))
    .filter((rule) => !aws.network.allow.some((other) => isDeepStrictEqual(other, rule)));
  return rules.length === 0 ? text : appendTo(text, cluster, 'spec.aws.network.allow', rules);
}

/** Updates `.gitignore` before it writes any secret, and the spec only once its files are there. */
export async function writeDeployment({
  located: { file },
  project: { home },
  text,
  spec,
  files,
  copy,
}: DeployPlan): Promise<void> {
  const pathsOf = (isPrivate: boolean) =>
    files.flatMap((candidate) => (candidate.isPrivate === isPrivate ? candidate.path : []));
  const digests = copy && pathsOf(true).length > 0 ? [join(home, PRIVATE_MANIFEST)] : [];
  await updateGitignore(home, [...pathsOf(true), ...digests], pathsOf(false));
  if (copy) await writeCopy(home, copy);
  await saveSpec({ path: file.path, shown: file.shown, before: file.text, after: text, name: spec.metadata.name });
}
