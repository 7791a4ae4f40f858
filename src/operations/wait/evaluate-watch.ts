import type { ClusterStatus } from '../../model/status/status.ts';

export interface WatchResult {
  /** `unknown`: the status does not show whether the watch goes on. */
  readonly kind: 'passed' | 'failed' | 'watching' | 'unknown';
  readonly message: string;
}

/**
 * The controller's verdict on one deployment of a stack. It ignores tasks and other stacks, so neither a worker's expected
 * exit nor another project can fail it. It reads only what skep 0.11 reports too. Pure.
 */
export function evaluateWatch(status: ClusterStatus, name: string, hash: string): WatchResult {
  const stack = status.stacks?.find((one) => one.name === name);
  const current = stack?.deployment?.hash === hash ? stack.deployment : undefined;
  const entry = status.deployments?.find((one) => one.stack === name && one.hash === hash);
  const { result, cause } = current ?? entry ?? {};
  if (result === 'Failed' || result === 'RolledBack' || (current && stack?.rollback))
    return {
      kind: 'failed',
      message: `the release has failed or was undone: ${(current ? stack?.because : cause) ?? result}`,
    };
  if (!stack) return { kind: 'failed', message: 'the cluster has no such stack' };
  if (status.staleSince)
    return { kind: 'unknown', message: `skep has not observed the cluster since ${status.staleSince}` };
  if (current?.phase === 'done')
    return {
      kind: 'passed',
      message:
        result === 'Unknown'
          ? 'the release stays, but an outage has cut its watch short'
          : 'the release has passed its watch',
    };
  if (status.phase === 'Paused') return { kind: 'unknown', message: 'the cluster is paused' };
  if (current?.phase === 'watch') return { kind: 'watching', message: 'the controller is watching the release' };
  // A stack that waits, as for a backup, reports no deployment.
  if (current || (!stack.deployment && (stack.state === 'Waiting' || stack.hash === hash)))
    return { kind: 'unknown', message: stack.because };
  const history = entry ? 'it had not failed until then' : 'the history does not have its result';
  return { kind: 'passed', message: `the stack has other files than this release, and ${history}` };
}
