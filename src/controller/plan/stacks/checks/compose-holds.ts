import { posix } from 'node:path';
import { ON_SERVER, SKEP } from '../../../../model/commands.ts';
import { composeKeyOf } from '../../../../model/compose-key.ts';
import { composeProjectsOf, hasNamedProject } from '../../../../model/compose-project.ts';
import { declaredUserOf } from '../../../../model/data/data-users.ts';
import { masksSource } from '../../../../model/data/source-mask.ts';
import { volumeKeyOfPath } from '../../../../model/data/storage.ts';
import {
  commandStep,
  type Diagnosis,
  diagnosed,
  losingData,
  type NextStep,
  withNextSteps,
} from '../../../../model/diagnosis.ts';
import { type DesiredService, FORMAT_FIELD, requiredPortsOf } from '../../../../model/stack.ts';
import type { StackRecord } from '../../../../model/stack-record.ts';
import { isLegacyEmptyStart } from '../../../../model/status/legacy-text.ts';
import { LABEL } from '../../../../model/swarm/labels.ts';
import type { LocalDataItem } from '../../../../model/swarm/local-data-item.ts';
import type { ServiceView } from '../../../../model/swarm/swarm-view.ts';
import { confirmation } from '../../confirmation.ts';
import { liveServicesBySource } from '../../data/users.ts';
import { emptyRecord, hasStarted } from '../deployment/progress.ts';
import { STACK_RECHECK_MS, type StackPlan, type StackSituation } from '../stack-plan.ts';

/**
 * The holds for a stack with `format: Compose`, which usually replaces an application that `docker compose` ran on a
 * node: its Compose project. Each applies only before a deployment has changed any service. A mount's source is a
 * volume name or a host path.
 */

const GUIDE = 'docs/guides/from-compose.md';

/**
 * Holds a deployment that switches the stack's format, would start without the data of its Compose project or beside
 * that project's containers, or lacks an external volume. Null if the deployment may continue.
 */
export function composeHold(stack: StackSituation, previous: StackRecord | undefined): StackPlan | null {
  const { observed, declared, liveServices } = stack;
  if (hasStarted(stack, previous) || observed.rollback) return null;
  if (declared.format !== 'Compose') return formatHold(stack);
  const isFirst = liveServices.length === 0;
  return (
    (isFirst ? (emptyStartHold(stack, previous) ?? runningProjectHold(stack)) : formatHold(stack)) ??
    externalVolumeHold(stack)
  );
}

/**
 * Holds the stack for `reason`. Null once an operator has confirmed the deployment.
 * @param outcome tells the operator what confirming does
 * @param subject identifies what an operator confirms, together with the stack's files
 */
function holdUntilConfirmed(
  stack: StackSituation,
  subject: string,
  diagnosis: Diagnosis,
  outcome: Omit<NextStep, 'command'>,
): StackPlan | null {
  const { change, isConfirmed } = confirmation(
    stack.situation,
    `${subject} ${stack.observed.name} ${stack.desired.hash}`,
  );
  const confirm = {
    ...outcome,
    ...commandStep('', SKEP.confirm(stack.situation.desired.cluster, change), ` ${outcome.text}`),
  };
  return isConfirmed
    ? null
    : { state: 'Held', ...withNextSteps(diagnosis, confirm), change, recheckMs: STACK_RECHECK_MS };
}

/** Whether the live service was deployed with `format: Compose`, according to the label that lists its fields. */
const hasComposeFormat = ({ labels }: ServiceView): boolean =>
  labels[LABEL.fields]?.includes(`"${FORMAT_FIELD}":`) ?? false;

/**
 * Holds a deployment that changes the stack's `format`, because that restarts its services. Null if no deployed service
 * has the other format, or an operator has confirmed the switch.
 */
function formatHold(stack: StackSituation): StackPlan | null {
  const { declared, desired, liveServices } = stack;
  const { format = 'Stack' } = declared;
  const switched = desired.services.flatMap((service) => {
    const live = liveServices.find(({ name }) => name === service.name);
    const isSwitched = live?.labels[LABEL.deployed] !== undefined && hasComposeFormat(live) !== (format === 'Compose');
    return live && isSwitched ? { service, live } : [];
  });
  if (switched.length === 0) return null;
  const cause = `format: ${format} restarts ${switched.map(({ service }) => service.name).join(', ')}`;
  const details = switched.flatMap(({ service, live }) => describeSwitch(service, live));
  return holdUntilConfirmed(stack, 'switch format of', { cause, details }, { text: 'deploys it' });
}

