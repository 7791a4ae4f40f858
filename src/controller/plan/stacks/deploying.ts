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
import { dataLeftBy } from './data-left.ts';
import { changedServices, describeChangedServices, leftoversOf, restartsOf } from './differences.ts';
import { isUnderReplicated, needsForceUpdate } from './health.ts';
import { homesOf } from './homes.ts';
import { displacementHold, obstacleHold, onlyGrows, pinsOf } from './pins.ts';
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
  one: StackSituation,
  note: StackRecord | undefined,
  before: readonly StackState[],
): StackPlan {
  const { look, declared, desired, seen, at } = one;
  const { doing, last } = look;
  const mismatched = Object.keys(note?.mismatches ?? {});
  const again = note !== undefined && isRetryRequested(note, at) ? [...unhealthyServices(seen, at), ...mismatched] : [];
  // Another controller may have deployed a different version since, in which case the record has that hash.
  const isDone = note?.hash === '' && last?.kind === 'deploy' && last.hash === desired.hash && last.problem === null;
  const all = changedServices(one, note?.services);
  const different = all.filter(({ name }) => !isScheduledJobRunning(name, one));
  const isDeployed =
    isDone && different.every(({ name }) => last.services === undefined || last.services.includes(name));
  if (doing === null && all.length > different.length && (isDeployed || different.length + again.length === 0)) {
    const names = all.filter((service) => !different.includes(service)).map(({ name }) => name);
    return {
      state: 'Deploying',
      because: `waiting for the current job run to finish before updating: ${names.join(', ')}`,
      recheckMs: STACK_RECHECK_MS,
    };
  }
  // The controller may have died right after deploying. The services' labels then show that the deployment is done.
  if (doing === null && (isDeployed || different.length + again.length === 0))
    return {
      state: 'Deploying',
      because: 'its services were updated',
      recheckMs: REQUEUE_MS,
      note: deployedRecordOf(one, note),
    };
  if (doing?.kind === 'deploy' && doing.hash === desired.hash)
    return { state: 'Deploying', because: 'Docker is updating the services', recheckMs: STACK_RECHECK_MS };
  const unready = declared.after.filter((name) => !isSettled(before.find((other) => other.name === name)));
  if (unready.length > 0)
    return { state: 'Waiting', because: `waiting for ${unready.join(', ')} to be healthy`, waitsFor: 'Stacks' };
  const isTheirs = !note && seen.length > 0 && seen.every(({ labels }) => labels[LABEL.deployed] === undefined);
  if (isTheirs) {
    const held = takeover(one);
    if (held !== null) return held;
  }
  const why =
    different.length === 0 ? 'an operator requested a retry' : describeChangedServices(different, desired, seen, note);
  const failure = last?.kind === 'deploy' && last.hash === desired.hash ? last.problem : null;
  const dueMs = failure === null ? 0 : remainingBackoffMs(look.name, desired.hash, at);
  if (dueMs > 0) {
    const { count = 0 } = at.record.corrections[backoffKeyOf({ stack: look.name, hash: desired.hash })] ?? {};
    const because = `${failure}; retrying at ${formatUtcTime(at.now + dueMs)}`;
    return { state: count < ATTEMPTS_BEFORE_FAILED ? 'Deploying' : 'Failed', because, recheckMs: dueMs };
  }
  const names = [...different.map(({ name }) => name), ...again, ...unhealthyServices(seen, at), ...touchedBy(one)];
  return { ...deploy(one, names, why, note), isAgain: failure !== null };
}

const isSettled = (state: StackState | undefined): boolean =>
  state !== undefined && ['Healthy', 'Degraded', 'Drifted'].includes(state.state);

/**
 * Unhealthy services, which a new version or a retry redeploys. Jobs never count as lacking tasks, because Docker would
 * rerun an unchanged job.
 */
export const unhealthyServices = (seen: readonly ServiceView[], { swarm }: LiveSituation): readonly string[] =>
  seen
    .filter(
      (service) => !isScheduled(service.labels) && (service.deployment?.stopped || isUnderReplicated(service, swarm)),
    )
    .map(({ name }) => name);

