import { type Move, servicesInMove } from '../../model/data/move.ts';
import { describeDisplacement } from '../../model/data/volume-locations.ts';
import { isBind } from '../../model/data/volumes.ts';
import { remediedBy } from '../../model/diagnosis.ts';
import { pinnedNodeFromConstraints } from '../../model/policy/pinned-node.ts';
import { serviceSubject } from '../../model/problems/subject.ts';
import type { Notice } from '../../model/status/status.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { ServiceView, SwarmView } from '../../model/swarm/swarm-view.ts';
import { displacementAdvice } from '../plan/data/displacement-advice.ts';

/** One notice for each service that now runs on a different node than its previous volume. */
export const displacedVolumeNotices = (swarm: SwarmView, cluster: string, move?: Move): Notice[] =>
  swarm.services.flatMap((service): Notice[] => {
    const { name, displaced } = service;
    if (!displaced || (move && hasJustMoved(service, move))) return [];
    const remediation = displacementAdvice(cluster, service, displaced, swarm);
    return [
      {
        kind: 'VolumeLeft',
        subject: serviceSubject(name),
        what: describeDisplacement(name, displaced),
        ...remediedBy(displaced.volumes.some(isBind) && sharedBindAdviceFor(service), ...remediation),
      },
    ];
  });

/** Whether the move has taken the service's data along. The record of a paused cluster still has that data on the source. */
const hasJustMoved = (service: ServiceView, move: Move): boolean =>
  move.isWhole === true &&
  move.phase !== 'over' &&
  servicesInMove(move).includes(service.name) &&
  pinnedNodeFromConstraints(service) === move.to;

const sharedBindAdviceFor = ({ name, deployment }: ServiceView): string =>
  `if its bind mounts are shared storage, ${deployment ? `add ${LABEL.data}: shared to the deploy.labels of ${name}` : `label ${name} ${LABEL.data}=shared`}`;
