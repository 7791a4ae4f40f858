import type { NextStep } from './diagnosis.ts';

export interface HoldKind {
  /**
   * What clears the hold. `operator`: only a file, an intent or the record. `world`: also a change in a machine or the
   * swarm, which may not trigger an event, so skep polls.
   */
  readonly clearedBy: 'operator' | 'world';
  /** True if the hold only blocks replacing serving nodes. Other nodes are still removed. */
  readonly blocksOnlyReplacement?: true;
  /** True if an operator requested the hold, so it raises no alert. */
  readonly isWished?: true;
  /** True if the hold never occurs in simulated clusters. */
  readonly isNeverSimulated?: true;
}

/** Hold reasons (safety.md 7). Each has a heading in docs/holds.md. */
export const HOLDS = {
  Paused: { clearedBy: 'world', isWished: true },
  DeletionHeld: { clearedBy: 'operator' },
  ReplacementHeld: { clearedBy: 'world', blocksOnlyReplacement: true },
  DrainTimedOut: { clearedBy: 'world' },
  LocalDataHeld: { clearedBy: 'world' },
  DataMissing: { clearedBy: 'world' },
  Unplaceable: { clearedBy: 'world' },
  CanaryFailed: { clearedBy: 'world', blocksOnlyReplacement: true },
  Braked: { clearedBy: 'world', blocksOnlyReplacement: true },
  QuorumLost: { clearedBy: 'world' },
  OutsideWindow: { clearedBy: 'world', isWished: true },
  SpecInvalid: { clearedBy: 'operator' },
  NameConflict: { clearedBy: 'operator' },
  IdentityConflict: { clearedBy: 'world' },
  Locked: { clearedBy: 'world' },
  NewerWriter: { clearedBy: 'operator' },
  ManagedElsewhere: { clearedBy: 'operator', isNeverSimulated: true },
  SourceBehind: { clearedBy: 'operator' },
  StartupFailed: { clearedBy: 'world', blocksOnlyReplacement: true },
  StackNeedsHuman: { clearedBy: 'world', isNeverSimulated: true },
  HostNeeded: { clearedBy: 'world', isNeverSimulated: true },
  MembershipUnsettled: { clearedBy: 'world' },
  SwarmUnreachable: { clearedBy: 'world' },
} as const satisfies Record<string, HoldKind>;

export type HoldReason = keyof typeof HOLDS;
export const HOLD_REASONS = Object.keys(HOLDS) as [HoldReason, ...HoldReason[]];
export const holdKind = (reason: HoldReason): HoldKind => HOLDS[reason];
/** Whether the hold means that the whole swarm is down. Such holds are reported first. */
export const isSwarmWideHold = ({ reason }: { readonly reason: string }): boolean =>
  reason === 'QuorumLost' || reason === 'SwarmUnreachable';
/** Whether the hold ends by itself when a maintenance window opens. Such a hold is no failure. */
export const isScheduledHold = ({ opensAt }: { readonly opensAt?: string | undefined }): boolean =>
  opensAt !== undefined;
/** The page that explains the reason. The package ships docs/. */
export const holdPage = (reason: string): string => `docs/holds.md#${reason.toLowerCase()}`;
/** Reasons written by earlier versions, which are still accepted on read. */
export const FORMER_HOLD_REASONS = ['NotYet'] as const;

/** Kinds of intents that release holds. */
export const HOLD_RELEASE_INTENTS = ['confirm', 'confirm-change', 'resume', 'rollout', 'retry'] as const;
export type HoldReleaseIntent = (typeof HOLD_RELEASE_INTENTS)[number];

/** A step that is blocked until an operator approves it or conditions change. */
export interface Hold {
  readonly reason: HoldReason;
  /** What is held, e.g. `remove demo-web-x1y2`. */
  readonly what: string;
  /** A one-sentence explanation. */
  readonly why: string;
  /** The command, edit or event that releases it. */
  readonly release: string;
  /** The parts of `release`. `clearedBy` writes both. */
  readonly nextSteps: readonly NextStep[];
  /** The digest of the held change, for `skep confirm NAME --change`. Omitted for other holds. */
  readonly change?: string;
  /** True if releasing the hold starts the cluster's deletion grace period. */
  readonly beginsDeletion?: true;
  /** True if an operator requested this hold, although its reason normally raises an alert. */
  readonly isWished?: true;
  /** For `OutsideWindow`: when the next window opens, in ISO 8601. Omitted if there is none. */
  readonly opensAt?: string;
  /** For `LocalDataHeld`: the machine that has the data. */
  readonly machine?: string;
  /** For a hold on the data of a whole node whose advice may be refined: why the node is due to leave. */
  readonly purpose?: 'remove' | 'replace';
  /** For `StackNeedsHuman`: the Auto Scaling group that someone deleted. */
  readonly group?: string;
  /** True if `skep release` paused the cluster. */
  readonly isReleasing?: true;
  /** For a deletion that awaits confirmation: how to cancel it and retain the cluster. */
  readonly toKeep?: string;
  /** The intent that releases the hold; `release` has the command. Omitted if no intent alone releases it. */
  readonly ask?: HoldReleaseIntent;
}
