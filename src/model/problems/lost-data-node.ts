import type { ClusterSpec } from '../cluster-spec/schema.ts';
import { losingData, type NextStep, safestFirst, stepsOrText } from '../diagnosis.ts';
import type { InfrastructureView } from '../observed.ts';
import { usesExistingMachines } from '../provider-traits.ts';
import type { ClusterStatus } from '../status/status.ts';
import { LABEL } from '../swarm/labels.ts';
import { type ClusterProblem, described } from './cluster-problem.ts';
import { saveRoundStep, saveSnapshotStep } from './save-snapshot.ts';
import { hasFailingTasks } from './service-problems.ts';

export type DataNodeInputs = Pick<ClusterStatus, 'notices' | 'volumes' | 'services' | 'stacks' | 'move'>;

/**
 * Gives the real cause to a service that is down because the node with its data is. Docker reports only an unmet
 * placement constraint, which is skep's pin and appears in no file.
 */
export function withLostDataNode(problem: ClusterProblem, status: DataNodeInputs): ClusterProblem {
  if (problem.reason !== 'ServiceDown') return problem;
  const service = status.services?.find(({ name }) => name === problem.subject?.name);
  if (!service || hasFailingTasks(service)) return problem;
  const { name } = service;
  const lostVolumeOf = (user: string) =>
    status.volumes?.find(({ state, users }) => state === 'Unreachable' && users.includes(user));
  const volume = lostVolumeOf(name);
  // The backup of another user of the volume has this service's data too.
  const notice = [name, ...(volume?.users ?? [])]
    .map((user) => status.notices?.find(({ kind, subject }) => kind === 'DataNodeLost' && subject?.name === user))
    .find(Boolean);
  // The status lists no unreachable volume during a move, or on a node that discards its data.
  if (!volume) return notice ? { ...problem, nextSteps: stepsOrText(notice.nextSteps, notice.cure) } : problem;
  // Without a backup there is no notice. A stack has steps that lose data while Degraded only for a lost node.
  const ofStack = status.stacks?.find((stack) => stack.name === service.stack && stack.state === 'Degraded')?.nextSteps;
  // Those steps are for one of its services, and another may have no backup, or be on another node.
  const isAlone = status.services?.every(
    (other) => other === service || other.stack !== service.stack || !lostVolumeOf(other.name),
  );
  const { move } = status;
  const { keptSnapshot, keptRound } = move && [move.service, ...(move.with ?? [])].includes(name) ? move : {};
  const withoutBackup =
    isAlone && ofStack?.some(({ losesData }) => losesData)
      ? ofStack
      : safestFirst(
          `if ${volume.node} still exists, bring it back`,
          keptSnapshot &&
            saveSnapshotStep('its move has left a final snapshot. Before you start without the data,', keptSnapshot),
          keptRound && saveRoundStep(keptRound),
          startEmptyStep('if that node and its disk are permanently lost'),
        );
  return {
    ...problem,
    ...described(`service ${name} is down`, `its data is on ${volume.node}, which is down or has left the swarm`),
    nextSteps: notice ? stepsOrText(notice.nextSteps, notice.cure) : withoutBackup,
    awaitsDataNode: true,
  };
}

/** Gives up the data of a service whose node is lost. */
export const startEmptyStep = (condition: string): NextStep =>
  losingData(
    `${condition}, start with an empty volume on another: set node.hostname==NODE under deploy.placement.constraints in the compose file; for a cache, add ${LABEL.data}: discard under deploy.labels instead`,
  );

/** Whether the node cannot return, and left no disk. A user-provided server still exists when it is out of service. */
export function isDestroyed(
  node: string,
  { machines, leftDisks = [], keptDisks = [] }: InfrastructureView,
  { spec }: ClusterSpec,
): boolean {
  if (usesExistingMachines(spec.provider) || [...leftDisks, ...keptDisks].some(({ machine }) => machine === node))
    return false;
  return machines.every(({ id, instance }) => id !== node || instance?.state === 'terminated');
}

/** The condition of the steps for a node that `isDestroyed`. */
export const sinceDestroyed = (node: string): string => `because ${node} no longer exists`;
