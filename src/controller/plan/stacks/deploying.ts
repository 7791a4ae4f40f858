import { SKEP } from '../../../model/commands.ts';
import { formatUtcTime } from '../../../model/iso-time.ts';
import { isScheduled } from '../../../model/jobs/schedule.ts';
import { pinOf, withPin } from '../../../model/policy/pin.ts';
import { pinToNode } from '../../../model/policy/pinned-node.ts';
import { surgeOf } from '../../../model/policy/surge.ts';
import { takeoverDigest } from '../../../model/policy/takeover.ts';
import type { LiveSettings, StackRecord, StackState } from '../../../model/stack.ts';
import type { StackStep } from '../../../model/step.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { isJob, occupiesNode } from '../drains/placement.ts';
import type { LiveSituation } from '../situation.ts';
import { baselineAfter, baselineDuring, imagesToRestore, inheritedDrift, inheritedDriftHold } from './baseline.ts';
import { advisedLabels } from './comparison.ts';
import { dataStrandedBy } from './data-left.ts';
import {
  changedServices,
  describeChangedServices,
  servicesOf,
  takeoverRestartsOf,
  undeclaredServicesOf,
} from './differences.ts';
import { isUnderReplicated, needsForceUpdate } from './health.ts';
import { pinnedNodesOf } from './homes.ts';
import { hasJobFailed, isJobRunning } from './one-shot.ts';
import { displacementHold, isScaleUpOnly, obstacleHold, pinsOf } from './pins.ts';
import {
  backoffKeyOf,
  confirmation,
  isRetryRequested,
  remainingBackoffMs,
  STACK_RECHECK_MS,
  type StackPlan,
  type StackSituation,
} from './verdict.ts';

/**
 * After this many failed attempts (about 7 s) the stack is Failed, although retries continue. Earlier failures may be
 * transient.
 */
const ATTEMPTS_BEFORE_FAILED = 4;
/** Delay for an immediate requeue. */
const REQUEUE_MS = 50;

/** Plans a stack whose files are undeployed or partly deployed, or for which a retry was requested. */
export function evaluatePendingDeployment(
  stack: StackSituation,
  stackRecord: StackRecord | undefined,
  earlierStacks: readonly StackState[],
): StackPlan {
  const { observed, declared, desired, liveServices, situation } = stack;
  const { doing, last } = observed;
  const mismatched = Object.keys(stackRecord?.mismatches ?? {});
  const retriedServices =
    stackRecord !== undefined && isRetryRequested(stackRecord, situation)
      ? [...servicesToRetry(liveServices, situation), ...mismatched]
      : [];
  // Another controller may have deployed a different version since, in which case the record has that hash.
  const isDone =
    stackRecord?.hash === '' && last?.kind === 'deploy' && last.hash === desired.hash && last.problem === null;
  const changed = changedServices(stack, stackRecord?.services);
  const deployable = changed.filter(({ name }) => !isScheduledJobRunning(name, stack));
  const isDeployed =
    isDone && deployable.every(({ name }) => last.services === undefined || last.services.includes(name));
  if (
    doing === null &&
    changed.length > deployable.length &&
    (isDeployed || deployable.length + retriedServices.length === 0)
  ) {
    const names = changed.filter((service) => !deployable.includes(service)).map(({ name }) => name);
    return {
      state: 'Deploying',
      because: `waiting for the current job run to finish before updating: ${names.join(', ')}`,
      recheckMs: STACK_RECHECK_MS,
    };
  }
  // The controller may have died right after deploying. The services' labels then show that the deployment is done.
  if (doing === null && (isDeployed || deployable.length + retriedServices.length === 0))
    return {
      state: 'Deploying',
      because: 'its services were updated',
      recheckMs: REQUEUE_MS,
      note: deployedRecordOf(stack, stackRecord),
    };
  if (doing?.kind === 'deploy' && doing.hash === desired.hash)
    return { state: 'Deploying', because: 'Docker is updating the services', recheckMs: STACK_RECHECK_MS };
  const pendingDependencies = declared.after.filter(
    (name) =>
      !isSettled(
        earlierStacks.find((other) => other.name === name),
        situation,
      ),
  );
  if (pendingDependencies.length > 0)
    return {
      state: 'Waiting',
      because: `waiting for ${pendingDependencies.join(', ')} to be healthy`,
      waitsFor: 'Stacks',
    };
  const isUnmanaged =
    !stackRecord && liveServices.length > 0 && liveServices.every(({ labels }) => labels[LABEL.deployed] === undefined);
  if (isUnmanaged) {
    const takeoverPlan = takeoverHold(stack);
    if (takeoverPlan !== null) return takeoverPlan;
  }
  const reason =
    deployable.length === 0
      ? 'an operator requested a retry'
      : describeChangedServices(deployable, desired, liveServices, stackRecord);
  const failure = last?.kind === 'deploy' && last.hash === desired.hash ? last.problem : null;
  const dueMs = failure === null ? 0 : remainingBackoffMs(observed.name, desired.hash, situation);
  if (dueMs > 0) {
    const { count = 0 } =
      situation.record.corrections[backoffKeyOf({ stack: observed.name, hash: desired.hash })] ?? {};
    const message = `${failure}; retrying at ${formatUtcTime(situation.now + dueMs)}`;
    return { state: count < ATTEMPTS_BEFORE_FAILED ? 'Deploying' : 'Failed', because: message, recheckMs: dueMs };
  }
  const names = [
    ...deployable.map(({ name }) => name),
    ...retriedServices,
    ...unhealthyServices(liveServices, situation),
    ...servicesTouchedByOperation(stack),
  ];
  return { ...deploy(stack, names, reason, stackRecord), isAgain: failure !== null };
}

