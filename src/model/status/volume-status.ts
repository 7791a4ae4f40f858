import { z } from 'zod';
import type { MoveSource } from '../data/move-source.ts';
import { fromIsoTime } from '../iso-time.ts';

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
  moveSource: z
    .object({
      until: z.iso.datetime().describe('They have all writes up to this time'),
      services: z.array(z.string()).describe('The services that can return to them'),
      isDiverged: z.boolean().describe('The services have since run on other data than the move delivered'),
      restoredFrom: z.iso.datetime().optional().describe('The time of that data; if absent: it was not restored'),
    })
    .optional()
    .describe('The files that an unverified move has set aside on this node; if absent: there are none'),
});
export type VolumeStatus = z.output<typeof volumeSchema>;

/** The sources of unverified moves that a status lists. */
export const moveSourcesIn = (volumes: readonly VolumeStatus[] = []): readonly MoveSource[] =>
  volumes.flatMap(({ node, moveSource }) => {
    if (!moveSource || node === null) return [];
    const { until, restoredFrom, ...source } = moveSource;
    return {
      ...source,
      node,
      until: fromIsoTime(until),
      restoredFrom: restoredFrom ? fromIsoTime(restoredFrom) : undefined,
    };
  });
