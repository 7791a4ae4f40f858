import { isScheduled } from '../../../../model/jobs/schedule.ts';
import { pinOf, withPin } from '../../../../model/policy/pin.ts';
import { withPinnedNode } from '../../../../model/policy/pinned-node.ts';
import { surgeOf } from '../../../../model/policy/surge.ts';
import { type LiveSettings, requiredPortsOf } from '../../../../model/stack.ts';
import type { StackRecord } from '../../../../model/stack-record.ts';
import type { StackStep } from '../../../../model/step.ts';
import { admit } from '../../data/admit.ts';
import { changeOf, type DataChange } from '../../data/change.ts';
import { isJobStranded } from '../../data/jobs-on-data.ts';
import { handOverOf } from '../../data/one-writer.ts';
import type { DataPlacement } from '../../data/placement.ts';
import { isJob, occupiesNode } from '../../drains/placement.ts';
import { CHECKS, firstObstacle } from '../checks/before-submission.ts';
import { isVerifiedTakeover } from '../checks/takeover.ts';
import { volatileTaskFindings } from '../checks/volatile-tasks.ts';
import { advisedLabels } from '../diff/comparison.ts';
import { changedServices, undeclaredServicesOf } from '../diff/differences.ts';
import { baselineDuring, imagesToRestore } from '../drift/baseline.ts';
import { needsForceUpdate } from '../health/health.ts';
import { deploying, hasDesiredVersion, isRetryRequested, type StackPlan, type StackSituation } from '../stack-plan.ts';
import { isScaleUpOnly } from './pins.ts';
import { attemptOf, emptyRecord, reopen } from './progress.ts';

/**
 * Builds the step that submits services to Docker, unless that could lose data. A pin is a placement constraint that
 * keeps a service on the node with its data.
 */

/**
 * Plans the step that submits the named services to Docker, or returns the hold or wait that prevents it. A service
 * that would lose its data holds the whole stack, because its services may depend on each other.
 * @param wave those of the services that are submitted now
 */
export function deploy(
  stack: StackSituation,
  names: readonly string[],
  reason: string,
  previous: StackRecord | undefined,
  wave: readonly string[] = names,
): StackPlan {
  const { observed, desired, liveServices, situation } = stack;
  // A new registry login replaces tasks.
  const isTakeover = isVerifiedTakeover(stack) && !stack.declared.registryAuth;
  const change = changeOf(stack);
  const keepsTasks = (name: string): boolean => isTakeover || isScaleUpOnly(name, stack, previous);
  const replaced = names.filter((name) => !keepsTasks(name));
  const admission = admit(change, names, keepsTasks, volatileTaskFindings(stack, replaced, previous));
  const { placements, warnings } = admission;
  const handOver = handOverOf(change, wave, (name) => placements.get(name)?.nodes ?? []);
  const obstacle = firstObstacle(CHECKS.wave, { stack, names, record: previous, wave, admission, handOver });
  if (obstacle) return obstacle;
  const pinFirst = liveServices.filter(
    (service) =>
      placements.get(service.name)?.pin &&
      pinOf(service.labels).length === 0 &&
      desired.services.some(({ name, data }) => name === service.name && data?.rollsBack) &&
      !isJob(service),
  );
  const desiredPorts = new Set(desired.services.flatMap(requiredPortsOf));
  const changed = changedServices({ desired, liveServices }).map(({ name }) => name);
  const forceUpdated = liveServices.filter(
    (service) =>
      !changed.includes(service.name) &&
      names.includes(service.name) &&
      (needsForceUpdate(service, situation.swarm) || service.deployment?.hasStalePorts),
  );
  const images = imagesToRestore(stack, names, previous);
  const missing = names.filter(
    (name) => previous?.verified?.[name] && !liveServices.some((service) => service.name === name),
  );
  const jobs = desired.services
    .filter(({ name, isOneShot }) => isOneShot && names.includes(name))
    .map(({ name }) => [name, liveServices.find((service) => service.name === name)?.version ?? 0] as const);
  const step: StackStep & { readonly kind: 'deploy' } = {
    kind: 'deploy',
    stack: observed.name,
    hash: desired.hash,
    services: desired.services.flatMap(({ name }) => (names.includes(name) ? name : [])),
    kept: withPlacements(preservedSettingsOf(stack), placements, change, keepsTasks),
    first: undeclaredServicesOf({ desired, liveServices })
      .filter(
        ({ name, ports = [] }) => handOver.stopFirst.includes(name) || ports.some((port) => desiredPorts.has(port)),
      )
      .map(({ name }) => name),
    ...(forceUpdated.length > 0 && { forceRestart: forceUpdated.map(({ name }) => name) }),
    ...(pinFirst.length > 0 && { pinFirst: pinFirst.map(({ name }) => name) }),
    ...(Object.keys(images).length > 0 && { images }),
    ...(missing.length > 0 && { missing }),
    ...(jobs.length > 0 && { jobs: Object.fromEntries(jobs) }),
    why: reason,
  };
  // An operator's retry request is preserved.
  const isRetry = previous !== undefined && isRetryRequested(previous, stack);
  const baseline = {
    ...emptyRecord(situation),
    ...(isRetry && { at: previous.at }),
    ...baselineDuring(stack, previous, names, changed, isRetry),
    ...(previous?.images && { images: previous.images }),
  };
  const attempt = attemptOf(stack, previous) ?? { hash: desired.hash, ...(warnings.length > 0 && { warnings }) };
  const plan = { ...deploying(reason), nextRecord: reopen(baseline, 'submission', attempt) };
  // A forecast ends with a stack's first step, so that step stands for both.
  if (handOver.stopFirst.length === 0 || situation.facts.isForecast) return { ...plan, steps: [step] };
  const why = `${reason}; another service takes over the volumes of ${handOver.stopFirst.join(', ')}`;
  const { kind, hash, kept } = step;
  return { ...plan, steps: [{ kind, stack: observed.name, hash, kept, services: [], first: handOver.stopFirst, why }] };
}

