import { z } from 'zod';
import { HOST_CONDITIONS } from '../hosts/host-conditions.ts';
import { PROVIDER_KINDS } from '../ids.ts';
import { NETWORK_FAULTS } from '../network.ts';
import { PROBLEM_REASONS, SEVERITIES } from '../problems/catalog.ts';
import type { Subject } from '../problems/subject.ts';
import { httpCheckStatusSchema } from './site-status.ts';
import { PHASES } from './status.ts';
import { subjectSchema } from './subject-schema.ts';
import { time } from './time.ts';

/** The fleet-wide files in a status directory. */

const apiVersion = () => z.literal('skep/v1alpha1').describe('Format of this file');

const alertWordingSchema = z.strictObject({
  title: z.string().describe('What is broken, with the name of the cluster'),
  label: z.string().optional().describe('The same without the cluster; if absent: `detail` names its subject'),
  detail: z.string().optional().describe('The cause and the remedy; if absent: another problem has them'),
  isEffect: z
    .literal(true)
    .optional()
    .describe('Present only if `detail` adds nothing to that of the problem in `group`'),
  commit: z.string().optional().describe('The commit whose deployment caused it; if absent: none, or unknown'),
  command: z.string().optional().describe('The command that shows more; if absent: none'),
});
export type AlertWording = z.output<typeof alertWordingSchema>;

const indexProblemSchema = z.strictObject({
  id: z.string().describe('Identifies the problem within its cluster for as long as it lasts'),
  reason: z.string().describe('See docs/reference/problems.md'),
  severity: z.enum(SEVERITIES).describe('See docs/reference/problems.md'),
  subject: subjectSchema.optional().describe('What it is about; if absent: the cluster'),
  muted: z.literal(true).optional().describe('Present only if spec.alerts.mute selects the problem'),
  alert: z
    .strictObject({
      reason: z.string().describe('The reason in notifications'),
      because: z.string().describe('The problem, and how to resolve it'),
      delayMs: z.int().describe('How long the problem must last before it is notified, ms'),
      group: z.string().optional().describe('The ID of the problem that causes this one; if absent: none'),
      summary: z.literal(true).optional().describe('Present only if it is notified only together with its group'),
      intermittent: z.literal(true).optional().describe('Present only if brief absences do not restart the delay'),
      revision: z.string().optional().describe('The hash of a failed deployment. Each one is notified'),
      wording: alertWordingSchema.optional().describe('The text of chat and phone messages'),
    })
    .optional()
    .describe('How the problem is notified; if absent: it is not'),
});
export type IndexProblem = z.output<typeof indexProblemSchema>;