/**
 * Describes how a switch of format changes the service's ports and mounts, and whether it is pinned to a node. Empty if
 * it changes none of them.
 */
function describeSwitch(service: DesiredService, live: ServiceView): readonly string[] {
  const ports = requiredPortsOf(service);
  const livePorts = [...(live.ports ?? []), ...live.hostPorts];
  const sources = (service.mountPoints ?? []).map(({ source }) => source);
  const liveSources = [...live.localData, ...(live.readOnlyData ?? []), ...(live.pluginData ?? [])];
  const isPinned = service.data?.hasHome === true;
  const wasPinned = live.labels[LABEL.data] === 'home';
  const describeDifference = (verb: string, items: readonly string[], others: readonly string[]) => {
    const changed = items.filter((item) => !others.includes(item));
    return changed.length === 0 ? [] : [`${verb} ${changed.join(' ')}`];
  };
  const changes = [
    ...[...describeDifference('closes port', livePorts, ports), ...describeDifference('opens port', ports, livePorts)],
    ...[
      ...describeDifference('no longer mounts', liveSources, sources),
      ...describeDifference('mounts', service.data?.sources ?? [], liveSources),
    ],
    ...(isPinned === wasPinned ? [] : [isPinned ? 'is pinned to its node' : 'is no longer pinned']),
  ];
  return changes.length === 0 ? [] : [`${service.name} ${changes.join(', ')}`];
}

/** The volumes, directories and containers that the nodes report, each with the name of its node. */
const localDataItemsOf = ({ situation }: StackSituation): readonly (LocalDataItem & { readonly node: string })[] =>
  situation.nodes.flatMap(({ machine, member }) =>
    (machine.localData ?? []).map((item) => ({ ...item, node: member?.hostname ?? machine.id })),
  );

/** The declared service that has this key under `services:` in the compose file, if any. */
const serviceByKey = (key: string | undefined, { observed, desired }: StackSituation): DesiredService | undefined =>
  desired.services.find(({ name }) => name === `${observed.name}_${key}`);

const mountSourcesOf = ({ desired }: StackSituation): readonly string[] =>
  desired.services.flatMap(({ mountPoints = [] }) => mountPoints.map(({ source }) => source));

/**
 * Collects what is needed to identify the stack's Compose project: the services and volumes that the stack declares,
 * and the containers and volumes that Compose has created on the nodes.
 */
function projectEvidenceOf(stack: StackSituation) {
  const { name } = stack.observed;
  const items = localDataItemsOf(stack);
  const containers = items.flatMap(({ kind, node, compose }) =>
    kind === 'container' && compose ? { ...compose, service: compose.key, node } : [],
  );
  const volumes = items.flatMap((item) =>
    item.kind !== 'container' && item.compose ? { project: item.compose.project, name: item.name } : [],
  );
  const services = stack.desired.services.map((service) => composeKeyOf(service.name, name));
  return { declared: { name, services, volumes: mountSourcesOf(stack) }, found: { containers, volumes } };
}

/** The containers that Docker Compose has created for the application that this stack replaces. */
function projectContainersOf(stack: StackSituation) {
  const { declared, found } = projectEvidenceOf(stack);
  const projects = composeProjectsOf(declared, found);
  return found.containers.filter(({ project }) => projects.includes(project));
}

/**
 * Whether a live service or another stack mounts the volume. Such a volume is not abandoned Compose data, although it
 * still has Compose's labels.
 */
const isUsedElsewhere = (volume: string, { observed, situation }: StackSituation): boolean =>
  liveServicesBySource(situation).has(volume) ||
  situation.stacks.some(
    ({ name, desired }) =>
      name !== observed.name &&
      desired?.ok &&
      desired.value.services.some(({ mountPoints }) => mountPoints?.some(({ source }) => source === volume)),
  );

const EMPTY_START = 'the stack would start without the data of ';

