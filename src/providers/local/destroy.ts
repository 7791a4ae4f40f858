import type { Clock } from '../../base/clock.ts';
import type { Failpoint } from '../../base/failpoint.ts';
import type { Result } from '../../base/result.ts';
import { ignoreStatus } from '../../docker/containers.ts';
import type { Engine } from '../../docker/engine.ts';
import { hasActiveEndpoints, tryEngineCall } from '../../docker/problems.ts';
import type { Problem } from '../../model/problem.ts';
import type { ClusterRef } from '../refs.ts';
import { belongsToCluster, labelsOf } from './names.ts';
import { listContainers, listNetworks, listVolumes } from './resources.ts';

/** A network may briefly retain the endpoints of force-removed containers, although it lists none. */
const NETWORK_REMOVE_ATTEMPTS = 20;
const NETWORK_RETRY_MS = 100;

/**
 * Removes a cluster's remaining forwarders, network and disks. Its machines are already gone, and its record is
 * retained.
 */
export function createDestroy(host: Engine, owner: string, clock: Clock, failpoint: Failpoint) {
  const remove = (path: string, query: Record<string, unknown>, signal: AbortSignal): Promise<void> =>
    host.call<void>({ method: 'DELETE', path, query, limitMs: 30_000 }, signal).catch(ignoreStatus(404));

  async function removeNetwork(id: string, signal: AbortSignal): Promise<void> {
    for (let attempt = 1; ; attempt += 1) {
      try {
        return await remove(`/networks/${id}`, {}, signal);
      } catch (error) {
        if (!hasActiveEndpoints(error) || attempt === NETWORK_REMOVE_ATTEMPTS) throw error;
        await clock.sleep(NETWORK_RETRY_MS, signal);
      }
    }
  }

  return ({ cluster }: ClusterRef, signal: AbortSignal): Promise<Result<void, Problem>> =>
    tryEngineCall(`the remaining resources of ${cluster}`, signal, async () => {
      const labels = labelsOf(owner, cluster, 'disk');
      const [forwarders, ports, networks, volumes] = await Promise.all([
        listContainers(host, labelsOf(owner, cluster, 'forwarder'), signal),
        listContainers(host, labelsOf(owner, cluster, 'port'), signal),
        listNetworks(host, labelsOf(owner, cluster, 'network'), signal),
        listVolumes(host, labels, signal),
      ]);
      for (const { Id } of [...forwarders, ...ports])
        await remove(`/containers/${Id}`, { force: true, v: true }, signal);
      failpoint('destroy-infrastructure:during');
      for (const row of networks) if (belongsToCluster(row.Labels, owner, cluster)) await removeNetwork(row.Id, signal);
      for (const { Name } of volumes) await remove(`/volumes/${Name}`, {}, signal);
    });
}
