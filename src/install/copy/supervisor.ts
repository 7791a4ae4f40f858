import { describeError } from '../../base/events.ts';
import { withTimeout } from '../../base/limit.ts';
import { minorOf } from '../../base/versions.ts';
import type { Leadership } from '../../controller/loop/lease.ts';
import { sleepUnlessAborted } from '../../controller/loop/lease-times.ts';
import { createWriterChoice } from '../../model/installed/writer-version.ts';
import type { Appointment } from './appointment.ts';
import type { ControllerRun, CopyOptions } from './copy-options.ts';
import { type CopyFacts, defersToObserver, exclusionOf, otherLeaderOf, reasonToResign } from './eligibility.ts';
import type { FileSync } from './file-sync.ts';
import type { LocalRecord } from './local-record.ts';
import type { PeerWatch } from './peer-watch.ts';
import { createTermInbox, type TermInbox } from './term-inbox.ts';
import { OBSERVE_AFTER_MS, PEER_POLL_MS, SWARM_LEASE_TIMES, YIELD_MS } from './times.ts';

/** How long a leader that stops waits for the standbys to fetch its last statuses. Part of the failover time. */
const HANDOVER_TIMEOUT_MS = 700;

export interface SupervisorOptions extends Pick<CopyOptions, 'machine' | 'version' | 'work' | 'clock' | 'sink'> {
  readonly facts: () => CopyFacts;
  readonly problem: () => string | null;
  readonly highestTerm: () => number;
  readonly appointment: Appointment;
  readonly record: LocalRecord;
  readonly watch: PeerWatch;
  readonly fileSync: FileSync;
  /** Resolves when no replicated status is being written. */
  readonly replicated: () => Promise<void>;
}

/** Starts and stops the controller, so that at most one runs at a time. */
export interface Supervisor {
  role(): 'leader' | 'observer' | null;
  inbox(): TermInbox | null;
  /** True shortly after this copy has handed the lease over. */
  isYielding(): boolean;
  /** Returns when the leadership ends, or when this copy must give it up. */
  lead(leadership: Leadership): Promise<void>;
  /** Starts or stops observing, and ends a leadership that is no longer allowed. */
  review(signal: AbortSignal): void;
  /** Resolves when an observer has stopped. */
  stopped(): Promise<void>;
}

interface Term {
  readonly number: number;
  readonly inbox: TermInbox;
  readonly resign: AbortController;
  wasAppointed: boolean;
  /** When the recovery finished (monotonic). Null until then. */
  recoveredAt: number | null;
}

