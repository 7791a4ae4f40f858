import { z } from 'zod';
import { isoTime } from '../../model/iso-time.ts';
import { CAUSE_REASONS } from '../../model/service/diagnosis.ts';
import { SERVICE_HEALTHS } from '../../model/service/health.ts';
import { backupSchema } from '../../model/status/backup-status.ts';
import { declaredServiceSchema } from '../../model/status/service-status.ts';
import { time } from '../../model/status/time.ts';
import type { ServiceDetails } from '../../operations/services/details.ts';
import { type LogLine, MAX_LOG_LINES } from '../../operations/services/logs.ts';
import { REQUEST_ID } from '../submit-request.ts';
import type { UsageByTask } from './live-services.ts';
import type { RequestedRestart } from './restarts.ts';

/** The service routes' requests and responses, and the conversions that keep internal fields out of them. */

export const logsQuerySchema = z.strictObject({
  tail: z.coerce.number().int().min(0).max(MAX_LOG_LINES).default(200).describe('The number of earlier lines'),
  filter: z
    .string()
    .max(200)
    .optional()
    .describe(`Only lines that contain this text, in any case, among the last ${MAX_LOG_LINES} of each task`),
  task: z.string().max(64).optional().describe('Only the task with this ID. Default: the latest task of each replica'),
});

export const logsSchema = z.strictObject({
  lines: z
    .array(
      z.strictObject({
        at: time("When the line was logged, by the node's clock"),
        stream: z.enum(['stdout', 'stderr', 'skep']).describe('skep: a note, e.g. that lines were skipped'),
        text: z.string().describe('Untrusted text, without control characters. It may contain secrets'),
        task: z.string().describe('The task name, e.g. shop_web.2'),
        taskId: z.string().describe('The task ID'),
        node: z.string().nullable().describe("The task's node"),
      }),
    )
    .describe('Oldest first'),
});

export const toLogsResponse = (lines: readonly LogLine[]): z.output<typeof logsSchema> => ({
  lines: lines.map(({ at, stream, text, task, taskId, node }) => ({
    at: isoTime(at),
    stream,
    text,
    task,
    taskId,
    node,
  })),
});

export const restartRequestSchema = z.strictObject({
  id: z
    .string()
    .regex(REQUEST_ID)
    .optional()
    .describe('Idempotency key: requests with the same id count once, until the controller restarts'),
});

export const restartSchema = z.strictObject({
  id: z.string().describe('ID of the request'),
  by: z.string().describe('Who requested the restart'),
  state: z
    .enum(['Running', 'Succeeded', 'Failed', 'Unknown'])
    .describe('Succeeded: all new tasks were observed running. Unknown: no result was observed within 10 minutes'),
  message: z.string().describe('The progress, or the result'),
  at: time('When the state or the message last changed'),
});

export const toRestartResponse = (restart: RequestedRestart): z.output<typeof restartSchema> => ({
  ...restart,
  at: isoTime(restart.at),
});

const taskSchema = z.strictObject({
  id: z.string().describe('The task ID'),
  name: z.string().describe('As in `docker service ps`'),
  node: z.string().nullable().describe('Null: not assigned, or the node has left the swarm'),
  state: z.string().describe("Docker's task state"),
  desired: z.string().describe("Docker's desired task state"),
  image: z.string().describe('Without its digest'),
  createdAt: time('When the task was created'),
  changedAt: time('When the task entered its state'),
  exitCode: z.int().nullable().describe('Null unless the container ran and exited'),
  error: z.string().nullable().describe("Docker's error"),
  oomKilled: z.boolean().describe('True if its node reported an out-of-memory kill'),
  unhealthy: z.boolean().describe('True if Docker stopped it because its health check failed'),
  memoryLimitBytes: z.number().nullable().describe('Null: no limit'),
  usage: z
    .strictObject({
      cpuPercent: z.number().describe('100 is one core'),
      memoryBytes: z.number().describe('As in `docker stats`'),
    })
    .nullable()
    .describe('Null: the task is not running, or its node did not respond'),
});

export const serviceSchema = z.strictObject({
  name: z.string().describe('As in `docker service ls`'),
  health: z.enum(SERVICE_HEALTHS).describe('See docs/guides/services.md'),
  unavailable: z
    .string()
    .nullable()
    .describe('Why the swarm could not be queried. If not null, the rest is the last known state, without tasks'),
  running: z.int().describe('Running tasks'),
  desired: z.int().nullable().describe('Desired tasks; if null: unknown'),
  stack: z.string().nullable().describe('Null: skep does not manage its stack'),
  cause: z
    .strictObject({
      reason: z.enum(CAUSE_REASONS).describe('Machine-readable cause'),
      message: z.string().describe('What was observed; never log text'),
      nextStep: z.string().describe('What to do about it'),
      command: z.string().optional().describe('The command in `nextStep`; if absent: it has none'),
    })
    .nullable()
    .describe('Why its tasks fail or cannot be scheduled'),
  failingTask: z.string().nullable().describe('ID of the task from which the cause was derived'),
  image: z
    .strictObject({
      declared: z.string().nullable().describe('In the compose files'),
      deployed: z.string().nullable().describe('In the swarm, for new tasks'),
      digest: z.string().nullable().describe('The digest to which the deployed image is pinned'),
      running: z.array(z.string()).readonly().describe('Of the running tasks'),
    })
    .describe('Its images'),
  change: declaredServiceSchema.shape.change,
  tasks: z.array(taskSchema).describe('Current tasks, then the latest exited ones'),
  ports: z
    .array(
      z.strictObject({
        published: z.int().describe('The port on the nodes'),
        target: z.int().describe('The port in the container'),
        protocol: z.string().describe('tcp, udp or sctp'),
        mode: z.enum(['ingress', 'host']).describe('The publish mode'),
      }),
    )
    .readonly()
    .describe('Published ports'),
  endpoints: z.array(z.string()).readonly().describe('The endpoints in the cluster status that lead to the service'),
  mounts: z
    .array(
      z.strictObject({
        type: z.string().describe('E.g. volume or bind'),
        source: z.string().nullable().describe('Null for an anonymous volume or a tmpfs'),
        target: z.string().describe('The path in the container'),
        isReadOnly: z.boolean().describe('True if mounted read-only'),
      }),
    )
    .readonly()
    .describe('Volumes and other mounts'),
  backup: backupSchema.nullable().describe('Null: the status has no backups for the service'),
  restartRefusal: z.string().nullable().describe('Why a restart would be refused; if null: it would be attempted'),
  restart: restartSchema.nullable().describe('The running or recent restart that this controller accepted'),
});

export function toServiceResponse(
  details: ServiceDetails,
  usage: UsageByTask,
  restart: RequestedRestart | null,
): z.output<typeof serviceSchema> {
  const {
    stack,
    failingTask,
    change,
    tasks,
    update: _update,
    job: _job,
    restartProtectsData: _data,
    ...rest
  } = details;
  return {
    ...rest,
    stack: stack?.name ?? null,
    failingTask: failingTask?.id ?? null,
    ...(change && { change }),
    tasks: tasks.map((task) => {
      const { id, name, node, state, desired, image, exitCode, error, memoryLimitBytes } = task;
      return {
        id,
        name,
        node,
        state,
        desired,
        image,
        exitCode,
        error,
        memoryLimitBytes,
        createdAt: isoTime(task.createdAt),
        changedAt: isoTime(task.changedAt),
        oomKilled: task.oomKilled ?? false,
        unhealthy: task.unhealthy ?? false,
        usage: usage[id] ?? null,
      };
    }),
    restart: restart && toRestartResponse(restart),
  };
}