/**
 * The services that the operation in progress, which this deployment cancels, may have changed since they were
 * observed.
 */
function touchedBy({ look: { doing }, desired }: StackSituation): readonly string[] {
  if (doing?.kind !== 'deploy' && doing?.kind !== 'remove-deployment') return [];
  return doing.services ?? desired.services.map(({ name }) => name);
}

/** Whether `skep adopt` found that deploying these files over these services restarts no task, and the operator agreed. */
function isVerifiedTakeover({ desired, seen, at: { record, now } }: StackSituation): boolean {
  const digest = takeoverDigest(desired.hash, seen);
  return record.intents.some(({ takeovers, until }) => takeovers?.includes(digest) && now < (until ?? 0));
}

/** Holds the takeover of a stack that was deployed outside skep. Null once an operator has confirmed it. */
function takeover(one: StackSituation): StackPlan | null {
  const { name } = one.look;
  if (isVerifiedTakeover(one)) return null;
  const gone = leftoversOf(one).map((service) => service.name);
  const removes = gone.length > 0 ? ` and removes ${gone.join(', ')}, which the compose files do not declare` : '';
  const restarts = restartsOf(one);
  const rest = restarts.length > 0 ? `${gone.length > 0 ? ',' : ''} and restarts ${restarts.join(', ')}` : '';
  const held = confirmation(one.at, [`take over ${name}`, ...gone].join(' '));
  const because = `stack ${name} has existing services that skep did not deploy; ${SKEP.confirm('NAME', held.change)} lets skep deploy over them${removes}${rest}`;
  return held.isGiven ? null : { state: 'Held', because, change: held.change };
}

/** A service that would lose its data holds the whole stack, because its services may depend on each other. */
export function deploy(
  one: StackSituation,
  names: readonly string[],
  why: string,
  before: StackRecord | undefined,
): StackPlan {
  const { look, desired, seen, at } = one;
  const inherited = inheritedDrift(one, before);
  if (inherited && !inherited.isGiven && inherited.names.some((name) => names.includes(name)))
    return inheritedDriftHold(inherited);
  const displaced = displacementHold(one, names);
  if (displaced !== null) return displaced;
  const left = dataLeftBy(one, names, before?.agreed);
  if (left?.isHeld) return { state: 'Held', because: left.because, change: left.change };
  const homes = homesOf(one, names);
  if (homes.because !== null) return { state: 'Held', because: homes.because };
  // A deployment that replaces no task cannot move one away from its data. A new registry login replaces tasks.
  const keepsTasks = isVerifiedTakeover(one) && !one.declared.registryAuth;
  const pins = pinsOf(
    one,
    names.filter((name) => !keepsTasks && !homes.at.has(name) && !onlyGrows(name, one, before)),
  );
  // An operator who agreed to leave data behind is not asked a second time.
  const unpinned = left ? null : obstacleHold(one, pins, before?.agreed);
  if (unpinned?.isHeld) return { state: 'Held', because: unpinned.because, change: unpinned.change };
  const agreed = (left ?? unpinned)?.change;
  const pinFirst = seen.filter(
    (service) =>
      pins.constraints.has(service.name) &&
      pinOf(service.labels).length === 0 &&
      desired.services.some(({ name, data }) => name === service.name && data?.rollsBack) &&
      !isJob(service),
  );
  const wanted = new Set(desired.services.flatMap(({ ports }) => ports));
  const changed = changedServices({ desired, seen }).map(({ name }) => name);
  const anew = seen.filter(
    (one) => !changed.includes(one.name) && names.includes(one.name) && needsForceUpdate(one, at.swarm),
  );
  const images = imagesToRestore(one, names, before);
  const missing = names.filter((name) => before?.verified?.[name] && !seen.some((service) => service.name === name));
  const step: StackStep = {
    kind: 'deploy',
    stack: look.name,
    hash: desired.hash,
    services: desired.services.flatMap(({ name }) => (names.includes(name) ? name : [])),
    kept: withPins({ ...preservedSettingsOf(one), ...pinnedSettingsOf(one, homes.at) }, pins.constraints, one),
    first: leftoversOf({ desired, seen })
      .filter(({ ports = [] }) => ports.some((port) => wanted.has(port)))
      .map(({ name }) => name),
    ...(anew.length > 0 && { anew: anew.map(({ name }) => name) }),
    ...(pinFirst.length > 0 && { pinFirst: pinFirst.map(({ name }) => name) }),
    ...(Object.keys(images).length > 0 && { images }),
    ...(missing.length > 0 && { missing }),
    why,
  };
  // The record has no hash until the deployment finishes, so that everything is rechecked after a crash. An operator's
  // retry request is preserved.
  const isRetry = before !== undefined && isRetryRequested(before, at);
  const note: StackRecord = {
    hash: '',
    at: isRetry ? before.at : at.now,
    commit: null,
    ...baselineDuring(one, before, names, changed, isRetry),
    isClean: false,
    ...(before?.images && { images: before.images }),
    ...(agreed && { agreed }),
  };
  return { state: 'Deploying', because: why, recheckMs: STACK_RECHECK_MS, steps: [step], note };
}

