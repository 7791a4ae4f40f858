import { commandStep, safestFirst } from '../diagnosis.ts';
import type { ClusterStatus } from '../status/status.ts';
import type { ClusterProblem } from './cluster-problem.ts';

/** Gives a service that fails right after its move the way back. It comes first, because a notification omits late steps. */
export function withWayBack(problem: ClusterProblem, { move }: Pick<ClusterStatus, 'move'>): ClusterProblem {
  const { reason, subject, nextSteps = [] } = problem;
  if (!move?.moveBack || (reason !== 'ServiceDown' && reason !== 'ServiceDegraded')) return problem;
  if (![move.service, ...(move.with ?? [])].includes(subject?.name ?? '')) return problem;
  const step = commandStep(`if its move to ${move.to} is the cause, move it back with its data: `, move.moveBack);
  return { ...problem, nextSteps: safestFirst(step, ...nextSteps) };
}
