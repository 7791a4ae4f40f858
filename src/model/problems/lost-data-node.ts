import { safestFirst, stepsOrText } from '../diagnosis.ts';
import type { ClusterStatus } from '../status/status.ts';
import { type ClusterProblem, described } from './cluster-problem.ts';
import { hasFailingTasks } from './service-problems.ts';

export type DataNodeInputs = Pick<ClusterStatus, 'notices' | 'volumes' | 'services' | 'stacks'>;

/**
 * Gives the real cause to a service that is down because the node with its data is. Docker reports only an unmet
 * placement constraint, which is skep's pin and appears in no file.
 */
export function withLostDataNode(problem: ClusterProblem, status: DataNodeInputs): ClusterProblem {
  if (problem.reason !== 'ServiceDown') return problem;
  const service = status.services?.find(({ name }) => name === problem.subject?.name);
  if (!service || hasFailingTasks(service)) return problem;
  const { name } = service;
  const volume = status.volumes?.find(({ state, users }) => state === 'Unreachable' && users.includes(name));
  if (!volume) return problem;
  const notice = status.notices?.find(({ kind, subject }) => kind === 'DataNodeLost' && subject?.name === name);
  // Without a backup there is no notice. A stack has steps that lose data while Degraded only for a lost node.
  const ofStack = status.stacks?.find((stack) => stack.name === service.stack && stack.state === 'Degraded')?.nextSteps;
  const withoutBackup = ofStack?.some(({ losesData }) => losesData)
    ? ofStack
    : safestFirst(`bring ${volume.node} back`);
  return {
    ...problem,
    ...described(`service ${name} is down`, `its data is on ${volume.node}, which is down or has left the swarm`),
    nextSteps: notice ? stepsOrText(notice.nextSteps, notice.cure) : withoutBackup,
    awaitsDataNode: true,
  };
}
