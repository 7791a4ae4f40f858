import { z } from 'zod';

export const nodeLossSchema = z.strictObject({
  node: z.string().describe('The host name of the node'),
  services: z
    .array(
      z.strictObject({
        name: z.string().describe('The Docker service name'),
        reason: z
          .enum(['Data', 'Unpinned', 'Placement', 'Quorum'])
          .describe(
            'Data: its data is only on this node. Unpinned: it would restart elsewhere, without that data. Placement: no other node may run it. Quorum: the swarm would have no leader to restart it',
          ),
        lastBackupAt: z.iso
          .datetime()
          .nullable()
          .optional()
          .describe(
            'The oldest of the last good backups of its volumes; null: one has none; if absent: it has no data',
          ),
      }),
    )
    .describe('The services that do not recover by themselves if this node fails'),
});
export type NodeLoss = z.output<typeof nodeLossSchema>;
