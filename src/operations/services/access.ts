import type { Clock } from '../../base/clock.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { StatusFile } from '../../model/status/status.ts';
import type { Provider } from '../../providers/provider.ts';
import type { Services } from '../../providers/services.ts';
import { createEngineServices } from '../../providers/swarm/engine-services.ts';

/** What the functions in this directory need to reach the services of one cluster. */
export interface ServiceAccess {
  readonly services: Services;
  /** The cluster's latest status. */
  readonly file: StatusFile;
  readonly clock: Clock;
}

export const clusterOf = ({ file }: ServiceAccess): ClusterName => file.metadata.name as ClusterName;

/** Connects on first use, and reuses its connections. Close it before the provider. */
export const openServices = (provider: Provider, clock: Clock): Services & { close(): void } =>
  provider.services ? { ...provider.services, close: () => {} } : createEngineServices(provider, clock);
