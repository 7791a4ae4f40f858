import { HOLDS, type HoldKind } from '../hold.ts';
import { comingDeletion, DOCUMENT_MISSING } from './coming-deletion.ts';
import type { ClusterStatus } from './status.ts';

/** What a person should look at. */
export interface Trouble {
  /** The reason of a hold, or another word that stays the same while the trouble lasts. */
  readonly reason: string;
  /** A sentence, for people. It may hold times. */
  readonly because: string;
}

type Told = Pick<
  ClusterStatus,
  'phase' | 'because' | 'holds' | 'conditions' | 'stacks' | 'simulated' | 'deletesAt' | 'notices'
>;

/** Reasons of holds that an operator asked for. */
const WISHED: readonly string[] = Object.entries<HoldKind>(HOLDS)
  .filter(([, { isWished }]) => isWished)
  .map(([reason]) => reason);

/** Nothing is wrong with the cluster: skep asks whether to delete it. */
export const WAITS_FOR_WORD = 'DeletionHeld';

/** States of a stack that end only when a person or a node comes back. */
const STACK_TROUBLES: readonly string[] = ['Degraded', 'Failed', 'RolledBack', 'Held'];

/** Nobody looks for these until the day on which a backup, or what a job was to do, is needed. */
const QUIET_TROUBLES: readonly string[] = ['BackupOld', 'BackupShrank', 'RestoreOld', 'DataNodeLost', 'JobMissed'];

/** skep mends most things faster than this, and reports nothing then. Trouble that comes back within this time was never over. */
export const LASTS_MS = 120_000;
/** Trouble that is reported sooner: skep cannot mend a lost quorum itself, and a deletion goes on without an answer. */
const TOLD_AFTER_MS: Readonly<Record<string, number>> = { QuorumLost: 30_000, [DOCUMENT_MISSING]: 0 };

/** How long a trouble has to last before people hear of it. */
export const tellAfterMs = (reason: string): number => TOLD_AFTER_MS[reason] ?? LASTS_MS;

/**
 * The troubles of a cluster, each reason once, a deletion that comes first. A rollout that goes well, a pause and a closed maintenance window are
 * none.
 */
export function troublesOf(status: Told): readonly Trouble[] {
  const { phase, because, holds, conditions, stacks = [], simulated, deletesAt, notices = [] } = status;
  const troubles = new Map<string, string>();
  if (deletesAt) troubles.set(DOCUMENT_MISSING, comingDeletion({ status }) ?? because);
  for (const { reason, what, why, release, isWished } of holds) {
    if (isWished || WISHED.includes(reason) || troubles.has(reason)) continue;
    const said =
      reason === WAITS_FOR_WORD
        ? `its document is gone, and skep keeps it until somebody decides, because ${why}. What you can do: ${release}`
        : `held: ${what}, because ${why}; what ends it: ${release}`;
    troubles.set(reason, said);
  }
  // A cluster that was never ready and is refused something has no hold.
  const stalled = conditions.find(({ type, status }) => type === 'Stalled' && status === 'True');
  if (phase === 'Degraded') troubles.set(phase, because);
  else if (stalled && holds.length === 0) troubles.set(stalled.reason, because);
  const stack = stacks.find(({ state }) => STACK_TROUBLES.includes(state));
  // Nothing is deployed to simulated clusters.
  if (stack && !simulated) troubles.set('StacksNotReady', `stack ${stack.name}: ${stack.because}`);
  for (const { kind, what, cure } of notices)
    if (QUIET_TROUBLES.includes(kind) && !simulated && !troubles.has(kind)) troubles.set(kind, `${what}: ${cure}`);
  return [...troubles].map(([reason, said]) => ({ reason, because: said }));
}
