import { fail, type Result } from '../../base/result.ts';
import type { RenderedStack } from '../../compose/render.ts';
import type { WorkResult } from '../../model/stack.ts';

/** The results of stack steps. */

export const SUCCEEDED: WorkResult = { problem: null };
export const failed = (problem: string): WorkResult => ({ problem });

export const NOT_DECLARED = 'the stack is no longer in the cluster spec';

/** The rendered files, unless they are no longer those for which the step was planned. */
export function renderedAs(
  hash: string,
  rendered: Result<RenderedStack, string> | null,
): Result<RenderedStack, string> {
  if (rendered === null) return fail(NOT_DECLARED);
  return !rendered.ok || rendered.value.desired.hash === hash
    ? rendered
    : fail('the stack files changed during the deployment');
}
