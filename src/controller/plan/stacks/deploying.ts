import { isScheduled } from '../../../model/jobs/schedule.ts';
import { pinOf, withPin } from '../../../model/policy/pin.ts';
import { pinToNode } from '../../../model/policy/pinned-node.ts';
import { surgeOf } from '../../../model/policy/surge.ts';
import { takeoverDigest } from '../../../model/policy/takeover.ts';
import { type LiveSettings, requiredPortsOf } from '../../../model/stack.ts';
import type { StackRecord } from '../../../model/stack-record.ts';
import type { StackStep } from '../../../model/step.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import { isJob, occupiesNode } from '../drains/placement.ts';
import { baselineDuring, imagesToRestore, inheritedDrift, inheritedDriftHold } from './baseline.ts';
import { advisedLabels } from './comparison.ts';
import { dataStrandedBy } from './data-left.ts';
import { changedServices, undeclaredServicesOf } from './differences.ts';
import { needsForceUpdate } from './health.ts';
import { pinnedNodesOf } from './pinned-nodes.ts';
import { displacementHold, isScaleUpOnly, obstacleHold, pinsOf } from './pins.ts';
import { isRetryRequested, STACK_RECHECK_MS, type StackPlan, type StackSituation } from './verdict.ts';
import { versionHold } from './version-hold.ts';

/** Builds the step that submits services to Docker, unless that could lose data. */

/** Whether `skep adopt` found that deploying these files over these services restarts no task, and the operator agreed. */
export function isVerifiedTakeover({ desired, liveServices, situation: { record, now } }: StackSituation): boolean {
  const digest = takeoverDigest(desired.hash, liveServices);
  return record.intents.some(({ takeovers, until }) => takeovers?.includes(digest) && now < (until ?? 0));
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
  const versionPlan = versionHold(stack, names);
  if (versionPlan !== null) return versionPlan;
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
  const desiredPorts = new Set(desired.services.flatMap(requiredPortsOf));
  const changed = changedServices({ desired, liveServices }).map(({ name }) => name);
  const forceUpdated = liveServices.filter(
    (service) =>
      !changed.includes(service.name) && names.includes(service.name) && needsForceUpdate(service, situation.swarm),
  );
  const images = imagesToRestore(stack, names, previous);
  const missing = names.filter(
    (name) => previous?.verified?.[name] && !liveServices.some((service) => service.name === name),
  );
  const jobs = desired.services
    .filter(({ name, isOneShot }) => isOneShot && names.includes(name))
    .map(({ name }) => [name, liveServices.find((service) => service.name === name)?.version ?? 0] as const);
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
    ...(forceUpdated.length > 0 && { forceRestart: forceUpdated.map(({ name }) => name) }),
    ...(pinFirst.length > 0 && { pinFirst: pinFirst.map(({ name }) => name) }),
    ...(Object.keys(images).length > 0 && { images }),
    ...(missing.length > 0 && { missing }),
    ...(jobs.length > 0 && { jobs: Object.fromEntries(jobs) }),
    why: reason,
  };
  // The record has no hash until the deployment finishes, so that everything is rechecked after a crash. An operator's
  // retry request is preserved.
  const isRetry = previous !== undefined && isRetryRequested(previous, stack);
  const stackRecord: StackRecord = {
    hash: '',
    at: isRetry ? previous.at : situation.now,
    commit: null,
    ...baselineDuring(stack, previous, names, changed, isRetry),
    isClean: false,
    ...(previous?.images && { images: previous.images }),
    ...(confirmedChange && { agreed: confirmedChange }),
    attempt: previous?.attempt?.hash === desired.hash ? previous.attempt : { hash: desired.hash },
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
