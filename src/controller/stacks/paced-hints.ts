import type { ClusterName } from '../../model/ids.ts';
import type { Infrastructure } from '../../providers/infrastructure.ts';
import type { StackDeployer } from './stacks.ts';

/**
 * Docker sends two events for each service that skep submits. Reconciling after each would compete with the new tasks
 * for the CPU. Any other change is noticed at most this late.
 */
const DELAY_WHILE_SUBMITTING_MS = 1_000;

/**
 * Forwards the hints of providers and of stack work. Finished work needs no debounce delay, because the next phase of
 * its deployment waits for that reconciliation.
 */
export function forwardPacedHints(
  providers: readonly { readonly infrastructure: Pick<Infrastructure, 'hints'> }[],
  stacks: Pick<StackDeployer, 'hints' | 'isSubmitting'>,
  onHint: (cluster: ClusterName, delayMs?: number) => void,
  signal: AbortSignal,
): void {
  for (const { infrastructure } of providers)
    infrastructure.hints(
      (cluster) => onHint(cluster, stacks.isSubmitting(cluster) ? DELAY_WHILE_SUBMITTING_MS : undefined),
      signal,
    );
  stacks.hints((cluster) => onHint(cluster, stacks.isSubmitting(cluster) ? undefined : 0), signal);
}
