import { SKEP } from '../../../../model/commands.ts';
import { commandStep, diagnosed } from '../../../../model/diagnosis.ts';
import { withoutDigest } from '../../../../model/image-reference.ts';
import { formatUtcTime } from '../../../../model/iso-time.ts';
import type { Difference } from '../../../../model/plan.ts';
import type { StackRecord } from '../../../../model/stack-record.ts';
import { LABEL } from '../../../../model/swarm/labels.ts';
import { REPLICAS_FIELD } from '../../../../model/swarm/spec-fields.ts';
import type { LiveSituation } from '../../situation.ts';
import { isScheduledJobRunning } from '../deployment/deploying.ts';
import { deployNextWave } from '../deployment/order.ts';
import { isCleanedUp } from '../deployment/progress.ts';
import { differingFields, isComparable, servicePairsOf } from '../diff/comparison.ts';
import { declaredStacksOf } from '../diff/differences.ts';
import {
  backoffKeyOf,
  remainingBackoffMs,
  STACK_RECHECK_MS,
  type StackPlan,
  type StackSituation,
} from '../stack-plan.ts';
import { inheritedDrift, inheritedDriftHold, refreshBaseline } from './baseline.ts';

/** Services that differ from their files although the files did not change. */

/** The first mismatch may be a manual change right after the deployment. After the second, redeploying is futile. */
const MAX_MISMATCHES = 2;

interface DriftedService {
  readonly name: string;
  /** Null if the service is missing. Empty if the fields are unknown. */
  readonly fields: readonly string[] | null;
  /** Consecutive deployments that left this difference. 0 if the service changed after the last one. */
  readonly mismatches: number;
  /** An operator has undone the upgrade to the declared image. */
  readonly isUndone?: boolean;
}

/**
 * The declared services that are missing, have changed since their deployment, or never matched their files. Includes
 * services with a different version, because Docker forgets a rollback if the service is changed during it.
 */
function driftedServices(stack: StackSituation, stackRecord: StackRecord): readonly DriftedService[] {
  return stack.desired.services.flatMap((declared): readonly DriftedService[] => {
    const { name, hash } = declared;
    const service = stack.liveServices.find((candidate) => candidate.name === name);
    if (!service) return [{ name, fields: null, mismatches: 0 }];
    const isUnchanged =
      service.labels[LABEL.deployed] === hash && (service.deployment?.specHash ?? '') === stackRecord.services[name];
    const mismatches = stackRecord.mismatches?.[name];
    if (isUnchanged && mismatches === undefined) return [];
    const fields = differingFields(declared, service, stack, stackRecord.verified?.[name]);
    const replacedImage = stack.situation.record.backups?.services[name]?.aside?.setup?.image;
    const isUndone =
      replacedImage !== undefined &&
      declared.image !== undefined &&
      withoutDigest(replacedImage) === withoutDigest(declared.image);
    return [{ name, fields, mismatches: isUnchanged ? (mismatches ?? 0) : 0, isUndone }];
  });
}

/**
 * Lists the drifted services and their fields, grouped by cause: a manual change, an undone database upgrade, or a
 * deployment that left the difference in place.
 */
function describeDrift(drifted: readonly DriftedService[]): string {
  const list = (heading: string, services: readonly DriftedService[]): readonly string[] => {
    const items = services.map(({ name, fields }) =>
      fields === null ? `${name} is missing` : fields.length > 0 ? `${name} (${fields.join(', ')})` : name,
    );
    return items.length > 0 ? [`${heading}: ${items.join(', ')}`] : [];
  };
  const changed = drifted.filter(({ mismatches }) => mismatches === 0);
  const undone = changed.filter(({ isUndone }) => isUndone);
  const uncorrected = drifted.filter(({ mismatches }) => mismatches > 0);
  return [
    ...list(
      'changed manually',
      changed.filter((service) => !undone.includes(service)),
    ),
    ...list('the upgrade was undone, but is still in the compose file', undone),
    ...list('still different after the deployment', uncorrected),
  ].join('; ');
}

/**
 * Whether the stack has no services because it was last deployed to a swarm that `skep recover --start-over` abandoned.
 * It is then redeployed even with `drift: Report`.
 */
function wasLostWithSwarm({ liveServices, situation }: StackSituation, { at }: StackRecord): boolean {
  const { recoveredAt, firstReadyAt } = situation.record;
  if (!recoveredAt || liveServices.length > 0) return false;
  // Only a new swarm resets firstReadyAt.
  return at < recoveredAt && (firstReadyAt === null || firstReadyAt >= recoveredAt);
}

/**
 * Plans the response to drift: reports it with `drift: Report`, and otherwise redeploys the drifted services once no
 * update, job run or backoff is in the way. Gives up after `MAX_MISMATCHES` deployments, and holds an `inheritedDrift`
 * for confirmation. Otherwise null if no service has drifted, or the deployment is still updating.
 */
