import { SKEP } from '../../../model/commands.ts';
import { clearedBy, commandStep, losingData } from '../../../model/diagnosis.ts';
import type { Hold } from '../../../model/hold.ts';
import { deletionDigestOf, describeKeptDisk, type InstanceChange, type KeptDisk } from '../../../model/instance.ts';
import type { Machine } from '../../../model/observed.ts';
import type { ClusterRecord } from '../../../model/record.ts';
import type { Step } from '../../../model/step.ts';
import { hasGuardedData } from '../drains/local-data.ts';
import type { Node } from '../nodes.ts';
import type { Situation } from '../situation.ts';

/**
 * Plans the settings of EC2 instances, and the deletion of the disks that outlived them ("kept disks"). An instance
 * with data is protected: EC2 then retains its root volume and, if it is On-Demand, refuses to terminate it.
 */

/**
 * Returns `steps` with the changes to EC2 instance settings and the confirmed disk deletions added. A machine's removal
 * is postponed if this batch turns off its protection: EC2 refuses to terminate a protected On-Demand Instance, and
 * retains the root volume of any protected instance.
 */
export function withInstanceSteps(steps: readonly Step[], situation: Situation): readonly Step[] {
  const { nodes, record, infrastructure } = situation;
  const changes = nodes.flatMap((node) => [...protectionSteps(node, steps, situation), ...markHealthySteps(node)]);
  const isPostponed = (step: Step): boolean =>
    step.kind === 'remove-machine' &&
    changes.some(({ machine, change }) => machine === step.machine && change === 'unprotect');
  // EC2 refuses to delete an attached volume.
  const confirmed = (infrastructure.keptDisks ?? []).filter(
    (disk) => !disk.attachedTo && isDeletionConfirmed(disk, record),
  );
  return [
    ...steps.filter((step) => !isPostponed(step)),
    ...changes,
    ...confirmed.map((disk) => deleteDisk(disk, 'an operator confirmed it')),
  ];
}

type InstanceStep = Extract<Step, { readonly kind: 'change-instance' }>;

const changeInstance = ({ id }: Machine, change: InstanceChange, why: string): InstanceStep => ({
  kind: 'change-instance',
  machine: id,
  change,
  why,
});

/**
 * The step that turns off an EC2 instance's termination and disk protection. Empty if it is already off, or if the last
 * attempt to change it has just failed.
 */
export function unprotectSteps(machine: Machine, why: string): readonly InstanceStep[] {
  const protection = machine.instance?.protection;
  return protection && protection.state !== 'off' && !protection.error
    ? [changeInstance(machine, 'unprotect', why)]
    : [];
}

/**
 * Protects an instance that has data that no other node has, and ends the protection once it certainly has none. Empty
 * if nothing needs to change, or skep cannot tell.
 */
function protectionSteps(node: Node, steps: readonly Step[], situation: Situation): readonly InstanceStep[] {
  const { machine, member } = node;
  const protection = machine.instance?.protection;
  // Without the swarm, skep sees neither the services nor the labels that discard data.
  if (!protection || protection.error || situation.swarm === null) return [];
  if (hasGuardedData(node, situation))
    return protection.state === 'on' ? [] : [changeInstance(machine, 'protect', 'it has data that no other node has')];
  // The last report of a silent node may be outdated.
  const isCertain =
    (machine.engine !== null && member !== null) ||
    steps.some((step) => step.kind === 'remove-machine' && step.machine === machine.id);
  return isCertain ? unprotectSteps(machine, 'it has no data to protect') : [];
}

/** Clears Auto Scaling's unhealthy mark from an instance whose node is ready again. */
const markHealthySteps = ({ machine, member }: Node): readonly InstanceStep[] =>
  machine.instance?.hasStaleMark &&
  machine.engine !== null &&
  member?.state === 'ready' &&
  !machine.leaving &&
  !machine.standby
    ? [changeInstance(machine, 'mark-healthy', 'the node is ready again')]
    : [];

export const isDeletionConfirmed = (disk: KeptDisk, { intents }: ClusterRecord): boolean =>
  intents.some(({ kind, change }) => kind === 'confirm-change' && change === deletionDigestOf(disk));

export const deleteDisk = ({ volume }: KeptDisk, why: string): Step => ({ kind: 'delete-disk', volume, why });

/**
 * The hold on a cluster's deletion until an operator confirms the deletion of a disk that outlived its EC2 instance.
 * Forgetting the cluster earlier would leave the disk billed and unlisted.
 */
export const keptDiskHold = (disk: KeptDisk, { cluster }: ClusterRecord): Hold => ({
  reason: 'DeletionHeld',
  what: `delete the EBS volume ${disk.volume}`,
  why: `${describeKeptDisk(disk)} has the data of the terminated instance ${disk.machine}, and no operator has confirmed its deletion`,
  ...clearedBy(
    losingData(commandStep('to delete its data permanently: ', SKEP.confirm(cluster, deletionDigestOf(disk)))),
  ),
  change: deletionDigestOf(disk),
  ask: 'confirm-change',
});
