import type { ClusterStatus } from '../../model/status/status.ts';
import type { Duty } from './copy-options.ts';

type Controllers = NonNullable<ClusterStatus['controllers']>;

/** The role of each installed copy, as the copy on `machine` sees it. Omits managers that have no copy yet. */
export function controllerRoles(duty: Pick<Duty, 'mode' | 'peers' | 'copies'>, machine: string): Controllers {
  const others = duty.peers().flatMap(({ machine: node, report }): Controllers => {
    if (report === null && !duty.copies().includes(node)) return [];
    // A peer's last report may predate this duty, so it can still claim to lead or observe.
    const canTakeOver = report !== null && report.role !== 'excluded' && report.problem === null;
    return [{ node, role: canTakeOver ? 'standby' : 'unavailable' }];
  });
  return [{ node: machine, role: duty.mode() === 'observe' ? 'observer' : 'leader' }, ...others];
}
