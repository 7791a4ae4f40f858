import { z } from 'zod';
import { FORMER_HOLD_REASONS, HOLD_REASONS, HOLD_RELEASE_INTENTS } from '../hold.ts';
import { PROVIDER_KINDS } from '../ids.ts';
import { NETWORK_FAULTS } from '../network.ts';
import { STACK_STATES } from '../stack.ts';
import { backupRequestSchema, backupSchema } from './backup-status.ts';
import { doneSchema, MAX_RECENT_ACTIONS, upcomingSchema } from './done-and-upcoming.ts';
import { jobSchema } from './job-status.ts';
import { managersStatusSchema, nodeStatusSchema, poolStatusSchema, serviceStatusSchema } from './node-status.ts';
import { time } from './time.ts';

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
  status: z.enum(['True', 'False', 'Unknown']).describe('Whether it holds'),
  reason: z.string().describe('CamelCase, for programs'),
  message: z.string().describe('A sentence, for people'),
  lastTransitionTime: time('When its status last changed'),
});
export type Condition = z.output<typeof condition>;

export const holdSchema = z.strictObject({
  reason: z.enum([...HOLD_REASONS, ...FORMER_HOLD_REASONS]).describe('Why in one word: see docs/holds.md'),
  what: z.string().describe('What is held'),
  why: z.string().describe('Why, in a sentence'),
  since: time('Since when'),
  release: z.string().describe('The command, edit or event that releases it'),
  change: z.string().optional().describe('What skep confirm NAME --change names; missing: the hold is of no change'),
  ask: z.enum(HOLD_RELEASE_INTENTS).optional().describe('Which word of an operator releases it; missing: none does'),
  beginsDeletion: z
    .literal(true)
    .optional()
    .describe('There only when its end begins the grace time after which skep deletes the cluster'),
  isWished: z.literal(true).optional().describe('There only when an operator asked for it, e.g. by skep abort'),
});

const drift = z.strictObject({
  what: z.string().describe('What drifted, e.g. a node'),
  difference: z.string().describe('From what to what'),
  answer: z.string().describe('What skep does about it, or what the operator can do'),
  count: z.int().describe('How often in a row skep corrected it before'),
  since: time('Since when it is so'),
});

const notice = z.strictObject({
  kind: z
    .enum([
      'NoMargin',
      'RootCertificate',
      'Autolock',
      'NewerImage',
      'OtherEngine',
      'HarmfulEngine',
      'NetworksLost',
      'MachineHashUnknown',
      'OlderAgent',
      'LeftDisk',
      'NoHome',
      'VolumeLeft',
      'HostAside',
      'PortClosed',
      'DiskLow',
      'InotifyLow',
      'JobMissed',
      'NotBackedUp',
      'BackupOld',
      'BackupShrank',
      'RestoreOld',
      'BackupWarning',
      'DataNodeLost',
      'RebootsByItself',
      'EngineMayRestart',
      'RebootNeeded',
      'UpdatesWait',
      'HostSick',
      'AddressesLow',
      'PacketsTooLarge',
      'CheckSkipped',
    ])
    .describe('Which trouble may come'),
  what: z.string().describe('What was seen'),
  cure: z.string().describe('What prevents the trouble'),
});

const unreached = z.strictObject({
  kind: z.enum(NETWORK_FAULTS).describe('Which fault: see docs/guides/networks.md'),
  nodes: z.array(z.string()).describe('Nodes that do not reach it, or that are to blame'),
  service: z.string().nullable().describe('The service; null: it is not about one'),
  what: z.string().describe('What was seen'),
  answer: z.string().describe('What skep does about it, or what the operator can do'),
  since: time('Since when'),
});

const stack = z.strictObject({
  name: z.string().describe('As in `docker stack ls`'),
  state: z.enum(STACK_STATES).describe('In one word: see docs/guides/stacks.md'),
  because: z.string().describe('Why, and what to do'),
  notices: z
    .array(z.string())
    .optional()
    .describe('What a swarm does otherwise than the files say, and what docker remarked; missing: nothing'),
  rolledBack: z.array(z.string()).optional().describe('Services whose last update Docker rolled back; missing: none'),
  running: z.int().describe('Tasks of its services that run'),
  declared: z.int().describe('Tasks that should run'),
  hash: z.string().nullable().describe('Of all that its files declare now; null: they cannot be read'),
  commit: z.string().nullable().describe('Git commit that was deployed; null: not known'),
  since: time('Since when the state holds'),
  change: z.string().optional().describe('What skep confirm NAME --change names; missing: nothing is to be confirmed'),
});

