import type { Clock } from '../../../base/clock.ts';
import type { Random } from '../../../base/random.ts';
import type { ClusterName, MachineId } from '../../../model/ids.ts';
import type { SwarmRef } from '../../refs.ts';
import type { Table } from '../table/table.ts';

/** All in ms. Based on the agent's 1 s loop interval and on Docker's own timings. */
export interface TableSwarmTimes {
  /** Interval between checks for a response. */
  readonly pollMs: number;
  /**
   * Timeout for a response to a poll: one agent loop iteration, plus the time an engine takes to report that it has no
   * leader.
   */
  readonly responseTimeoutMs: number;
  /** Deadline for an agent to start a request, measured from when it first saw the request. */
  readonly startTimeoutMs: number;
  /** Timeout for finishing a started request: one engine call and its response. */
  readonly executeTimeoutMs: number;
}

export const TABLE_SWARM_TIMES: TableSwarmTimes = {
  pollMs: 250,
  responseTimeoutMs: 10_000,
  startTimeoutMs: 10_000,
  executeTimeoutMs: 20_000,
};

export interface TableSwarmOptions {
  readonly table: Table;
  /** Returns the machine's instance ARN, which is part of its report's key. */
  readonly arnOf: (cluster: ClusterName, machine: MachineId) => string;
  readonly clock: Clock;
  readonly random: Random;
  readonly times: TableSwarmTimes;
}

/** Returns the caller's fencing term. Throws if there is none. */
export function termOf({ cluster, term }: SwarmRef): number {
  if (term === undefined) throw new Error(`cannot write to ${cluster} without holding the leader lease`);
  return term;
}

/** Calls `check` until it returns a non-null value. Returns null after `limitMs`. */
export async function poll<T>(
  { clock, times }: Pick<TableSwarmOptions, 'clock' | 'times'>,
  limitMs: number,
  check: () => Promise<T | null>,
  signal: AbortSignal,
): Promise<T | null> {
  for (const deadline = clock.monotonic() + limitMs; ;) {
    const result = await check();
    if (result !== null || clock.monotonic() >= deadline) return result;
    await clock.sleep(times.pollMs, signal);
  }
}
