import { isoTime } from '../../model/iso-time.ts';
import type { Observed } from '../../model/observed.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { MAX_DEPLOYMENTS, type ReportedDeployment } from '../../model/status/trends.ts';
import { type StackStep, startsDeployment } from '../../model/step.ts';
import type { StatusInput } from './status-input.ts';

type Stack = NonNullable<ClusterStatus['stacks']>[number];
type Input = Pick<StatusInput, 'before' | 'done' | 'stackAuthors'> & {
  readonly observed: Pick<Observed, 'now' | 'stacks'>;
};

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
  // A busy stack must not displace the release that another one runs.
  const latest = new Set(stacks.map(({ name }) => deployments.find(({ stack }) => stack === name)));
  const retained = deployments.filter((deployment, index) => index < MAX_DEPLOYMENTS || latest.has(deployment));
  return retained.length > 0 ? { deployments: retained } : {};
}

/** Copies what the record says about the deployment, for as long as it is the stack's latest. */
function withResult(entry: ReportedDeployment, stack: Stack | undefined, now: number): ReportedDeployment {
  const { message: _, cause: _cause, isHeld, ...rest } = entry;
  const endedAt = isoTime(now);
  if (entry.result === 'Superseded') return entry;
  if (stack?.deployment?.hash !== entry.hash) {
    // While the files are unreadable or the stack waits, its state says nothing about this deployment.
    const hasOtherFiles = stack?.deployment !== undefined || (stack?.hash ?? entry.hash) !== entry.hash;
    const isReplaced = !stack || stack.state === 'Removing' || hasOtherFiles;
    return isReplaced && entry.result === 'Deploying' ? { ...rest, result: 'Superseded', endedAt } : entry;
  }
  const { result = entry.result, services = entry.services } = stack.deployment;
  const hasFailedAfterHold = isHeld && (stack.state === 'Failed' || stack.state === 'RolledBack');
  if (result === entry.result && !hasFailedAfterHold) return { ...entry, ...(services && { services }) };
  const message = result === 'Unknown' ? WATCH_INCOMPLETE : (stack.lateFailure ?? stack.because);
  const failure = result !== 'Succeeded' && { message, cause: stack.deployment.cause ?? message };
  const held = result === 'Failed' && stack.state === 'Held' && ({ isHeld: true } as const);
  return { ...rest, result, endedAt, ...(services && { services }), ...failure, ...held };
}

const WATCH_INCOMPLETE = 'the stack became healthy, but an outage that it did not cause lasted beyond the watch';

function withStarted(
  all: readonly ReportedDeployment[],
  { stack, hash, why }: StackStep,
  { observed, stackAuthors }: Input,
): ReportedDeployment[] {
  const previous = all.find((deployment) => deployment.stack === stack);
  const isSameFiles = previous?.hash === hash;
  // skep retries until a deployment succeeds. The attempts are one deployment.
  if (isSameFiles && !['Succeeded', 'Unknown', 'Superseded'].includes(previous.result)) return [...all];
  const author = stackAuthors?.[stack];
  const origin = typeof author === 'object' && !isSameFiles ? author : null;
  const { release } = observed.stacks?.find(({ name }) => name === stack) ?? {};
  // Two releases may have one commit, as when a secret is replaced.
  const earlier = all.map((other) =>
    origin && !release && other === previous && other.commit === origin.commit ? withoutCommit(other) : other,
  );
  const releasedBy = release && !isSameFiles && { releasedBy: release.releasedBy };
  const startedAt = isoTime(observed.now);
  return [{ stack, hash, startedAt, result: 'Deploying', summary: why, ...origin, ...releasedBy }, ...earlier];
}

/** For a deployment of files that were edited again before the commit. */
const withoutCommit = ({
  commit: _,
  author: _author,
  subject: _subject,
  ...rest
}: ReportedDeployment): ReportedDeployment => rest;
