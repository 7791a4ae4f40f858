import { hasFailed } from '../model/cloudformation/stack-details.ts';
import { clearedBy, type NextStep, sentenceOf } from '../model/diagnosis.ts';
import type { ClusterStatus } from '../model/status/status.ts';
import type { StackStatus } from '../report/releases.ts';

/** The holds as the web UI shows them, each with the request that its button sends. */

type StatusHold = ClusterStatus['holds'][number];

/** A hold of the cluster, or a held stack. */
export interface ShownHold extends Omit<StatusHold, 'reason'> {
  readonly reason: StatusHold['reason'] | 'StackHeld';
  /** True if its confirmation upgrades a database. */
  readonly isUpgrade?: boolean;
  /** The CloudFormation stacks whose pages have the events of the failure. */
  readonly failedStacks?: readonly string[];
}

export const shownHoldsOf = ({ holds, stacks = [], infrastructure }: ClusterStatus): readonly ShownHold[] => [
  ...holds.map((hold) => (hold.reason === 'StackNeedsHuman' ? holdOfInfrastructure(hold, infrastructure) : hold)),
  ...stacks.filter(({ state }) => state === 'Held').map(holdOfStack),
];

/** A change that AWS has rejected or rolled back can be retried. The `change` of a retry is its subject. */
function holdOfInfrastructure(hold: StatusHold, { stacks = [] }: ClusterStatus['infrastructure']): ShownHold {
  const isRetryable = hold.nextSteps?.some(({ command }) => command?.endsWith(' --rollout'));
  const failed = stacks.filter(({ status, differences }) => hasFailed(status) && differences.length > 0);
  return {
    ...hold,
    failedStacks: failed.map(({ name }) => name),
    ...(isRetryable && { ask: 'retry', change: 'rollout' }),
  };
}

function holdOfStack(stack: StackStatus): ShownHold {
  const { name, since, because, cause = because, details, nextSteps, change, alternativeChange } = stack;
  return {
    reason: 'StackHeld',
    what: `stack ${name}`,
    why: sentenceOf({ cause, details }),
    since,
    ...clearedBy(...(nextSteps ?? [])),
    // Without steps, it is unknown whether the confirmation loses data.
    ...(change && nextSteps && { change, ask: 'confirm-change', isUpgrade: alternativeChange !== undefined }),
  };
}

/** The step that the hold's confirmation button performs. A confirmation's command ends with its digest. */
export const confirmationOf = ({ ask, change, nextSteps }: ShownHold): NextStep | undefined =>
  nextSteps?.find(({ command, losesData }) => (ask === 'confirm' ? losesData : change && command?.endsWith(change)));

export const isButtonDestructive = (hold: ShownHold): boolean => confirmationOf(hold)?.losesData === true;
