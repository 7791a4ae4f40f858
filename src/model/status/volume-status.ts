import { z } from 'zod';

const VOLUME_STATES = ['Bound', 'Released', 'Moving', 'Unreachable', 'Lost', 'Displaced', 'Superseded'] as const;

export const volumeSchema = z.object({
  name: z.string().describe('The Docker name of the volume, or the path of a bind mount'),
  node: z.string().nullable().describe('The host name of the node that has this copy; null: network storage'),
  state: z
    .enum(VOLUME_STATES)
    .describe(
      'Bound: its services use it. Released: no service does. Moving: a restore or move has it. Unreachable: its node is down or has left. Lost: its node no longer has it. Displaced: its services run elsewhere. Superseded: another copy has replaced it',
    ),
  users: z.array(z.string()).describe('The services that use it'),
  lastUser: z.string().optional().describe('The service that wrote it last; if absent: it has users'),
  contents: z.string().describe('Such as PostgreSQL 17, files or empty'),
  lastBackupAt: z.iso.datetime().nullable().describe('The time of its last good backup; null: none'),
});
export type VolumeStatus = z.output<typeof volumeSchema>;
