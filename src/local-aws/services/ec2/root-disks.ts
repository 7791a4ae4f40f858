import { type AwsCaller, ServiceError } from '../../protocol/service.ts';
import type { Store } from '../../store.ts';

/** The root EBS volume of an instance. Its data is the Docker volume with the same name, at `/var/lib/docker`. */
export interface RootDisk {
  readonly id: string;
  readonly instance: string;
  readonly zone: string;
  readonly sizeGiB: number;
  readonly tags: Readonly<Record<string, string>>;
  readonly deleteOnTermination: boolean;
}

export const ROOT_DEVICE = '/dev/xvda';
const KIND = 'root-disk';

export const rootDiskIdOf = (instance: string): string => instance.replace(/^i-/, 'vol-');

/** Only disks whose tags or attributes were changed after the launch are stored. */
export const storedRootDisks = (store: Store, owner: AwsCaller) => store.collection<RootDisk>(KIND, owner);

/** Instance IDs are unique across accounts and regions. */
export const keepsRootDisk = (store: Store, instance: string): boolean =>
  store
    .owners(KIND)
    .some((owner) => storedRootDisks(store, owner).get(rootDiskIdOf(instance))?.deleteOnTermination === false);

export function requireDisk<T extends RootDisk>(disks: readonly T[], id: string): T {
  const disk = disks.find((candidate) => candidate.id === id);
  if (!disk) throw new ServiceError('InvalidVolume.NotFound', `The volume '${id}' does not exist.`);
  return disk;
}
