import { SKEP } from '../../model/commands.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { isFailing, type ServiceResult } from './service-results.ts';

interface Failure {
  readonly cluster: string;
  readonly stack: Pick<NonNullable<ClusterStatus['stacks']>[number], 'name' | 'state' | 'nextSteps' | 'rollback'>;
  readonly services: readonly ServiceResult[];
  /** The command has printed the log of the failed service. */
  readonly hasLog: boolean;
  readonly hasNewSecrets: boolean;
}

/**
 * The one step with which a failed `skep deploy` ends: first end an outage, then find the cause, then correct it. It
 * never loses data. Pure.
 */
export function nextStepAfter({ cluster, stack, services, hasLog, hasNewSecrets }: Failure): string {
  const { name, state, nextSteps = [] } = stack;
  const safe = nextSteps.filter(({ losesData }) => !losesData);
  const failed = services.find(({ hasFailed }) => hasFailed);
  if (state === 'Held' || !failed) return safe[0]?.text ?? `for details, run ${SKEP.explain(cluster)}`;

  const rollback = safe.find(({ command }) => command === SKEP.rollback(cluster, name));
  // A task that is only slow to start has no cause, and may be migrating.
  const isOutage = ({ live, version }: ServiceResult): boolean =>
    isFailing(live) && live?.cause !== undefined && (version ? version === 'new' : live.running === 0);
  if (rollback && services.some(isOutage)) return rollback.text;

  const { cause } = failed.live ?? {};
  if (cause && cause.reason !== 'Crashed' && cause.reason !== 'Exited') return cause.nextStep;
  const secrets = hasNewSecrets ? ' or the secrets that this run has stored' : '';
  if (hasLog) return `correct ${failed.key}${secrets}, and run this command again`;
  // The running task is that of the old version.
  const previous = stack.rollback || failed.version === 'previous' ? ' --previous' : '';
  return `read the log of ${failed.key}: ${SKEP.logs(cluster, failed.name)}${previous}`;
}

/** A hold is the operator's decision, and its safest step is often to undo the edit, so the others are listed too. */
export function describeOtherOptions({ state, nextSteps = [] }: Failure['stack']): readonly string[] {
  const first = nextSteps.find(({ losesData }) => !losesData);
  const others = state === 'Held' ? nextSteps.filter((step) => step !== first) : [];
  const lines = others.map(({ text, losesData }) => `  ${losesData ? 'Can lose data: ' : ''}${text}`);
  return lines.length === 0 ? [] : ['Other options:', ...lines];
}
