import { z } from 'zod';
import { isDirtyField } from './source-status.ts';
import { time } from './time.ts';

const flag = (description: string) => z.literal(true).optional().describe(description);

const serviceStepsSchema = z.array(
  z.strictObject({
    service: z.string().describe('The Docker service name'),
    action: z.enum(['update', 'create', 'remove', 'run']).describe('What would happen to it; `run` is for a job'),
    from: z.string().optional().describe('Its current image; if absent: it does not exist'),
    to: z.string().optional().describe('Its image afterwards; if absent: it is removed, or the image is unknown'),
    hasData: flag('It writes a volume or a bind mount that is not scratch data; if absent: it does not'),
    hasPlainFiles: flag('Its label `skep.plain-files` makes that data no risk; if absent: it does not'),
    changes: z
      .array(z.string())
      .optional()
      .describe('The names of the variables, secrets, files and other settings that change; if absent: unknown'),
    isWithdrawal: flag('Tasks of that version still run; if absent: none does'),
    restoresSecret: flag(
      'In edition 2: it may get an older secret or database setting, which is a risk; if absent: it does not',
    ),
    database: z
      .string()
      .optional()
      .describe(
        'In edition 2: a database, by its service or setting, that its newer image may have migrated, which is a risk; if absent: none',
      ),
    hasFailed: flag('The version that it would get has failed; if absent: it has not'),
    refusal: z.string().optional().describe('Why skep refuses this step; if absent: it does not'),
  }),
);
export type ServiceStep = z.output<typeof serviceStepsSchema>[number];

export const rollbackTargetSchema = z.strictObject({
  id: z.string().describe('The value for skep rollback --to, of which a prefix is enough'),
  at: time('When it became healthy'),
  commit: z.string().nullable().describe('Git commit that was deployed; if null: not known'),
  author: z.string().optional().describe('The commit author'),
  subject: z.string().optional().describe('The commit subject'),
  isDirty: isDirtyField,
  steps: serviceStepsSchema.describe('What a rollback to it would change'),
  routes: z
    .array(
      z.strictObject({
        host: z.string().describe('The host of the route'),
        path: z.string().optional().describe('Its path; if absent: it has none'),
        service: z.string().describe('The Docker service with which the route returns'),
        from: z.string().describe('Its service and port in the spec'),
        to: z.string().describe('Its service and port afterwards'),
      }),
    )
    .optional()
    .describe('The routes that would change; if absent: none'),
  jobs: z
    .array(
      z.strictObject({
        name: z.string().describe('The Docker service name'),
        isCompatible: flag('Its changes are declared backward compatible, and it has completed; if absent: not so'),
      }),
    )
    .describe('The one-shot jobs that have run since'),
  backups: z
    .array(
      z.strictObject({
        service: z.string().describe('The service that was backed up'),
        id: z.string().describe('The snapshot ID'),
        at: time('When the backup started'),
      }),
    )
    .describe('For each service, the first backup that preceded one of these jobs'),
});
export type RollbackTarget = z.output<typeof rollbackTargetSchema>;

export const rollbackStatusSchema = z.strictObject({
  at: time('When it was requested'),
  by: z.string().nullable().describe('Who requested it; if null: it was automatic'),
  isComplete: z
    .boolean()
    .describe(
      'Whether the services run the last healthy deployment and are healthy, and the checks of their routes have passed',
    ),
  to: z.string().optional().describe('The `id` of its entry in `rollbackTargets`; if absent: unknown'),
  services: z.array(z.string()).optional().describe('The services that it is limited to; if absent: all'),
  cancelSteps: serviceStepsSchema.optional().describe('What a return to the files would change; if absent: unknown'),
});
export type RollbackStatus = z.output<typeof rollbackStatusSchema>;

export const rollbackRequestSchema = z.strictObject({
  id: z.string().describe('The ID of the intent'),
  refusal: z.string().optional().describe('Why skep did not execute it; if absent: it did'),
});