/**
 * Holds a first deployment that would not mount the data that its Compose project has left on a node. Null if there is
 * no such data, or an operator has confirmed the empty start. The reason is persisted, because `docker compose down`
 * removes the containers that show where the data is.
 */
function emptyStartHold(stack: StackSituation, previous: StackRecord | undefined): StackPlan | null {
  const { observed, desired, situation } = stack;
  const items = localDataItemsOf(stack);
  const sources = mountSourcesOf(stack);
  const leftByContainers = projectContainersOf(stack).flatMap(({ project, key, node, mounts = [] }) =>
    mounts.flatMap(({ source, target }) => {
      const service = serviceByKey(key, stack);
      const mountAt = (path: string) => service?.mountPoints?.find((candidate) => candidate.target === path);
      // A directory that the stack does not mount has become configs, or is in the image.
      const droppedBinds = mounts.flatMap((bind) =>
        bind.source.startsWith('/') && !mountAt(bind.target) ? bind.target : [],
      );
      const isReplaced = source.startsWith('/') || (ANONYMOUS_VOLUME.test(source) && masksSource(target, droppedBinds));
      const mount = mountAt(target);
      const isKept = mount ? mount.source === source : !service || isReplaced;
      return isKept ? [] : { project, node, source };
    }),
  );
  const { declared, found } = projectEvidenceOf(stack);
  const candidates = hasNamedProject(declared, found)
    ? items.filter(({ compose }) => compose?.project === observed.name)
    : items;
  const leftVolumes = candidates.flatMap(({ kind, name, node, compose }) => {
    const successor = `${observed.name}_${compose?.key}`;
    const isReplaced = sources.includes(successor) && !items.some((item) => item.name === successor);
    return kind === 'volume' && compose && isReplaced && !sources.includes(name) && !isUsedElsewhere(name, stack)
      ? { project: compose.project, node, source: name }
      : [];
  });
  const abandonedData = [...leftByContainers, ...leftVolumes];
  const places = [...new Set(abandonedData.map(({ source, node }) => `${source} on ${node}`))].sort().join(', ');
  const check = previous?.check?.hash === desired.hash ? previous.check : undefined;
  const recordedRefusal =
    check && (check.isEmptyStart ?? isLegacyEmptyStart(check.refusal ?? '')) ? check.refusal : undefined;
  const refusal =
    recordedRefusal ??
    (abandonedData[0] &&
      `${EMPTY_START}the Compose project ${abandonedData[0].project} (${places}): to keep it, follow ${GUIDE}`) ??
    emptyDirectoriesReason(stack, sources);
  const plan = refusal
    ? holdUntilConfirmed(stack, 'start empty', { cause: refusal }, losingData('starts it without that data'))
    : null;
  if (!refusal || !plan) return null;
  const { hash } = desired;
  return {
    ...plan,
    nextRecord: {
      ...(previous ?? emptyRecord(situation)),
      check: { hash, at: check?.at ?? situation.now, refusal, isEmptyStart: true },
    },
  };
}

/**
 * Explains that a data directory of the Compose project would become an empty volume. Undefined if none would. After
 * `docker compose down`, only its volumes show that a project ran on a node, where its directories have data too.
 */
function emptyDirectoriesReason(stack: StackSituation, sources: readonly string[]): string | undefined {
  const { observed, declared, desired } = stack;
  const volumes = localDataItemsOf(stack).filter(({ kind }) => kind === 'volume' || kind === 'free');
  const found = volumes.find(
    ({ name, compose }) =>
      compose && (compose.project === observed.name || (sources.includes(name) && !isUsedElsewhere(name, stack))),
  );
  if (!found?.compose) return undefined;
  // A directory inside a listed one gets a volume of its own.
  const prefixes = (declared.data ?? []).map((path) => `${observed.name}_${volumeKeyOfPath(posix.join(path, '/'))}`);
  const isEmpty = (source: string): boolean =>
    prefixes.some((prefix) => `${source}_`.startsWith(prefix)) && !volumes.some(({ name }) => name === source);
  const mounts = desired.services.flatMap((service) => {
    const { name, generated, kinds, targets } = declaredUserOf(observed.name, service);
    const empty = generated.filter((source) => isEmpty(source) && kinds[source] !== 'scratch');
    return empty.map((source) => `${targets[source]} in ${name}`);
  });
  if (mounts.length === 0) return undefined;
  const { node, name, compose } = found;
  return `${EMPTY_START}the Compose project ${compose.project}, which left the volume ${name} on ${node}, because a data directory becomes an empty volume: to keep the data, mount the directory's absolute path on ${node} at ${mounts.join(' and at ')}, with the constraint node.hostname==${node} (${GUIDE})`;
}

