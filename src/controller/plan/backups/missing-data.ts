import { SKEP } from '../../../model/commands.ts';
import { type DataDisk, dataDiskOf, describeMissingDisk } from '../../../model/data/data-disks.ts';
import { isStoppedByMove, servicesInMove } from '../../../model/data/move.ts';
import { servicesStoppedBy } from '../../../model/data/operation.ts';
import { pendingRequests } from '../../../model/data/requests.ts';
import { localSourcesOf } from '../../../model/data/sources.ts';
import { nodesRunning } from '../../../model/data/volume-locations.ts';
import { copiesUsedBy, isBind } from '../../../model/data/volumes.ts';
import { clearedBy, commandStep, losingData } from '../../../model/diagnosis.ts';
import type { Hold } from '../../../model/hold.ts';
import { AWAITING_RESTORE, isAwaitingRestore, pinnedNodeFromConstraints } from '../../../model/policy/pinned-node.ts';
import { usesExistingMachines } from '../../../model/provider-traits.ts';
import { STACK_LABEL } from '../../../model/stack.ts';
import type { Step } from '../../../model/step.ts';
import { meetsConstraints } from '../../../model/swarm/constraints.ts';
import { isDiscarded } from '../../../model/swarm/local-data-item.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { confirmation } from '../confirmation.ts';
import { hasProtectedData } from '../drains/local-data.ts';
import { acceptsTasks, isJob } from '../drains/placement.ts';
import { isLostServer } from '../drains/restored-data.ts';
import { isAdmitted, type Node } from '../nodes.ts';
import { isLive, type LiveSituation, type Situation } from '../situation.ts';
import { pinOf, sharersOf } from './data-nodes.ts';
import { hasDisk, hasLeftItsDisk, hasOtherEngine, hostnameOf, nodeRunning, seemsReinstalled } from './disk-identity.ts';
import { backupMethodOf } from './method.ts';
import { placeStep } from './transition.ts';

/**
 * Keeps a pinned or backed-up service from starting on a server that lacks its data, such as one that was reinstalled
 * under the same name. The server joins as usual. It takes no tasks until it is admitted, and that waits until the
 * service is seen pinned to no node. A server that an operator joins takes tasks at once, so a new SSH host key already
 * holds the services that are pinned to it.
 */
export interface MissingDataPlan {
  readonly steps: readonly Step[];
  /** For the services that no backup can restore. The others report the state `AwaitingRestore`. */
  readonly holds: readonly Hold[];
  /** The nodes that must not be admitted yet, each with the service that could start there. */
  readonly unsafe: ReadonlyMap<Node, string>;
}

interface ServicePlan {
  /** Set while the service must not take another disk for its own. `missing`: it must not start either. */
  readonly disk?: DataDisk;
  readonly step?: Step;
  readonly hold?: Hold;
  readonly unsafe?: readonly Node[];
}

/** Combines the result of `planDisk` for every service. Empty while the swarm is unreachable. */
export function planMissingData(situation: Situation): MissingDataPlan {
  if (!isLive(situation)) return { steps: [], holds: [], unsafe: new Map() };
  const plans = situation.swarm.services.map((service) => ({ name: service.name, ...planDisk(service, situation) }));
  return {
    steps: plans.flatMap(({ step }) => step ?? []),
    holds: plans.flatMap(({ hold }) => hold ?? []),
    unsafe: new Map(plans.flatMap(({ name, unsafe = [] }) => unsafe.map((node) => [node, name] as const))),
  };
}

/**
 * Decides whether one service must wait for the disk with its data, and which nodes must not be admitted meanwhile.
 * - If the disk is missing, the service is pinned to no node. Without backups, it also gets a hold.
 * - It may start again once the disk is back, an operator accepts the loss, or `isProtected` no longer applies.
 * - If Docker has already started it on an empty disk and it has no backups, it keeps running and gets a hold.
 * An empty plan means that there is nothing to do. `advanceData` records the `disk` of the result.
 */
