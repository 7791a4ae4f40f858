import { findStackByUuid } from '../../local-aws/client/find-stack.ts';
import { type ApiStack, isRefusal, type RegionClient } from '../../local-aws/client/region.ts';
import { type RequestContext, redirect, refuse, stackPath } from './layout.tsx';
import { readOnlyReasonOf } from './read-only.ts';

type StackHandler = (c: RequestContext, stack: ApiStack) => Promise<Response>;

/** Passes the stack that a request names to its handler, and shows the region's refusals as a page. */
export const withStack =
  (region: RegionClient, handle: StackHandler) =>
  async (c: RequestContext): Promise<Response> => {
    const stack = await findStackByUuid(c.req.param('stack') ?? c.req.query('stack') ?? '', region);
    if (stack === null) return refuse(c, 404, 'This stack does not exist. A deleted stack has a page for one day.');
    try {
      return await handle(c, stack);
    } catch (error) {
      if (isRefusal(error, 'ValidationError')) return refuse(c, 409, error.message, stack);
      throw error;
    }
  };

/** For every page that leads to a change of an existing stack. */
export const withChangeableStack = (region: RegionClient, handle: StackHandler) =>
  withStack(region, async (c, stack) => {
    const reason = readOnlyReasonOf(stack);
    if (reason !== null) return refuse(c, 403, reason, stack);
    return isDeleted(stack) ? redirect(c, stackPath(stack.StackId)) : handle(c, stack);
  });

export const isDeleted = ({ StackStatus }: ApiStack): boolean =>
  StackStatus === 'DELETE_COMPLETE' || StackStatus === 'DELETE_IN_PROGRESS';
