import { setTimeout as sleep } from 'node:timers/promises';
import type { DataHelper, DataResult } from '../../../model/data/data-work.ts';

/** What the controller still has to do after the data container has exited, before the work has a result. */
export interface FinishingStep {
  /** Reported as the work's progress meanwhile. */
  readonly activity: string;
  /** Returns the final result, and never rejects. The next controller runs it again. */
  run(): Promise<DataResult>;
}

/** Most steps take milliseconds, and a stopped service may be waiting for the result. */
const WAIT_MS = 1_000;

/** Returns a function that runs a work's finishing step in the background, once per node and work ID. */
export function createFinisher(): (
  node: string,
  workId: string,
  step: FinishingStep,
) => Promise<Omit<DataHelper, 'id'>> {
  const running = new Map<string, { readonly workId: string; result: DataResult | null }>();
  return async (node, workId, step) => {
    if (running.get(node)?.workId !== workId) {
      const entry = { workId, result: null as DataResult | null };
      running.set(node, entry);
      const finished = step.run().then((result) => {
        entry.result = result;
      });
      await Promise.race([finished, sleep(WAIT_MS, null, { ref: false })]);
    }
    const result = running.get(node)?.result ?? null;
    return result ? { result } : { result, progress: step.activity };
  };
}

export const withCaveat = (result: DataResult, caveat: string): DataResult => ({
  ...result,
  caveat: [result.caveat, caveat].filter(Boolean).join(' '),
});
