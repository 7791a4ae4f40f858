import { z } from 'zod';

/**
 * The disk on which a pinned or backed-up service last ran with its data. A host name does not identify a disk, because
 * a reinstalled or replaced server keeps its name.
 */
const dataDiskSchema = z.object({
  /** The host name. */
  node: z.string(),
  /** The swarm node ID. It proves that the disk is the same, but a rejoin changes it. */
  nodeId: z.string(),
  /** The engine ID, which Docker stores in its data directory. Omitted if the engine did not report one. */
  engine: z.exactOptional(z.string()),
  /** The named volumes that the service had there. */
  volumes: z.array(z.string()).readonly(),
  /** Set while skep keeps the service from starting on another disk. */
  missing: z.exactOptional(
    z.object({
      /** The service was pinned to `node`, and returns there when it is released. */
      wasPinned: z.boolean(),
      /** The engine ID does not tell the new disk from the old one, so volumes that appear on it prove nothing. */
      hasSameEngine: z.exactOptional(z.literal(true)),
      /** skep cannot log in to see the disk, because the server's SSH host key has changed. */
      hasNewHostKey: z.exactOptional(z.literal(true)),
      /** An operator has agreed to a start without the data. */
      isAccepted: z.exactOptional(z.literal(true)),
    }),
  ),
});

/** By service name. */
export const dataDisksSchema = z.record(z.string(), dataDiskSchema);

export type DataDisk = Readonly<z.output<typeof dataDiskSchema>>;
export type DataDisks = Readonly<Record<string, DataDisk>>;

/** Why a service waits, as a clause. */
export function describeMissingDisk({ node, missing }: DataDisk): string {
  if (missing?.hasNewHostKey) return `${node} has a new SSH host key, and may no longer have the disk with its data`;
  return missing?.wasPinned
    ? `${node} no longer has the disk with its data`
    : `its data is on ${node}, and it would start on a new node without it`;
}
