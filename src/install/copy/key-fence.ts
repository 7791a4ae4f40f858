import type { Clock } from '../../base/clock.ts';
import { describeError, type EventSink } from '../../base/events.ts';
import { lostManagersIn } from '../../model/hosts/lost.ts';
import { MANAGERS } from '../../model/ids.ts';
import type { ClusterRecord } from '../../model/record.ts';

/** Interval for retrying a server that was unreachable. */
const RETRY_MS = 30_000;

/** Revokes the keys of exactly these managers on one server. */
export type RevokeKeys = (machine: string, lost: readonly string[], record: ClusterRecord) => Promise<unknown>;

/**
 * Keeps the keys of lost managers revoked on all other servers, and restores them afterwards. Two lost managers that
 * return together have a quorum, and their copies could otherwise change the recovered swarm.
 *
 * @returns a function to call before each reconciliation. It waits only after the lost managers have changed, so the
 *   keys are revoked on every reachable server before the swarm continues without them.
 */
export function createKeyFence(
  revoke: RevokeKeys,
  clock: Clock,
  sink: EventSink,
): (record: ClusterRecord) => Promise<void> {
  const servers = new Map<string, { readonly wanted: string; retryAt: number; readonly done: Promise<void> }>();

  function start(machine: string, lost: readonly string[], record: ClusterRecord): Promise<void> {
    const wanted = lost.join(', ');
    const previous = servers.get(machine);
    const run = async (): Promise<void> => {
      await previous?.done;
      try {
        await revoke(machine, lost, record);
        if (wanted !== '') sink.emit('SKP425', { what: `${wanted} on ${machine}` });
      } catch (error) {
        state.retryAt = clock.monotonic() + RETRY_MS;
        if (wanted !== '' && previous?.wanted !== wanted)
          sink.emit('SKP426', { what: `${wanted} on ${machine}: ${describeError(error)}` });
      }
    };
    const state = { wanted, retryAt: Number.POSITIVE_INFINITY, done: run() };
    servers.set(machine, state);
    return state.done;
  }

  return async (record) => {
    // Without a recovery, no key was ever revoked.
    if (record.recoveries === undefined && lostManagersIn(record).length === 0) return;
    const lost = lostManagersIn(record).map(({ machine }): string => machine);
    const first = (record.spec.spec.hosts?.machines ?? []).flatMap(({ name }) => {
      const state = servers.get(name);
      if (lost.includes(name)) return [];
      if (state?.wanted !== lost.join(', ')) return start(name, lost, record);
      if (clock.monotonic() >= state.retryAt) void start(name, lost, record);
      return [];
    });
    if (lost.length > 0) await Promise.all(first);
  };
}

/** How long the workers' responses about this manager's key stay valid. */
const REVOCATION_CHECK_MS = 30_000;

/**
 * sshd checks a key only at login, so a leader that was declared lost keeps its open connections to the workers. While
 * a manager is unreachable, the leader therefore asks the workers whether they have revoked its key.
 *
 * @returns a function that names such a worker, or returns null. A worker that does not respond is skipped.
 */
export function createRevocationCheck(
  isRevokedOn: (machine: string, record: ClusterRecord) => Promise<boolean>,
  clock: Clock,
): (record: ClusterRecord, isManagerUnreachable: boolean) => Promise<string | null> {
  let last: { readonly at: number; readonly revoker: string | null } | null = null;
  return async (record, isManagerUnreachable) => {
    // With all managers reachable, their cluster records decide.
    if (!isManagerUnreachable) {
      last = null;
      return null;
    }
    if (last && clock.monotonic() - last.at < REVOCATION_CHECK_MS) return last.revoker;
    const workers = (record.spec.spec.hosts?.machines ?? []).filter(({ pool }) => pool !== MANAGERS);
    const responses = await Promise.all(workers.map(({ name }) => isRevokedOn(name, record).catch(() => false)));
    last = { at: clock.monotonic(), revoker: workers[responses.indexOf(true)]?.name ?? last?.revoker ?? null };
    return last.revoker;
  };
}
