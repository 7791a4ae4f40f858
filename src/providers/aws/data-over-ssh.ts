import type { Clock } from '../../base/clock.ts';
import type { Failpoint } from '../../base/failpoint.ts';
import type { Provider } from '../provider.ts';
import type { ServiceData } from '../service-data.ts';
import { createServiceData } from '../swarm/data/service-data.ts';
import { createServiceUpdates } from '../swarm/service-updates.ts';
import type { Swarm } from '../swarm-control.ts';
import { createNodeEngines } from './node-engines.ts';

export interface DataOverSsh {
  readonly data: ServiceData;
  readonly place: NonNullable<Swarm['place']>;
  close(): void;
}

/**
 * Backups, restores and moves on AWS. They use SSH instead of the agents, so repository credentials never pass through
 * the table, and clusters with the agents of skep 0.6 need no rollout first. A placement update carries the service
 * version that the planner saw, so Docker rejects a late one.
 */
export function createDataOverSsh(reach: Provider['reach'], clock: Clock, failpoint: Failpoint): DataOverSsh {
  const closing = new AbortController();
  const { engineOf, login, close } = createNodeEngines(reach, clock);
  const data = createServiceData({ engineOf, closed: closing.signal });
  return {
    data: {
      ...data,
      async start(ref, machine, work, store, signal) {
        await Promise.all([machine, ref.manager].map((node) => login(ref.cluster, node, signal)));
        return data.start(ref, machine, work, store, signal);
      },
      async runsService(ref, machine, service, signal) {
        await login(ref.cluster, machine, signal);
        return data.runsService(ref, machine, service, signal);
      },
      async list(ref, machine, query, store, signal) {
        await login(ref.cluster, machine, signal);
        return data.list(ref, machine, query, store, signal);
      },
      async listReplaced(ref, machine, query, signal) {
        await login(ref.cluster, machine, signal);
        return data.listReplaced(ref, machine, query, signal);
      },
    },
    place: createServiceUpdates({ engineOf, failpoint }).place,
    close() {
      closing.abort(new Error('closed'));
      close();
    },
  };
}