/** `index.json`: a summary of the fleet. Fields that older versions did not write are optional. */
export const indexFileSchema = z.strictObject({
  apiVersion: apiVersion(),
  kind: z.literal('FleetIndex').describe('The file type'),
  clusters: z
    .array(
      z.strictObject({
        name: z.string().describe("The cluster's name"),
        phase: z.enum(PHASES).describe("As in the cluster's status"),
        provider: z.enum(PROVIDER_KINDS).nullable().describe("The cluster's provider; if null: unknown"),
        simulated: z.boolean().describe('True: the cluster is simulated'),
        declared: z.int().describe('Desired nodes'),
        ready: z.int().describe('Nodes that are ready'),
        because: z.string().describe("As in the cluster's status"),
        summary: z.string().optional().describe("As in the cluster's status"),
        released: z.literal(true).optional().describe("As in the cluster's status"),
        problem: z
          .strictObject({
            reason: z.enum(PROBLEM_REASONS).describe('See docs/reference/problems.md'),
            message: z.string().describe('What is affected, and why'),
          })
          .optional()
          .describe('The worst problem that the phase does not show; if absent: none'),
        outdated: z.int().optional().describe('Nodes created from an outdated spec'),
        margin: z
          .int()
          .nullable()
          .optional()
          .describe('Manager failures that can be tolerated; if null: unknown, or the swarm has no leader'),
        troubles: z
          .array(
            z.strictObject({
              reason: z.string().describe('A hold reason, or DocumentMissing, Degraded, StepRefused, StacksNotReady'),
              because: z.string().describe('The problem, and how to resolve it'),
            }),
          )
          .optional()
          .describe('The problems behind skep_cluster_trouble, one per reason. `problems` is complete'),
        problems: z
          .array(indexProblemSchema)
          .optional()
          .describe('Every problem, worst first; if absent: none, or unknown'),
        httpChecks: z
          .array(
            httpCheckStatusSchema.pick({
              stack: true,
              url: true,
              state: true,
              responseMs: true,
              certificateExpiresAt: true,
            }),
          )
          .optional()
          .describe("As in the cluster's status"),
        alertDelayMs: z.int().optional().describe('spec.alerts.delay, ms; if absent: the default'),
        signs: z
          .array(
            z.strictObject({
              node: z.string().describe('Node name'),
              sign: z.enum(HOST_CONDITIONS).describe("As in the node's status"),
            }),
          )
          .optional()
          .describe("Host conditions of the cluster's servers; if absent: none"),
        networkFaults: z
          .array(
            z.strictObject({
              node: z.string().describe('Node name'),
              kind: z
                .enum(NETWORK_FAULTS)
                .describe('Network connectivity faults, as in the `unreached` field of the cluster status'),
            }),
          )
          .optional()
          .describe('Network faults between nodes; if absent: none'),
        failingPorts: z
          .array(
            z.strictObject({
              node: z.string().describe('Node name'),
              port: z.int().describe('The published TCP port'),
              service: z.string().describe('The service that publishes it'),
              kind: z.enum(NETWORK_FAULTS).describe('The cause, as in the `ports` field of the cluster status'),
            }),
          )
          .optional()
          .describe('Published ports that do not answer; if absent: none'),
        skippedChecks: z
          .array(
            z.strictObject({
              node: z.string().describe('Node name'),
              check: z.string().describe("As in the node's status"),
              reason: z.string().describe('Why the check cannot run'),
            }),
          )
          .optional()
          .describe('Checks that cannot run; if absent: none'),
        data: z
          .array(
            z.strictObject({
              service: z.string().describe('The Docker service name'),
              lastGoodAt: time('When the last good backup started; if absent: there is none').optional(),
              restoredAt: time('When the last restore test ran; if absent: never').optional(),
            }),
          )
          .optional()
          .describe('Services with backups; if absent: there are none'),
        deletesAt: time(
          'When skep deletes the cluster unless its spec is restored; if absent: not scheduled',
        ).optional(),
        staleSince: time('When observations started failing').optional(),
      }),
    )
    .describe('Every cluster with a status, by name'),
});
export type IndexFile = z.output<typeof indexFileSchema>;

/** `_source.json`: problems with the specs directory as a whole. */
export const sourceFileSchema = z.strictObject({
  apiVersion: apiVersion(),
  kind: z.literal('SourceStatus').describe('The file type'),
  directory: z.string().describe('The specs directory'),
  commit: z.string().nullable().describe('Git commit that is checked out there; if null: not a Git checkout'),
  complete: z.boolean().describe('True: every file parsed in the last scan'),
  vanished: z.boolean().describe('The directory no longer exists'),
  documents: z.int().describe('Number of valid specs'),
  complaints: z.array(z.string()).describe('Validation errors, as path:line:column: message'),
  conflicts: z
    .array(
      z.strictObject({
        name: z.string().describe('The duplicate cluster name'),
        places: z.array(z.string()).describe('Locations, as path:line'),
      }),
    )
    .describe('Names that several specs declare: none of those specs is used'),
  heldDeletions: z
    .array(
      z.strictObject({
        name: z.string().describe('The cluster'),
        why: z.string().describe('Why the deletion is held'),
        release: z.string().describe('The command, edit or event that clears the hold'),
      }),
    )
    .describe('Clusters whose spec was removed, retained until an operator confirms their deletion'),
  folders: z
    .record(z.string(), z.string())
    .optional()
    .describe(
      'Directories that last contained specs, by path, each with a fingerprint that detects a replaced directory',
    ),
  missing: z
    .array(
      z.strictObject({
        name: z.string().describe('The cluster'),
        path: z.string().describe('Last known path of its spec'),
        commit: z.string().nullable().describe('Git commit that was checked out at that time; if null: none'),
        since: time('When the spec went missing; omitted: something else may explain its absence').optional(),
        gone: z.string().optional().describe('Git commit that removed the spec; omitted: none, or unknown'),
      }),
    )
    .optional()
    .describe('Clusters whose spec is missing, held or not'),
});
export type SourceFile = z.output<typeof sourceFileSchema>;

