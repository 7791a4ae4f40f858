import type { Clock } from '../../../base/clock.ts';
import { describeError } from '../../../base/events.ts';
import { fail } from '../../../base/result.ts';
import type { AwsCaller } from '../../protocol/service.ts';
import type { HandlerOperation, ResourceHandler } from '../../template/handler.ts';
import { runStack } from '../../template/run-stack.ts';
import { deleteStack, type ResourceStep, type Stack, withOperationFailure } from '../../template/stack.ts';
import { resourceStatus } from '../../template/status.ts';
import { contextOf, type EmulatedStackRecord, statusOf, withStack } from './record.ts';
import type { EmulatedStackStore } from './records.ts';

/** Reconciles stacks toward their requested state. */
export interface StackReconciler {
  /**
   * Persists a stack's new desired state and starts reconciling it. Aborts the stack's operation in progress.
   *
   * @param extraWrites additional writes to commit in the same transaction
   */
  begin(record: EmulatedStackRecord, reason: string, extraWrites?: () => void): void;
  /**
   * Reconciles a stack until the operation completes or is rolled back, or `stopSignal` is aborted. It defaults to the
   * closing of the region.
   */
  work(record: EmulatedStackRecord, stopSignal?: AbortSignal): Promise<void>;
  close(): Promise<void>;
}

interface StackReconcilerOptions {
  recordsOf(owner: AwsCaller): EmulatedStackStore;
  readonly handler: ResourceHandler;
  /** Why a step fails before it has any effect, or null. */
  refusalOf?(step: ResourceStep, stack: Stack): string | null;
  readonly clock: Clock;
  /** Reports unexpected errors. */
  report(error: unknown): void;
}

/** The delay before retrying a stack whose state could not be persisted. */
const RETRY_DELAY_MS = 5_000;
/**
 * CloudFormation tries three times to delete a resource before it continues without deleting it: see
 * https://repost.aws/knowledge-center/cloudformation-stack-cleanup-stuck. A busy Docker engine may reject one attempt.
 */
const MAX_DELETE_ATTEMPTS = 3;
const DELETE_RETRY_DELAY_MS = 200;

export function createStackReconciler(options: StackReconcilerOptions): StackReconciler {
  const { recordsOf, handler, refusalOf = () => null, clock, report } = options;
  const closing = new AbortController();
  /** Keyed by stack ARN. */
  const runs = new Map<string, Promise<void>>();
  const abortControllers = new Map<string, AbortController>();

  /** Treats an exception in a handler like any other failure: the stack rolls back and reports the reason. */
  const guarded =
    (operation: HandlerOperation): ResourceHandler['create'] =>
    async (resource, signal, context) => {
      try {
        return await handler[operation](resource, signal, context);
      } catch (error) {
        signal.throwIfAborted();
        report(error);
        return fail(describeError(error));
      }
    };
  const remove: ResourceHandler['delete'] = async (resource, signal, context) => {
    for (let attempt = 1; ; attempt += 1) {
      const result = await guarded('delete')(resource, signal, context);
      if (result.ok || attempt === MAX_DELETE_ATTEMPTS) return result;
      await clock.sleep(DELETE_RETRY_DELAY_MS, signal);
    }
  };
  const guardedHandler: ResourceHandler = { create: guarded('create'), update: guarded('update'), delete: remove };

  async function run(
    record: EmulatedStackRecord,
    stack: Stack,
    abortController: AbortController,
    stopSignal: AbortSignal,
  ): Promise<void> {
    const records = recordsOf(contextOf(record));
    const { id, limitMs, createdAt } = record;
    const latest = (): EmulatedStackRecord => records.find(id) ?? record;
    const { kind, phase, trouble } = stack.operation;
    if (limitMs !== null && kind === 'create' && phase === 'forward' && trouble === null) {
      const reason = `it was not created within ${Math.round(limitMs / 60_000)} min`;
      const onTimeout = (): void => {
        const current = latest();
        if (current.stack) begin({ ...current, stack: withOperationFailure(current.stack, reason) }, reason);
      };
      clock.sleep(Math.max(createdAt + limitMs - clock.now(), 0), abortController.signal).then(onTimeout, () => {});
    }
    await runStack(stack, {
      handler: guardedHandler,
      refusalOf,
      signal: AbortSignal.any([abortController.signal, stopSignal]),
      save: async (saved) => records.put(withStack(latest(), saved)),
      onStep(step, result) {
        // Retaining a resource involves no work, so emit only one event.
        if (step.action === 'retain' && !result) return;
        if (step.action === 'retain')
          records.put({ ...latest(), retained: [...(latest().retained ?? []), step.resource] });
        const { key, name, type, returnValues } = step.resource;
        const ref = (result?.ok && result.value.ref) || returnValues.ref;
        const reason = result?.ok ? result.value.remark : result?.problem;
        records.addEvent(latest(), {
          key,
          name,
          type,
          ref,
          status: resourceStatus(step, result),
          reason: reason ?? '',
        });
      },
    });
  }

  async function reconcileUntilDone(id: string, records: EmulatedStackStore, stopSignal: AbortSignal): Promise<void> {
    for (;;) {
      const record = records.find(id);
      const stack = record?.stack;
      if (record?.isDeletedOnFailure && stack && statusOf(record) === 'ROLLBACK_COMPLETE')
        records.put({ ...record, stack: deleteStack(stack), deletedAt: clock.now() });
      else if (!stack || stack.operation.phase === 'over' || stopSignal.aborted) break;
      else {
        const abortController = new AbortController();
        abortControllers.set(id, abortController);
        try {
          await run(record, stack, abortController, stopSignal);
        } catch (error) {
          report(error);
          await clock.sleep(RETRY_DELAY_MS, stopSignal).catch(() => {});
        }
        abortController.abort();
      }
    }
    // This runs in the same tick as the last check, so that any later request starts a new run.
    runs.delete(id);
    abortControllers.delete(id);
  }

  const work: StackReconciler['work'] = (record, stopSignal = closing.signal) => {
    const { id } = record;
    const completion =
      runs.get(id) ?? Promise.resolve().then(() => reconcileUntilDone(id, recordsOf(contextOf(record)), stopSignal));
    runs.set(id, completion);
    return completion;
  };

  function begin(record: EmulatedStackRecord, reason: string, extraWrites?: () => void): void {
    recordsOf(contextOf(record)).put(record, reason, extraWrites);
    abortControllers.get(record.id)?.abort();
    // The nested stack handler runs and awaits nested stacks itself.
    if (record.parent === null) void work(record);
  }

  return {
    begin,
    work,
    async close() {
      closing.abort();
      await Promise.all(runs.values());
    },
  };
}
