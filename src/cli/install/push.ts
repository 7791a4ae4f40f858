import { CliError } from '../../base/exit.ts';
import { describeChanges, filterFiles, isProjectPath } from '../../delivery/cluster-files.ts';
import { gitSourceIn } from '../../delivery/git/source.ts';
import { cleanCommitOf } from '../../delivery/git/work-tree.ts';
import {
  assertNoUnseenPush,
  assertSopsKey,
  projectFilesToPush,
  pushedFilesOfBranch,
  rememberPush,
} from '../../delivery/push.ts';
import type { Settings } from '../../delivery/settings.ts';
import { publishLayer, readFileSet } from '../../installer/manager-files.ts';
import { deliverQueuedRequests } from '../../installer/queued-requests.ts';
import { routeFiles, routesIn } from '../../installer/routes.ts';
import { grantAccessToNewServers } from '../../installer/update-routes.ts';
import { SKEP } from '../../model/commands.ts';
import { filesOf } from '../../model/installed/file-set.ts';
import type { Paths } from '../../model/paths.ts';
import { printable } from '../../report/printable.ts';
import { print, printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { waitForCopy } from '../remote/find-leader.ts';
import { type OpenServers, operatorOf } from './open-servers.ts';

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
  const local = await projectFilesToPush(opened.located, before, git !== null, paths, context);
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
