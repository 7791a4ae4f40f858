import { SKEP } from '../model/commands.ts';
import { HOLD_RELEASE_INTENTS, type HoldReleaseIntent, isSwarmWideHold } from '../model/hold.ts';
import { usesExistingMachines } from '../model/provider-traits.ts';
import type { Intent } from '../model/record.ts';
import { CLUSTER_RETRIES, RETRY_EFFECTS, type RetrySubject } from '../model/retry.ts';
import { refusalOf } from '../model/rollback-risks.ts';
import { rollbackRequestOf } from '../model/stack.ts';
import { acceptsScopedRequests } from '../model/status/scoped-requests.ts';
import type { ClusterStatus, StatusFile } from '../model/status/status.ts';
import { describeDeletionImpact } from '../report/deletion-impact.ts';
import { canRollBack, describeLastHealthy, revertAdvice, type StackStatus } from '../report/releases.ts';
import { describeChanges, describeJobsSince, describeRisks } from '../report/rollback-preview.ts';
import { isButtonDestructive, type ShownHold, shownHoldsOf } from './shown-holds.ts';

/**
 * The actions available in the web UI. Recovery, backups, reboots and scaling need more than a click, so they are
 * CLI-only.
 */
export type ActionKind = Exclude<
  Intent['kind'],
  'recover' | 'backup' | 'scale' | 'reboot' | 'save' | 'restore' | 'move'
>;

interface WebAction {
  /** The button label. */
  readonly label: string;
  /** The CLI command, without the cluster name. */
  readonly command: string;
  /** Sentences that describe the effects. `commits` are those that a rollback undoes, if git can tell. */
  effects(file: StatusFile, change?: string, commits?: readonly string[] | null): readonly string[];
  /** True if the action permanently deletes something. */
  readonly isFinal?: true;
}

/** Replaces the label of `confirm-change` for a major version of a database. */
export const UPGRADE_LABEL = 'Upgrade the database';
const UPGRADE_EFFECTS = [
  'skep backs the database up, and then upgrades it. The database is down during the upgrade.',
  'For PostgreSQL, the old data stays on the node, so you can undo the upgrade, which loses later writes. MySQL and MariaDB convert their files in place, so only the backup has the old data.',
];