/** The live settings that a deployment preserves. */
const preservedSettingsOf = ({ look, desired, seen }: StackSituation): LiveSettings =>
  Object.fromEntries(
    seen.map((service) => {
      const isLeft = desired.services.some(({ name, isLive: is }) => name === service.name && is);
      const replicas = isLeft && service.replicas !== null ? { replicas: service.replicas } : {};
      const { constraints, labels } = surgeOf(service);
      const spec = look.specs?.[service.name];
      // After a change of the files, skep cannot tell an operator's label from one that the files no longer have.
      const isSame = desired.services.some(
        ({ name, hash }) => name === service.name && hash === service.labels[LABEL.deployed],
      );
      const advised = spec && isSame ? advisedLabels(spec, service) : {};
      return [service.name, { ...replicas, constraints, labels: { ...advised, ...labels } }];
    }),
  );

/** The preserved settings of permanently pinned services, including the pin. */
const pinnedSettingsOf = (one: StackSituation, homes: ReadonlyMap<string, string>): LiveSettings => {
  const kept = preservedSettingsOf(one);
  return Object.fromEntries(
    [...homes].map(([name, hostname]) => {
      const { constraints = [], labels = {}, ...rest } = kept[name] ?? {};
      const home = pinToNode(hostname);
      return [
        name,
        { ...rest, constraints: [...constraints, ...home.constraints], labels: { ...labels, ...home.labels } },
      ];
    }),
  );
};

function withPins(
  kept: LiveSettings,
  pins: ReadonlyMap<string, readonly string[]>,
  { desired }: StackSituation,
): LiveSettings {
  const pinned = [...pins].map(([name, pin]) => {
    const declared = desired.services.find((service) => service.name === name)?.data?.constraints ?? [];
    const before = kept[name] ?? { constraints: [], labels: {} };
    const added = pin.filter((constraint) => !declared.includes(constraint));
    return [name, { ...before, ...withPin(before, added) }] as const;
  });
  return { ...kept, ...Object.fromEntries(pinned) };
}

/** Whether a scheduled job is running. A deployment would interrupt it. */
export function isScheduledJobRunning(name: string, { seen, at }: Pick<StackSituation, 'seen' | 'at'>): boolean {
  const service = seen.find((one) => one.name === name);
  return (
    service !== undefined &&
    isScheduled(service.labels) &&
    at.swarm.tasks.some((task) => task.serviceId === service.id && occupiesNode(task))
  );
}

function deployedRecordOf(one: StackSituation, before: StackRecord | undefined): StackRecord {
  const {
    look: { last },
    desired,
    at,
  } = one;
  return {
    hash: desired.hash,
    at: at.now,
    commit: at.desired.source.commit,
    ...baselineAfter(one, before),
    isClean: false,
    ...(desired.followed && { images: desired.followed.images }),
    ...(last?.notices?.length && { notices: last.notices }),
  };
}
