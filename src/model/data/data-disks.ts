import { copiesUsedBy, type Disk, isBind, type VolumeCopy } from './volumes.ts';

/** The disk on which a pinned or backed-up service last ran with its data. A view of its copies. */
export interface DataDisk extends Disk {
  /** The named volumes that the service has there. */
  readonly volumes: readonly string[];
  /** Set while skep keeps the service from starting on another disk. */
  readonly missing?: {
    /** The service was pinned to `node`, and returns there when it is released. */
    readonly wasPinned: boolean;
    /** An operator has agreed to a start without the data. */
    readonly isAccepted?: true;
  };
}

/** Undefined if the service is neither pinned nor backed up, or has data on several nodes. */
export function dataDiskOf(
  service: Parameters<typeof copiesUsedBy>[0],
  copies: readonly VolumeCopy[],
): DataDisk | undefined {
  const own = copiesUsedBy(service, copies).filter(
    ({ isPinned, isScratch, backup, mark }) => mark ?? backup ?? (isPinned && !isScratch),
  );
  const lost = own.find(({ mark }) => mark === 'lost');
  const disk = (lost ?? own[0])?.disk;
  const onDisk = own.filter((copy) => copy.disk?.node === disk?.node);
  if (disk?.nodeId === undefined || (!lost && onDisk.length < own.length)) return undefined;
  return {
    ...disk,
    volumes: onDisk.map(({ source }) => source).filter((source) => !isBind(source)),
    ...(lost && { missing: { wasPinned: lost.isPinned === true, ...(lost.isGivenUp && { isAccepted: true }) } }),
  };
}

/** Whether skep keeps the service from starting, because the disk with its data is missing. */
export const isDiskMissing: (...args: Parameters<typeof dataDiskOf>) => boolean = (service, copies) =>
  dataDiskOf(service, copies)?.missing !== undefined;

/** Why a service waits, as a clause. */
export function describeMissingDisk({ node, missing, hasNewHostKey }: DataDisk): string {
  if (hasNewHostKey) return `${node} has a new SSH host key, and may no longer have the disk with its data`;
  return missing?.wasPinned
    ? `${node} no longer has the disk with its data`
    : `its data is on ${node}, and it would start on a new node without it`;
}
