import { isoTime } from '../../model/iso-time.ts';
import type { InfrastructureView } from '../../model/observed.ts';
import type { ClusterStatus } from '../../model/status/status.ts';

type InfrastructureStatus = ClusterStatus['infrastructure'];

/** @param view null if the observation failed, in which case the last known stacks remain */
export function infrastructureStatusOf(
  view: InfrastructureView | null,
  before: InfrastructureStatus | undefined,
): InfrastructureStatus {
  if (view === null) return { state: 'unknown', differences: [], ...(before?.stacks && { stacks: before.stacks }) };
  const stacks = view.cloudFormationStacks?.map(({ name, status, changedAt, differences }) => ({
    name,
    status,
    changedAt: isoTime(changedAt),
    differences: [...differences],
  }));
  return { state: view.shared.state, differences: [...view.shared.differences], ...(stacks && { stacks }) };
}