export function planDisk(service: ServiceView, situation: LiveSituation): ServicePlan {
  const disk = dataDiskOf(service, situation.copies) ?? diskOnReplacedServer(service, situation);
  if (!disk || newDataNodeOf(service, situation) !== null) return {};
  if (!disk.missing && !isProtected(service, disk, situation)) return {};
  const isWaiting = isAwaitingRestore(service);
  if (!isWaiting && nodeRunning(service, situation))
    return hasStartedEmpty(service, disk, situation) ? { disk, hold: emptyStartHold(service, disk, situation) } : {};
  const isStoppedForOperation = isStoppedBySkep(service, situation);
  const release = (node: string | null, why: string): ServicePlan =>
    isStoppedForOperation || situation.record.backups?.services[service.name]?.halfSwappedOn !== undefined
      ? {}
      : { step: placeStep(service, { home: node }, why) };
  const { missing } = disk;
  if (missing) {
    const nodeWithSameName = situation.nodes.find((node) => hostnameOf(node) === disk.node);
    const pin = missing.wasPinned && nodeWithSameName ? disk.node : null;
    if (nodeWithSameName && hasDisk(nodeWithSameName, disk) === true && !missing.isAccepted)
      return isWaiting ? { disk, ...release(disk.node, 'the disk with its data is back') } : {};
    if (!isProtected(service, disk, situation))
      return isWaiting ? { disk, ...release(pin, 'its data is no longer protected') } : {};
    if (missing.isAccepted || isAcceptedNow(service, disk, situation)) {
      const accepted = { ...disk, missing: { ...missing, isAccepted: true } } as const;
      return { disk: accepted, ...(isWaiting && release(pin, 'an operator started it without its data')) };
    }
  }
  const emptyNodes = emptyNodesFor(service, disk, situation);
  const hasNewHostKey =
    (missing?.wasPinned ?? pinOf(service) === disk.node) &&
    situation.nodes.some((node) => seemsReinstalled(node, disk));
  const isLost = hasNewHostKey || emptyNodes.some((node) => hasDisk(node, disk) === false);
  const mustWait = missing !== undefined || (isLost && nodesRunning(service, situation.swarm).length === 0);
  if (!mustWait || isStoppedForOperation) return { ...(missing && { disk }), unsafe: emptyNodes };
  const hasSameEngine = emptyNodes.some(
    (node) => hostnameOf(node) === disk.node && hasDisk(node, disk) === false && !hasOtherEngine(node, disk),
  );
  const { hasNewHostKey: _, ...recordedDisk } = disk;
  const missingDisk: DataDisk = {
    ...recordedDisk,
    ...(hasSameEngine && { hasSameEngine }),
    ...(hasNewHostKey && { hasNewHostKey }),
    missing: missing ?? { wasPinned: pinOf(service) !== null },
  };
  if (!isWaiting)
    return {
      disk: missingDisk,
      step: placeStep(service, { home: AWAITING_RESTORE }, describeMissingDisk(missingDisk)),
      unsafe: emptyNodes,
    };
  return {
    disk: missingDisk,
    ...(!isBackedUp(service, situation) && { hold: missingDataHold(service, missingDisk, situation) }),
    // A deployment that started earlier would replace the pin.
    ...(isDeploying(service, situation) && { unsafe: emptyNodes }),
  };
}

/** Whether a new server takes the place of the disk's: that one is lost, or a server with its name may lack the disk. */
function isOnReplacedServer(disk: DataDisk, { nodes, swarm }: LiveSituation): boolean {
  const node = nodes.find(({ machine }) => machine.id === disk.node);
  if (!node) return false;
  return node.machine.engine === null ? isLostServer(node.machine, swarm) : hasDisk(node, disk) !== true;
}

/** The disk of a service that is neither pinned nor backed up. It matters once a new server replaces the one that has it. */
function diskOnReplacedServer(service: ServiceView, situation: LiveSituation): DataDisk | undefined {
  if (!usesExistingMachines(situation.desired.spec.spec.provider)) return undefined;
  const copies = copiesUsedBy(service, situation.copies).filter(
    ({ disk, source }) => disk && isOnReplacedServer({ ...disk, volumes: isBind(source) ? [] : [source] }, situation),
  );
  return dataDiskOf(
    service,
    copies.map((copy) => ({ ...copy, isPinned: true })),
  );
}

const isBackedUp = (service: ServiceView, { desired }: LiveSituation): boolean =>
  desired.spec.spec.backups !== undefined && backupMethodOf(service) !== null;

/**
 * Whether skep keeps the service from starting without this disk. That applies to a pinned service, to one whose
 * server is being replaced, and to a backed-up one with at most one replica, unless it is a job or a global service, has no
 * local data, or its data is declared disposable.
 */
function isProtected(service: ServiceView, disk: DataDisk, situation: LiveSituation): boolean {
  const { desired, swarm } = situation;
  if (localSourcesOf(service).length === 0 || !hasProtectedData(service) || isJob(service)) return false;
  if (desired.spec.spec.backups?.restoreBeforeStart === false) return false;
  if (swarm.members.some(({ id, labels }) => id === disk.nodeId && isDiscarded(labels))) return false;
  const isPinned = isAwaitingRestore(service) || pinOf(service) !== null;
  if (isPinned || isOnReplacedServer(disk, situation)) return true;
  return isBackedUp(service, situation) && (service.replicas ?? 0) <= 1;
}

/**
 * The nodes that must not be admitted yet, because the service could start there without its disk. For a service that
 * is pinned to the disk's host name, those are the responding nodes with that name. For an unpinned one, they are the
 * nodes that await admission, but only if no node has the disk and no member can run the service.
 */
