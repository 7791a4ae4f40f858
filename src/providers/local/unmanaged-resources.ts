import type { LabelledVolume } from '../../docker/label-volume.ts';
import type { UnmanagedResource } from '../../model/observed.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { ClusterRef } from '../provider.ts';
import { isMachineName, isOurs, networkName } from './names.ts';
import { type ContainerRow, type NetworkRow, nameOf } from './resources.ts';

export interface Listing {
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
  seen: Listing,
): readonly UnmanagedResource[] {
  const network = networkName(cluster);
  const pools = ['managers', ...spec.spec.workers.map((pool) => pool.name)];
  const isNear = (row: ContainerRow): boolean =>
    row.Labels?.[LABEL.cluster] === cluster ||
    nameOf(row).startsWith(`${network}-forwarder`) ||
    isMachineName(nameOf(row), cluster, pools) ||
    row.NetworkSettings.Networks?.[network] !== undefined;
  const things = [
    ...seen.containers.filter(isNear).map((row) => ({ what: `container ${nameOf(row)}`, labels: row.Labels })),
    ...seen.networks.map((row) => ({ what: `network ${row.Name}`, labels: row.Labels })),
    ...seen.volumes.map((row) => ({ what: `volume ${row.Name}`, labels: row.Labels })),
  ];
  const strangers = new Map<string, UnmanagedResource>();
  for (const { what, labels } of things) {
    if (isOurs(labels, owner, cluster)) continue;
    const theirs = labels?.[LABEL.owner];
    strangers.set(what, {
      what,
      why: theirs === undefined ? 'it has no skep label' : `it belongs to owner ${theirs}`,
    });
  }
  return [...strangers.values()];
}
