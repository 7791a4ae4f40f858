import type { NodeLoss } from '../model/status/node-loss-status.ts';
import type { ClusterStatus } from '../model/status/status.ts';
import { type Branch, branch } from './branch.ts';
import { ago } from './time.ts';
import { nameList } from './words.ts';

/** Describes what the failure of one node would cost. `now` is in ms since the epoch. */

type LostService = NodeLoss['services'][number];

export const NO_NODE_LOSS = 'every service can recover from the failure of any one node';

/** Each completes a sentence that starts with a service's name. */
export const LOSS_EFFECTS: Readonly<Record<LostService['reason'], string>> = {
  Data: 'stays down until the node returns or you restore its data',
  Unpinned: 'restarts on another node without its data',
  Placement: 'stays down, because no other node may run it',
  Quorum: 'stays down, because the swarm loses its quorum',
};

const describeBackup = ({ lastBackupAt: at }: LostService, now: number): string =>
  at === undefined ? '' : ` (${at === null ? 'no backup' : `backup ${ago(Date.parse(at), now)}`})`;

/** One sentence for each service. */
export const describeNodeLosses = (losses: readonly NodeLoss[] | undefined, now: number): readonly string[] =>
  (losses ?? []).flatMap(({ node, services }) =>
    services.map(
      (service) => `If ${node} fails, ${service.name} ${LOSS_EFFECTS[service.reason]}${describeBackup(service, now)}.`,
    ),
  );

/** The one line of `skep status`. */
export function nodeLossBranches({ nodeLoss }: ClusterStatus, now: number): Branch[] {
  if (!nodeLoss) return [];
  if (nodeLoss.length === 0) return [branch('·', NO_NODE_LOSS, '', 'dim')];
  const parts = nodeLoss.map(
    ({ node, services }) => `${node} for ${nameList(services.map((lost) => lost.name + describeBackup(lost, now)))}`,
  );
  const detail = parts.length <= 2 ? parts.join('; ') : nameList(nodeLoss.map(({ node }) => node));
  return [branch('·', `single point${parts.length > 1 ? 's' : ''} of failure:`, detail, 'dim')];
}
