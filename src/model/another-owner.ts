import { SKEP } from './commands.ts';
import { commandStep, type Diagnosis, diagnosed, type NextStep } from './diagnosis.ts';

/** The owner and cluster named by the record in a swarm or on a server. */
export interface ClusterOwnership {
  readonly owner: string;
  readonly cluster: string;
}

/**
 * Remediation for a swarm or server that another owner manages. The owner ID is derived from paths, so a moved
 * directory or a second computer gives another owner. Two active controllers would undo each other's changes.
 */
export const managedByOther = ({ owner, cluster }: ClusterOwnership, context = ''): Diagnosis =>
  diagnosed(
    `${context}another skep (owner ${owner}) manages it as cluster ${cluster}`,
    takeOwnershipStep(owner),
    commandStep('to release it instead, run there: ', SKEP.release(cluster)),
  );

/** Remediation when another owner has a cluster with this name. `where` is a phrase such as "on this Docker engine". */
export const nameTakenBy = ({ owner, cluster }: ClusterOwnership, where: string): Diagnosis =>
  diagnosed(
    `another skep (owner ${owner}) manages a cluster named ${cluster} ${where}`,
    takeOwnershipStep(owner),
    'otherwise rename this cluster',
  );

const takeOwnershipStep = (owner: string): NextStep =>
  commandStep(
    'if that skep is yours, in another directory or on another computer, stop it and run this one as ',
    SKEP.runAs(owner),
  );
