import type { AwsService } from '../../protocol/service.ts';
import type { Store } from '../../store.ts';
import { NESTED_STACK_TYPE } from '../../template/bundle.ts';
import { dispatch, handlerOf, type ResourceHandlers } from '../../template/handler.ts';
import type { ResourceStep, Stack } from '../../template/stack.ts';
import { storedParameters } from '../ssm.ts';
import type { ActionDeps } from './action-deps.ts';
import { changeSetActions } from './change-set-actions.ts';
import { nestedStacks } from './nested.ts';
import { readActions } from './read-actions.ts';
import { createStackReconciler, type StackReconciler } from './reconciler.ts';
import type { EmulatedStackRecord } from './record.ts';
import { ownersOf } from './records.ts';
import type { Fetch } from './requests.ts';
import { stackActions } from './stack-actions.ts';

interface StacksOptions extends Omit<ActionDeps, 'reconciler' | 'isMade' | 'storedIn' | 'goneOf' | 'fetch'> {
  readonly store: Store;
  /** Handlers for all resource types except nested stacks. */
  readonly handlers: ResourceHandlers;
  /** Why a step fails before it has any effect, or null. */
  refusalOf?(step: ResourceStep, stack: Stack): string | null;
  /** Reports unexpected errors. */
  report(error: unknown): void;
}

interface Stacks {
  /** @param fetch reads the template URLs that the caller is allowed to use */
  serviceWith(fetch: Fetch): AwsService;
  close(): Promise<void>;
}

/** AWS CloudFormation. Operations that were in progress when the previous process exited resume immediately. */
export function openStacks(options: StacksOptions): Stacks {
  const { store, recordsOf, clock, missing } = options;
  const storedIn: ActionDeps['storedIn'] = (owner) => storedParameters(store, owner);
  const nested = nestedStacks({
    recordsOf,
    isMade,
    missing,
    storedIn,
    goneOf,
    now: clock.now,
    begin: (record, reason) => reconciler.begin(record, reason),
    work: (record, stopSignal) => reconciler.work(record, stopSignal),
  });
  const handlers: ResourceHandlers = { ...options.handlers, [NESTED_STACK_TYPE]: nested };
  function isMade(type: string): boolean {
    return handlerOf(handlers, type) !== undefined;
  }
  const handler = dispatch(handlers);
  const reconciler: StackReconciler = createStackReconciler({ ...options, handler });
  async function goneOf(record: EmulatedStackRecord | null, signal: AbortSignal): Promise<ReadonlySet<string>> {
    if (!record?.stack) return new Set();
    const { context, resources } = record.stack;
    const readyResources = resources.filter(({ stage }) => stage === 'ready');
    const results = await Promise.all(
      readyResources.map((resource) => Promise.resolve(handler.isGone?.(resource, signal, context)).catch(() => false)),
    );
    return new Set(readyResources.filter((_, i) => results[i] === true).map(({ key }) => key));
  }
  for (const owner of ownersOf(store))
    for (const record of recordsOf(owner).list()) if (record.parent === null) void reconciler.work(record);
  return {
    serviceWith(fetch) {
      const deps: ActionDeps = { ...options, reconciler, isMade, storedIn, goneOf, fetch };
      return { ...stackActions(deps), ...changeSetActions(store, deps), ...readActions(deps) };
    },
    close: reconciler.close,
  };
}
