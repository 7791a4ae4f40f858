import { durationMs } from '../../../model/cluster-spec/duration.ts';
import type { ClusterSpec } from '../../../model/cluster-spec/schema.ts';
import { type DiskUse, exceedsDiskLimit, percentToFraction, type UnusedImage } from '../../../model/hosts/disk-use.ts';
import type { MachineId } from '../../../model/ids.ts';
import type { Step } from '../../../model/step.ts';
import { isAvailable } from '../nodes.ts';
import type { Situation } from '../situation.ts';

/** Extra space to free beyond the threshold, as a fraction of the disk, so that pruning does not start again soon. */
const PRUNE_HEADROOM = 0.1;
/**
 * Maximum number of images removed per step. The reconciliation waits for the removal, and a full disk is often slow.
 */
const MAX_IMAGES_PER_STEP = 10;

interface FullDisk {
  readonly machine: MachineId;
  readonly disk: DiskUse;
  /** Unreferenced images, longest unused first. */
  readonly unneeded: readonly UnusedImage[];
}

/**
 * The servers whose disk usage exceeds `care.images.above`, each with its unneeded images. Empty if that is not set or
 * the swarm is unreachable. An image is needed on every server while a declared stack or a service's current or
 * rollback spec references it, because a task may be scheduled there while the registry is down.
 */
export function fullDisks(
  { spec }: ClusterSpec,
  { infrastructure, swarm, record, stacks }: Pick<Situation, 'infrastructure' | 'swarm' | 'record' | 'stacks'>,
): readonly FullDisk[] {
  const limit = spec.care?.images?.above;
  if (limit === undefined || swarm === null) return [];
  const full = infrastructure.machines.flatMap(({ id, disk }) =>
    disk && exceedsDiskLimit(disk, limit) ? [{ machine: id, disk }] : [],
  );
  if (full.length === 0) return [];
  const references = JSON.stringify([spec, swarm.services.map(({ digests }) => digests), record, stacks]);
  const isNeeded = ({ id, digests }: UnusedImage): boolean =>
    [id, ...digests].some((name) => references.includes(name));
  return full.map(({ machine, disk }) => ({
    machine,
    disk,
    unneeded: disk.images.filter((image) => !isNeeded(image)).sort((a, b) => b.unusedMs - a.unusedMs),
  }));
}

/**
 * The step that removes images from the first available server with a full disk, or none. It takes the unneeded images
 * that have been unused for `care.images.unusedFor`, longest unused first, until enough space is free. Pruning runs
 * even while a service is updating or a task is preparing, because either may be waiting for disk space.
 */
export function planImagePruning(situation: Situation): readonly Step[] {
  const limits = situation.desired.spec.spec.care?.images;
  if (!limits || !situation.mayShrink) return [];
  const serving = new Set(situation.nodes.filter(isAvailable).map(({ machine }) => machine.id));
  const minUnusedMs = durationMs(limits.unusedFor);
  for (const { machine, disk, unneeded } of fullDisks(situation.desired.spec, situation)) {
    let bytesToFree = disk.total * (1 - percentToFraction(limits.above) + PRUNE_HEADROOM) - disk.free;
    const images: string[] = [];
    for (const { id, size } of serving.has(machine) ? unneeded.filter(({ unusedMs }) => unusedMs >= minUnusedMs) : []) {
      if (bytesToFree <= 0 || images.length === MAX_IMAGES_PER_STEP) break;
      images.push(id);
      bytesToFree -= size;
    }
    const why = `its disk is more than ${limits.above} full, and no service needs these images`;
    if (images.length > 0) return [{ kind: 'remove-images', machine, images, why }];
  }
  return [];
}
