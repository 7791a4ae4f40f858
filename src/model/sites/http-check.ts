import { fromIsoTime } from '../iso-time.ts';
import { z } from 'zod';
import { time } from '../status/time.ts';

export const httpCheckStatusSchema = z.strictObject({
  stack: z.string().describe('The stack that declares it'),
  url: z.string().describe('Without its query'),
  route: z.literal(true).optional().describe("Present only for a route's check, which connects to the cluster's proxy"),
  state: z
    .enum(['Pending', 'Passing', 'Failing', 'Unreachable'])
    .describe('Failing: the response has an unexpected status. Unreachable: there is no response'),
  because: z.string().describe('The status, or why there is no response; never a response body'),
  since: time('When the state last changed'),
  checkedAt: time('When the last request started; if absent: none has finished').optional(),
  passedAt: time('When the last request that passed started; if absent: none is known').optional(),
  responseMs: z.int().optional().describe('Time until the response headers arrived, ms; if absent: no response'),
  certificateExpiresAt: time("When the server's certificate expires; if absent: not HTTPS, or unknown").optional(),
});
export type HttpCheck = z.output<typeof httpCheckStatusSchema>;

export const isCheckDown = ({ state }: HttpCheck): boolean => state === 'Failing' || state === 'Unreachable';

/** Whether the result says something about a stack that has had its state since this time. */
export const isCheckedSince = ({ checkedAt }: HttpCheck, since: string): boolean =>
  checkedAt !== undefined && fromIsoTime(checkedAt) >= fromIsoTime(since);

/** The first check of these stacks that has not passed since its stack reached its current state, in words. Null if there is none. */
export function unpassedCheckOf(
  checks: readonly HttpCheck[] = [],
  stacks: readonly { readonly name: string; readonly since: string }[] = [],
): string | null {
  for (const check of checks) {
    const stack = stacks.find(({ name }) => name === check.stack);
    if (stack && isCheckDown(check)) return `the check of ${check.url} fails: ${check.because}`;
    if (stack && !isCheckedSince(check, stack.since)) return `waiting for the check of ${check.url}`;
  }
  return null;
}
