import type { LabelledVolume } from '../../docker/label-volume.ts';
import type { SharedInfrastructure } from '../../model/observed.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { ClusterRef } from '../refs.ts';
import { forwarderLabel } from './forwarder-rules.ts';
import { belongsToCluster } from './names.ts';
import { detachedContainers } from './reconnect.ts';
import { type ContainerRow, type NetworkRow, nameOf } from './resources.ts';

interface Listing {
  readonly containers: readonly ContainerRow[];
  readonly networks: readonly NetworkRow[];
  readonly volumes: readonly LabelledVolume[];
  readonly forwardTo: readonly string[] | null;
  readonly images: Readonly<Record<string, string>>;
}

/**
 * Compares the listed resources with the shared infrastructure that the spec needs: a network, and a forwarder if ports
 * are published.
 */
export function sharedInfrastructure(
  { cluster, spec }: ClusterRef,
  owner: string,
  listing: Listing,
): SharedInfrastructure {
  const networks = listing.networks.filter((row) => belongsToCluster(row.Labels, owner, cluster, 'network'));
  const forwarders = listing.containers.filter((row) => belongsToCluster(row.Labels, owner, cluster, 'forwarder'));
  const disks = listing.volumes.filter((row) => belongsToCluster(row.Labels, owner, cluster, 'disk'));
  const machines = listing.containers.filter((row) => belongsToCluster(row.Labels, owner, cluster, 'machine'));
  const { publish } = spec.spec.local;
  const forwarder = forwarders[0];
  const differences: string[] = [];
  if (networks.length === 0) differences.push('the network is missing');
  for (const network of networks) {
    for (const row of detachedContainers(network, [...machines, ...forwarders]))
      differences.push(`${nameOf(row)} is not connected to the recreated network`);
  }
  if (publish.length === 0 && forwarder) differences.push('a forwarder still exists, but no port is published');
  if (publish.length > 0) {
    if (!forwarder) differences.push('the forwarder is missing');
    else if (forwarder.Labels?.[LABEL.forwards] !== forwarderLabel(publish))
      differences.push('the forwarder was created for different ports, or by an older version of skep');
    else if (forwarder.State !== 'running') differences.push(`the forwarder is not running: ${forwarder.Status}`);
    else if (listing.forwardTo === null) differences.push('the forwarder is not forwarding traffic');
  }
  const ports = listing.containers.filter((row) => belongsToCluster(row.Labels, owner, cluster, 'port'));
  const isAbsent = networks.length + forwarders.length + machines.length === 0;
  return {
    state: isAbsent ? 'absent' : differences.length > 0 ? 'partial' : 'ready',
    differences,
    forwardTo: listing.forwardTo,
    leftovers: networks.length + forwarders.length + ports.length + disks.length,
    images: listing.images,
  };
}
