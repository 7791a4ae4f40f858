import type { Clock } from '../../base/clock.ts';
import { findCopies, type Managers } from './find-copies.ts';
import { managerDestination, readFileSet } from './manager-files.ts';

/**
 * Carries the current files from a server's disk to a running copy, if no copy leads. That copy fetches them by itself
 * only while the other one runs and accepts its key. A publication of any other files than the swarm names is a
 * conflict, so outdated files change nothing.
 * @param receiver null for any copy that could lead
 */
export async function restoreCurrentFiles(
  managers: Managers,
  receiver: string | null,
  context: { readonly clock: Clock },
): Promise<void> {
  const { copies, leader } = await findCopies(managers, context);
  const target = copies.find(
    ({ machine, report }) => report && report.role !== 'excluded' && (receiver ?? machine) === machine,
  );
  if (leader || !target) return;
  for (const { machine } of copies.filter((copy) => copy !== target)) {
    const { sequence = 0, pushed, git } = (await readFileSet(managers, machine)) ?? {};
    if (!pushed || sequence <= (target.report?.files?.sequence ?? 0)) continue;
    const { publish } = managerDestination(managers, target.machine);
    const { files, commit, by, digest } = pushed;
    const result = await publish({ layer: 'pushed', files, commit, by, base: digest });
    if (result.kind !== 'published') continue;
    if (git) await publish({ layer: 'git', files: git.files, commit: git.commit, by: git.by, base: null });
    return;
  }
}
