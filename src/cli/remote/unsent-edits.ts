import { readFile } from 'node:fs/promises';
import { relative } from 'node:path';
import { SKEP } from '../../model/commands.ts';
import { specHashOf } from '../../model/desired.ts';
import type { Paths } from '../../model/paths.ts';
import { type Fleet, isAlive } from '../../report/status-files.ts';
import { encodeFile, projectPath } from '../../spec-files/delivery/cluster-files.ts';
import { digestOf, readLastPush } from '../../spec-files/delivery/last-push.ts';
import { readLastMerge } from '../../spec-files/delivery/parts/last-merge.ts';
import { findClusterSpec } from '../../spec-files/find-spec.ts';
import type { CliContext } from '../context.ts';
import { readExpectedSpec } from './expected-spec.ts';
import type { InstalledCluster } from './installed-clusters.ts';

/**
 * One line for each local spec that its installed controller does not have. The status has only a hash, which does not
 * show whether the local file is newer or older.
 */
export async function describeUnsentEdits(
  installed: readonly InstalledCluster[],
  { clusters, controller }: Fleet,
  paths: Paths,
  context: CliContext,
): Promise<readonly string[]> {
  const lines: string[] = [];
  for (const cluster of installed) {
    const { name, document } = cluster;
    const { specHash, stacks = [] } = clusters.find(({ metadata }) => metadata.name === name)?.status ?? {};
    if (!specHash || specHash === specHashOf(document.spec) || (await wasSent(cluster, paths))) continue;
    // Merging reads the controller's files, which would delay the status of a single project, or of an outage.
    const isShared = stacks.some((stack) => !document.spec.spec.stacks?.some((entry) => entry.name === stack.name));
    const mayMerge = isShared && isAlive(controller, context.clock.now());
    if (mayMerge && specHash === (await mergedHashOf(name, specHash, paths, context))) continue;
    // The status of several controllers names no branch.
    const orCommit = clusters.length > 1 ? 'commit and push it if the controller follows git, or else ' : '';
    const send = controller?.git
      ? `commit it, and push the branch ${controller.git.branch}`
      : `${orCommit}run ${SKEP.push(name)}`;
    lines.push(
      `The controller does not have this version of ${relative(context.cwd, document.path)}. Pull if it is outdated. If you edited it, ${send}`,
    );
  }
  return lines;
}

/** The hash of the spec after a push from here. Null if that is the local spec. */
async function mergedHashOf(cluster: string, reportedHash: string, paths: Paths, context: CliContext) {
  const expected = await readExpectedSpec(await findClusterSpec(cluster, paths), 'push', paths, context, reportedHash);
  const spec = expected?.located.document.spec;
  return spec ? specHashOf(spec) : null;
}

/** If so, the controller is about to read the file, or has a colleague's later version. */
async function wasSent({ name, document: { path, spec } }: InstalledCluster, paths: Paths): Promise<boolean> {
  if ((await readLastMerge(name, paths))?.localHash === specHashOf(spec)) return true;
  const sent = (await readLastPush(name, paths))?.own[projectPath(paths.specs, path)];
  return sent !== undefined && sent === digestOf(encodeFile(await readFile(path)));
}
