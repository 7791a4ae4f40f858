import type { VolumeStatus } from '../../../model/status/volume-status.ts';
import { nodeLossesOf } from '../../../model/swarm/node-loss.ts';
import type { SwarmView } from '../../../model/swarm/swarm-view.ts';
import { describeNodeLosses, NO_NODE_LOSS } from '../../../report/node-loss.ts';
import { nameList } from '../../../report/words.ts';
import type { SwarmFinding } from './finding.ts';

/** The quorum's fault tolerance says nothing about the services. Pure. */
export function checkNodeLoss(
  swarm: SwarmView,
  volumes: readonly VolumeStatus[] | undefined,
  now: number,
): readonly SwarmFinding[] {
  const losses = nodeLossesOf(swarm, volumes);
  if (losses?.length === 0) return [{ check: 'services', level: 'ok', saw: NO_NODE_LOSS }];
  return (losses ?? []).map((loss) => ({
    check: 'services',
    level: 'warning',
    saw: `${loss.node} is a single point of failure for ${nameList(loss.services.map(({ name }) => name))}`,
    effect: describeNodeLosses([loss], now).join(' '),
    remediations: [{ description: 'see docs/guides/high-availability.md#fault-tolerance-of-your-services' }],
  }));
}
