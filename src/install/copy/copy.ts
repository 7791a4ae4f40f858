import { runTaskGroup } from '../../base/concurrency.ts';
import { describeError, type EventSink } from '../../base/events.ts';
import { runLeader } from '../../controller/loop/lease.ts';
import { sleepUnlessAborted } from '../../controller/loop/lease-times.ts';
import { SKEP } from '../../model/commands.ts';
import type { CopyReport } from '../../model/installed/copy-report.ts';
import { fileSetId, isIntact } from '../../model/installed/file-set.ts';
import type { CopyRequest, CopyResponses, ReplicationBatch } from '../../model/installed/protocol.ts';
import type { ClusterRecord } from '../../model/record.ts';
import { createAppointment } from './appointment.ts';
import type { CopyOptions } from './copy-options.ts';
import { type CopyFacts, exclusionOf, obstacleTo, otherLeaderOf } from './eligibility.ts';
import { createFileSync } from './file-sync.ts';
import { createLocalRecord } from './local-record.ts';
import { createPeerWatch } from './peer-watch.ts';
import { createRaftLink, hasQuorum } from './raft-link.ts';
import { withRegistration } from './registration.ts';
import { submitIntent } from './submit.ts';
import { createSupervisor } from './supervisor.ts';
import { createSwarmLease } from './swarm-lease.ts';
import { DISK_CHECK_MS, SWARM_LEASE_TIMES } from './times.ts';

const TICK_MS = 1_000;

/** One copy of skep on a manager: it takes part in the election, follows the leader, and serves the other copies. */
export interface InstalledCopy {
  /** Returns after `signal` aborts, once the lease is released. */
  run(signal: AbortSignal): Promise<void>;
  /** The last cluster record that this copy read. Null if there is none yet. */
  record(): ClusterRecord | null;
  /** `signal` aborts when the caller stops waiting. */
  handle(request: CopyRequest, signal: AbortSignal): Promise<CopyResponses[CopyRequest['kind']]>;
}

