import { z } from 'zod';
import { LEVELS } from '../base/events.ts';
import { time } from '../model/status/time.ts';
import { type ActionKind, WEB_ACTIONS } from './actions.ts';
import { REQUEST_ID } from './submit-request.ts';

/** API request and response schemas, other than the status files. */

export const CLUSTER_NAME = /^[a-z0-9]([a-z0-9-]*[a-z0-9])?$/;

export const eventsQuerySchema = z.strictObject({
  cluster: z.string().regex(CLUSTER_NAME).optional().describe('Only events of this cluster'),
  level: z.enum(LEVELS).default('info').describe('Only events of at least this level'),
  after: z.coerce.number().int().min(0).max(Number.MAX_SAFE_INTEGER).default(0).describe('Only events after this id'),
  limit: z.coerce
    .number()
    .int()
    .min(1)
    .max(1_000)
    .default(100)
    .describe('Maximum number of events; the latest are returned'),
});

export const eventsSchema = z.strictObject({
  events: z
    .array(
      z.strictObject({
        id: z.int().describe('Increasing ID. Pass the last one as `after` to get later events'),
        at: time('When'),
        level: z.enum(LEVELS).describe('Severity'),
        code: z.string().describe('Event code: see docs/reference/events.md'),
        cluster: z.string().nullable().describe('Null if the event does not belong to a cluster'),
        text: z.string().describe('Human-readable message'),
      }),
    )
    .describe('Oldest first'),
});

const KINDS = Object.keys(WEB_ACTIONS) as [ActionKind, ...ActionKind[]];

export const intentSchema = z.strictObject({
  kind: z.enum(KINDS).describe('The requested action, equivalent to the command of the same name'),
  id: z
    .string()
    .regex(REQUEST_ID)
    .optional()
    .describe('Idempotency key chosen by the caller: requests with the same id count once'),
  reason: z.string().max(200).optional().describe('Reason shown to other operators'),
  until: z.iso
    .datetime({ offset: true })
    .optional()
    .describe(
      'For pause: expiry time, which must be in the future. If omitted, the pause lasts until resumed. The longest of several pauses applies',
    ),
  change: z
    .string()
    .max(100)
    .optional()
    .describe(
      "For confirm-change: the digest shown in the hold. For rollback: the stack's name and hash, as NAME.HASH",
    ),
});

export const acceptedSchema = z.strictObject({ id: z.string().describe('ID of the intent') });
export const errorSchema = z.strictObject({ error: z.string().describe('Human-readable error message') });
