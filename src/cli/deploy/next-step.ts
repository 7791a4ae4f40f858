import { SKEP } from '../../model/commands.ts';
import type { Cause } from '../../model/service/diagnosis.ts';
import { firstStepOf } from '../../model/status/failed-release.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import type { ServiceResult } from './service-results.ts';

interface Failure {
  readonly cluster: string;
  readonly status: ClusterStatus;
  readonly stack: NonNullable<ClusterStatus['stacks']>[number];
  readonly services: readonly ServiceResult[];
  /** The command has printed the log of the failed service. */
  readonly hasLog: boolean;
  readonly hasNewSecrets: boolean;
  /** An out-of-memory kill that the command has read from a node. The status loses it after a withdrawal. */
  readonly kill?: Cause | undefined;
}

/** The one step with which a failed `skep deploy` ends: that of the status, unless the command has already taken it. Pure. */
export function nextStepAfter({ cluster, status, stack, services, hasLog, hasNewSecrets, kill }: Failure): string {
  const { step = stack.nextSteps?.find(({ losesData }) => !losesData), showsLog } =
    firstStepOf(cluster, stack, status) ?? {};
  const failed = services.flatMap(({ key, hasFailed }) => (hasFailed ? key : []));
  const secrets = hasNewSecrets ? ' or the secrets that this run has stored' : '';
  if (kill && showsLog) return kill.nextStep;
  if (hasLog && showsLog) return `correct ${failed.join(' and ')}${secrets}, and run this command again`;
  return step?.text ?? `for details, run ${SKEP.explain(cluster)}`;
}

/** A hold is the operator's decision, and its safest step is often to undo the edit, so the others are listed too. */
export function describeOtherOptions({ state, nextSteps = [] }: Failure['stack']): readonly string[] {
  const first = nextSteps.find(({ losesData }) => !losesData);
  const others = state === 'Held' ? nextSteps.filter((step) => step !== first) : [];
  const lines = others.map(({ text, losesData }) => `  ${losesData ? 'Can lose data: ' : ''}${text}`);
  return lines.length === 0 ? [] : ['Other options:', ...lines];
}