/** Whether the stacks after this one may be deployed. Drift is reported in preference to a running job. */
function isSettled(stack: StackState | undefined, { swarm }: LiveSituation): boolean {
  if (stack?.state !== 'Drifted') return stack?.state === 'Healthy' || stack?.state === 'Degraded';
  return !servicesOf(stack.name, swarm).some((service) => isJobRunning(service, swarm));
}

/** Unhealthy services, which a new version of the stack redeploys. Excludes jobs, which would run again. */
const unhealthyServices = (seen: readonly ServiceView[], { swarm }: LiveSituation): readonly string[] =>
  seen
    .filter((service) => !isJob(service) && !isScheduled(service.labels))
    .filter((service) => service.deployment?.stopped || isUnderReplicated(service, swarm))
    .map(({ name }) => name);

/** The services that `skep retry` redeploys. */
export const servicesToRetry = (seen: readonly ServiceView[], situation: LiveSituation): readonly string[] => [
  ...unhealthyServices(seen, situation),
  ...seen.filter(hasJobFailed).map(({ name }) => name),
];

/**
 * The services that the operation in progress, which this deployment cancels, may have changed since they were
 * observed. Excludes one-shot jobs: the label of a changed job shows whether it was submitted.
 */
function servicesTouchedByOperation({ observed: { doing }, desired }: StackSituation): readonly string[] {
  if (doing?.kind !== 'deploy' && doing?.kind !== 'remove-deployment') return [];
  return desired.services.flatMap(({ name, isOneShot }) =>
    !isOneShot && (doing.services?.includes(name) ?? true) ? name : [],
  );
}

/** Whether `skep adopt` found that deploying these files over these services restarts no task, and the operator agreed. */
function isVerifiedTakeover({ desired, liveServices, situation: { record, now } }: StackSituation): boolean {
  const digest = takeoverDigest(desired.hash, liveServices);
  return record.intents.some(({ takeovers, until }) => takeovers?.includes(digest) && now < (until ?? 0));
}

