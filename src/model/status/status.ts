import { z } from 'zod';
import { PROVIDER_KINDS } from '../ids.ts';
import { NETWORK_FAULTS } from '../network.ts';
import { backupRequestSchema, backupSchema } from './backup-status.ts';
import { doneSchema, MAX_RECENT_ACTIONS, upcomingSchema } from './done-and-upcoming.ts';
import { jobSchema } from './job-status.ts';
import { diagnosisFields } from './next-steps-schema.ts';
import { nodeLossSchema } from './node-loss-status.ts';
import { managersStatusSchema, nodeStatusSchema, poolStatusSchema } from './node-status.ts';
import { driftSchema, holdSchema, noticeSchema, unreachedSchema } from './problem-status.ts';
import { serviceStatusSchema } from './service-status.ts';
import { httpCheckStatusSchema, routeStatusSchema } from './site-status.ts';
import { stackStatusSchema } from './stack-status.ts';
import { time } from './time.ts';
import { backupRunSchema, deploymentSchema, taskHistorySchema } from './trends.ts';
import { volumeSchema } from './volume-status.ts';

/** `<status-dir>/<name>.json`, read by users and pipelines. Times are ISO 8601 UTC. Never contains secrets. */

export const PHASES = [
  'Pending',
  'Creating',
  'Ready',
  'Updating',
  'Degraded',
  'Held',
  'Paused',
  'Deleting',
  'Deleted',
  'Orphaned',
] as const;
export type Phase = (typeof PHASES)[number];

const condition = z.strictObject({
  type: z
    .enum(['Ready', 'Reconciling', 'Stalled', 'RollingOut', 'Remediating', 'SpecValid', 'StacksReady', 'Healthy'])
    .describe(
      'Ready covers nodes; Healthy also covers stacks, services, backups and jobs. Reconciling and Stalled are present only while True, StacksReady only with stacks',
    ),
  status: z.enum(['True', 'False', 'Unknown']).describe('Status of the condition'),
  reason: z.string().describe('Machine-readable reason, in CamelCase'),
  message: z.string().describe('Human-readable message'),
  lastTransitionTime: time('When its status last changed'),
});
export type Condition = z.output<typeof condition>;

const move = z.strictObject({
  service: z.string().describe('The Docker service name'),
  with: z.array(z.string()).optional().describe('Services that share its volumes and move with it; if absent: none'),
  from: z.string().describe('Source node; if empty: unknown'),
  to: z.string().describe('Destination node'),
  askedAt: time('When the move was requested'),
  state: z
    .enum(['Copying', 'Away', 'Moved', 'NotMoved'])
    .describe('Copying: the service is still running. Away: it is stopped. Moved: its data is on the destination'),
  because: z.string().describe('Progress, or why the service was not moved'),
  awaySeconds: z.int().optional().describe('Downtime; if absent: none, or not yet known'),
  moveBack: z
    .string()
    .optional()
    .describe('The command that moves the data back; present until the service has proved to work on the destination'),
  keptSnapshot: z
    .string()
    .optional()
    .describe(
      'The final snapshot of the move; present from its upload until the next backup or restore of its services. unknown: the move was canceled before skep saw the result of its final copy',
    ),
  keptRound: z
    .string()
    .optional()
    .describe(
      'The last snapshot of the running service, if the move was canceled before its final copy; present until the next backup, pruning or restore of its services',
    ),
});

const plannedStep = z.strictObject({
  kind: z.string().describe('The step type'),
  what: z.string().describe('Human-readable summary'),
  why: z.string().describe('Purpose of the step'),
});

const stepTarget = z.string().optional().describe('What the step acts on, e.g. a machine or a service');

/** Fields that older versions did not write are optional. */
export const forecastStep = plannedStep.extend({
  marginAfter: z
    .int()
    .nullable()
    .optional()
    .describe("Manager fault tolerance after the step's batch; if null: there is no swarm"),
  blinks: z
    .array(z.string())
    .optional()
    .describe('Services that have no running task after the step, until their replacements run'),
  waitMs: z.number().optional().describe("Delay before the step's batch, ms"),
  takesMs: z.number().optional().describe('Estimated duration after the delay, ms'),
});

