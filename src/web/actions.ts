import { SKEP } from '../model/commands.ts';
import { HOLD_RELEASE_INTENTS, type HoldReleaseIntent, isSwarmWideHold } from '../model/hold.ts';
import { usesExistingMachines } from '../model/provider-traits.ts';
import type { Intent } from '../model/record.ts';
import type { ClusterStatus, StatusFile } from '../model/status/status.ts';
import { describeDeletionImpact } from '../report/deletion-impact.ts';

/**
 * The actions available in the web UI. Recovery, backups, reboots and scaling need more than a click, so they are
 * CLI-only.
 */
export type ActionKind = Exclude<
  Intent['kind'],
  'recover' | 'backup' | 'scale' | 'reboot' | 'save' | 'restore' | 'move'
>;
export type Hold = ClusterStatus['holds'][number];

interface WebAction {
  /** The button label. */
  readonly label: string;
  /** The CLI command, without the cluster name. */
  readonly command: string;
  /** Sentences that describe the effects. */
  effects(file: StatusFile): readonly string[];
  /** True if the action permanently deletes something. */
  readonly isFinal?: true;
}

export const WEB_ACTIONS: { readonly [K in ActionKind]: WebAction } = {
  confirm: {
    label: 'Delete the cluster',
    command: 'confirm',
    effects: (file) => [
      describeDeletionImpact(file),
      ...(usesExistingMachines(file.status.provider)
        ? [`To keep the swarm, put the document back and type: ${SKEP.release(file.metadata.name)}`]
        : []),
      'This counts only while its document is gone. Put the document back, and the cluster stays.',
    ],
    isFinal: true,
  },
  'confirm-change': {
    label: 'Agree to the change',
    command: 'confirm',
    effects: () => ['skep makes this change, once. A different change needs its own confirmation.'],
  },
  resume: {
    label: 'Resume',
    command: 'resume',
    effects: (file) =>
      file.status.holds.some(isTakeover)
        ? [
            `This skep keeps ${file.metadata.name} from now on, and the other one changes nothing there any more.`,
            'End the other one first: what it has begun may still happen.',
          ]
        : beginsDeletion('resume', file)
          ? [
              `This begins the deletion of ${file.metadata.name}. skep waits as long as is said above.`,
              'Until then you can put its document back, or pause it again. To delete it sooner, resume and then type its name.',
            ]
          : [
              `skep takes care of ${file.metadata.name} again: it heals nodes, and changes what differs from its document.`,
            ],
  },
  rollout: {
    label: 'Go on now',
    command: 'rollout --now',
    effects: () => [
      'skep goes on with the rollout at once: outside maintenance windows too, and without waiting for each node to settle.',
      'Nodes are still replaced one after another, and never more than the rollout allows.',
      'This counts until all is as declared or the document changes.',
    ],
  },
  retry: {
    label: 'Try again',
    command: 'retry',
    effects: () => ['skep tries again now what failed, and counts attempts from zero.'],
  },
  pause: {
    label: 'Pause',
    command: 'pause',
    effects: ({ metadata: { name }, status }) => [
      `skep only looks at ${name} and reports. It changes nothing, so it heals nothing either, until somebody resumes.`,
      ...status.holds
        .filter((hold) => hold.ask === 'resume' && !isTakeover(hold))
        .map(({ why }) => `It is ${why}. The longest pause counts. To end all of them, resume.`),
    ],
  },
  abort: {
    label: 'Stop the rollout',
    command: 'abort',
    effects: () => [
      'skep finishes the node that it has begun, and begins no other.',
      'The rollout goes on when the document changes, or when somebody says so.',
    ],
  },
  rebalance: {
    label: 'Spread services',
    command: 'rebalance',
    effects: () => [
      'skep restarts services whose tasks are spread unevenly, one at a time, as their update policy says, within maintenance windows.',
    ],
  },
};

/** Whether releasing the hold takes the cluster over from another controller. */
const isTakeover = ({ reason, ask }: Hold): boolean => reason === 'NewerWriter' && ask === 'resume';

export const isActionKind = (kind: string): kind is ActionKind => Object.hasOwn(WEB_ACTIONS, kind);
const isRelease = (kind: ActionKind): kind is HoldReleaseIntent =>
  (HOLD_RELEASE_INTENTS as readonly string[]).includes(kind);

/** The holds that this request would release. */
export const releasedBy = (kind: ActionKind, { holds }: ClusterStatus, change?: string): readonly Hold[] =>
  holds.filter((hold) => hold.ask === kind && (kind !== 'confirm-change' || hold.change === change));

/** Whether the request starts the cluster's deletion grace period. */
export const beginsDeletion = (kind: ActionKind, { status }: StatusFile): boolean =>
  releasedBy(kind, status).some((hold) => hold.beginsDeletion);

/** The currently relevant actions that release no hold. */
export function otherActions({ phase, holds, nodes, lastProblem }: ClusterStatus): readonly ActionKind[] {
  if (phase === 'Deleted' || phase === 'Deleting' || phase === 'Pending') return [];
  const isPaused = holds.some(({ ask }) => ask === 'resume');
  const isRolling = phase === 'Updating' && nodes.some(({ outdated }) => outdated);
  // While the whole swarm is down, skep retries continuously, so no retry is offered.
  const hasFailed = lastProblem !== null && !holds.some((hold) => hold.ask === 'retry' || isSwarmWideHold(hold));
  return [
    ...(isRolling ? (['abort'] as const) : []),
    ...(hasFailed ? (['retry'] as const) : []),
    ...(phase === 'Ready' && nodes.length > 1 ? (['rebalance'] as const) : []),
    ...(isPaused ? [] : (['pause'] as const)),
  ];
}

/** Whether the action still has something to release. Actions that release no holds are always allowed. */
export const isActionApplicable = (kind: ActionKind, status: ClusterStatus, change?: string): boolean =>
  !isRelease(kind) ||
  kind === 'retry' ||
  (kind === 'confirm' && status.deletesAt !== undefined) ||
  releasedBy(kind, status, change).length > 0;
