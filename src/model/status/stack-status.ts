import { z } from 'zod';
import { dataHoldSchema } from '../data/data-hold.ts';
import { jobRunStatusSchema } from '../jobs/job-runs.ts';
import { STACK_STATES } from '../stack.ts';
import { deploymentStatusSchema } from './deployment-status.ts';
import { nextStepsSchema } from './next-steps-schema.ts';
import { rollbackRequestSchema, rollbackStatusSchema, rollbackTargetSchema } from './rollback-status.ts';
import { declaredServiceSchema } from './service-status.ts';
import { releaseStatusSchema } from './source-status.ts';
import { time } from './time.ts';

/** The status of one Compose stack. */
export const stackStatusSchema = z.strictObject({
  name: z.string().describe('As in `docker stack ls`'),
  state: z.enum(STACK_STATES).describe('Stack state: see docs/guides/stacks.md'),
  because: z.string().describe('Reason and suggested action'),
  cause: z.string().optional().describe('`because` without `details` and `nextSteps`; if absent: see `because`'),
  details: z
    .array(z.string())
    .readonly()
    .optional()
    .describe('Further facts, such as what still runs; if absent: none'),
  nextSteps: nextStepsSchema,
  notices: z
    .array(z.string())
    .optional()
    .describe("Where Swarm's behavior differs from the files, and docker's warnings; if absent: none"),
  rolledBack: z.array(z.string()).optional().describe('Services whose last update Docker rolled back; if absent: none'),
  running: z.int().describe('Running tasks of its services'),
  declared: z.int().describe('Desired tasks'),
  hash: z.string().nullable().describe("Hash of the stack's current files; if null: they cannot be read"),
  commit: z.string().nullable().describe('Git commit that was deployed; if null: not known'),
  release: releaseStatusSchema.optional().describe('With `released: true`: its current release; if absent: none'),
  since: time('When the state last changed'),
  services: z.array(declaredServiceSchema).optional().describe('The services in its files; if absent: unknown'),
  change: z.string().optional().describe('The value for skep confirm NAME --change; if absent: nothing to confirm'),
  isRetryable: z.literal(true).optional().describe('A retry of the stack may help; if absent: it would not'),
  dataHold: dataHoldSchema.optional().describe('Present if the stack is held because its files could lose data'),
  alternativeChange: z
    .string()
    .optional()
    .describe(
      'The value for skep confirm NAME --as-is, which deploys a new major version of a database without an upgrade; if absent: none is held',
    ),
  deployment: deploymentStatusSchema.optional().describe('The deployment of its current files; if absent: unknown'),
  lastHealthy: z
    .strictObject({
      at: time('When it became healthy'),
      commit: z.string().nullable().describe('Git commit that was deployed; if null: not known'),
      lastCommit: z
        .string()
        .optional()
        .describe("Newest git commit at which the stack still had this deployment's files; if absent: `commit`"),
      changedJobs: z
        .array(z.string())
        .optional()
        .describe('Jobs that changed since, and that reverting the files would run again; if absent: none'),
      isRunning: z
        .literal(true)
        .optional()
        .describe('The current files failed before any service other than a job was changed; if absent: they did not'),
    })
    .optional()
    .describe('The deployment to which `skep rollback` returns, or has returned; if absent: there is none'),
  rollback: rollbackStatusSchema.optional().describe('The rollback that lasts until the files change; if absent: none'),
  rollbackTargets: z
    .array(rollbackTargetSchema)
    .optional()
    .describe('The healthy deployments to which the stack can return, newest first; if absent: none'),
  rollbackRequest: rollbackRequestSchema
    .optional()
    .describe('The last rollback request that was handled; if absent: none'),
  jobs: z.array(jobRunStatusSchema).optional().describe('The runs of its one-shot jobs; if absent: it has none'),
  isMoving: z
    .literal(true)
    .optional()
    .describe('Present only if it is Degraded because a rollout moves its tasks, for at most health.unhealthyAfter'),
  lateFailure: z
    .string()
    .optional()
    .describe('How the current deployment failed within `watch` after it became healthy; if absent: it did not'),
  waitsFor: z
    .enum(['Cluster', 'Stacks'])
    .optional()
    .describe('The dependency that delays the deployment: the cluster, or the stacks in `after`; if absent: none'),
});
