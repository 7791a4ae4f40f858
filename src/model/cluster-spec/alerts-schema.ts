import { z } from 'zod';
import { isProblemReason, STACKS_NOT_READY } from '../problems/catalog.ts';
import { durationAtLeast } from './field-types.ts';

const muteSchema = z.strictObject({
  reason: z
    .string()
    .refine((reason) => isProblemReason(reason) || reason === STACKS_NOT_READY, {
      error: 'unknown reason (allowed: those in docs/reference/problems.md, such as ServiceDown)',
    })
    .describe('The reason of a problem: see docs/reference/problems.md'),
  subject: z
    .string()
    .min(1)
    .max(253)
    .optional()
    .describe(
      'The name of a service, stack, node or AWS resource, or the field of a SpecWarning; if omitted: every subject',
    ),
});

export const alertsSchema = z.strictObject({
  delay: durationAtLeast('15s', '1h').default('2m').describe('How long a problem must last before it is notified'),
  mute: z
    .array(muteSchema)
    .max(100)
    .default([])
    .describe('Problems that are not notified, and recommendations that are not shown. Both remain in the status file'),
});