const move = z.strictObject({
  service: z.string().describe('As Docker names it'),
  with: z.array(z.string()).optional().describe('Services that share its volumes and move with it; missing: none'),
  from: z.string().describe('Source node; empty: unknown'),
  to: z.string().describe('Destination node'),
  askedAt: time('When the move was requested'),
  state: z
    .enum(['Copying', 'Away', 'Moved', 'NotMoved'])
    .describe('Copying: the service is still running. Away: it is stopped. Moved: its data is on the destination'),
  because: z.string().describe('Progress, or why the service was not moved'),
  awaySeconds: z.int().optional().describe('Downtime; missing: none, or not yet known'),
});

const plannedStep = z.strictObject({
  kind: z.string().describe('Which effect'),
  what: z.string().describe('One line for people'),
  why: z.string().describe('What it is for'),
});

/** Fields that older versions did not write are optional. */
export const forecastStep = plannedStep.extend({
  marginAfter: z.int().nullable().optional().describe("The managers' margin after its batch; null: there is no swarm"),
  blinks: z.array(z.string()).optional().describe('Services whose tasks it stops before others run in their place'),
  waitMs: z.number().optional().describe('How long skep waits before its batch, ms'),
  takesMs: z.number().optional().describe('How long it takes from then on, ms; an estimate'),
});

export const forecastEstimate = z.strictObject({
  totalMs: z.number().describe('The whole forecast, ms'),
  withoutToleranceMs: z.number().describe('The part of it in which the loss of one manager would stop the swarm, ms'),
  basis: z
    .enum(['seen', 'defaults'])
    .describe('Whether it is estimated from what was seen in this cluster, or from defaults'),
  isCut: z.boolean().describe('True: the forecast is longer than what skep planned here'),
});

export const costSchema = z.strictObject({
  perMonth: z.number().describe('For a month of 730 hours, with taxes where the cloud tells them'),
  currency: z.string().describe('ISO 4217'),
});

/** The maximum number of changed spec fields in a status. */
export const MAX_CHANGED_LINES = 20;

