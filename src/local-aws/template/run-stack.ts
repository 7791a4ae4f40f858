import { fail, ok, type Result } from '../../base/result.ts';
import type { ResourceHandler } from './handler.ts';
import { nextSteps } from './next-steps.ts';
import {
  type HandlerResult,
  hasPhaseFailed,
  type ResourceStep,
  type Stack,
  withNextPhase,
  withOperationFailure,
  withStepFinished,
  withStepStarted,
} from './stack.ts';
import { typeOf } from './types.ts';

interface RunOptions {
  readonly handler: ResourceHandler;
  /** Persists the stack. No step starts until this resolves. */
  save(stack: Stack): Promise<void>;
  /** Called when a step starts (without a result) and when it finishes. */
  onStep(step: ResourceStep, result?: Result<HandlerResult, string>): void;
  /** Why a step fails before it has any effect, or null. Also asked for resources that are only a name. */
  refusalOf?(step: ResourceStep, stack: Stack): string | null;
  /** Aborts the operation. It can be resumed later, as after a crash. */
  readonly signal: AbortSignal;
}

interface FinishedStep {
  readonly step: ResourceStep;
  readonly result: Result<HandlerResult, string>;
}

/** Runs a stack operation until it completes or is rolled back. Also resumes an operation that a crash interrupted. */
export async function runStack(
  initial: Stack,
  { handler, save, onStep, refusalOf, signal }: RunOptions,
): Promise<Stack> {
  let stack = initial;
  /** Keyed by resource key. */
  const running = new Map<string, Promise<FinishedStep>>();
  let stop = new AbortController();

  async function runStep(step: ResourceStep, stepSignal: AbortSignal): Promise<FinishedStep> {
    const { action, resource } = step;
    const refusal = refusalOf?.(step, stack);
    if (refusal) return { step, result: fail(refusal) };
    if (typeOf(resource.type)?.emulation !== 'made') return { step, result: ok({}) };
    if (action === 'retain') return { step, result: ok({ remark: `${resource.returnValues.ref} is retained` }) };
    const result = await handler[action](resource, stepSignal, initial.context).catch((error) => {
      if (stepSignal.aborted) return fail('canceled, because another resource failed');
      throw error;
    });
    return { step, result };
  }

  try {
    while (stack.operation.phase !== 'over' && !signal.aborted) {
      const next = nextSteps(stack);
      if (next.error !== null) stack = withOperationFailure(stack, next.error);
      if (hasPhaseFailed(stack)) stop.abort();
      const steps = hasPhaseFailed(stack) ? [] : next.steps.filter(({ resource }) => !running.has(resource.key));
      stack = steps.reduce(withStepStarted, stack);
      if (running.size + steps.length === 0) {
        stack = withNextPhase(stack, next.settled);
        stop = new AbortController();
      }
      await save(stack);
      if (signal.aborted) break;
      for (const step of steps) {
        onStep(step);
        running.set(step.resource.key, runStep(step, AbortSignal.any([signal, stop.signal])));
      }
      if (running.size === 0) continue;
      const { step, result } = await Promise.race(running.values());
      // An interrupted request counts neither as done nor as failed: the next process repeats it.
      if (signal.aborted) break;
      running.delete(step.resource.key);
      stack = withStepFinished(stack, step, result);
      onStep(step, result);
    }
  } finally {
    // Do not leave any request running in the background.
    stop.abort();
    await Promise.allSettled(running.values());
  }
  return stack;
}
