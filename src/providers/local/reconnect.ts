import type { Result } from '../../base/result.ts';
import type { Engine } from '../../docker/engine.ts';
import { tryEngineCall } from '../../docker/problems.ts';
import type { Problem } from '../../model/problem.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { ClusterRef } from '../refs.ts';
import { belongsToCluster, labelsOf, networkName } from './names.ts';
import { type ContainerRow, listContainers, type NetworkRow } from './resources.ts';

/** Connecting a container takes 0.1 s. The timeout allows for a busy machine. */
const RECONNECT_TIMEOUT_MS = 15_000;

/**
 * Returns the containers that predate their cluster's network and are not attached to it, because an operator removed
 * the original network. Excludes containers that were disconnected from the current network, which are handled
 * elsewhere as unhealthy.
 */
export function detachedContainers(network: NetworkRow, containers: readonly ContainerRow[]): readonly ContainerRow[] {
  return containers.filter(({ Created, NetworkSettings }) => {
    const isOlder = (Created + 1) * 1_000 <= Date.parse(network.Created);
    return isOlder && NetworkSettings.Networks?.[network.Name]?.NetworkID !== network.Id;
  });
}

/**
 * Attaches running and stopped machines to the recreated network, at the addresses that their swarm knows. Forwarders
 * are stateless, so they are removed and later recreated.
 */
export function reconnect(
  host: Engine,
  owner: string,
  { cluster }: ClusterRef,
  signal: AbortSignal,
): Promise<Result<void, Problem>> {
  const name = networkName(cluster);
  return tryEngineCall(name, signal, async () => {
    const [network, machines, forwarders, ports] = await Promise.all([
      host.call<NetworkRow>({ method: 'GET', path: `/networks/${name}` }, signal),
      listContainers(host, labelsOf(owner, cluster, 'machine'), signal),
      listContainers(host, labelsOf(owner, cluster, 'forwarder'), signal),
      listContainers(host, labelsOf(owner, cluster, 'port'), signal),
    ]);
    if (!belongsToCluster(network.Labels, owner, cluster, 'network')) return;
    for (const { Id } of detachedContainers(network, [...forwarders, ...ports])) {
      const query = { force: true, v: true };
      await host.call({ method: 'DELETE', path: `/containers/${Id}`, query, limitMs: RECONNECT_TIMEOUT_MS }, signal);
    }
    for (const { Id, Labels } of detachedContainers(network, machines)) {
      const IPv4Address = Labels?.[LABEL.address];
      const body = { Container: Id, EndpointConfig: { IPAMConfig: { IPv4Address } } };
      await host.call(
        { method: 'POST', path: `/networks/${network.Id}/connect`, body, limitMs: RECONNECT_TIMEOUT_MS },
        signal,
      );
    }
  });
}
