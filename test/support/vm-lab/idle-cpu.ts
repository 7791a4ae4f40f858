import { cpus } from 'node:os';

/** Emulated guests are threads of this machine. While it has no idle CPU they have none, and Docker's gossip drops nodes. */

export interface CpuSample {
  /** In ms since the epoch. */
  readonly at: number;
  /** The idle time of all cores since boot. Time that a hypervisor steals is not idle. */
  readonly idleMs: number;
}

export const sampleCpu = (): CpuSample => ({
  at: Date.now(),
  idleMs: cpus().reduce((sum, { times }) => sum + times.idle, 0),
});

/** A request times out after 10 s, and gossip takes about as long to mark a node as failed. */
const WINDOW_MS = 10_000;
/** Of one core. */
const MIN_IDLE_SHARE = 0.02;

/** Whether no core was idle in the time around `at`. False if the samples do not cover that time. */
export function wasSaturated(samples: readonly CpuSample[], at: number): boolean {
  const first = samples.findLast((sample) => sample.at <= at - WINDOW_MS);
  const last = samples.find((sample) => sample.at >= at + WINDOW_MS);
  return !!first && !!last && last.idleMs - first.idleMs < (last.at - first.at) * MIN_IDLE_SHARE;
}
