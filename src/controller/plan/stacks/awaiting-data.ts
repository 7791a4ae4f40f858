import { SKEP } from '../../../model/commands.ts';
import { pendingRequests } from '../../../model/data/requests.ts';
import { AWAITING_RESTORE, isAwaitingRestore, withPinnedNode } from '../../../model/policy/pinned-node.ts';
import type { LiveSettings } from '../../../model/stack.ts';
import { servicesToHoldBack } from '../backups/awaiting.ts';
import { STACK_RECHECK_MS, type StackPlan, type StackSituation } from './verdict.ts';

/**
 * Applies restore-before-start to a stack: a deployment pins the services that await a restore, and the stack's state
 * reports why.
 */
export function withRestoreGate(one: StackSituation, verdict: StackPlan): StackPlan {
  const { steps = [] } = verdict;
  if (!steps.some(({ kind }) => kind === 'deploy')) return { ...verdict, ...waitingState(one, verdict) };
  const held = servicesToHoldBack(one.desired, one.at);
  if (held === null) {
    const because = 'skep is checking the backup repository for the data of its new services';
    return { state: 'Waiting', because, recheckMs: STACK_RECHECK_MS, needsListing: true };
  }
  return {
    ...verdict,
    steps: steps.map((step) => (step.kind === 'deploy' ? { ...step, kept: withPins(step.kept, held) } : step)),
  };
}

function withPins(kept: LiveSettings, held: readonly string[]): LiveSettings {
  const pinned = held.map((name) => {
    const before = kept[name] ?? { constraints: [], labels: {} };
    return [name, { ...before, ...withPinnedNode(before, AWAITING_RESTORE) }] as const;
  });
  return { ...kept, ...Object.fromEntries(pinned) };
}

/** Other services of the stack fail while their database waits, so the wait is the cause to report. */
function waitingState({ seen, at, look, desired }: StackSituation, { state }: StackPlan): Partial<StackPlan> {
  const isDeployed = at.record.deployments?.[look.name]?.hash === desired.hash;
  if (!isDeployed || state === 'Held') return {};
  const { operation } = at.record.backups ?? {};
  const requested = [
    ...(operation?.kind === 'restore' ? [operation.service] : []),
    ...pendingRequests(at.record).flatMap(({ ref, service }) => (ref.kind === 'Backup' ? [] : [service])),
  ].filter((name) => seen.some((service) => service.name === name));
  if (requested.length > 0 && state !== 'Healthy')
    return { state: 'Waiting', because: `${requested[0]} is being restored`, recheckMs: STACK_RECHECK_MS };
  const waiting = seen.filter(isAwaitingRestore).map(({ name }) => name);
  if (waiting.length === 0) return {};
  const remedy = at.desired.spec.spec.backups
    ? `run ${SKEP.restore(at.record.cluster)}`
    : 'add spec.backups to the cluster spec again';
  return { state: 'Held', because: `${waiting.join(', ')} will not start without a restore: ${remedy}` };
}

/** When a service of the stack was last restored, which restarts the stack's timeout. */
export const lastRestoredAt = ({ seen, at }: StackSituation): number =>
  Math.max(
    0,
    ...(at.record.backups?.results ?? [])
      .filter(({ kind, service }) => kind !== 'Backup' && seen.some(({ name }) => name === service))
      .map(({ endedAt }) => endedAt),
  );
