import { describeDisplacement } from '../../model/data/volume-locations.ts';
import { isBind } from '../../model/data/volumes.ts';
import { remediedBy } from '../../model/diagnosis.ts';
import { serviceSubject } from '../../model/problems/subject.ts';
import type { Notice } from '../../model/status/status.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { ServiceView, SwarmView } from '../../model/swarm/swarm-view.ts';
import { displacementAdvice } from '../plan/data/displacement-advice.ts';

/** One notice for each service that now runs on a different node than its previous volume. */
export const displacedVolumeNotices = (swarm: SwarmView, cluster: string): Notice[] =>
  swarm.services.flatMap((service): Notice[] => {
    const { name, displaced } = service;
    if (!displaced) return [];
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

const sharedBindAdviceFor = ({ name, deployment }: ServiceView): string =>
  `if its bind mounts are shared storage, ${deployment ? `add ${LABEL.data}: shared to the deploy.labels of ${name}` : `label ${name} ${LABEL.data}=shared`}`;
