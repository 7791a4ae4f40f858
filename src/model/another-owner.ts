import { SKEP } from './commands.ts';

/** The owner and cluster named by the record in a swarm or on a server. */
export interface ClusterOwnership {
  readonly owner: string;
  readonly cluster: string;
}

/**
 * Remediation for a swarm or server that another owner manages. The owner ID is derived from paths, so a moved
 * directory or a second computer gives another owner. Two active controllers would undo each other's changes.
 */
export const otherOwnerMessage = ({ owner, cluster }: ClusterOwnership): string =>
  `the skep of owner ${owner} keeps it as ${cluster}. ${takeOwnershipHint(owner)}. To free it instead, run there: ${SKEP.release(cluster)}`;

/** Remediation when another owner has a cluster with this name. `where` is a phrase such as "on this Docker engine". */
export const nameTakenBy = ({ owner, cluster }: ClusterOwnership, where: string): string =>
  `the skep of owner ${owner} keeps a cluster called ${cluster} ${where}. ${takeOwnershipHint(owner)}. Otherwise give this cluster another name`;

const takeOwnershipHint = (owner: string): string =>
  `If that is yours, in another folder or on another computer: end that skep, and then run this one as ${SKEP.runAs(owner)}`;