/** Holds the takeover of a stack that was deployed outside skep. Null once an operator has confirmed it. */
function takeoverHold(stack: StackSituation): StackPlan | null {
  const { name } = stack.observed;
  if (isVerifiedTakeover(stack)) return null;
  const undeclared = undeclaredServicesOf(stack).map((service) => service.name);
  const removalSuffix =
    undeclared.length > 0 ? ` and removes ${undeclared.join(', ')}, which the compose files do not declare` : '';
  const restarts = takeoverRestartsOf(stack);
  const restartSuffix =
    restarts.length > 0 ? `${undeclared.length > 0 ? ',' : ''} and restarts ${restarts.join(', ')}` : '';
  const approval = confirmation(stack.situation, [`take over ${name}`, ...undeclared].join(' '));
  const reason = `stack ${name} has existing services that skep did not deploy; ${SKEP.confirm('NAME', approval.change)} lets skep deploy over them${removalSuffix}${restartSuffix}`;
  return approval.isConfirmed ? null : { state: 'Held', because: reason, change: approval.change };
}

/** A service that would lose its data holds the whole stack, because its services may depend on each other. */
export function deploy(
  stack: StackSituation,
  names: readonly string[],
  reason: string,
  previous: StackRecord | undefined,
): StackPlan {
  const { observed, desired, liveServices, situation } = stack;
  const inherited = inheritedDrift(stack, previous);
  if (inherited && !inherited.isConfirmed && inherited.names.some((name) => names.includes(name)))
    return inheritedDriftHold(inherited);
  const displacementPlan = displacementHold(stack, names);
  if (displacementPlan !== null) return displacementPlan;
  const stranded = dataStrandedBy(stack, names, previous?.agreed);
  if (stranded?.isHeld) return { state: 'Held', because: stranded.because, change: stranded.change };
  const pinnedNodes = pinnedNodesOf(stack, names);
  if (pinnedNodes.holdReason !== null) return { state: 'Held', because: pinnedNodes.holdReason };
  // A deployment that replaces no task cannot move one away from its data. A new registry login replaces tasks.
  const keepsTasks = isVerifiedTakeover(stack) && !stack.declared.registryAuth;
  const pins = pinsOf(
    stack,
    names.filter((name) => !keepsTasks && !pinnedNodes.byService.has(name) && !isScaleUpOnly(name, stack, previous)),
  );
  // An operator who agreed to leave data behind is not asked a second time.
  const pinObstacle = stranded ? null : obstacleHold(stack, pins, previous?.agreed);
  if (pinObstacle?.isHeld) return { state: 'Held', because: pinObstacle.because, change: pinObstacle.change };
  const confirmedChange = (stranded ?? pinObstacle)?.change;
  const pinFirst = liveServices.filter(
    (service) =>
      pins.constraints.has(service.name) &&
      pinOf(service.labels).length === 0 &&
      desired.services.some(({ name, data }) => name === service.name && data?.rollsBack) &&
      !isJob(service),
  );
  const desiredPorts = new Set(desired.services.flatMap(({ ports }) => ports));
  const changed = changedServices({ desired, liveServices }).map(({ name }) => name);
  const forceUpdated = liveServices.filter(
    (service) =>
      !changed.includes(service.name) && names.includes(service.name) && needsForceUpdate(service, situation.swarm),
  );
  const images = imagesToRestore(stack, names, previous);
  const missing = names.filter(
    (name) => previous?.verified?.[name] && !liveServices.some((service) => service.name === name),
  );
  const step: StackStep = {
    kind: 'deploy',
    stack: observed.name,
    hash: desired.hash,
    services: desired.services.flatMap(({ name }) => (names.includes(name) ? name : [])),
    kept: withPins(
      { ...preservedSettingsOf(stack), ...pinnedSettingsOf(stack, pinnedNodes.byService) },
      pins.constraints,
      stack,
    ),
    first: undeclaredServicesOf({ desired, liveServices })
      .filter(({ ports = [] }) => ports.some((port) => desiredPorts.has(port)))
      .map(({ name }) => name),
    ...(forceUpdated.length > 0 && { anew: forceUpdated.map(({ name }) => name) }),
    ...(pinFirst.length > 0 && { pinFirst: pinFirst.map(({ name }) => name) }),
    ...(Object.keys(images).length > 0 && { images }),
    ...(missing.length > 0 && { missing }),
    why: reason,
  };
  // The record has no hash until the deployment finishes, so that everything is rechecked after a crash. An operator's
  // retry request is preserved.
  const isRetry = previous !== undefined && isRetryRequested(previous, situation);
  const stackRecord: StackRecord = {
    hash: '',
    at: isRetry ? previous.at : situation.now,
    commit: null,
    ...baselineDuring(stack, previous, names, changed, isRetry),
    isClean: false,
    ...(previous?.images && { images: previous.images }),
    ...(confirmedChange && { agreed: confirmedChange }),
  };
  return { state: 'Deploying', because: reason, recheckMs: STACK_RECHECK_MS, steps: [step], note: stackRecord };
}