export const WEB_ACTIONS: { readonly [K in ActionKind]: WebAction } = {
  confirm: {
    label: 'Delete the cluster',
    command: 'confirm',
    effects: (file) => [
      describeDeletionImpact(file),
      ...(usesExistingMachines(file.status.provider)
        ? [`To keep the swarm, restore the cluster spec and run: ${SKEP.release(file.metadata.name)}`]
        : []),
      'This confirmation applies only while the cluster spec is missing. Restore the spec to keep the cluster.',
    ],
    isFinal: true,
  },
  'confirm-change': {
    label: 'Confirm the change',
    command: 'confirm',
    effects: ({ status }, change) => [
      ...releasedBy('confirm-change', status, change).flatMap(({ isUpgrade }) => (isUpgrade ? UPGRADE_EFFECTS : [])),
      'skep applies this change once. A different change needs its own confirmation.',
    ],
  },
  resume: {
    label: 'Resume',
    command: 'resume',
    effects: (file) =>
      file.status.holds.some(isTakeover)
        ? [
            `This controller manages ${file.metadata.name} from now on, and the other one makes no further changes to it.`,
            'Stop the other controller first: operations that it has already started may still complete.',
          ]
        : startsDeletion('resume', file)
          ? [
              `This starts the deletion of ${file.metadata.name}. skep waits for the grace period shown above.`,
              'Until then you can restore the cluster spec, or pause the cluster again. To delete it sooner, resume and then type its name.',
            ]
          : [`skep resumes managing ${file.metadata.name}: it heals nodes and reconciles the cluster with its spec.`],
  },
  rollout: {
    label: 'Continue now',
    command: 'rollout --now',
    effects: () => [
      'skep continues the rollout immediately, even outside maintenance windows, and without waiting for each node to settle.',
      'Nodes are still replaced in sequence, and never more at once than the rollout allows.',
      'This applies until the cluster matches its spec, or the spec changes.',
    ],
  },
  retry: {
    label: 'Retry',
    command: 'retry',
    effects({ status }, change) {
      const stack = stackToRetry(status, change);
      if (stack)
        return [
          `skep deploys the same files of stack ${stack.name} again, for the services and jobs that have failed.`,
        ];
      const subject = retrySubjectOf(status, change);
      return subject === 'nodes' || subject === 'rollout'
        ? [`skep ${CLUSTER_RETRIES[subject]}.`]
        : [
            'skep retries everything that has failed in the cluster.',
            ...RETRY_EFFECTS.map(([, text]) => `It ${text}.`),
          ];
    },
  },
  pause: {
    label: 'Pause',
    command: 'pause',
    effects: ({ metadata: { name }, status }) => [
      `skep only observes ${name} and reports its status. It makes no changes, including self-healing, until the cluster is resumed.`,
      ...status.holds
        .filter((hold) => hold.ask === 'resume' && !isTakeover(hold))
        .map(({ why }) => `The cluster is ${why}. The longest pause applies. Resume to cancel all pauses.`),
    ],
  },
  abort: {
    label: 'Stop the rollout',
    command: 'abort',
    effects: () => [
      'skep finishes the node in progress and does not start another.',
      'The rollout continues when the spec changes, or on request.',
    ],
  },
  rollback: {
    label: 'Roll back',
    command: 'rollback',
    effects({ metadata, status }, change, commits = null) {
      const stack = stackToRollBack(status, change);
      if (!stack) return [];
      const [target] = stack.rollbackTargets ?? [];
      return [
        `skep returns ${stack.name} to ${describeLastHealthy(stack)}, and removes the services that were added since.`,
        ...describeChanges(target ?? { steps: [] }, status.imageLabels).map((change) => `Step: ${change}`),
        ...(target ? describeJobsSince(metadata.name, target) : []),
        'Jobs do not run again, and no data is restored. Changing the image of a service with data needs another confirmation.',
        'The stack stays there until its files change.',
        ...revertAdvice(status, stack, commits),
      ];
    },
  },
  rebalance: {
    label: 'Rebalance services',
    command: 'rebalance',
    effects: () => [
      'skep restarts services whose tasks are unevenly distributed, one at a time, following their update policy and within maintenance windows.',
    ],
  },
};

/** Undefined if the stack's files have changed since the request was offered, or it is rolled back already. */
export const stackToRollBack = ({ stacks }: ClusterStatus, change?: string): StackStatus | undefined =>
  stacks?.find((stack) => canRollBack(stack) && rollbackRequestOf(stack) === change);

/** The risks that the operator must accept before this action, and the reason if skep would refuse it. */
export function cautionsOf(kind: ActionKind, { metadata, status }: StatusFile, change?: string) {
  if (kind === 'confirm-change') {
    const isDestructive = releasedBy(kind, status, change).some(isButtonDestructive);
    return { risks: isDestructive ? ['Risk: this confirmation can lose data.'] : [], refusal: null };
  }
  const stack = kind === 'rollback' ? stackToRollBack(status, change) : undefined;
  const [target] = stack?.rollbackTargets ?? [];
  const refused = target && refusalOf(target);
  if (!stack || !refused) return { risks: target ? describeRisks(target) : [], refusal: null };
  const command = SKEP.rollback(metadata.name, stack.name, { services: refused.others });
  const others = refused.others.length > 0 ? `; to review a rollback of the other services, run ${command}` : '';
  return { risks: [], refusal: `The stack cannot be rolled back: ${refused.why}${others}` };
}