/**
 * Holds a first deployment while a running Compose container uses the stack's data, or the stack's Compose project
 * still has containers. Null if neither applies. An operator can override only the second hold.
 */
function runningProjectHold(stack: StackSituation): StackPlan | null {
  const sources = stack.desired.services.flatMap(({ data }) => data?.sources ?? []);
  const droppedBinds = projectContainersOf(stack).flatMap(({ key, mounts = [] }) => {
    const service = serviceByKey(key, stack);
    const isMounted = (target: string) => service?.mountPoints?.some((mount) => mount.target === target);
    return mounts.flatMap(({ source, target }) =>
      service && source.startsWith('/') && !isMounted(target) ? source : [],
    );
  });
  const caution =
    droppedBinds.length === 0
      ? ''
      : `the stack gets only the project's files in place of ${[...new Set(droppedBinds)].sort().join(', ')}, so mount any that holds data; then `;
  const advice = commandStep(
    `${caution}run `,
    ON_SERVER.stopComposeProject(),
    `, without -v, in the project's directory on that node (${GUIDE})`,
  );
  for (const { name, node, compose } of localDataItemsOf(stack)) {
    const shared = compose?.isRunning && compose.mounts?.find(({ source }) => sources.includes(source));
    // Two servers on one data directory corrupt it, so no confirmation ends this hold.
    if (shared)
      return {
        state: 'Held',
        ...diagnosed(`container ${name} on ${node} is using ${shared.source}`, advice),
        recheckMs: STACK_RECHECK_MS,
      };
  }
  const [container] = projectContainersOf(stack);
  if (!container) return null;
  const reason = `${container.node} has containers of the Compose project ${container.project}`;
  return holdUntilConfirmed(stack, 'run beside', diagnosed(reason, advice), { text: 'deploys the stack beside them' });
}

/** Nodes do not report these. */
const ANONYMOUS_VOLUME = /^[0-9a-f]{64}$/;

/**
 * Holds a deployment that mounts an external volume which no node has. Null if all exist, or after a confirmation.
 * Compose refuses to start without an external volume, but Swarm creates an empty one.
 */
function externalVolumeHold(stack: StackSituation): StackPlan | null {
  const present = [
    ...localDataItemsOf(stack).flatMap(({ kind, name }) => (kind === 'volume' || kind === 'free' ? name : [])),
    ...stack.liveServices.flatMap(({ localData, readOnlyData = [], pluginData = [], networkData = [] }) =>
      [localData, readOnlyData, pluginData, networkData].flat(),
    ),
  ];
  const external = stack.desired.services.flatMap(({ mountPoints = [] }) =>
    mountPoints.filter(({ isExternal }) => isExternal),
  );
  const missing = [...new Set(external.map(({ source }) => source))].filter(
    (name) => !present.includes(name) && !ANONYMOUS_VOLUME.test(name),
  );
  if (missing.length === 0) return null;
  const problem = `no node has the external volume ${missing.join(', ')}`;
  const isRestorable = stack.desired.services.some(
    ({ data }) => data?.isBackedUp && data.sources.some((source) => missing.includes(source)),
  );
  // Restore before start applies only while the volume is missing.
  if (isRestorable && stack.situation.desired.spec.spec.backups?.restoreBeforeStart) {
    const outcome = 'lets its service wait for a restore if it has a backup, and otherwise start empty';
    return holdUntilConfirmed(stack, 'create volumes of', diagnosed(problem, 'create it only together with its data'), {
      text: outcome,
    });
  }
  return holdUntilConfirmed(stack, 'create volumes of', diagnosed(problem, 'create it on one node'), {
    text: 'starts with an empty one',
  });
}
