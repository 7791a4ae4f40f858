import { z } from 'zod';
import { HOST_CONDITIONS } from '../hosts/host-conditions.ts';
import { PROVIDER_KINDS } from '../ids.ts';
import { NETWORK_FAULTS } from '../network.ts';
import { HEALTH_REASONS } from './health.ts';
import { PHASES } from './status.ts';
import { time } from './time.ts';

/** The fleet-wide files in a status directory. */

const apiVersion = () => z.literal('skep/v1alpha1').describe('Format of this file');

/** `index.json`: a summary of the fleet. Fields that older versions did not write are optional. */
export const indexFileSchema = z.strictObject({
  apiVersion: apiVersion(),
  kind: z.literal('FleetIndex').describe('What this file is'),
  clusters: z
    .array(
      z.strictObject({
        name: z.string().describe("The cluster's name"),
        phase: z.enum(PHASES).describe('As in its own status'),
        provider: z.enum(PROVIDER_KINDS).nullable().describe('Where it runs; null: not known'),
        simulated: z.boolean().describe('True: nothing of it is real'),
        declared: z.int().describe('Nodes wanted'),
        ready: z.int().describe('Nodes that are ready'),
        because: z.string().describe('As in its own status'),
        problem: z
          .strictObject({
            reason: z.enum(HEALTH_REASONS).describe('See docs/reference/status.md'),
            message: z.string().describe('What is affected, and why'),
          })
          .optional()
          .describe('The worst problem that the phase does not show; missing: none'),
        outdated: z.int().optional().describe('Nodes made from other values than are declared now'),
        margin: z
          .int()
          .nullable()
          .optional()
          .describe('Managers that may still be lost; null: not known, or no manager leads'),
        troubles: z
          .array(
            z.strictObject({
              reason: z
                .string()
                .describe('The reason of a hold, or DocumentMissing, Degraded, StepRefused, StacksNotReady'),
              because: z.string().describe('What is wrong, and what ends it'),
            }),
          )
          .optional()
          .describe('What a person should look at, each reason once'),
        signs: z
          .array(
            z.strictObject({
              node: z.string().describe('Its name'),
              sign: z.enum(HOST_CONDITIONS).describe('As in its status'),
            }),
          )
          .optional()
          .describe('What servers of the cluster show; missing: nothing'),
        networkFaults: z
          .array(
            z.strictObject({
              node: z.string().describe('Its name'),
              kind: z.enum(NETWORK_FAULTS).describe('As in `unreached` of its status'),
            }),
          )
          .optional()
          .describe('What is wrong between its nodes; missing: nothing'),
        data: z
          .array(
            z.strictObject({
              service: z.string().describe('As Docker names it'),
              lastGoodAt: time('When its last good backup was begun; missing: there is none').optional(),
              restoredAt: time('When a backup was last restored to try it; missing: never').optional(),
            }),
          )
          .optional()
          .describe('Services with backups; missing: there are none'),
        deletesAt: time('When skep deletes it unless its document comes back; missing: it will not').optional(),
        staleSince: time('Since when a look at it fails').optional(),
      }),
    )
    .describe('Every cluster with a status, by name'),
});
export type IndexFile = z.output<typeof indexFileSchema>;

/** `_source.json`: problems with the specs directory as a whole. */
export const sourceFileSchema = z.strictObject({
  apiVersion: apiVersion(),
  kind: z.literal('SourceStatus').describe('What this file is'),
  directory: z.string().describe('The specs directory'),
  commit: z.string().nullable().describe('Git commit that is checked out there; null: it is no checkout'),
  complete: z.boolean().describe('Every file of the last listing parsed'),
  vanished: z.boolean().describe('The directory itself is gone'),
  documents: z.int().describe('Good documents'),
  complaints: z.array(z.string()).describe('What is wrong with files, as path:line:column: message'),
  conflicts: z
    .array(
      z.strictObject({
        name: z.string().describe('The name that is claimed more than once'),
        places: z.array(z.string()).describe('Where, as path:line'),
      }),
    )
    .describe('Names that several documents claim: none of them wins'),
  heldDeletions: z
    .array(
      z.strictObject({
        name: z.string().describe('The cluster'),
        why: z.string().describe('Why it is not deleted'),
        release: z.string().describe('The command, edit or event that releases it'),
      }),
    )
    .describe('Clusters whose document is gone, kept until an operator confirms their deletion'),
  folders: z
    .record(z.string(), z.string())
    .optional()
    .describe(
      'Directories in which documents last were, by path, each with a text that another directory there would not have',
    ),
  missing: z
    .array(
      z.strictObject({
        name: z.string().describe('The cluster'),
        path: z.string().describe('Where its document last was'),
        commit: z.string().nullable().describe('Git commit that was checked out then; null: none was'),
        since: time('Since when it is missing; left out: something else may explain that').optional(),
        gone: z.string().optional().describe('Git commit with which it went; left out: none did, or it is not known'),
      }),
    )
    .optional()
    .describe('Clusters whose document is missing, held or not'),
});
export type SourceFile = z.output<typeof sourceFileSchema>;

/** `_controller.json`: a heartbeat. */
export const controllerFileSchema = z.strictObject({
  apiVersion: apiVersion(),
  kind: z.literal('ControllerStatus').describe('What this file is'),
  owner: z.string().describe('Whose clusters it keeps'),
  id: z.string().describe('Id of this process: host, pid and a salt'),
  pid: z.int().describe('Process id on its host'),
  version: z.string().describe('Version of skep'),
  role: z.enum(['leading', 'standby', 'stopped']).describe('leading: it holds the lease'),
  term: z.int().describe('Rises at every change of holder'),
  startedAt: time('When the process began'),
  beatAt: time('When it last wrote this heartbeat'),
  deletionGraceMs: z
    .number()
    .optional()
    .describe('How long the document of a cluster must be missing before it is deleted, in milliseconds'),
});
export type ControllerFile = z.output<typeof controllerFileSchema>;

/** An alert that was sent to a notification receiver. */
export interface SentAlert {
  readonly cluster: string;
  /** The reason of one of the `troubles` in `index.json`. */
  readonly reason: string;
  /** ms since the epoch */
  readonly toldAt: number;
  /** True if the receiver knows that most of the alerts sent together with this one are resolved. */
  readonly isRest?: true;
  /** For a pending deletion: the time that was announced. */
  readonly deletesAt?: string;
}

/** `_told.json`: the alerts already sent, by receiver ID, so that the next controller does not repeat them. */
export interface SentAlertsFile {
  readonly kind: 'ToldTroubles';
  readonly receivers: Readonly<Record<string, readonly SentAlert[]>>;
}
