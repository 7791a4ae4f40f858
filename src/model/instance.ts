import { sha256 } from './hash.ts';
import type { MachineId } from './ids.ts';

/** What EC2 reports about an instance, beyond what its Auto Scaling group lists. */
export interface InstanceView {
  /** `unknown`: EC2 did not respond, or skep may not ask. An instance that EC2 has stopped listing is `terminated`. */
  readonly state: 'pending' | 'running' | 'stopping' | 'stopped' | 'shutting-down' | 'terminated' | 'unknown';
  /** The current instance type, which an operator may have changed since the launch. */
  readonly type?: string;
  readonly subnet?: string;
  /** The status check that fails. `system` means AWS's hardware or network. */
  readonly failedCheck?: 'system' | 'instance';
  /** The next scheduled event. `notBefore` is in ms since the epoch. */
  readonly event?: { readonly code: string; readonly notBefore: number };
  /** Auto Scaling still lists the instance as Unhealthy, although no status check fails. It never clears that mark itself. */
  readonly hasStaleMark?: true;
  /** Omitted if skep cannot protect the instance, because it is from a custom template or has no EBS root volume. */
  readonly protection?: Protection;
  /** The root volume is kept when the instance terminates, whether or not skep configured that. */
  readonly isDiskKept?: true;
}

interface Protection {
  /** `on`: the root volume outlives the instance, and EC2 refuses to terminate it unless it is a Spot Instance. */
  readonly state: 'on' | 'partial' | 'off';
  readonly isSpot?: true;
  /** Why the last change failed. Omitted once it may be retried. */
  readonly error?: string;
}

export type InstanceChange = 'protect' | 'unprotect' | 'mark-healthy';

/** The instance as a forecast expects it after the change. */
export function afterChange(instance: InstanceView, change: InstanceChange): InstanceView {
  const { hasStaleMark: _, ...unmarked } = instance;
  if (change === 'mark-healthy') return unmarked;
  return { ...instance, protection: { ...instance.protection, state: change === 'protect' ? 'on' : 'off' } };
}

/** The root volume of a terminated instance that had data. */
export interface KeptDisk {
  readonly volume: string;
  readonly machine: MachineId;
  readonly zone: string;
  readonly sizeGiB: number;
  /** The instance to which it is attached, if any. */
  readonly attachedTo?: string;
}

/** The value for `skep confirm --change` that deletes this disk. */
export const deletionDigestOf = ({ volume }: KeptDisk): string => sha256(`delete ${volume}`).slice(0, 12);

/** The us-east-1 list price of gp3, in US dollars. */
export const DISK_PRICE_PER_GIB_MONTH = 0.08;

/** `vol-1 in eu-west-3a (20 GiB, about $1.60 a month)`. */
export const describeKeptDisk = ({ volume, zone, sizeGiB }: KeptDisk): string =>
  `${volume} in ${zone} (${sizeGiB} GiB, about $${(sizeGiB * DISK_PRICE_PER_GIB_MONTH).toFixed(2)} a month)`;

/** The advice that must precede any advice to restore the data of this node, which loses the writes since the last backup. */
export function keptDiskAdvice(disks: readonly KeptDisk[] | undefined, node: string): string | null {
  const disk = disks?.find(({ machine }) => machine === node);
  return disk ? `${node} was terminated, but its EBS volume ${disk.volume} has all its data: ${COPY_KEPT_DISK}` : null;
}

export const COPY_KEPT_DISK = 'see "Recover data from a kept disk" in docs/guides/aws.md';