export function evaluateDrift(stack: StackSituation, stackRecord: StackRecord): StackPlan | null {
  const { observed, desired, situation, declared } = stack;
  if (wasLostWithSwarm(stack, stackRecord)) {
    const all = desired.services.map(({ name }) => name);
    return deployNextWave(stack, all, 'its services were lost with the previous swarm', stackRecord);
  }
  const inherited = inheritedDrift(stack, stackRecord);
  const drifted = driftedServices(stack, stackRecord).filter(({ name }) => !inherited?.names.includes(name));
  const isUpdating = stack.liveServices.some(
    (service) => service.updating && !hasUnschedulableTask(service.id, situation),
  );
  const count = situation.record.corrections[backoffKeyOf({ stack: observed.name, hash: desired.hash })]?.count ?? 0;
  const report = (difference: string, response: string) => ({
    what: `stack ${observed.name}`,
    difference,
    answer: response,
    count,
  });
  if (declared.drift === 'Report' && inherited) {
    const description = describeDrift([...drifted, { name: inherited.description, fields: [], mismatches: 0 }]);
    return { state: 'Drifted', cause: description, drift: report(description, ONLY_REPORTED) };
  }
  if (drifted.length === 0 || (isUpdating && !isCleanedUp(stackRecord)))
    return (
      inherited && {
        ...inheritedDriftHold(situation.record.cluster, inherited),
        drift: report(inherited.description, 'held for confirmation'),
      }
    );
  const description = describeDrift(drifted);
  const hint = drifted.some((service) => mayBeScaled(service, stack)) ? AUTOSCALER_HINT : '';
  if (declared.drift === 'Report')
    return { state: 'Drifted', cause: description, drift: report(description, ONLY_REPORTED + hint) };
  const driftedPlan = (response: string, recheckMs: number): StackPlan => ({
    state: 'Drifted',
    cause: description,
    details: [response],
    drift: report(description, response),
    recheckMs,
  });
  const correctable = drifted.flatMap(({ name, mismatches }) => (mismatches < MAX_MISMATCHES ? name : []));
  if (correctable.length === 0) {
    const retry = commandStep(
      'the engine may not support the setting: correct the file, or run ',
      SKEP.retry(situation.record.cluster, `stack/${observed.name}`),
    );
    return {
      state: 'Drifted',
      ...diagnosed(description, retry),
      drift: report(description, retry.text),
      isRetryable: true,
    };
  }
  if (isUpdating || correctable.some((name) => isScheduledJobRunning(name, stack)))
    return driftedPlan(`skep redeploys the stack after the current ${isUpdating ? 'update' : 'run'}`, STACK_RECHECK_MS);
  const dueMs = remainingBackoffMs(observed.name, desired.hash, situation);
  if (dueMs > 0)
    return driftedPlan(`skep redeploys the stack at ${formatUtcTime(situation.now + dueMs)}${hint}`, dueMs);
  const correction = deployNextWave(stack, correctable, description, stackRecord);
  if (!correction.steps) return { ...correction, drift: report(description, 'the correction is held') };
  return { ...correction, isAgain: true, drift: report(description, `skep redeploys the stack${hint}`) };
}

const ONLY_REPORTED = 'not corrected because drift is Report';
const AUTOSCALER_HINT = `; if an autoscaler sets the replicas, add the label ${LABEL.replicas}: live to the file`;

/** Whether an autoscaler may have caused the drift: the replica count differs, or the fields cannot be compared. */
const mayBeScaled = ({ name, fields }: DriftedService, stack: StackSituation): boolean =>
  fields?.includes(REPLICAS_FIELD) ||
  stack.liveServices.some((service) => service.name === name && !isComparable(service, stack));

/** Whether the service has a pending task. An update with such a task never ends, so skep does not wait for it. */
const hasUnschedulableTask = (id: string, { swarm }: LiveSituation): boolean =>
  swarm.tasks.some(
    ({ serviceId, state, desired }) => serviceId === id && state === 'pending' && desired !== 'shutdown',
  );

/**
 * Lists the services that differ from their unchanged files, for the user-facing diff, whatever the stack's state.
 * `serviceDifferences` lists missing services and changed files.
 */
export function driftDifferences(situation: LiveSituation): readonly Difference[] {
  return declaredStacksOf(situation).flatMap((stack): readonly Difference[] => {
    const { observed, declared } = stack;
    const previous = situation.record.deployments?.[observed.name];
    const stackRecord = previous && refreshBaseline(stack, previous);
    const drifted = stackRecord
      ? driftedServices(stack, stackRecord).filter(({ name }) => name in stackRecord.services)
      : [];
    const inherited = inheritedDrift(stack, stackRecord)?.names ?? [];
    return servicePairsOf(stack).flatMap(([desiredService, service]): readonly Difference[] => {
      const { name, hash } = desiredService;
      const isDrifted = inherited.includes(name) || drifted.some((other) => other.name === name);
      if (!isDrifted || service.labels[LABEL.deployed] !== hash) return [];
      const fields = differingFields(desiredService, service, stack, stackRecord?.verified?.[name]);
      const description = `differs from its files${fields.length > 0 ? `: ${fields.join(', ')}` : ''}`;
      return declared.drift === 'Report'
        ? [{ sign: '!', subject: `service ${name}`, change: `${description}; ${ONLY_REPORTED}` }]
        : [{ sign: '~', subject: `service ${name}`, change: description }];
    });
  });
}
