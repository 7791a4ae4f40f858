import type { ClusterStatus } from '../../model/status/status.ts';
import type { ControllerRun } from './copy-options.ts';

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