const clusterStatus = z.strictObject({
  observedGeneration: z.int().describe('The generation that this status judges'),
  specHash: z.string().nullable().describe('sha256 of the normalised document in the specs directory'),
  observedSpecHash: z.string().nullable().describe('sha256 of the normalised document that is in force'),
  source: z
    .strictObject({
      path: z.string().describe('Relative to the specs directory'),
      line: z.int().describe('The line on which the document begins'),
      commit: z.string().nullable().describe('Git commit; null: it is no checkout'),
    })
    .nullable()
    .describe('Where its document is, or last was'),
  provider: z.enum(PROVIDER_KINDS).nullable().describe('Where it runs; null: not known'),
  simulated: z.literal(true).optional().describe('There only when nothing of it is real'),
  phase: z.enum(PHASES).describe('State of the cluster, in one word'),
  because: z.string().describe('What skep does or waits for, since when, what releases it, and when skep looks again'),
  conditions: z.array(condition).describe('State of the cluster for programs: see kstatus'),
  holds: z.array(holdSchema).describe('Steps that skep does not take until an operator agrees or something changes'),
  warnings: z.array(z.string()).describe('What its document allows and should better avoid'),
  notices: z
    .array(notice)
    .optional()
    .describe('What is no trouble yet and may become some; absent when there is nothing'),
  complaints: z.array(z.string()).describe('What is wrong with its file, as path:line:column: message'),
  pools: z.array(poolStatusSchema).describe('Nodes counted by pool'),
  managers: managersStatusSchema.nullable().describe('State of raft; null: not known'),
  nodes: z.array(nodeStatusSchema).describe('Every machine with its member'),
  deletesAt: time('When skep deletes the cluster unless its document comes back; missing: it will not').optional(),
  cost: costSchema.optional().describe('What its machines cost; missing: not known'),
  staleSince: time('Since when a look fails: nodes and their counts are those that were last seen').optional(),
  endpoints: z.array(z.string()).describe('Where published ports answer, e.g. 127.0.0.1:8080 -> 8080 (web)'),
  swarm: z
    .strictObject({
      id: z.string().describe('As Docker gives it'),
      engineVersions: z.record(z.string(), z.int()).describe('Docker version → members that run it'),
    })
    .nullable()
    .describe('Null: there is none, or it was not seen yet'),
  drift: z.array(drift).describe('What differs though no document asked for it'),
  strangers: z
    .array(
      z.strictObject({
        what: z.string().describe('What is there'),
        why: z.string().describe("Why it is not skep's"),
      }),
    )
    .describe("What looks like part of the cluster and is not skep's: skep leaves it alone"),
  services: z.array(serviceStatusSchema).optional().describe('All services of the swarm; missing: there are none'),
  servicesBelowStrength: z
    .array(
      z.strictObject({
        name: z.string().describe('The service'),
        declared: z.int().describe('Replicas wanted'),
        running: z.int().describe('Replicas that run on ready nodes'),
      }),
    )
    .describe('Replicated services with fewer tasks than wanted'),
  pendingTasks: z
    .array(
      z.strictObject({
        service: z.string().describe('The service'),
        detail: z.string().describe("Docker's own reason"),
      }),
    )
    .describe('Tasks that should run and do not; the first 20'),
  stacks: z.array(stack).optional().describe('Compose stacks that skep keeps deployed; missing: there are none'),
  jobs: z.array(jobSchema).optional().describe('Services that run at set times; missing: there are none'),
  backups: z.array(backupSchema).optional().describe('Services with data; missing: the document wants no backups'),
  backupRequests: z
    .array(backupRequestSchema)
    .optional()
    .describe('Requested backups and restores that are queued, running, or ended within a day; missing: none'),
  move: move.optional().describe('The service that moves with its data, or did so within a day; missing: none'),
  unreached: z
    .array(unreached)
    .optional()
    .describe('What nodes do not reach over the networks of the swarm; missing: nothing, or it is not known'),
  plan: z
    .strictObject({
      digest: z.string().describe('The same plan has the same digest'),
      nextBatch: z.array(plannedStep).describe('Steps that skep began in this pass'),
      road: z.array(forecastStep).describe('All steps that skep foresees; the first 200'),
      estimate: forecastEstimate.optional().describe('How long these steps take'),
    })
    .nullable()
    .describe('Null: nothing is to be done'),
  infrastructure: z
    .strictObject({
      state: z.enum(['absent', 'partial', 'ready', 'unknown']).describe('unknown: the look failed'),
      differences: z.array(z.string()).describe('What is missing or differs'),
    })
    .describe('What carries the machines'),
  change: z
    .strictObject({
      at: time('When it was accepted'),
      commit: z.string().nullable().describe('Git commit; null: it is no checkout, or the file was edited by hand'),
      author: z.string().optional().describe('Who wrote that commit'),
      subject: z.string().optional().describe('Its first line'),
      lines: z.array(z.string()).max(MAX_CHANGED_LINES).describe('What differs, one field a line; no secret'),
    })
    .optional()
    .describe('What the last version of its document changed; missing: nothing yet, or it is not known'),
  history: z
    .array(
      z.strictObject({
        at: time('When it was over'),
        change: z.string().describe('What changed'),
        durationMs: z.int().describe('How long it was not ready, ms'),
        result: z.string().describe('How it ended'),
      }),
    )
    .max(10)
    .describe('The last changes, oldest first'),
  done: z
    .array(doneSchema)
    .max(MAX_RECENT_ACTIONS)
    .optional()
    .describe('What skep did last, latest first; missing: nothing yet'),
  upcoming: z.array(upcomingSchema).optional().describe('What comes by the clock, soonest first; missing: nothing'),
  nextLookAt: time('When').nullable().describe('When skep looks at it again without a hint; null: at the next resync'),
  lastProblem: z.string().nullable().describe('Why the last failed step or look failed'),
  observation: z
    .unknown()
    .describe('What `plan --observed` needs: machines, members, services, tasks; no environment, no secret'),
  controller: z
    .strictObject({
      owner: z.string().describe('Whose cluster it is'),
      id: z.string().describe('The process that wrote this'),
      term: z.int().describe('The term under which it held the lease'),
    })
    .nullable()
    .describe('The controller that wrote this'),
});

export const statusFileSchema = z.strictObject({
  apiVersion: z.literal('skep/v1alpha1').describe('Format of this file'),
  kind: z.literal('ClusterStatus').describe('What this file is'),
  metadata: z
    .strictObject({
      name: z.string().describe("The cluster's name"),
      generation: z.int().describe('Counts changes of the normalised spec; may restart after a lost database'),
      deletionTimestamp: time('When its deletion was marked').optional(),
      lastDeletionTimestamp: time(
        'When the deletion of an earlier cluster of this name was marked; for an hour',
      ).optional(),
      labels: z.record(z.string(), z.string()).optional().describe('As in its document'),
      annotations: z.record(z.string(), z.string()).optional().describe('As in its document'),
    })
    .describe('Which cluster this is'),
  status: clusterStatus.describe('State of the cluster'),
});
export type StatusFile = z.output<typeof statusFileSchema>;
export type ClusterStatus = StatusFile['status'];
