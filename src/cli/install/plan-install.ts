import { badInput, CliError } from '../../base/exit.ts';
import { compareVersions } from '../../base/versions.ts';
import { probeReachability, type Reachability, unreachedTargets } from '../../install/managers/access.ts';
import { findCopies, type Managers, restoreEntryAdvice } from '../../install/managers/find-copies.ts';
import { checkGitAccess } from '../../install/managers/git-access.ts';
import { readFileSet } from '../../install/managers/manager-files.ts';
import { missingPrerequisites, snapServers } from '../../install/managers/prerequisites.ts';
import { findRelease, type SkepRelease, versionOfRelease } from '../../install/managers/release-source.ts';
import { mergeRoutes, routesIn } from '../../install/managers/routes.ts';
import type { ServerFacts } from '../../install/managers/survey.ts';
import { surveyWithFormerManagers } from '../../install/managers/survey-former.ts';
import { isLeaseRenewed } from '../../install/managers/uninstall-checks.ts';
import { SKEP } from '../../model/commands.ts';
import { MANAGERS } from '../../model/ids.ts';
import type { FileSet, Files } from '../../model/installed/file-set.ts';
import { isSwarmLeasePlace, runsOnManagers } from '../../model/installed/layout.ts';
import { PUSHED_PATHS, type SshRoute } from '../../model/installed/routes.ts';
import type { Paths } from '../../model/paths.ts';
import { usesSops } from '../../spec-files/delivery/cluster-files.ts';
import { type FilesRequest, type PlannedFiles, planFiles } from '../../spec-files/delivery/plan-files.ts';
import { assertSopsKey } from '../../spec-files/delivery/push.ts';
import type { Settings } from '../../spec-files/delivery/settings.ts';
import { withRunsOn } from '../../spec-files/runs-on.ts';
import { printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { assertNoOtherController, readRecord } from './cluster-record.ts';
import type { OpenServers } from './open-servers.ts';

export interface InstallRequest {
  /** Absolute. */
  readonly archives: readonly string[];
  readonly settings: Settings;
  readonly git: FilesRequest['git'];
  readonly isTakeOver: boolean;
}

export interface InstallPlan {
  readonly owner: string;
  readonly targets: readonly { readonly server: ServerFacts; readonly release: SkepRelease }[];
  readonly routes: readonly SshRoute[];
  /** The servers that responded, on which the keys are authorized. */
  readonly reached: readonly SshRoute[];
  /** Why the other servers are left out. */
  readonly skipped: readonly string[];
  readonly reachability: Reachability;
  readonly files: PlannedFiles;
  /** The spec file's text with `spec.controller`. */
  readonly specText: string;
  /** True until files have been published. */
  readonly isFirst: boolean;
}

/**
 * Checks everything that an installation depends on, and changes nothing.
 * @param work a temporary directory
 */
export async function planInstall(
  opened: OpenServers,
  request: InstallRequest,
  work: string,
  paths: Paths,
  context: CliContext,
): Promise<InstallPlan> {
  const { cluster, machines, located, spec } = opened;
  const { reached, unreachable, unreachableFormer } = await surveyWithFormerManagers(opened);
  const isInManagerPool = (name: string): boolean =>
    machines.some((machine) => machine.name === name && machine.pool === MANAGERS);
  const snaps = snapServers(reached.filter(({ name }) => isInManagerPool(name)));
  if (snaps.length > 0) throw cannotInstall(snaps);
  const owner = reached.find(({ recordOwner }) => recordOwner !== null)?.recordOwner ?? null;
  const silent = [...unreachable, ...unreachableFormer].map(({ reason }) => reason);
  if (owner === null && silent.length > 0) throw cannotInstall(silent);
  const record = owner === null ? null : await readRecord(opened, owner, paths, context);
  const isWorkerOnly =
    runsOnManagers(spec) && reached.some(({ name, role }) => role === 'worker' && isInManagerPool(name));
  if (owner === null && isWorkerOnly && reached.every(({ role }) => role !== 'manager'))
    throw new CliError(
      `No server in the spec of ${cluster} is a manager of its swarm yet. ${restoreEntryAdvice(cluster)}`,
    );
  if (owner === null || record === null)
    throw new CliError(
      `No manager has a cluster record for ${cluster}. skep must manage the swarm first (${SKEP.adopt('root@SERVER', cluster)}, or ${SKEP.runOnce()} for a new one), and the swarm must have a quorum.`,
    );
  await assertNoOtherController(record, request.isTakeOver, paths, context);

  // A manager that was declared lost may still consider itself a manager of the old swarm.
  const isLost = (name: string): boolean => record.lost?.some(({ machine }) => machine === name) ?? false;
  const declared = machines.map(({ name }) => name);
  const usable = reached.filter(({ name, role }) => !isLost(name) && (declared.includes(name) || role === 'manager'));
  const managers = usable.filter(({ role }) => role === 'manager');
  const isInstalled = managers.some(({ copy }) => copy?.current);
  // A first installation would remove the lease of a leader that this directory does not know.
  const [first] = managers;
  if (
    !isInstalled &&
    first &&
    isSwarmLeasePlace(record.keeper?.place) &&
    (await isLeaseRenewed(opened, first.name, context))
  )
    throw cannotInstall([
      'skep runs on a manager that the spec does not list, or that does not respond',
      ...silent,
      restoreEntryAdvice(cluster),
    ]);
  const current = isInstalled ? await currentFiles(opened, context) : null;
  const pushed = current?.pushed?.files ?? null;
  const specText = withRunsOn(located.file.shown, located.file.text, cluster);
  const edited = { ...located, file: { ...located.file, text: specText } };
  const { settings, git } = request;
  const files = await planFiles({ located: edited, pushed, settings: settings.files, git }, paths, context);
  const all: Files = { ...pushed, ...files.project, ...(files.remote ?? current?.git)?.files, ...files.settings };
  assertSopsKey(all);

  const previous = routesIn(pushed ?? {});
  const isOptional = ({ name }: { name: string }): boolean =>
    isLost(name) || (!isInManagerPool(name) && previous.some((route) => route.name === name));
  const needs = { cluster, hasStacks: !!spec.spec.stacks?.length, usesSops: usesSops(all), usesGit: !!files.git };
  const problems = [
    ...unreachable.filter((server) => !isOptional(server)).map(({ reason }) => reason),
    ...usable
      .filter(({ name, role }) => role === 'unknown' && isInManagerPool(name))
      .map(({ name, route }) => `${name}: Docker is stopped or locked, or ${route.user} cannot use its socket`),
    ...managers.flatMap((server) => missingPrerequisites(server, needs)),
  ];
  if (problems.length > 0) throw cannotInstall(problems);

  const names = managers.map(({ name }) => name);
  const fresh = usable.map(({ route }) => route);
  const reachability = await probeReachability(opened, names, fresh);
  const isGitNew = files.git !== null && (git !== null || PUSHED_PATHS.gitKey in settings.files);
  const networkProblems = [
    ...unreachedTargets(reachability, fresh),
    ...(files.git && isGitNew ? await checkGitAccess(opened, names, files.git, all[PUSHED_PATHS.gitKey]) : []),
  ];
  if (networkProblems.length > 0) throw cannotInstall(networkProblems);

  // The route of a retiring manager stays marked as removed.
  const updated = fresh.filter(({ name }) => declared.includes(name) || previous.every((route) => route.name !== name));
  return {
    owner,
    targets: await chooseReleases(managers, request.archives, work, context),
    routes: mergeRoutes(previous, updated, declared, context.clock.now(), names),
    reached: fresh,
    skipped: silent,
    reachability,
    files,
    specText,
    isFirst: pushed === null,
  };
}

const cannotInstall = (problems: readonly string[]): CliError =>
  new CliError(['Cannot install skep:', ...problems.map((line) => `  ${line}`), 'Nothing was changed.'].join('\n'));

/** Null only if no manager that responds has files. */
export async function currentFiles(managers: Managers, context: CliContext): Promise<FileSet | null> {
  const { copies, failures } = await findCopies(managers, context);
  if (copies.length === 0) throw cannotInstall(['no manager reported which files it has', ...failures]);
  for (const { machine } of copies) {
    const fileSet = await readFileSet(managers, machine);
    if (fileSet !== null) return fileSet;
  }
  return null;
}

async function chooseReleases(
  managers: readonly ServerFacts[],
  archives: readonly string[],
  work: string,
  context: CliContext,
): Promise<InstallPlan['targets']> {
  const request = { archives, work, signal: context.signal, onProgress: (text: string) => printStderr(context, text) };
  const releases = new Map<string, SkepRelease>();
  const targets: InstallPlan['targets'][number][] = [];
  for (const server of managers) {
    const target = server.target ?? '';
    const release = releases.get(target) ?? (await findRelease({ ...request, target }));
    releases.set(target, release);
    targets.push({ server, release });
    const installed = versionOfRelease(server.copy?.current ?? '0');
    if (archives.length === 0 && compareVersions(release.version, installed) < 0)
      throw badInput(
        `${server.name} runs skep ${installed}, which is newer than this skep (${release.version}). Upgrade this one, or pass --archive to downgrade the managers.`,
      );
  }
  const versions = new Set([...releases.values()].map(({ version }) => version));
  if (versions.size > 1) throw badInput(`The archives have different versions: ${[...versions].join(', ')}.`);
  return targets;
}