function emptyNodesFor(service: ServiceView, disk: DataDisk, { nodes, swarm }: LiveSituation): readonly Node[] {
  const nodesWithoutDisk = nodes.filter((node) => node.machine.engine !== null && hasDisk(node, disk) !== true);
  const pin = disk.missing?.wasPinned || isAwaitingRestore(service) ? disk.node : pinOf(service);
  // A pin to another node is somebody's decision.
  if (pin !== null && disk.missing?.wasPinned !== false)
    return nodesWithoutDisk.filter((node) => pin === disk.node && hostnameOf(node) === pin);
  // Docker restarts an unpinned service on any eligible node by itself. Without one, it waits for the next admission.
  const hasEligibleNode = swarm.members.some(
    (member) => acceptsTasks(member) && meetsConstraints(service.constraints, member),
  );
  const isDiskPresent = nodes.some((node) => hasDisk(node, disk) === true);
  return hasEligibleNode || isDiskPresent ? [] : nodesWithoutDisk.filter((node) => !isAdmitted(node));
}

/** The node on which a restore or a move has put the service's data, and is now starting it. Null if there is none. */
export function newDataNodeOf(service: ServiceView, { record }: LiveSituation): string | null {
  const { name } = service;
  const { operation, move } = record.backups ?? {};
  if (move?.isWhole && isStoppedByMove(move) && servicesInMove(move).includes(name)) {
    // A move whose service does not start returns it to the old data.
    const pin = pinnedNodeFromConstraints(service);
    if (pin === move.to || (pin === move.from && move.phase === 'return')) return pin;
  }
  if (operation?.kind !== 'restore' || operation.data !== 'new' || operation.phase !== 'start') return null;
  const next = operation.stopped[name]?.next;
  return (operation.service === name && next !== AWAITING_RESTORE) || next === operation.node ? operation.node : null;
}

/**
 * Whether a backup, restore or move has stopped the service. That operation or move sets the pin itself when it ends.
 */
export function isStoppedBySkep({ name }: ServiceView, { record }: LiveSituation): boolean {
  const { operation, move } = record.backups ?? {};
  const isMoving = move !== undefined && isStoppedByMove(move) && servicesInMove(move).includes(name);
  return isMoving || servicesStoppedBy(operation).includes(name);
}

const isDeploying = ({ labels }: ServiceView, { stacks }: LiveSituation): boolean =>
  stacks.some(({ name, inProgress }) => name === labels[STACK_LABEL] && inProgress?.kind === 'deploy');

/** The confirmation with which an operator lets the service start without this disk. */
const acceptanceOf = ({ name }: ServiceView, { nodeId }: DataDisk, situation: LiveSituation) =>
  confirmation(situation, `start ${name} without the disk of ${nodeId}`);

/**
 * Whether an operator is accepting a start without the disk: by `skep confirm`, or by `skep restore --empty` for the
 * service or for one that shares its volumes.
 */
function isAcceptedNow(service: ServiceView, disk: DataDisk, situation: LiveSituation): boolean {
  const names = [service, ...sharersOf(service, situation.swarm)].map(({ name }) => name);
  return (
    acceptanceOf(service, disk, situation).isConfirmed ||
    pendingRequests(situation.record).some(
      (request) =>
        request.ref.kind === 'StartEmpty' && situation.now <= request.expiresAt && names.includes(request.service),
    )
  );
}

/**
 * Whether Docker started the service on a new disk before skep could hold it, and no operator has accepted that. A
 * backed-up service gets `NotRestored` instead.
 */
const hasStartedEmpty = (service: ServiceView, disk: DataDisk, situation: LiveSituation): boolean =>
  !disk.missing &&
  !isBackedUp(service, situation) &&
  hasLeftItsDisk(service, situation) &&
  !acceptanceOf(service, disk, situation).isConfirmed;

const emptyStartHold = (service: ServiceView, disk: DataDisk, situation: LiveSituation): Hold => ({
  ...missingDataHold(service, disk, situation),
  what: `accept the new data of ${service.name}`,
  why: `${disk.node} joined the swarm without the disk that had its data, and Docker started the service on what the new disk has. skep does not back the service up, and holds it if its task stops before you confirm`,
});

function missingDataHold(service: ServiceView, disk: DataDisk, situation: LiveSituation): Hold {
  const { change } = acceptanceOf(service, disk, situation);
  return {
    reason: 'DataMissing',
    what: `start ${service.name}`,
    why: `${describeMissingDisk(disk)}, and skep does not back the service up. It starts when that disk is back, or when you confirm a start on what the new disk has`,
    ...clearedBy(
      'to keep the data, bring that disk back',
      losingData(commandStep('or continue without its data: ', SKEP.confirm(situation.record.cluster, change))),
    ),
    change,
    ask: 'confirm-change',
  };
}
