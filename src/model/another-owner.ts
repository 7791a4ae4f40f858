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
  `another skep (owner ${owner}) manages it as cluster ${cluster}. ${takeOwnershipHint(owner)}. To release it instead, run there: ${SKEP.release(cluster)}`;

/** Remediation when another owner has a cluster with this name. `where` is a phrase such as "on this Docker engine". */
export const nameTakenBy = ({ owner, cluster }: ClusterOwnership, where: string): string =>
  `another skep (owner ${owner}) manages a cluster named ${cluster} ${where}. ${takeOwnershipHint(owner)}. Otherwise rename this cluster`;

const takeOwnershipHint = (owner: string): string =>
  `If that skep is yours, in another directory or on another computer, stop it and run this one as ${SKEP.runAs(owner)}`;
