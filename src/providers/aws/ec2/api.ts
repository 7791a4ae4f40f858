import type { MachineId } from '../../../model/ids.ts';
import type { InstanceView, KeptDisk } from '../../../model/instance.ts';
import { elementsAt, filtersOf, listEc2, type SignedCalls, textAt, type XmlElement } from '../launcher/signed-call.ts';
import { TAG } from '../names.ts';

/** The EC2 calls for a cluster's instances and disks. They reject like the SDK. */

export interface Ec2Instance extends Pick<InstanceView, 'state' | 'type' | 'subnet' | 'failedCheck' | 'event'> {
  readonly id: string;
  readonly isSpot: boolean;
  /** Null if EC2 lists no EBS root volume, as during the launch and after the termination. */
  readonly root: { readonly device: string; readonly volume: string; readonly isKept: boolean } | null;
}

/** DescribeInstanceStatus accepts at most 100 IDs. */
const IDS_PER_CALL = 100;
const STATES = ['pending', 'running', 'stopping', 'stopped', 'shutting-down', 'terminated'] as const;
/** EC2 lists a past event for up to a week, with this prefix in its description. */
const PAST_EVENT = /^\[(Completed|Canceled)\]/;

/** Omits the instances that EC2 does not list. With a filter, unlike with IDs, an unknown instance is no error. */
export async function listInstances(
  calls: SignedCalls,
  ids: readonly string[],
  signal: AbortSignal,
): Promise<readonly XmlElement[]> {
  if (ids.length === 0) return [];
  const filter = filtersOf({ 'instance-id': ids.slice(0, IDS_PER_CALL) });
  const reservations = await listEc2(calls, 'DescribeInstances', 'reservationSet', filter, signal);
  const instances = reservations.flatMap((each) => elementsAt(each, 'instancesSet', 'item'));
  return [...instances, ...(await listInstances(calls, ids.slice(IDS_PER_CALL), signal))];
}

/** As `listInstances`, with the status checks and events of those that run. */
export async function describeInstances(
  calls: SignedCalls,
  ids: readonly string[],
  signal: AbortSignal,
): Promise<readonly Ec2Instance[]> {
  if (ids.length === 0) return [];
  const instances = (await listInstances(calls, ids.slice(0, IDS_PER_CALL), signal)).map(instanceOf);
  const running = instances.filter(({ state }) => state === 'running');
  const input = Object.fromEntries(running.map(({ id }, i) => [`InstanceId.${i + 1}`, id]));
  const statuses =
    running.length > 0 ? await listEc2(calls, 'DescribeInstanceStatus', 'instanceStatusSet', input, signal) : [];
  const statusById = new Map(statuses.map((item) => [textAt(item, 'instanceId'), statusOf(item)]));
  return [
    ...instances.map((instance) => ({ ...instance, ...statusById.get(instance.id) })),
    ...(await describeInstances(calls, ids.slice(IDS_PER_CALL), signal)),
  ];
}

function instanceOf(item: XmlElement): Ec2Instance {
  const device = textAt(item, 'rootDeviceName');
  const mapping = elementsAt(item, 'blockDeviceMapping', 'item').find((each) => textAt(each, 'deviceName') === device);
  const volume = mapping && textAt(mapping, 'ebs', 'volumeId');
  const [type, subnet] = [textAt(item, 'instanceType'), textAt(item, 'subnetId')];
  return {
    id: textAt(item, 'instanceId') ?? '',
    ...(type && { type }),
    ...(subnet && { subnet }),
    state: STATES.find((state) => state === textAt(item, 'instanceState', 'name')) ?? 'unknown',
    isSpot: textAt(item, 'instanceLifecycle') === 'spot',
    root:
      device && volume ? { device, volume, isKept: textAt(mapping, 'ebs', 'deleteOnTermination') === 'false' } : null,
  };
}

function statusOf(item: XmlElement): Pick<Ec2Instance, 'failedCheck' | 'event'> {
  const failedCheck = (['system', 'instance'] as const).find(
    (kind) => textAt(item, `${kind}Status`, 'status') === 'impaired',
  );
  const [event] = elementsAt(item, 'eventsSet', 'item')
    .filter((each) => !PAST_EVENT.test(textAt(each, 'description') ?? ''))
    .map((each) => ({ code: textAt(each, 'code') ?? '', notBefore: Date.parse(textAt(each, 'notBefore') ?? '') }))
    .filter(({ notBefore }) => Number.isFinite(notBefore))
    .sort((a, b) => a.notBefore - b.notBefore);
  return { ...(failedCheck && { failedCheck }), ...(event && { event }) };
}

export async function isTerminationDisabled(
  calls: SignedCalls,
  InstanceId: string,
  signal: AbortSignal,
): Promise<boolean> {
  const input = { InstanceId, Attribute: 'disableApiTermination' };
  const response = await calls.query('ec2', 'DescribeInstanceAttribute', input, signal);
  return textAt(response, 'disableApiTermination', 'value') === 'true';
}

/** The root volumes that skep has ever protected in this cluster, including those of running instances. */
export async function describeProtectedDisks(
  calls: SignedCalls,
  cluster: string,
  signal: AbortSignal,
): Promise<readonly KeptDisk[]> {
  const filters = filtersOf({ [`tag:${TAG.cluster}`]: [cluster], [`tag:${TAG.instance}`]: ['i-*'] });
  const volumes = await listEc2(calls, 'DescribeVolumes', 'volumeSet', filters, signal);
  return volumes.flatMap((item) => {
    const tag = elementsAt(item, 'tagSet', 'item').find((each) => textAt(each, 'key') === TAG.instance);
    const volume = textAt(item, 'volumeId');
    const machine = tag && textAt(tag, 'value');
    if (!volume || !machine || textAt(item, 'status')?.startsWith('delet')) return [];
    const attachedTo = textAt(item, 'attachmentSet', 'item', 'instanceId');
    const zone = textAt(item, 'availabilityZone') ?? '';
    const sizeGiB = Number(textAt(item, 'size'));
    return { volume, machine: machine as MachineId, zone, sizeGiB, ...(attachedTo && { attachedTo }) };
  });
}

/** The tag comes first, so that no volume is ever kept that skep cannot find. EC2 changes one attribute in each call. */
export async function setProtection(
  calls: SignedCalls,
  { id: InstanceId, isSpot, root }: Ec2Instance,
  isOn: boolean,
  signal: AbortSignal,
): Promise<void> {
  if (!root) throw new Error('EC2 lists no EBS root volume');
  const modify = (input: Readonly<Record<string, string>>) =>
    calls.query('ec2', 'ModifyInstanceAttribute', { InstanceId, ...input }, signal);
  const tag = { 'ResourceId.1': root.volume, 'Tag.1.Key': TAG.instance, 'Tag.1.Value': InstanceId };
  if (isOn) await calls.query('ec2', 'CreateTags', tag, signal);
  await modify({
    'BlockDeviceMapping.1.DeviceName': root.device,
    'BlockDeviceMapping.1.Ebs.DeleteOnTermination': String(!isOn),
  });
  if (!isSpot) await modify({ 'DisableApiTermination.Value': String(isOn) });
}

/** Succeeds if the volume is already gone. */
export async function deleteVolume(calls: SignedCalls, VolumeId: string, signal: AbortSignal): Promise<void> {
  await calls.query('ec2', 'DeleteVolume', { VolumeId }, signal).catch((error: Error) => {
    if (error.name !== 'InvalidVolume.NotFound') throw error;
  });
}