/** The `change` of a retry that is limited to this stack. Undefined if none is on offer. */
export const stackRetryOf = (status: ClusterStatus, { name, isRetryable }: StackStatus): RetrySubject | undefined =>
  isRetryable && acceptsScopedRequests(status) ? `stack/${name}` : undefined;

export const stackToRetry = (status: ClusterStatus, change?: string): StackStatus | undefined =>
  status.stacks?.find((stack) => change !== undefined && stackRetryOf(status, stack) === change);

/** The button of a hold retries nothing else. A hold that names no subject is about nodes. */
export function retrySubjectOf(status: ClusterStatus, change?: string): RetrySubject | undefined {
  const stack = stackToRetry(status, change);
  if (stack) return stackRetryOf(status, stack);
  if (change === 'rollout') return releasedBy('retry', status, change).length > 0 ? change : undefined;
  return acceptsScopedRequests(status) && status.holds.some(({ ask }) => ask === 'retry') ? 'nodes' : undefined;
}

/** Whether releasing the hold takes the cluster over from another controller. */
const isTakeover = ({ reason, ask }: ShownHold): boolean =>
  ['NewerWriter', 'ManagedElsewhere'].includes(reason) && ask === 'resume';

export const isActionKind = (kind: string): kind is ActionKind => Object.hasOwn(WEB_ACTIONS, kind);
const isRelease = (kind: ActionKind): kind is HoldReleaseIntent =>
  (HOLD_RELEASE_INTENTS as readonly string[]).includes(kind);

/** The holds that this request would release. */
export const releasedBy = (kind: ActionKind, status: ClusterStatus, change?: string): readonly ShownHold[] =>
  shownHoldsOf(status).filter(
    (hold) => hold.ask === kind && (hold.change === change || (kind !== 'confirm-change' && kind !== 'retry')),
  );

/** Whether the request starts the cluster's deletion grace period. */
export const startsDeletion = (kind: ActionKind, { status }: StatusFile): boolean =>
  releasedBy(kind, status).some((hold) => hold.beginsDeletion);

/** The currently relevant actions that release no hold. */
export function otherActions({ phase, holds, nodes, lastProblem }: ClusterStatus): readonly ActionKind[] {
  if (phase === 'Deleted' || phase === 'Deleting' || phase === 'Pending') return [];
  const isPaused = holds.some(({ ask }) => ask === 'resume');
  // A hold of one node does not stop the replacement of the others.
  const continuesBesideHold =
    phase === 'Held' && !holds.some((hold) => hold.ask === 'rollout' || isSwarmWideHold(hold));
  const isRolling =
    (phase === 'Updating' || continuesBesideHold) &&
    nodes.some(({ name, outdated }) => outdated && !holds.some(({ machine }) => machine === name));
  // While the whole swarm is down, skep retries continuously, so no retry is offered.
  const hasFailed = lastProblem !== null && !holds.some((hold) => hold.ask === 'retry' || isSwarmWideHold(hold));
  return [
    ...(isRolling ? (['abort'] as const) : []),
    ...(hasFailed ? (['retry'] as const) : []),
    ...(phase === 'Ready' && nodes.length > 1 ? (['rebalance'] as const) : []),
    ...(isPaused ? [] : (['pause'] as const)),
  ];
}

const isRetrySubject = (change = ''): boolean => change === 'rollout' || change.startsWith('stack/');

/** Whether the action still has something to release. Other actions, except a rollback, are always allowed. */
export const isActionApplicable = (kind: ActionKind, status: ClusterStatus, change?: string): boolean =>
  (kind === 'rollback' ? stackToRollBack(status, change) !== undefined : !isRelease(kind)) ||
  (kind === 'retry' && (!isRetrySubject(change) || retrySubjectOf(status, change) === change)) ||
  (kind === 'confirm' && status.deletesAt !== undefined) ||
  (kind !== 'retry' && releasedBy(kind, status, change).length > 0);