export function createInstalledCopy(options: CopyOptions): InstalledCopy {
  const { cluster, machine, id, version, swarm, files, replica, clock, random } = options;
  const times = SWARM_LEASE_TIMES;
  const sink = withoutRepeats(options.sink);
  const startedAt = clock.monotonic();
  /** Ends background calls. Requests cannot do that with their own signals, because polls are shared. */
  const closing = new AbortController();
  let replicating: Promise<void> = Promise.resolve();
  let disk: CopyFacts['disk'] = null;

  const link = createRaftLink(swarm, clock, times);
  const record = createLocalRecord(swarm, link, clock);
  const watch = createPeerWatch({
    ...options,
    record: record.get,
    registered: () => Object.keys(link.view().state?.copies ?? {}),
    recordsOutdatedBefore: () => link.view().steadySince ?? startedAt,
    cursorFor: (peer) => replica.cursorFor(peer, supervisor.role() === null),
    onBatch: replicate,
  });
  const facts = (): CopyFacts => ({
    machine,
    version,
    now: clock.monotonic(),
    raft: link.view(),
    record: record.get(),
    unreadable: record.unreadable(),
    peers: watch.peers(),
    activeFiles: files.active(),
    disk,
  });
  const appointment = createAppointment(facts, clock, sink);
  const isLeading = (): boolean => supervisor.role() === 'leader';
  const fileSync = createFileSync({ machine, store: files, link, watch, isLeading, clock, sink });
  const replicated = () => replicating;
  const parts = { facts, problem, appointment, watch };
  const supervisor = createSupervisor({ ...options, ...parts, sink, highestTerm, record, fileSync, replicated });
  const lease = createSwarmLease({
    ...options,
    link,
    isAppointed: appointment.isActive,
    activeFiles: files.active,
    obstacle: (state) =>
      supervisor.isYielding()
        ? 'this copy has handed the lease over'
        : obstacleTo(facts(), state, appointment.isActive()),
  });

  function highestTerm(): number {
    const records = [record.get(), ...watch.peers().map((peer) => peer.record)];
    const terms = records.map((found) => (found === null || found === 'revoked' ? 0 : found.term));
    return Math.max(link.view().state?.lease.term ?? 0, ...terms);
  }

  function problem(): string | null {
    const now = facts();
    const { error, state } = now.raft;
    if (isLeading()) return null;
    if (error !== null) return exclusionOf(now) ?? `the swarm's raft store is unavailable: ${describeError(error)}`;
    if (state === null)
      return (
        exclusionOf(now) ?? `the swarm has no lease (the config skep-lease); to create it: ${SKEP.install(cluster)}`
      );
    const isReserved = state.sole !== null && state.sole !== machine && otherLeaderOf(now) === null;
    return obstacleTo(now, state, false) ?? (isReserved ? `${state.sole} last led as the only manager` : null);
  }

  function report(): CopyReport {
    const now = facts();
    const isStarting = now.raft.readAt === null && now.raft.error === null;
    return {
      cluster,
      machine,
      version,
      role: supervisor.role() ?? (exclusionOf(now) !== null ? 'excluded' : isStarting ? 'starting' : 'standby'),
      leader: isLeading() ? machine : otherLeaderOf(now),
      term: highestTerm(),
      uptimeMs: Math.round(now.now - startedAt),
      files: now.activeFiles,
      copies: Object.entries(now.raft.state?.copies ?? {}).map(([name, its]) => ({ machine: name, version: its })),
      writer: now.record?.writer ?? null,
      problem: disk && !isLeading() ? (exclusionOf(now) ?? disk.problem) : problem(),
      ...(disk && { diskProblem: disk.problem }),
    };
  }

  async function checkDisk(): Promise<void> {
    const found = await options.checkDisk();
    if (found !== null && found !== disk?.problem) sink.emit('SKP427', { what: found });
    disk = found === null ? null : { problem: found, since: disk?.since ?? clock.monotonic() };
  }

  /** Statuses come from the leader or, without one, from any copy whose statuses are newer. History comes from all. */
  function replicate({ machine: peer, role }: CopyReport, batch: ReplicationBatch): Promise<void> {
    replicating = replicating
      .then(() => {
        const isSource = role === 'leader' || otherLeaderOf(facts()) === null;
        const statuses = supervisor.role() !== null || !isSource ? 'never' : role === 'leader' ? 'always' : 'if-newer';
        return replica.apply(peer, batch, statuses);
      })
      .catch((error) => sink.emit('SKP424', { what: `from ${peer}: ${describeError(error)}` }));
    return replicating;
  }

  async function register(isInstalling: boolean, signal: AbortSignal): Promise<void> {
    const change = (state: Parameters<typeof withRegistration>[0]) => {
      const known = record.get();
      const copy = known && { machine, version, record: known, activeFiles: files.active(), isInstalling };
      return copy && withRegistration(state, copy);
    };
    if (!isInstalling && (!hasQuorum(link.view()) || change(link.view().state) === null)) return;
    // Whether a lease may exist depends on the current record.
    await record.refresh(signal);
    await link.update(change, signal);
  }

  async function repeat(signal: AbortSignal, task: () => Promise<void> | void, ms = TICK_MS): Promise<void> {
    while (!signal.aborted) {
      try {
        await task();
      } catch (error) {
        if (!signal.aborted) sink.emit('SKP424', { what: describeError(error) });
      }
      await sleepUnlessAborted(clock, ms, signal);
    }
  }

  async function elect(signal: AbortSignal): Promise<void> {
    const election = { store: lease, isInPlace: () => true, id, clock, random, sink, times, onStandby: () => {} };
    const readHighestTerm = async (): Promise<number> => {
      if (problem() === null) await record.refresh(signal);
      return highestTerm();
    };
    while (!signal.aborted) {
      await runLeader({ ...election, highestTerm: readHighestTerm, onLeading: supervisor.lead }, signal);
      await sleepUnlessAborted(clock, times.pollMs, signal);
    }
  }

  return {
    record: record.get,
    async run(signal) {
      try {
        await runTaskGroup(signal, (inner) => [
          repeat(inner, checkDisk, DISK_CHECK_MS),
          elect(inner),
          repeat(inner, () => record.refreshIfDue(inner).then(() => register(false, inner))),
          repeat(inner, () => fileSync.follow(inner)),
          repeat(inner, () => {
            watch.tick(closing.signal);
            supervisor.review(inner);
            options.onReport?.(report());
          }),
        ]);
      } finally {
        closing.abort();
        await supervisor.stopped();
      }
    },
    async handle(request, signal) {
      switch (request.kind) {
        case 'report':
          return report();
        case 'pull': {
          const batch = await replica.serve(request.cursor, isLeading());
          return { report: report(), isAppointed: appointment.isAnnounced(), batch };
        }
        case 'refresh': {
          const sender = watch.peers().filter((peer) => peer.machine === request.from);
          const polls = sender.map((peer) => watch.poll(peer.machine, closing.signal));
          await Promise.all([...polls, link.read(signal).then(() => fileSync.follow(closing.signal))]);
          return null;
        }
        case 'get-files': {
          const active = files.active();
          const wanted = request.id ?? (active && fileSetId(active));
          return wanted === null ? null : files.get(wanted);
        }
        case 'put-files':
          if (!isIntact(request.set)) throw new Error('the files do not match their digest');
          await files.put(request.set);
          return null;
        case 'publish': {
          const exclusion = exclusionOf(facts());
          if (exclusion !== null) return { kind: 'failed', reason: exclusion };
          // If this fails, so does the publication, which reports why.
          await link
            .read(signal)
            .then(() => register(true, signal))
            .catch(() => {});
          return fileSync.publish(request.request, signal);
        }
        case 'submit':
          return submitIntent(request, { ...parts, cluster, inbox: supervisor.inbox, clock }, signal);
      }
    },
  };
}

/** A standby retries every second, so it logs a failure only when the message changes. */
function withoutRepeats(sink: EventSink): EventSink {
  const last = new Map<string, string | undefined>();
  return {
    emit(code, data) {
      const isRetried = code === 'SKP404' || code === 'SKP424';
      if (isRetried && last.get(code) === data?.what) return;
      if (isRetried) last.set(code, data?.what);
      else last.clear();
      sink.emit(code, data);
    },
  };
}