export function createSupervisor(options: SupervisorOptions): Supervisor {
  const { machine, version, facts, appointment, record, watch, clock, sink } = options;
  const chooseWriter = createWriterChoice();
  let leading: Term | null = null;
  let observing: { readonly stop: AbortController; readonly done: Promise<void> } | null = null;
  let leaderSeenAt = clock.monotonic();
  let yieldsUntil = Number.NEGATIVE_INFINITY;

  function writer(): string {
    const { raft, now } = facts();
    const versions = [version, ...Object.values(raft.state?.copies ?? {})];
    return chooseWriter(record.get()?.writer ?? minorOf(version), versions, now);
  }

  const runOf = (leadership: Leadership, inbox: TermInbox, mode: ControllerRun['mode']): ControllerRun => ({
    leadership,
    inbox,
    mode,
    writer,
    problem: options.problem,
    diskProblem: () => facts().disk?.problem ?? null,
    record: record.get,
    peers: watch.peers,
    copies: () => Object.keys(facts().raft.state?.copies ?? {}),
    currentFiles: () => facts().raft.state?.files ?? null,
    handOver() {
      if (leading === null || leading.resign.signal.aborted) return;
      sink.emit('SKP421', { what: `${machine} is about to be demoted, so another copy takes over first` });
      yieldsUntil = clock.monotonic() + YIELD_MS;
      leading.resign.abort();
    },
    rememberRecord(found) {
      record.remember(found);
      resignIfRequired();
    },
    markRecovered() {
      if (leading) leading.recoveredAt ??= clock.monotonic();
      resignIfRequired();
    },
    publish: (request) => options.fileSync.publish(request, leadership.signal, leadership.term),
  });

  /**
   * Storing the lease also stores this copy's files, which the recovered swarm may have missed. If this manager's engine
   * is not part of that swarm, the lease is never stored.
   */
  function mayEndAppointment({ number, recoveredAt }: Term): boolean {
    if (recoveredAt === null) return false;
    const { raft, now } = facts();
    return raft.state?.lease.term === number || now - recoveredAt >= SWARM_LEASE_TIMES.leaseMs;
  }

  /** An appointed copy may lack the current files, so it acquires the lease again like any other. */
  function resignIfRequired(): void {
    if (leading === null || leading.resign.signal.aborted) return;
    leading.wasAppointed ||= appointment.isActive();
    if (mayEndAppointment(leading)) appointment.end();
    const isOver = leading.wasAppointed && !appointment.isActive();
    const ending = isOver ? 'its appointment for a recovery has ended' : null;
    const reason = exclusionOf(facts()) ?? (leading.wasAppointed ? ending : reasonToResign(facts()));
    if (reason === null) return;
    sink.emit('SKP421', { what: reason });
    leading.resign.abort();
  }

  async function lead(granted: Leadership): Promise<void> {
    const resign = new AbortController();
    const signal = AbortSignal.any([granted.signal, resign.signal]);
    const leadership = { ...granted, signal, mayStart: () => !signal.aborted && granted.mayStart() };
    const ended = new AbortController();
    const inbox = createTermInbox(clock, ended.signal);
    const term: Term = { number: granted.term, inbox, resign, wasAppointed: appointment.isActive(), recoveredAt: null };
    leading = term;
    try {
      observing?.stop.abort();
      await Promise.all([observing?.done, options.replicated()]);
      const mode = () => (term.wasAppointed || appointment.isActive() ? 'recover' : 'manage');
      await options.work(runOf(leadership, term.inbox, mode));
    } finally {
      resign.abort();
      ended.abort();
      await refreshStandbys();
      leading = null;
      leaderSeenAt = clock.monotonic();
    }
  }

  async function refreshStandbys(): Promise<void> {
    const reachable = watch.peers().filter(({ report }) => report !== null);
    const refreshAll = (signal: AbortSignal) =>
      Promise.allSettled(reachable.map((peer) => watch.call(peer.machine)({ kind: 'refresh', from: machine }, signal)));
    // A standby that misses this lacks only the last few seconds.
    await withTimeout(clock, HANDOVER_TIMEOUT_MS, new AbortController().signal, refreshAll).catch(() => {});
  }

  async function observe(signal: AbortSignal): Promise<void> {
    const term = options.highestTerm();
    const mayStart = (): boolean => !signal.aborted;
    const leadership = { term, isFirst: false, signal, expired: signal, mayStart, stepDown: () => {} };
    try {
      await options.replicated();
      await options.work(runOf(leadership, createTermInbox(clock, signal), () => 'observe'));
    } catch (error) {
      sink.emit('SKP412', { what: describeError(error), stack: error instanceof Error ? error.stack : undefined });
      await sleepUnlessAborted(clock, PEER_POLL_MS, signal);
    }
  }

  return {
    role: () => (leading ? 'leader' : observing ? 'observer' : null),
    inbox: () => (leading?.resign.signal.aborted === false ? leading.inbox : null),
    isYielding: () => clock.monotonic() < yieldsUntil,
    lead,
    review(signal) {
      resignIfRequired();
      const now = facts();
      if (leading !== null || otherLeaderOf(now) !== null) leaderSeenAt = now.now;
      const isNeeded = now.now - leaderSeenAt >= OBSERVE_AFTER_MS && now.record !== null && !defersToObserver(now);
      if (!isNeeded || exclusionOf(now) !== null) observing?.stop.abort();
      else if (observing === null) {
        sink.emit('SKP420', { what: options.problem() ?? 'no copy holds the lease' });
        const stop = new AbortController();
        const done = observe(AbortSignal.any([signal, stop.signal])).then(() => {
          observing = null;
        });
        observing = { stop, done };
      }
    },
    stopped: async () => observing?.done,
  };
}
