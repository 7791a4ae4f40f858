import { type AwsCaller, type AwsService, type OutputMap, ServiceError } from '../../protocol/service.ts';
import type { Store } from '../../store.ts';
import { listAt, textAt } from '../../template/json.ts';
import { filterIn } from './filters.ts';
import { tagsOf } from './instance-spec.ts';
import { ROOT_DEVICE, type RootDisk, requireDisk, storedRootDisks } from './root-disks.ts';

interface VolumeOptions {
  readonly store: Store;
  /** The root disks of the instances that are not terminated. */
  attachedDisks(caller: AwsCaller): readonly RootDisk[];
  deleteDisk(volume: string, signal: AbortSignal): Promise<void>;
}

/** The EBS actions of EC2. They cover only root disks, including those that outlived their instances. */
export function volumeActions({ store, attachedDisks, deleteDisk }: VolumeOptions): AwsService {
  function listDisks(caller: AwsCaller) {
    const attached = attachedDisks(caller);
    const kept = storedRootDisks(store, caller)
      .list()
      .filter(({ id, deleteOnTermination }) => !deleteOnTermination && attached.every((disk) => disk.id !== id));
    return [...attached, ...kept].map((disk) => ({ ...disk, isAttached: attached.includes(disk) }));
  }

  return {
    DescribeVolumes(input, caller) {
      const disks = listDisks(caller);
      const ids = listAt(input, 'VolumeId').map(String);
      const requested = ids.length > 0 ? ids.map((id) => requireDisk(disks, id)) : disks;
      const matches = requested.filter(filterIn<RootDisk>(input, {}, ({ tags }) => tags));
      return { volumeSet: matches.map((disk) => describe(disk, disk.isAttached)) };
    },
    CreateTags(input, caller) {
      for (const id of listAt(input, 'ResourceId').map(String)) {
        const { isAttached: _, ...disk } = requireDisk(listDisks(caller), id);
        storedRootDisks(store, caller).put(id, { ...disk, tags: { ...disk.tags, ...tagsOf(listAt(input, 'Tag')) } });
      }
      return { return: true };
    },
    async DeleteVolume(input, caller, signal) {
      const { id, instance, isAttached } = requireDisk(listDisks(caller), textAt(input, 'VolumeId'));
      if (isAttached) throw new ServiceError('VolumeInUse', `Volume ${id} is currently attached to ${instance}`);
      await deleteDisk(id, signal);
      storedRootDisks(store, caller).remove(id);
      return { return: true };
    },
  };
}

const describe = (
  { id, instance, zone, sizeGiB, tags, deleteOnTermination }: RootDisk,
  isAttached: boolean,
): OutputMap => ({
  volumeId: id,
  size: sizeGiB,
  availabilityZone: zone,
  status: isAttached ? 'in-use' : 'available',
  volumeType: 'gp3',
  attachmentSet: isAttached
    ? [{ volumeId: id, instanceId: instance, device: ROOT_DEVICE, status: 'attached', deleteOnTermination }]
    : [],
  tagSet: Object.entries(tags).map(([key, value]) => ({ key, value })),
});
