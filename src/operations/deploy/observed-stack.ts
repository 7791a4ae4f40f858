import type { Observed } from '../../model/observed.ts';
import type { ClusterRecord } from '../../model/record.ts';
import type { StatusFile } from '../../model/status/status.ts';
import { readSwarmView } from '../../model/swarm/read-swarm-view.ts';
import type { ServiceView } from '../../model/swarm/swarm-view.ts';

/** What the controller last observed, from a status file. Null if that is unknown. Pure. */

type WithObservation = { readonly status: Partial<Pick<StatusFile['status'], 'observation'>> };

const observationOf = (file: WithObservation | null) => (file?.status.observation ?? {}) as Partial<Observed>;

export function observedServices(file: WithObservation | null): readonly ServiceView[] | null {
  const { swarm } = observationOf(file);
  return swarm?.ok && swarm.value ? readSwarmView(swarm.value).services : null;
}

export function observedRecord(file: StatusFile | null): ClusterRecord | null {
  const { record } = observationOf(file);
  return record?.ok ? record.value : null;
}
