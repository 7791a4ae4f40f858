import { readFile } from 'node:fs/promises';
import { relative } from 'node:path';
import { SKEP } from '../../model/commands.ts';
import { specHashOf } from '../../model/desired.ts';
import type { Paths } from '../../model/paths.ts';
import type { Fleet } from '../../report/status-files.ts';
import { encodeFile, projectPath } from '../../spec-files/delivery/cluster-files.ts';
import { digestOf, readLastPush } from '../../spec-files/delivery/last-push.ts';
import { readLastMerge } from '../../spec-files/delivery/parts/last-merge.ts';
import type { InstalledCluster } from './installed-clusters.ts';

/**
 * One line for each local spec that its installed controller does not have. The status has only a hash, which does not
 * show whether the local file is newer or older.
 */
export async function describeUnsentEdits(
  installed: readonly InstalledCluster[],
  { clusters, controller }: Fleet,
  paths: Paths,
  cwd: string,
): Promise<readonly string[]> {
  const lines: string[] = [];
  for (const cluster of installed) {
    const { name, document } = cluster;
    const { specHash } = clusters.find(({ metadata }) => metadata.name === name)?.status ?? {};
    if (!specHash || specHash === specHashOf(document.spec) || (await wasSent(cluster, paths))) continue;
    // The status of several controllers names no branch.
    const orCommit = clusters.length > 1 ? 'commit and push it if the controller follows git, or else ' : '';
    const send = controller?.git
      ? `commit it, and push the branch ${controller.git.branch}`
      : `${orCommit}run ${SKEP.push(name)}`;
    lines.push(
      `The controller does not have this version of ${relative(cwd, document.path)}. Pull if it is outdated. If you edited it, ${send}`,
    );
  }
  return lines;
}

/** If so, the controller is about to read the file, or has a colleague's later version. */
async function wasSent({ name, document: { path, spec } }: InstalledCluster, paths: Paths): Promise<boolean> {
  if ((await readLastMerge(name, paths))?.localHash === specHashOf(spec)) return true;
  const sent = (await readLastPush(name, paths))?.own[projectPath(paths.specs, path)];
  return sent !== undefined && sent === digestOf(encodeFile(await readFile(path)));
}
