import { SKEP } from '../../../../model/commands.ts';
import { dataDiskOf, describeMissingDisk } from '../../../../model/data/data-disks.ts';
import { pendingRequests } from '../../../../model/data/requests.ts';
import { commandStep, diagnosed } from '../../../../model/diagnosis.ts';
import { AWAITING_RESTORE, isAwaitingRestore, withPinnedNode } from '../../../../model/policy/pinned-node.ts';
import type { LiveSettings } from '../../../../model/stack.ts';
import { servicesToHoldBack } from '../../backups/awaiting.ts';
import { backupMethodOf } from '../../backups/method.ts';
import { admit } from '../../data/admit.ts';
import { changeOf } from '../../data/change.ts';
import { STACK_RECHECK_MS, type StackPlan, type StackSituation } from '../stack-plan.ts';

/**
 * Keeps new services from starting empty if their data may be in a backup (`restoreBeforeStart`). The deploy step pins
 * them to a placeholder node, or waits until the repository has been listed. A plan without that step reports the wait
 * for the restore. Also holds a removal of services that the data checks in `admit` reject.
 */
export function withRestoreGate(stack: StackSituation, plan: StackPlan): StackPlan {
  const { steps = [] } = plan;
  if (steps.some((step) => step.kind === 'clean-deployment' && step.services.length > 0)) {
    // A commit that only removes services submits nothing, so it has not passed the gate yet.
    const { hold } = admit(changeOf(stack), []);
    if (hold) return { state: 'Held', ...hold };
  }
  if (!steps.some(({ kind }) => kind === 'deploy')) return { ...plan, ...waitingState(stack, plan) };
  const heldServices = servicesToHoldBack(stack.observed.name, stack.desired, stack.situation);
  if (heldServices === null) {
    const reason = 'skep is checking the backup repository for the data of its new services';
    return { state: 'Waiting', cause: reason, recheckMs: STACK_RECHECK_MS, needsListing: true };
  }
  return {
    ...plan,
    steps: steps.map((step) => (step.kind === 'deploy' ? { ...step, kept: withPins(step.kept, heldServices) } : step)),
  };
}

/** Pins these services to the placeholder node `AWAITING_RESTORE`, so that Docker starts none of their tasks. */
function withPins(settings: LiveSettings, heldServices: readonly string[]): LiveSettings {
  const pinned = heldServices.map((name) => {
    const current = settings[name] ?? { constraints: [], labels: {} };
    return [name, { ...current, ...withPinnedNode(current, AWAITING_RESTORE) }] as const;
  });
  return { ...settings, ...Object.fromEntries(pinned) };
}

/**
 * Overrides the stack's state while one of its services awaits or undergoes a restore. Empty if the state stands. Other
 * services of the stack fail while their database waits, so the wait is the cause to report.
 */
function waitingState(
  { liveServices, situation, observed, desired }: StackSituation,
  { state }: StackPlan,
): Partial<StackPlan> {
  const { hash, attempt } = situation.record.deployments?.[observed.name] ?? {};
  // In an ordered stack, later waves wait for a service that awaits its restore.
  const isDeployed = hash === desired.hash || (attempt?.hash === desired.hash && attempt.queued !== undefined);
  if (!isDeployed || state === 'Held') return {};
  const { operation } = situation.record.backups ?? {};
  const beingRestored = [
    ...(operation?.kind === 'restore' ? [operation.service] : []),
    ...pendingRequests(situation.record).flatMap(({ ref, service }) => (ref.kind === 'Backup' ? [] : [service])),
  ].filter((name) => liveServices.some((service) => service.name === name));
  if (beingRestored.length > 0 && state !== 'Healthy')
    return { state: 'Waiting', ...diagnosed(`${beingRestored[0]} is being restored`), recheckMs: STACK_RECHECK_MS };
  const awaitingRestore = liveServices.filter(isAwaitingRestore).map(({ name }) => name);
  if (awaitingRestore.length === 0) return {};
  const { backups } = situation.record;
  const diskOf = (name: string | undefined) => {
    const service = liveServices.find((candidate) => candidate.name === name);
    return service && dataDiskOf(service, situation.copies);
  };
  const lacksBackup = (name: string): boolean => diskOf(name)?.missing !== undefined && !backups?.services[name];
  const withoutBackup = awaitingRestore.find(lacksBackup);
  const disk = awaitingRestore.some((name) => backups?.services[name]) ? undefined : diskOf(withoutBackup);
  if (disk)
    return {
      state: 'Held',
      ...diagnosed(
        `${withoutBackup} will not start, because ${describeMissingDisk(disk)}`,
        commandStep('see the hold DataMissing in ', SKEP.status(situation.record.cluster)),
      ),
    };
  const { cluster } = situation.record;
  // Otherwise the wait is for the files of a move.
  const canRestore = situation.swarm.services.some((service) => isAwaitingRestore(service) && backupMethodOf(service));
  const step = canRestore
    ? commandStep('run ', SKEP.restore(cluster))
    : commandStep(`see the steps for the data of ${awaitingRestore[0]} in `, SKEP.status(cluster));
  const remedy = situation.desired.spec.spec.backups ? step : 'add spec.backups to the cluster spec again';
  const restorable = awaitingRestore.filter((name) => !lacksBackup(name));
  return { state: 'Held', ...diagnosed(`${restorable.join(', ')} will not start without a restore`, remedy) };
}

/**
 * When a data operation other than a backup, such as a restore, last ended for a service of the stack, or 0. The
 * stack's timeout counts from then.
 */
export const lastRestoredAt = ({ liveServices, situation }: StackSituation): number =>
  Math.max(
    0,
    ...(situation.record.backups?.results ?? [])
      .filter(({ kind, service }) => kind !== 'Backup' && liveServices.some(({ name }) => name === service))
      .map(({ endedAt }) => endedAt),
  );