const gitStatusSchema = z.strictObject({
  branch: z.string().describe('The branch that the controller follows'),
  commit: z.string().nullable().describe('The commit whose files the controller reads; if null: none yet'),
  fetchedAt: time('Time of a fetch')
    .nullable()
    .describe('Time of the last successful fetch; if null: none since the controller started'),
  refused: z
    .strictObject({
      commit: z.string().describe('Git commit'),
      because: z.string().describe('The cause and the remedy'),
    })
    .optional()
    .describe('The latest commit, if the controller cannot use its files'),
});
export type GitStatus = z.output<typeof gitStatusSchema>;

/** `_controller.json`: a heartbeat. */
export const controllerFileSchema = z.strictObject({
  apiVersion: apiVersion(),
  kind: z.literal('ControllerStatus').describe('The file type'),
  owner: z.string().describe('Owner of the managed clusters'),
  id: z.string().describe('ID of this process: host, pid and a random suffix'),
  pid: z.int().describe('Process ID on its host'),
  version: z.string().describe('Version of skep'),
  role: z.enum(['leading', 'standby', 'stopped']).describe('leading: this controller holds the lease'),
  term: z.int().describe('Increases whenever the lease holder changes'),
  startedAt: time('When the process started'),
  beatAt: time('Time of the last heartbeat'),
  deletionGraceMs: z
    .number()
    .optional()
    .describe('How long a spec must be missing before its cluster is deleted, in milliseconds'),
  git: gitStatusSchema.optional().describe('If absent: the controller does not follow a git repository'),
});
export type ControllerFile = z.output<typeof controllerFileSchema>;

/** An alert that was sent to a notification receiver. */
export interface SentAlert {
  readonly cluster: string;
  readonly reason: string;
  /** The ID of one of the `problems` in `index.json`. Omitted if it equals the reason. */
  readonly id?: string;
  readonly subject?: Subject;
  /** The ID of the problem with which this one was reported as one incident. */
  readonly group?: string;
  /** True if it was sent as a warning. It is sent again if it becomes an error. */
  readonly isWarning?: true;
  /** True if it only accompanied the other alerts of its group. */
  readonly isSummary?: true;
  /** ms since the epoch */
  readonly toldAt: number;
  /** True if the receiver knows that most of the alerts sent together with this one are resolved. */
  readonly isRest?: true;
  /** For a pending deletion: the time that was announced. */
  readonly deletesAt?: string;
}

/** An alert that an observer sent, and that the leader must resolve. */
export interface ObserverAlert extends SentAlert {
  /** The receiver's ID. */
  readonly receiver: string;
}

/** `_told.json`: the alerts already sent, by receiver ID, so that the next controller does not repeat them. */
export interface SentAlertsFile {
  readonly kind: 'ToldTroubles';
  readonly receivers: Readonly<Record<string, readonly SentAlert[]>>;
  /** A digest of the token or key with which each receiver last accepted a message. Omitted by skep 0.7. */
  readonly credentials?: Readonly<Record<string, string>>;
}
