import { fileSetId } from '../../model/installed/file-set.ts';
import type { Succession, SuccessorObstacle } from '../../model/installed/succession.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import type { ControllerRun } from './copy-options.ts';
import type { Peer } from './peer-watch.ts';

type Controllers = NonNullable<ClusterStatus['controllers']>;

/** The role of each installed copy, as the copy on `machine` sees it. Omits managers that have no copy yet. */
export function controllerRoles(run: Pick<ControllerRun, 'mode' | 'peers' | 'copies'>, machine: string): Controllers {
  const others = run.peers().flatMap(({ machine: node, report }): Controllers => {
    if (report === null && !run.copies().includes(node)) return [];
    // A peer's last report may predate this run, so it can still claim to lead or observe.
    const canTakeOver = report !== null && report.role !== 'excluded' && report.problem === null;
    return [{ node, role: canTakeOver ? 'standby' : 'unavailable' }];
  });
  return [{ node: machine, role: run.mode() === 'observe' ? 'observer' : 'leader' }, ...others];
}

type SuccessionRun = Pick<ControllerRun, 'peers' | 'copies' | 'currentFiles'>;

/**
 * Tracks which managers could run the controller, for the leader on `machine`.
 * @returns a function of the time, and of why the leader could not install a copy, by manager
 */
export function trackSuccession(run: SuccessionRun, machine: string) {
  let known: Succession['obstacles'] = {};
  return (now: number, installFailures: Readonly<Record<string, string>>): Succession => {
    const successors = [machine];
    const obstacles: Record<string, SuccessorObstacle> = {};
    for (const peer of run.peers()) {
      const reason = reasonCannotTakeOver(peer, run);
      // A copy that responds has been installed since.
      const failure = peer.report === null ? installFailures[peer.machine] : undefined;
      if (reason === null) successors.push(peer.machine);
      else
        obstacles[peer.machine] = {
          reason: failure === undefined ? reason : `the installation failed: ${failure}`,
          since: known[peer.machine]?.since ?? now,
          hasInstallFailed: failure !== undefined,
        };
    }
    known = obstacles;
    return { successors, obstacles };
  };
}

function reasonCannotTakeOver({ machine, report, error }: Peer, run: SuccessionRun): string | null {
  if (report === null)
    return run.copies().includes(machine) ? (error ?? 'skep does not respond') : 'skep is not running there yet';
  const current = run.currentFiles();
  // The copy's own problem would advise a push, although the leader has the files.
  if (!report.diskProblem && (!current || !report.files || fileSetId(report.files) !== fileSetId(current)))
    return 'skep has not fetched the current files yet';
  return report.problem ?? (report.role === 'standby' ? null : `skep has the role ${report.role}`);
}
