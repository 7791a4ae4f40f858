import type { Engine } from '../../docker/engine.ts';
import { listVolumes as volumesBy } from '../../docker/label-volume.ts';
import type { ClusterName } from '../../model/ids.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import { type Labels, labelFilter } from './names.ts';

/** The fields that skep reads from the Engine API's list responses. */

export interface ContainerRow {
  readonly Id: string;
  /** With a leading slash. */
  readonly Names: readonly string[];
  readonly Labels: Labels | null;
  /** Seconds since the epoch, by the engine's clock. */
  readonly Created: number;
  readonly State: 'created' | 'running' | 'paused' | 'restarting' | 'removing' | 'exited' | 'dead';
  /** Human-readable: `Up 4 seconds`, `Exited (137) 2 minutes ago`. */
  readonly Status: string;
  /** Keyed by network name. The ID is that of the last connected network, which may no longer exist. */
  readonly NetworkSettings: { readonly Networks: Readonly<Record<string, { readonly NetworkID: string }>> | null };
}

export interface NetworkRow {
  readonly Id: string;
  readonly Name: string;
  readonly Labels: Labels | null;
  /** RFC 3339, by the engine's clock. */
  readonly Created: string;
  readonly IPAM: { readonly Config: readonly { readonly Subnet?: string }[] | null } | null;
}

export const nameOf = (row: ContainerRow): string => (row.Names[0] ?? '').replace(/^\//, '');

export function listContainers(host: Engine, labels: Labels, signal: AbortSignal): Promise<readonly ContainerRow[]> {
  return host.call(
    { method: 'GET', path: '/containers/json', query: { all: true, filters: labelFilter(labels) } },
    signal,
  );
}

/** Lists containers of any owner whose names have this cluster's prefix. */
export function listByNamePrefix(
  host: Engine,
  cluster: ClusterName,
  signal: AbortSignal,
): Promise<readonly ContainerRow[]> {
  const filters = { name: [`^/(skep-)?${cluster}-`] };
  return host.call({ method: 'GET', path: '/containers/json', query: { all: true, filters } }, signal);
}

/** Containers on a network, of any owner. */
export function listOnNetwork(host: Engine, network: string, signal: AbortSignal): Promise<readonly ContainerRow[]> {
  const filters = { network: [network] };
  return host.call({ method: 'GET', path: '/containers/json', query: { all: true, filters } }, signal);
}

export function listNetworks(host: Engine, labels: Labels, signal: AbortSignal): Promise<readonly NetworkRow[]> {
  return host.call({ method: 'GET', path: '/networks', query: { filters: labelFilter(labels) } }, signal);
}

/** @param isUnused list only volumes that no container uses, including one that is still being created */
export const listVolumes = (host: Engine, labels: Labels, signal: AbortSignal, isUnused = false) =>
  volumesBy(host, { ...labelFilter(labels), ...(isUnused && { dangling: ['true'] }) }, signal);

/** Everything with this owner's label, by kind. */
export async function listOwned(host: Engine, owner: string, signal: AbortSignal) {
  const labels = { [LABEL.owner]: owner };
  const [containers, networks, volumes] = await Promise.all([
    listContainers(host, labels, signal),
    listNetworks(host, labels, signal),
    listVolumes(host, labels, signal),
  ]);
  return { containers, networks, volumes };
}
