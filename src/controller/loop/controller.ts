import type { Clock } from '../../base/clock.ts';
import { describeError } from '../../base/events.ts';
import type { ControllerFile } from '../../model/status/fleet-status.ts';
import type { ControllerExit, ControllerOptions, TermOptions } from './controller-options.ts';
import { type Leadership, runLeader } from './lease.ts';
import { LEASE_TIMES } from './lease-times.ts';
import { runTerm } from './term.ts';
import type { ManagedClusterLeases } from './term-watch.ts';

export type { ControllerExit as ControllerEnd, ControllerOptions } from './controller-options.ts';

const HEARTBEAT_INTERVAL_MS = 5_000;

/**
 * Manages the clusters while this controller holds the lease, and stands by otherwise. Returns within 5 s after
 * `signal` aborts, or on its own with `once`. Never rejects because of provider or file errors.
 */
export async function runController(options: ControllerOptions, signal: AbortSignal): Promise<ControllerExit> {
  const { lease, clock, random, sink, id, leaseTimes = LEASE_TIMES } = options;
  const startedAt = clock.now();
  let result: ControllerExit = { kind: 'stopped' };
  const clusterLeases: ManagedClusterLeases = new Map();
  sink.emit('SKP407', { id, owner: options.owner });
  await runLeader(
    {
      store: lease,
      isInPlace: () => lease.isInPlace(),
      id,
      clock,
      random,
      sink,
      times: leaseTimes,
      highestTerm: () => readHighestTerm(options, signal),
      onStandby: (currentLease) => options.onStandby?.(currentLease),
      onLeading,
    },
    signal,
  );
  sink.emit('SKP408', { id });
  return result;

  async function onLeading(leadership: Leadership): Promise<void> {
    const writeHeartbeat = heartbeatWriter(options, startedAt, leadership.term);
    const beat = { write: () => writeHeartbeat('leading'), leadership, clock };
    const exit = await withHeartbeat(beat, () => runTerm(options, leadership, clusterLeases));
    if (exit) result = exit;
    // After the lease is lost, the file belongs to the next leader.
    if (signal.aborted || result.kind === 'rested') await writeHeartbeat('stopped');
  }
}

/**
 * Runs one term for a caller that does its own election.
 * @param role `standby` if the caller holds no lease, and only observes
 */
export async function runGrantedTerm(
  options: TermOptions,
  leadership: Leadership,
  role: 'leading' | 'standby',
): Promise<void> {
  const { clock } = options;
  const writeHeartbeat = heartbeatWriter(options, clock.now(), leadership.term);
  const beat = { write: () => writeHeartbeat(role), leadership, clock };
  await withHeartbeat(beat, () => runTerm(options, leadership, new Map()));
}

interface Heartbeat {
  readonly write: () => Promise<void>;
  readonly leadership: Leadership;
  readonly clock: Clock;
}

async function withHeartbeat<T>({ write, leadership, clock }: Heartbeat, work: () => Promise<T>): Promise<T> {
  const stopSignal = new AbortController();
  async function runHeartbeat(): Promise<void> {
    while (!stopSignal.signal.aborted) {
      if (!leadership.signal.aborted) await write();
      await clock.sleep(HEARTBEAT_INTERVAL_MS, stopSignal.signal).catch(() => {});
    }
  }
  const beating = runHeartbeat();
  try {
    return await work();
  } finally {
    stopSignal.abort();
    await beating;
  }
}

function heartbeatWriter(options: TermOptions, startedAt: number, term: number) {
  const { owner, id, pid, version, deletionGraceMs, clock, sink } = options;
  return async (role: ControllerFile['role']): Promise<void> => {
    const timestamps = { startedAt: new Date(startedAt).toISOString(), beatAt: new Date(clock.now()).toISOString() };
    const identity = {
      apiVersion: 'skep/v1alpha1',
      kind: 'ControllerStatus',
      owner,
      id,
      pid,
      version,
      role,
      term,
    } as const;
    const git = options.gitStatus?.();
    await options.statuses
      .writeController({ ...identity, ...timestamps, deletionGraceMs, ...(git && { git }) })
      .catch((error) => sink.emit('SKP415', { what: `of the controller: ${describeError(error)}` }));
  };
}

/**
 * Returns the highest term in the records and the statuses. The statuses also store the term, in case the lease and a
 * provider are lost together.
 */
async function readHighestTerm({ records, statuses }: ControllerOptions, signal: AbortSignal): Promise<number> {
  const listed = await records(signal).catch(() => ({ records: [] }));
  return Math.max(await statuses.highestTerm(), ...listed.records.map(({ term }) => term));
}
