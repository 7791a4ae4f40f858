import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { badInput, CliError } from '../../base/exit.ts';
import { replaceFile } from '../../base/replace-file.ts';
import { SKEP } from '../../model/commands.ts';
import { type FileSet, type Files, filesOf, layerDigest } from '../../model/installed/file-set.ts';
import { FILE_SET_PATHS } from '../../model/installed/layout.ts';
import type { Route } from '../../model/installed/routes.ts';
import type { Paths } from '../../model/paths.ts';
import { printable } from '../../report/printable.ts';
import { dayAndTime } from '../../report/time.ts';
import { print, printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { ignoreState } from '../files/ignore-in-git.ts';
import { waitForCopy } from '../remote/find-leader.ts';
import { authorizeKeys, probeReachability, unreachedTargets } from './access.ts';
import {
  collectClusterFiles,
  describeChanges,
  filterFiles,
  isProjectPath,
  referencedPathsIn,
  specsPath,
  usesSops,
} from './cluster-files.ts';
import { gitSourceIn, mergeRoutes, publishLayer, readFileSet, routeFiles, routesIn } from './file-sets.ts';
import { cleanCommitOf, ignoredPaths } from './local-git.ts';
import { type OpenServers, operatorOf } from './open-servers.ts';
import { deliverQueuedRequests } from './queued-requests.ts';
import type { Settings } from './settings.ts';
import { surveyServers } from './survey.ts';

export interface PushOptions {
  readonly settings: Settings;
  /** Replace files that were pushed from another computer. */
  readonly force: boolean;
}

/** Sends a cluster's files to its managers. Returns false if the managers still lack access to a server. */
export async function push(
  opened: OpenServers,
  { settings, force }: PushOptions,
  paths: Paths,
  context: CliContext,
): Promise<boolean> {
  const { cluster } = opened;
  const { machine } = await waitForCopy(opened, context);
  const current = await readFileSet(opened, machine);
  if (current === null) throw new CliError(`The installation is incomplete. To finish it: ${SKEP.install(cluster)}`);
  const before = current.pushed?.files ?? {};
  const git = gitSourceIn(before);
  const local = await projectFilesToPush(opened, before, git !== null, paths, context);
  const project = { ...pushedFilesOfBranch(current, cluster), ...local };
  if (!force) await assertNoUnseenPush(cluster, current, project, paths);
  const others = { ...filterFiles(before, (path) => !isProjectPath(path)), ...settings.files };
  assertSopsKey({ ...filesOf(current), ...project, ...others });

  const { routes, failures } = await grantAccessToNewServers(opened, routesIn(before), context);
  const files = { ...others, ...routeFiles(routes), ...project };
  const commit = git === null ? await cleanCommitOf(paths.specs, context) : null;
  // After a recovery, the swarm may name files that no surviving manager has. No base would match those.
  const base = force ? {} : { base: current.pushed?.digest ?? null };
  await publishLayer(opened, machine, { layer: 'pushed', files, commit, by: operatorOf(context), ...base });
  await rememberPush(cluster, files, paths);
  await deliverQueuedRequests(opened, machine, paths, context);

  const changes = describeChanges(before, files);
  print(context, [
    ...changes.map((line) => printable(`  ${line}`)),
    changes.length === 0
      ? `${cluster}: the managers already have these files.`
      : `${cluster}: pushed. To wait for the result: ${SKEP.waitUntilDeployed(cluster)}`,
  ]);
  if (git)
    printStderr(context, printable(`Files that git does not ignore come from the branch ${git.branch} of ${git.url}.`));
  for (const failure of failures) printStderr(context, printable(failure));
  if (failures.length > 0)
    printStderr(context, `The managers cannot use these servers yet. Retry with: ${SKEP.push(cluster)}`);
  return failures.length === 0;
}

/**
 * The cluster's files, or with git only those that git ignores. A file that is missing here keeps its pushed version,
 * because a colleague's clone does not have the secrets.
 */
export async function projectFilesToPush(
  { located }: Pick<OpenServers, 'located'>,
  pushed: Files,
  usesGit: boolean,
  { specs }: Paths,
  context: CliContext,
): Promise<Files> {
  const { files, missing } = collectClusterFiles(located, specs, pushed);
  const all = [...Object.keys(files), ...missing];
  const wanted = usesGit ? await ignoredPaths(specs, all, context) : all;
  const available = { ...pushed, ...files };
  const nowhere = wanted.filter((path) => !(path in available));
  if (nowhere.length > 0)
    throw badInput(`${located.file.shown} refers to files that do not exist: ${nowhere.map(specsPath).join(', ')}`);
  return filterFiles(available, (path) => wanted.includes(path));
}

/** The pushed files that the deployed branch needs. The local checkout may be another branch, or outdated. */
function pushedFilesOfBranch(current: FileSet, cluster: string): Files {
  const { git, pushed } = current;
  if (git === null) return {};
  const needed = referencedPathsIn(filesOf(current), cluster);
  return filterFiles(pushed?.files ?? {}, (path) => needed.includes(path) && !(path in git.files));
}

export function assertSopsKey(files: Files): void {
  if (usesSops(files) && !(FILE_SET_PATHS.sopsKey in files))
    throw badInput('The cluster has files that are encrypted with sops. Pass their age key with --sops-key-file.');
}

/** Settings and routes are left out, because every push retains them. */
const projectDigestOf = (files: Files): string => layerDigest(filterFiles(files, isProjectPath));
const lastPushFile = (cluster: string, { state }: Paths): string => join(state, 'pushed', cluster);

export async function rememberPush(cluster: string, files: Files, paths: Paths): Promise<void> {
  await replaceFile(lastPushFile(cluster, paths), `${projectDigestOf(files)}\n`);
  ignoreState(paths);
}

/** Refuses to overwrite files that this computer has neither pushed nor seen. */
async function assertNoUnseenPush(cluster: string, { pushed }: FileSet, project: Files, paths: Paths): Promise<void> {
  const theirs = filterFiles(pushed?.files ?? {}, isProjectPath);
  const replaced = filterFiles(project, (path) => path in theirs);
  const changes = describeChanges(theirs, replaced);
  if (pushed === null || changes.length === 0) return;
  const last = await readFile(lastPushFile(cluster, paths), 'utf8').catch(() => '');
  if (last.trim() === projectDigestOf(theirs)) return;
  throw new CliError(
    [
      `The managers have files that did not come from this directory (last push: ${pushed.by}, ${dayAndTime(pushed.at)}). Your push would have:`,
      ...changes.map((line) => `  ${line}`),
      `Nothing was sent. Merge those changes into your files first. Then, to replace the managers' files: ${SKEP.push(cluster, { force: true })}`,
    ].join('\n'),
  );
}

/** Only the operator can log in to a server that is new in the spec, so the push authorizes the managers' keys there. */
async function grantAccessToNewServers(
  opened: OpenServers,
  previous: readonly Route[],
  { clock }: CliContext,
): Promise<{ readonly routes: readonly Route[]; readonly failures: readonly string[] }> {
  const declared = opened.machines.map(({ name }) => name);
  const isKnown = ({ name, ssh }: { name: string; ssh: string }): boolean =>
    previous.some((route) => route.name === name && route.ssh === ssh && route.removedAt === undefined);
  const added = opened.machines.filter((machine) => !isKnown(machine)).map(({ name }) => name);
  if (added.length === 0) return { routes: mergeRoutes(previous, [], declared, clock.now()), failures: [] };

  const { reached, unreachable } = await surveyServers(opened, opened.machines);
  const managers = reached.flatMap(({ route, copy }) =>
    copy?.publicKey ? [{ route, publicKey: copy.publicKey }] : [],
  );
  const targets = reached.filter(({ name }) => added.includes(name)).map(({ route }) => route);
  const names = managers.map(({ route }) => route.name);
  const reachability = await probeReachability(opened, names, targets);
  const fresh: Route[] = [];
  const failures = unreachable.filter(({ name }) => added.includes(name)).map(({ reason }) => reason);
  for (const target of targets) {
    const unreached = unreachedTargets(reachability, [target]);
    const problems = unreached.length > 0 ? unreached : await authorizeKeys(opened, managers, [target], reachability);
    if (problems.length === 0) fresh.push(target);
    failures.push(...problems);
  }
  // A server whose keys were removed needs them again, so its old route must not make it look known.
  const usable = previous.filter(({ name, removedAt }) => removedAt === undefined || !added.includes(name));
  return { routes: mergeRoutes(usable, fresh, declared, clock.now()), failures };
}
