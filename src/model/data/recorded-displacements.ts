import { pinnedNodeFromConstraints } from '../policy/pinned-node.ts';
import type { ClusterRecord } from '../record.ts';
import type { ServiceView, SwarmView } from '../swarm/swarm-view.ts';
import { recordedCopies } from './legacy-volumes.ts';
import { servicesInMove } from './move.ts';
import { withDisplacements } from './volume-locations.ts';

/**
 * Sets `displaced` according to the stored record. That record has a move's data on the source until a reconciliation after
 * the switch, which a pause delays. Such a service has taken its data along, so it must not be sent back to the old files.
 */
export function withRecordedDisplacements(swarm: SwarmView, record: ClusterRecord | null): SwarmView {
  const view = withDisplacements(swarm, recordedCopies(record, swarm.services));
  const move = record?.backups?.move;
  if (!move?.isWhole || move.phase === 'over') return view;
  const hasJustMoved = (service: ServiceView): boolean =>
    servicesInMove(move).includes(service.name) && pinnedNodeFromConstraints(service) === move.to;
  return {
    ...view,
    services: swarm.services.map((service, i) => (hasJustMoved(service) ? service : (view.services[i] ?? service))),
  };
}
