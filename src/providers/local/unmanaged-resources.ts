import type { LabelledVolume } from '../../docker/label-volume.ts';
import type { UnmanagedResource } from '../../model/observed.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { ClusterRef } from '../refs.ts';
import { belongsToCluster, isMachineName, networkName } from './names.ts';
import { type ContainerRow, type NetworkRow, nameOf } from './resources.ts';

export interface ResourceListing {
  /** Containers with the cluster's label, with names like those of its machines, or on its network. */
  readonly containers: readonly ContainerRow[];
  readonly networks: readonly NetworkRow[];
  readonly volumes: readonly LabelledVolume[];
}

/**
 * Finds unmanaged resources: those that have the cluster's label or a name that skep would use, or are on its network,
 * but do not belong to this owner. Pure.
 */
export function unmanagedResourcesOf(
  { cluster, spec }: ClusterRef,
  owner: string,
  listing: ResourceListing,
): readonly UnmanagedResource[] {
  const network = networkName(cluster);
  const pools = ['managers', ...spec.spec.workers.map((pool) => pool.name)];
  const isRelated = (row: ContainerRow): boolean =>
    row.Labels?.[LABEL.cluster] === cluster ||
    nameOf(row).startsWith(`${network}-forwarder`) ||
    isMachineName(nameOf(row), cluster, pools) ||
    row.NetworkSettings.Networks?.[network] !== undefined;
  const resources = [
    ...listing.containers.filter(isRelated).map((row) => ({ what: `container ${nameOf(row)}`, labels: row.Labels })),
    ...listing.networks.map((row) => ({ what: `network ${row.Name}`, labels: row.Labels })),
    ...listing.volumes.map((row) => ({ what: `volume ${row.Name}`, labels: row.Labels })),
  ];
  const unmanaged = new Map<string, UnmanagedResource>();
  for (const { what, labels } of resources) {
    if (belongsToCluster(labels, owner, cluster)) continue;
    const otherOwner = labels?.[LABEL.owner];
    unmanaged.set(what, {
      what,
      why: otherOwner === undefined ? 'it has no skep label' : `it belongs to owner ${otherOwner}`,
    });
  }
  return [...unmanaged.values()];
}
