import type { ClusterName, MachineId, SwarmId } from '../../../model/ids.ts';

/**
 * An item's primary key. IAM can match only the partition key (`dynamodb:LeadingKeys`), so all items in a partition
 * have the same readers and writers. README.md lists them, with the condition of each write.
 */
export interface Key {
  readonly pk: string;
  readonly sk: string;
}

/** The sort key in a partition that has only one item. */
const SINGLETON_SORT_KEY = '-';

/** The partition of all records, for every owner: a cluster's name is unique in an account and region. */
export const RECORDS = 'record';
export const recordKey = (cluster: ClusterName): Key => ({ pk: RECORDS, sk: cluster });

export const leaseKey = (owner: string): Key => ({ pk: 'lease', sk: owner });

/** The controller's poll, which asks all nodes of a cluster to report. */
export const pollKey = (cluster: ClusterName): Key => ({ pk: `ask/${cluster}`, sk: 'look' });
/** The controller's request to one node. */
export const requestKey = (cluster: ClusterName, machine: MachineId): Key => ({
  pk: `ask/${cluster}`,
  sk: `machine/${machine}`,
});

/** The target machine of a request. Null if the item is not a request. */
export const machineOfRequest = (sk: string): MachineId | null =>
  sk.startsWith('machine/') ? (sk.slice('machine/'.length) as MachineId) : null;

/** The machine that initializes the swarm, and the resulting swarm ID. */
export const foundingKey = (cluster: ClusterName): Key => ({ pk: `founding/${cluster}`, sk: SINGLETON_SORT_KEY });

/** Join details for workers. Each swarm has its own item, so that a founder that lost the race overwrites nothing. */
export const joinKey = (cluster: ClusterName, swarm: SwarmId): Key => ({ pk: `join/${cluster}`, sk: swarm });

/** The one open order to the swarm's managers. */
export const orderKey = (cluster: ClusterName): Key => ({ pk: `order/${cluster}`, sk: SINGLETON_SORT_KEY });

/** The swarm as its managers see it. */
export const viewKey = (cluster: ClusterName): Key => ({ pk: `view/${cluster}`, sk: 'head' });
/** One chunk of a view, as referenced by its head. */
export const viewPartKey = (cluster: ClusterName, parts: string, index: number): Key => ({
  pk: `view/${cluster}`,
  sk: `part/${parts}/${index}`,
});

/**
 * A node's report. The partition key ends in the instance ARN, which IAM knows for every request made with the
 * instance's credentials (`ec2:SourceInstanceARN`).
 */
export const reportKey = (cluster: ClusterName, instanceArn: string): Key => ({
  pk: `node/${cluster}/${instanceArn}`,
  sk: 'report',
});

/** A node's boot failure. Shares the report's partition, and therefore its permissions. */
export const bootKey = (cluster: ClusterName, instanceArn: string): Key => ({
  pk: reportKey(cluster, instanceArn).pk,
  sk: 'boot',
});

/** The key for the digests of secret values. */
export const digestKeyKey = (cluster: ClusterName): Key => ({ pk: `key/${cluster}`, sk: SINGLETON_SORT_KEY });

/** Any node may wake the controller, so that it reads the reports sooner. */
export const wakeupKey = (cluster: ClusterName): Key => ({ pk: `bell/${cluster}`, sk: SINGLETON_SORT_KEY });

/** Small files of a controller's state. */
export const folderOf = (owner: string, folder: string): string => `state/${owner}/${folder}`;

/** The events of an owner's clusters, ordered by time. */
export const historyOf = (owner: string): string => `history/${owner}`;
