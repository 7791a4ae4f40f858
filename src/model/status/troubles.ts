import { HOLDS, type HoldKind } from '../hold.ts';
import { comingDeletion, DOCUMENT_MISSING } from './coming-deletion.ts';
import type { ClusterStatus } from './status.ts';

/** A problem that needs an operator's attention. */
export interface Trouble {
  /** A hold reason, or another identifier that is stable while the problem lasts. */
  readonly reason: string;
  /** A human-readable sentence, which may contain times. */
  readonly because: string;
}

type Told = Pick<
  ClusterStatus,
  'phase' | 'because' | 'holds' | 'conditions' | 'stacks' | 'simulated' | 'deletesAt' | 'notices'
>;

/** The reasons of holds that an operator requested. */
const WISHED: readonly string[] = Object.entries<HoldKind>(HOLDS)
  .filter(([, { isWished }]) => isWished)
  .map(([reason]) => reason);

/** Not a fault: the cluster's deletion awaits confirmation. */
export const WAITS_FOR_WORD = 'DeletionHeld';

/** Stack states that clear only when an operator acts or a node returns. */
const STACK_TROUBLES: readonly string[] = ['Degraded', 'Failed', 'RolledBack', 'Held'];

/** Problems that would otherwise go unnoticed until a backup or a job's result is needed. */
const QUIET_TROUBLES: readonly string[] = ['BackupOld', 'BackupShrank', 'RestoreOld', 'DataNodeLost', 'JobMissed'];

/**
 * skep repairs most problems faster than this, and then sends no alert. A problem that recurs within this time counts
 * as ongoing.
 */
export const LASTS_MS = 120_000;
/**
 * Problems with a shorter delay: skep cannot repair a lost quorum itself, and a deletion proceeds without a response.
 */
const TOLD_AFTER_MS: Readonly<Record<string, number>> = { QuorumLost: 30_000, [DOCUMENT_MISSING]: 0 };

/** How long a problem must last before it triggers an alert. */
export const tellAfterMs = (reason: string): number => TOLD_AFTER_MS[reason] ?? LASTS_MS;

/**
 * A cluster's problems, one per reason, with a pending deletion first. A healthy rollout, a pause and a closed
 * maintenance window are not problems.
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
  // A cluster that was never ready has no hold when a step is refused.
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
