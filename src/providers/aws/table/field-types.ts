import { z } from 'zod';
import type { Problem } from '../../../model/problem.ts';

/** Schema for a branded string type, such as `MachineId`. */
export const brandedString = <Name extends string>() => z.string().transform((text) => text as Name);

const unknownProblem: Problem = {
  kind: 'unreachable',
  what: 'the node',
  detail: 'it reported a problem unknown to this version of skep',
};

/**
 * A newer agent may report a kind of problem that this version does not know. skep then does not know whether the
 * change took effect.
 */
export const problemSchema: z.ZodType<Problem> = z
  .discriminatedUnion('kind', [
    z.object({ kind: z.literal('gone'), what: z.string() }),
    z.object({ kind: z.literal('conflict'), what: z.string() }),
    z.object({ kind: z.literal('throttled'), retryAfterMs: z.number() }),
    z.object({ kind: z.literal('no-capacity'), what: z.string() }),
    z.object({ kind: z.literal('unreachable'), what: z.string(), detail: z.string() }),
    z.object({ kind: z.literal('no-leader'), detail: z.string() }),
    z.object({ kind: z.literal('unreadable'), what: z.string(), detail: z.string() }),
    z.object({ kind: z.literal('refused'), field: z.string().nullable(), detail: z.string() }),
  ])
  .catch(unknownProblem);
