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
  limit: z.coerce.number().int().min(1).max(1_000).default(100).describe('At most this many, the latest ones'),
});

export const eventsSchema = z.strictObject({
  events: z
    .array(
      z.strictObject({
        id: z.int().describe('Ids rise: give the last one as `after` to read on'),
        at: time('When'),
        level: z.enum(LEVELS).describe('How much it matters'),
        code: z.string().describe('Which event: see docs/reference/events.md'),
        cluster: z.string().nullable().describe('Null: it is of no cluster'),
        text: z.string().describe('A sentence, for people'),
      }),
    )
    .describe('Oldest first'),
});

const KINDS = Object.keys(WEB_ACTIONS) as [ActionKind, ...ActionKind[]];

export const intentSchema = z.strictObject({
  kind: z.enum(KINDS).describe('What skep is asked for, as by the command of this name'),
  id: z.string().regex(REQUEST_ID).optional().describe('Chosen by the caller: two requests with one id count once'),
  reason: z.string().max(200).optional().describe('For other operators'),
  until: z.iso
    .datetime({ offset: true })
    .optional()
    .describe(
      'With pause: when it ends, in the future. Missing: when somebody resumes. The longest of several pauses counts',
    ),
  change: z.string().max(100).optional().describe('With confirm-change: the digest that the hold shows'),
});

export const acceptedSchema = z.strictObject({ id: z.string().describe('Of the intent') });
export const errorSchema = z.strictObject({ error: z.string().describe('What was wrong, for people') });