export const forecastEstimate = z.strictObject({
  totalMs: z.number().describe('Total duration of the forecast, ms'),
  withoutToleranceMs: z.number().describe('Time during which losing one manager would lose the quorum, ms'),
  basis: z.enum(['seen', 'defaults']).describe('Whether the estimate uses measurements from this cluster, or defaults'),
  isCut: z.boolean().describe('True: the forecast is truncated'),
});

export const costSchema = z.strictObject({
  perMonth: z.number().describe('For a month of 730 hours, including taxes if the cloud reports them'),
  currency: z.string().describe('ISO 4217'),
});

/** The maximum number of changed spec fields in a status. */
export const MAX_CHANGED_LINES = 20;

const clusterStatus = z.strictObject({
  observedGeneration: z.int().describe('The spec generation that this status reflects'),
  specHash: z.string().nullable().describe('sha256 of the normalised spec in the specs directory'),
  observedSpecHash: z.string().nullable().describe('sha256 of the normalised spec in effect'),
  source: z
    .strictObject({
      path: z.string().describe('Relative to the specs directory'),
      line: z.int().describe('The line on which the spec starts'),
      commit: z.string().nullable().describe('Git commit; if null: not a Git checkout'),
    })
    .nullable()
    .describe('Current or last known location of the spec'),
  lastPush: z
    .strictObject({ digest: z.string().describe('Identifies the pushed files'), at: time('When they were stored') })
    .optional()
    .describe('The push that was reconciled; if absent: the controller does not receive pushes'),
  provider: z.enum(PROVIDER_KINDS).nullable().describe("The cluster's provider; if null: unknown"),
  simulated: z.literal(true).optional().describe('Present only if the cluster is simulated'),
  phase: z.enum(PHASES).describe('State of the cluster, in one word'),
  because: z
    .string()
    .describe('What skep is doing or waiting for, since when, how to resolve it, and the time of the next check'),
  ...diagnosisFields,
  summary: z.string().optional().describe('`because` without its timestamps; if absent: it has none'),
  released: z
    .literal(true)
    .optional()
    .describe('Present only if the phase is Deleted because of skep release: the swarm still runs'),
  conditions: z.array(condition).describe('Machine-readable cluster state: see kstatus'),
  holds: z.array(holdSchema).describe('Steps that are blocked until an operator confirms or something changes'),
  apartFromWindow: z
    .strictObject({
      phase: z.enum(PHASES).describe('The phase if the changes that wait were not declared'),
      reason: z.string().describe('The reason that the condition Ready would have'),
      because: z.string().describe('Its message'),
    })
    .optional()
    .describe('Present only if the phase is Held, and every hold waits for a future maintenance window'),
  warnings: z.array(z.string()).describe('Spec settings that are valid but discouraged'),
  notices: z.array(noticeSchema).optional().describe('Potential problems; absent if there are none'),
  alerts: z
    .strictObject({
      delayMs: z.int().describe('How long a problem must last before it is notified, ms'),
      mute: z
        .array(
          z.strictObject({
            reason: z.string().describe('See docs/reference/problems.md'),
            subject: z.string().optional().describe('The name of the subject; if absent: every subject'),
          }),
        )
        .describe('Problems that are not notified, and recommendations that are not shown'),
    })
    .optional()
    .describe('spec.alerts of the spec in effect; if absent: the defaults'),
  complaints: z.array(z.string()).describe('Validation errors in the spec file, as path:line:column: message'),
  pools: z.array(poolStatusSchema).describe('Nodes counted by pool'),
  managers: managersStatusSchema.nullable().describe('Raft state; if null: unknown'),
  nodes: z.array(nodeStatusSchema).describe('Every machine with its swarm node'),
  deletesAt: time('When skep deletes the cluster unless its spec is restored; if absent: not scheduled').optional(),
  deletionConfirmed: z
    .literal(true)
    .optional()
    .describe('Present only if an operator confirmed the deletion at `deletesAt`'),
  cost: costSchema.optional().describe('Cost of the machines; if absent: unknown'),
  staleSince: time('When observations started failing: nodes and counts are the last observed ones').optional(),
  endpoints: z.array(z.string()).describe('Addresses of published ports, e.g. 127.0.0.1:8080 -> 8080 (web)'),
  balancerChange: z
    .strictObject({
      because: z.string().describe('What is pending, or why it failed'),
      hasFailed: z.boolean().describe('Whether AWS refused the change'),
    })
    .optional()
    .describe('Present while the AWS load balancer does not forward the declared and published ports yet'),
  ports: z
    .array(
      z.strictObject({
        port: z.int().describe('The published TCP port'),
        service: z.string().describe('The service that publishes it'),
        answering: z.array(z.string()).describe('Nodes on which a task answered the last probe from another node'),
        failing: z
          .array(
            z.strictObject({
              node: z.string().describe('Node name'),
              kind: z.enum(NETWORK_FAULTS).describe('The confirmed cause: see docs/guides/networks.md'),
            }),
          )
          .describe('Nodes on which the port does not answer'),
      }),
    )
    .optional()
    .describe('Probe results for published ports; a node in neither list is not verified; if absent: none were probed'),
  swarm: z
    .strictObject({
      id: z.string().describe('The Docker swarm ID'),
      engineVersions: z.record(z.string(), z.int()).describe('Docker version → members that run it'),
    })
    .nullable()
    .describe('Null: no swarm exists, or it has not been observed yet'),
  drift: z.array(driftSchema).describe('Differences that no spec change requested'),
  strangers: z
    .array(
      z.strictObject({
        what: z.string().describe('The resource'),
        why: z.string().describe('Why skep does not manage it'),
      }),
    )
    .describe('Unmanaged resources that appear to belong to the cluster: skep does not change them'),
  services: z.array(serviceStatusSchema).optional().describe('All services of the swarm; if absent: there are none'),
  servicesBelowStrength: z
    .array(
      z.strictObject({
        name: z.string().describe('The service'),
        declared: z.int().describe('Desired replicas'),
        running: z.int().describe('Replicas that run on ready nodes'),
      }),
    )
    .describe('Replicated services with fewer tasks than desired'),
  pendingTasks: z
    .array(
      z.strictObject({
        service: z.string().describe('The service'),
        detail: z.string().describe("Docker's own reason"),
      }),
    )
    .describe('Tasks that should be running but are not; the first 20'),
  stacks: z.array(stackStatusSchema).optional().describe('Compose stacks that skep manages; if absent: there are none'),
  httpChecks: z
    .array(httpCheckStatusSchema)
    .optional()
    .describe('HTTP checks of the stacks; if absent: there are none'),
  routes: z.array(routeStatusSchema).optional().describe('Routes of the stacks; if absent: there are none'),
  jobs: z.array(jobSchema).optional().describe('Scheduled jobs; if absent: there are none'),
  volumes: z
    .array(volumeSchema)
    .optional()
    .describe('One entry for each copy of a volume that skep tracks; if absent: none'),
  nodeLoss: z
    .array(nodeLossSchema)
    .optional()
    .describe(
      'The nodes that are a single point of failure for a service; if absent: the swarm is unreachable, has one node or runs no service, or a service with data is down',
    ),
  backups: z.array(backupSchema).optional().describe('Services with data; if absent: the spec does not enable backups'),
  backupRequests: z
    .array(backupRequestSchema)
    .optional()
    .describe('Requested backups and restores that are queued, running, or ended within a day; if absent: none'),
  move: move.optional().describe('The service move in progress, or one from the last day; if absent: none'),
  unreached: z
    .array(unreachedSchema)
    .optional()
    .describe('Connectivity faults on the swarm networks; if absent: none, or unknown'),
  plan: z
    .strictObject({
      digest: z.string().describe('Identical plans have the same digest'),
      nextBatch: z.array(plannedStep.extend({ target: stepTarget })).describe('Steps started in this reconciliation'),
      road: z.array(forecastStep).describe('All forecast steps; the first 200'),
      estimate: forecastEstimate.optional().describe('How long these steps take'),
    })
    .nullable()
    .describe('Null: nothing to do'),
  infrastructure: z
    .strictObject({
      state: z.enum(['absent', 'partial', 'ready', 'unknown']).describe('unknown: the observation failed'),
      differences: z.array(z.string()).describe('What is missing or differs'),
      stacks: z
        .array(
          z.strictObject({
            name: z.string().describe('The CloudFormation stack'),
            status: z.string().describe("CloudFormation's status, e.g. UPDATE_ROLLBACK_COMPLETE"),
            changedAt: time('When its last operation started'),
            differences: z.array(z.string()).describe('How it differs from the spec'),
          }),
        )
        .optional()
        .describe("The cluster's CloudFormation stacks, as last observed; if absent: there are none"),
    })
    .describe('The infrastructure that the machines depend on'),
  change: z
    .strictObject({
      at: time('When it was accepted'),
      commit: z
        .string()
        .nullable()
        .describe('Git commit; if null: not a Git checkout, or the file was edited manually'),
      author: z.string().optional().describe('The commit author'),
      subject: z.string().optional().describe('The commit subject'),
      lines: z.array(z.string()).max(MAX_CHANGED_LINES).describe('Changed fields, one per line; no secrets'),
    })
    .optional()
    .describe('Changes in the latest spec version; if absent: none yet, or unknown'),
  history: z
    .array(
      z.strictObject({
        at: time('When the change finished'),
        change: z.string().describe('What changed'),
        durationMs: z.int().describe('How long the cluster was not ready, ms'),
        result: z.string().describe('The outcome'),
      }),
    )
    .max(10)
    .describe('The last changes, oldest first'),
  done: z
    .array(doneSchema)
    .max(MAX_RECENT_ACTIONS)
    .optional()
    .describe('Recent actions, latest first; if absent: none yet'),
  imageLabels: z
    .record(z.string(), z.string())
    .optional()
    .describe('Built image → the commit by which text names it; if absent: none is known'),
  deployments: z
    .array(deploymentSchema)
    .optional()
    .describe('The last 20 deployments and the last one of each stack, latest first; if absent: none'),
  taskHistory: taskHistorySchema.optional().describe('Tasks over the last day; if absent: there were no services'),
  backupHistory: z
    .array(backupRunSchema)
    .optional()
    .describe('The last 30 completed backups of each service, oldest first; if absent: none'),
  upcoming: z.array(upcomingSchema).optional().describe('Scheduled events, soonest first; if absent: none'),
  nextLookAt: time('When')
    .nullable()
    .describe('When skep next observes the cluster without an event; if null: at the next resync'),
  lastProblem: z.string().nullable().describe('Error of the last failed step or observation'),
  lastFailure: z
    .strictObject({
      problem: z.string().describe('The error type, e.g. unreachable or no-leader'),
      step: z
        .strictObject({ kind: plannedStep.shape.kind, target: stepTarget })
        .optional()
        .describe('The step that failed; if absent: an observation failed'),
    })
    .optional()
    .describe('`lastProblem` in machine-readable form; if absent: none'),
  observation: z
    .unknown()
    .describe(
      'Input for `plan --observed`: machines, swarm nodes, services and tasks, without environment variables or secrets',
    ),
  controller: z
    .strictObject({
      owner: z.string().describe("The cluster's owner"),
      id: z.string().describe('The process that wrote this'),
      term: z.int().describe('The term under which it held the lease'),
      writer: z
        .string()
        .optional()
        .describe('The oldest minor version of skep that may manage the cluster; if absent: 0.7 or older'),
    })
    .nullable()
    .describe('The controller that wrote this'),
  controllers: z
    .array(
      z.strictObject({
        node: z.string().describe('The manager on which it is installed'),
        role: z
          .enum(['leader', 'standby', 'observer', 'unavailable'])
          .describe('Unrelated to the Raft leader. observer: reports while none leads. unavailable: cannot take over'),
      }),
    )
    .optional()
    .describe("The controllers on the swarm's managers; if absent: skep is not installed there"),
});

export const statusFileSchema = z.strictObject({
  apiVersion: z.literal('skep/v1alpha1').describe('Format of this file'),
  kind: z.literal('ClusterStatus').describe('The file type'),
  metadata: z
    .strictObject({
      name: z.string().describe("The cluster's name"),
      generation: z
        .int()
        .describe('Increases with each change of the normalised spec; may reset if the database is lost'),
      deletionTimestamp: time('When the cluster was marked for deletion').optional(),
      lastDeletionTimestamp: time(
        'When an earlier cluster with this name was marked for deletion; retained for an hour',
      ).optional(),
      labels: z.record(z.string(), z.string()).optional().describe('As in the spec'),
      annotations: z.record(z.string(), z.string()).optional().describe('As in the spec'),
    })
    .describe('Identifies the cluster'),
  status: clusterStatus.describe('State of the cluster'),
});
export type StatusFile = z.output<typeof statusFileSchema>;
export type ClusterStatus = StatusFile['status'];
export type Notice = NonNullable<ClusterStatus['notices']>[number];
