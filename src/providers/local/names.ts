import type { ClusterName, MachineId } from '../../model/ids.ts';
import { LABEL } from '../../model/swarm/labels.ts';

export type ResourceKind = 'machine' | 'disk' | 'network' | 'forwarder' | 'port' | 'record';

export const networkName = (cluster: ClusterName): string => `skep-${cluster}`;
/** The inverse of `networkName`. Undefined for any other name. */
export const clusterOfNetwork = (name: string): ClusterName | undefined =>
  /^skep-(.+)$/.exec(name)?.[1] as ClusterName | undefined;
export const forwarderName = (cluster: ClusterName): string => `skep-${cluster}-forwarder`;
export const recordName = (cluster: ClusterName, revision: number): string => `skep-${cluster}-record-${revision}`;

export type Labels = Readonly<Record<string, string>>;

export function labelsOf(owner: string, cluster: ClusterName, kind: ResourceKind, extra: Labels = {}): Labels {
  return { [LABEL.owner]: owner, [LABEL.cluster]: cluster, [LABEL.kind]: kind, ...extra };
}

/** Also matches `kind`, if given. */
export function belongsToCluster(
  labels: Labels | null,
  owner: string,
  cluster: ClusterName,
  kind?: ResourceKind,
): boolean {
  return (
    labels?.[LABEL.owner] === owner &&
    labels[LABEL.cluster] === cluster &&
    (kind === undefined || labels[LABEL.kind] === kind)
  );
}

/** An Engine API list filter for resources that have all these labels. */
export function labelFilter(labels: Labels): { readonly label: readonly string[] } {
  return { label: Object.entries(labels).map(([key, value]) => `${key}=${value}`) };
}

/** Whether a machine of this cluster and pool could have this name: `<cluster>-<pool>-<4 chars>`. */
export function isMachineName(name: string, cluster: ClusterName, pools: readonly string[]): boolean {
  return pools.some((pool) => {
    const prefix = `${cluster}-${pool}-`;
    return name.startsWith(prefix) && /^[a-z0-9]{4}$/.test(name.slice(prefix.length));
  });
}

/** The pool in a machine's name. Empty if skep did not generate the name. */
export const poolInName = (machine: string, cluster: ClusterName): string =>
  machine.startsWith(`${cluster}-`) ? machine.slice(cluster.length + 1).replace(/-[a-z0-9]{4}$/, '') : '';

export const asMachineId = (name: string): MachineId => name as MachineId;
