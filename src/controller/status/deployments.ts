import { isoTime } from '../../model/iso-time.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { type Deployment, MAX_DEPLOYMENTS } from '../../model/status/trends.ts';
import { type StackStep, startsDeployment } from '../../model/step.ts';
import type { StatusInput } from './status-input.ts';

type Stack = NonNullable<ClusterStatus['stacks']>[number];
type Input = Pick<StatusInput, 'before' | 'done' | 'stackAuthors'> & { readonly observed: { readonly now: number } };

/** The recent deployments, newest first. A result is set only from a later observation of the stack. */
export function deploymentsOf(stacks: readonly Stack[], input: Input): Pick<ClusterStatus, 'deployments'> {
  const { before, done = [], observed } = input;
  const started = done.filter(startsDeployment);
  const settled = (before?.status.deployments ?? []).map((deployment, _, all) => {
    const isLatest = all.find(({ stack }) => stack === deployment.stack) === deployment;
    const stack = stacks.find(({ name }) => name === deployment.stack);
    if (!isLatest) return deployment;
    // Files that were deployed from the work tree may have been committed since.
    const author = stack?.hash === deployment.hash && !deployment.commit ? input.stackAuthors?.[stack.name] : null;
    return withResult({ ...deployment, ...(typeof author === 'object' && author) }, stack, observed.now);
  });
  const deployments = started.reduce((all, step) => withStarted(all, step, input), settled);
  return deployments.length > 0 ? { deployments: deployments.slice(0, MAX_DEPLOYMENTS) } : {};
}

/**
 * A failed deployment can still succeed, e.g. when its image is pushed later. A successful one can fail
 * within its watch period, or be rolled back.
 */
function withResult(deployment: Deployment, stack: Stack | undefined, now: number): Deployment {
  const { message: _, ...rest } = deployment;
  const isOpen = deployment.result === 'Deploying';
  const endedAt = isoTime(now);
  if (stack?.hash === deployment.hash && (stack.rollback || stack.lateFailure)) {
    const result = stack.rollback?.isComplete ? 'RolledBack' : stack.lateFailure ? 'Failed' : deployment.result;
    const isSame = result === deployment.result || deployment.result === 'RolledBack';
    return isSame ? deployment : { ...rest, result, endedAt, message: stack.lateFailure ?? stack.because };
  }
  if (deployment.result === 'Succeeded' || deployment.result === 'Superseded') return deployment;
  if (!stack || stack.state === 'Removing' || (stack.hash !== null && stack.hash !== deployment.hash))
    return isOpen ? { ...rest, result: 'Superseded', endedAt } : deployment;
  // While the files are unreadable, the stack's state says nothing about this deployment.
  if (stack.hash === null || stack.state === 'Deploying' || stack.state === 'Waiting') return deployment;
  if (stack.state === 'Healthy') return { ...rest, result: 'Succeeded', endedAt };
  const result = stack.state === 'RolledBack' ? 'RolledBack' : 'Failed';
  return isOpen ? { ...rest, result, endedAt, message: stack.because } : deployment;
}

function withStarted(
  all: readonly Deployment[],
  { stack, hash, why }: StackStep,
  { observed, stackAuthors }: Input,
): Deployment[] {
  const previous = all.find((deployment) => deployment.stack === stack);
  const isSameFiles = previous?.hash === hash;
  // skep retries until a deployment succeeds. The attempts are one deployment.
  if (isSameFiles && previous.result !== 'Succeeded' && previous.result !== 'Superseded') return [...all];
  const author = stackAuthors?.[stack];
  const origin = typeof author === 'object' && !isSameFiles ? author : null;
  const earlier = all.map((other) =>
    origin && other === previous && other.commit === origin.commit ? withoutCommit(other) : other,
  );
  return [{ stack, hash, startedAt: isoTime(observed.now), result: 'Deploying', summary: why, ...origin }, ...earlier];
}

/** For a deployment of files that were edited again before the commit. */
const withoutCommit = ({ commit: _, author: _author, subject: _subject, ...rest }: Deployment): Deployment => rest;