/**
 * The settings of each live service that a deployment must not overwrite: the replica count under `skep.replicas:
 * live`, the constraints and labels of a surge during a drain, and the labels that an operator added on skep's advice.
 */
export const preservedSettingsOf = ({ observed, desired, liveServices }: StackSituation): LiveSettings =>
  Object.fromEntries(
    liveServices.map((service) => {
      const hasLiveReplicas = desired.services.some(({ name, isLive }) => name === service.name && isLive);
      const replicas = hasLiveReplicas && service.replicas !== null ? { replicas: service.replicas } : {};
      const { constraints, labels } = surgeOf(service);
      const spec = observed.specs?.[service.name];
      // After a change of the files, skep cannot tell an operator's label from one that the files no longer have.
      const advised = spec && hasDesiredVersion(service, { desired }) ? advisedLabels(spec, service) : {};
      return [service.name, { ...replicas, constraints, labels: { ...advised, ...labels } }];
    }),
  );

/**
 * Adds to the services' settings the pins that keep them on the nodes with their data. An existing database whose tasks
 * are replaced is also updated stop-first, whatever its files say.
 */
function withPlacements(
  settings: LiveSettings,
  placements: ReadonlyMap<string, DataPlacement>,
  { declared }: DataChange,
  keepsTasks: (name: string) => boolean,
): LiveSettings {
  const placed = declared.flatMap(
    ({ name, constraints: declaredConstraints, database, otherDatabase, isDiscarded }) => {
      const placement = placements.get(name);
      const isDatabaseServer = database?.location ?? otherDatabase;
      const isStopFirst = Boolean(
        placement && isDatabaseServer && !isDiscarded && name in settings && !keepsTasks(name),
      );
      const { home, pin } = placement ?? {};
      if (home === undefined && !pin && !isStopFirst) return [];
      const current = settings[name] ?? { constraints: [], labels: {} };
      const added = (pin ?? []).filter((constraint) => !declaredConstraints.includes(constraint));
      const rules = home === undefined ? withPin(current, added) : withPinnedNode(current, home);
      return [[name, { ...current, ...rules, ...(isStopFirst && { isStopFirst }) }] as const];
    },
  );
  return { ...settings, ...Object.fromEntries(placed) };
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
    !isJobStranded(service, situation) &&
    situation.swarm.tasks.some((task) => task.serviceId === service.id && occupiesNode(task))
  );
}
