import { AWS_CLI, SKEP } from '../../model/commands.ts';
import type { Desired } from '../../model/desired.ts';
import { type Advice, commandStep, losingData, remediedBy } from '../../model/diagnosis.ts';
import { COPY_KEPT_DISK, deletionDigestOf, describeKeptDisk, type KeptDisk } from '../../model/instance.ts';
import { formatUtcTime } from '../../model/iso-time.ts';
import type { Machine, Observed } from '../../model/observed.ts';
import { nodeSubject } from '../../model/problems/subject.ts';
import type { Notice } from '../../model/status/status.ts';
import { localDataHold } from '../plan/drains/local-data.ts';

/** Notices about EC2 instances and their disks. */
export function instanceNotices(observed: Observed, desired: Desired | null): readonly Notice[] {
  const { infrastructure, cluster } = observed;
  if (!infrastructure.ok) return [];
  const { machines, keptDisks = [] } = infrastructure.value;
  return [
    ...keptDisks
      .filter(({ machine, attachedTo }) => attachedTo !== machine)
      .map((disk) => keptDiskNotice(disk, cluster)),
    ...machines.flatMap(eventNotices),
    ...machines.flatMap((machine) => protectionNotices(machine, cluster)),
    ...(desired?.spec.spec.aws?.template
      ? machines.flatMap((machine) => customTemplateNotices(machine, observed, desired))
      : []),
  ];
}

const keptDiskNotice = (disk: KeptDisk, cluster: string): Notice => ({
  kind: 'DiskKept',
  subject: nodeSubject(disk.machine),
  what: `${disk.machine} was terminated, and its data is on the EBS volume ${describeKeptDisk(disk)}`,
  ...remediedBy(
    `to copy the data, ${COPY_KEPT_DISK}`,
    losingData(
      commandStep(
        `to delete it permanently: ${disk.attachedTo ? `detach it from ${disk.attachedTo}, then ` : ''}`,
        SKEP.confirm(cluster, deletionDigestOf(disk)),
      ),
    ),
  ),
  change: deletionDigestOf(disk),
});

function eventNotices({ id, instance }: Machine): readonly Notice[] {
  if (!instance?.event) return [];
  const { code, notBefore } = instance.event;
  return [
    {
      kind: 'InstanceEvent',
      subject: nodeSubject(id),
      what: `AWS has scheduled the event ${code} for ${id}, from ${formatUtcTime(notBefore)}. The instance keeps its disk, but its tasks are interrupted`,
      ...remediedBy(
        commandStep(
          'to choose the time yourself, stop the instance, and skep starts it on other hardware: ',
          AWS_CLI.stopInstance(id),
        ),
      ),
    },
  ];
}

function protectionNotices({ id, pool, instance }: Machine, cluster: string): readonly Notice[] {
  const { state, isSpot, error } = instance?.protection ?? {};
  const notice = (what: string, ...advice: readonly Advice[]) => [
    { kind: 'InstanceUnprotected', subject: nodeSubject(id), what, ...remediedBy(...advice) } as const,
  ];
  if (error)
    return notice(
      `skep could not change the termination protection of ${id}: ${error}`,
      'allow the actions in "Protect instances and disks" in docs/reference/aws-permissions.md',
    );
  if (!isSpot || state !== 'on') return [];
  return notice(
    `${id} has local data, but is a Spot Instance, which has no termination protection. Its disk outlives it`,
    commandStep('move the data to an On-Demand pool with ', SKEP.move(cluster, 'SERVICE', 'NODE')),
    losingData(`or set localData: Discard on pool ${pool}, if its data may be lost`),
  );
}

/** The volumes of a custom template lack the cluster's tag, by which skep finds a kept disk and IAM limits its deletion. */
function customTemplateNotices(machine: Machine, { cluster, swarm }: Observed, { pools }: Desired): readonly Notice[] {
  const { id, engine, instance } = machine;
  const isDiscarding = pools.some(({ name, localData }) => name === machine.pool && localData === 'Discard');
  if (!swarm.ok || !swarm.value || !engine || !machine.localData || instance?.isDiskKept || isDiscarding) return [];
  const member = swarm.value.members.find((one) => one.id === engine.nodeId) ?? null;
  if (localDataHold(cluster, { machine, member }, swarm.value, 'replace') === null) return [];
  return [
    {
      kind: 'InstanceUnprotected',
      subject: nodeSubject(id),
      what: `${id} has local data, but skep does not protect the instances of a custom template, so a termination may delete its disk`,
      ...remediedBy(
        'set DeleteOnTermination to false for its root volume in EC2, and in the template. skep sees that setting if it may call ec2:DescribeInstances, DescribeInstanceStatus and DescribeVolumes',
      ),
    },
  ];
}