/** The live settings that a deployment preserves. */
const preservedSettingsOf = ({ observed, desired, liveServices }: StackSituation): LiveSettings =>
  Object.fromEntries(
    liveServices.map((service) => {
      const hasLiveReplicas = desired.services.some(({ name, isLive }) => name === service.name && isLive);
      const replicas = hasLiveReplicas && service.replicas !== null ? { replicas: service.replicas } : {};
      const { constraints, labels } = surgeOf(service);
      const spec = observed.specs?.[service.name];
      // After a change of the files, skep cannot tell an operator's label from one that the files no longer have.
      const isUnchanged = desired.services.some(
        ({ name, hash }) => name === service.name && hash === service.labels[LABEL.deployed],
      );
      const advised = spec && isUnchanged ? advisedLabels(spec, service) : {};
      return [service.name, { ...replicas, constraints, labels: { ...advised, ...labels } }];
    }),
  );

/** The preserved settings of permanently pinned services, including the pin. */
const pinnedSettingsOf = (stack: StackSituation, pinnedNodes: ReadonlyMap<string, string>): LiveSettings => {
  const settings = preservedSettingsOf(stack);
  return Object.fromEntries(
    [...pinnedNodes].map(([name, hostname]) => {
      const { constraints = [], labels = {}, ...rest } = settings[name] ?? {};
      const pin = pinToNode(hostname);
      return [
        name,
        { ...rest, constraints: [...constraints, ...pin.constraints], labels: { ...labels, ...pin.labels } },
      ];
    }),
  );
};

function withPins(
  settings: LiveSettings,
  pins: ReadonlyMap<string, readonly string[]>,
  { desired }: StackSituation,
): LiveSettings {
  const pinned = [...pins].map(([name, pin]) => {
    const declared = desired.services.find((service) => service.name === name)?.data?.constraints ?? [];
    const current = settings[name] ?? { constraints: [], labels: {} };
    const added = pin.filter((constraint) => !declared.includes(constraint));
    return [name, { ...current, ...withPin(current, added) }] as const;
  });
  return { ...settings, ...Object.fromEntries(pinned) };
}

/** Whether a scheduled job is running. A deployment would interrupt it. */
export function isScheduledJobRunning(
  name: string,
  { liveServices, situation }: Pick<StackSituation, 'liveServices' | 'situation'>,
): boolean {
  const service = liveServices.find((candidate) => candidate.name === name);
  return (
    service !== undefined &&
    isScheduled(service.labels) &&
    situation.swarm.tasks.some((task) => task.serviceId === service.id && occupiesNode(task))
  );
}

function deployedRecordOf(stack: StackSituation, previous: StackRecord | undefined): StackRecord {
  const {
    observed: { last },
    desired,
    situation,
  } = stack;
  return {
    hash: desired.hash,
    at: situation.now,
    commit: situation.desired.source.commit,
    ...baselineAfter(stack, previous),
    isClean: false,
    ...(desired.followed && { images: desired.followed.images }),
    ...(last?.notices?.length && { notices: last.notices }),
  };
}
