import type { Clock } from '../../base/clock.ts';
import { describeError } from '../../base/events.ts';
import { withTimeout } from '../../base/limit.ts';
import { lostManagersIn } from '../../model/hosts/lost.ts';
import { MANAGERS } from '../../model/ids.ts';
import type { CopyReport } from '../../model/installed/copy-report.ts';
import type { CallCopy, ReplicationBatch, ReplicationCursor } from '../../model/installed/protocol.ts';
import type { ClusterRecord } from '../../model/record.ts';
import type { OtherManagers } from '../../providers/installed.ts';
import { PEER_POLL_MS, PEER_REPORT_TTL_MS, PEER_TIMEOUT_MS, RECORD_POLL_MS } from './times.ts';

/** What a copy knows about another manager. Times are monotonic, and those of the request. */
export interface Peer {
  readonly machine: string;
  /** True if it is listed before this manager in the spec. Retiring managers come last. */
  readonly isEarlier: boolean;
  /** The latest poll that has finished, successfully or not. Null if none has. */
  readonly polledAt: number | null;
  /** Null if its copy did not respond to that poll, or the poll is too old. */
  readonly report: CopyReport | null;
  readonly error: string | null;
  readonly isAppointed: boolean;
  /** The latest attempt to read its cluster record that has finished. Null if none has. */
  readonly recordAskedAt: number | null;
  /** The last response to such an attempt. It stays valid while the manager is unreachable. */
  readonly record: ClusterRecord | 'revoked' | null;
}

export interface PeerWatchOptions {
  readonly machine: string;
  readonly others: OtherManagers;
  readonly record: () => ClusterRecord | null;
  /** The managers whose copies are in the shared state. */
  readonly registered: () => readonly string[];
  /** A record that was read before this time must be read again. */
  readonly recordsOutdatedBefore: () => number;
  readonly cursorFor: (peer: string) => Promise<ReplicationCursor>;
  readonly onBatch: (report: CopyReport, batch: ReplicationBatch) => Promise<void>;
  readonly clock: Clock;
}

export interface PeerWatch {
  /** The other managers in the spec, and those that have left it but still run a copy, except lost ones. */
  peers(): readonly Peer[];
  /** Whether the spec no longer lets this server be a manager. */
  isRetiring(machine: string): boolean;
  call(peer: string): CallCopy;
  /** Starts the polls that are due. A slow peer does not delay the others. */
  tick(signal: AbortSignal): void;
  /** Polls one peer now. Never rejects. */
  poll(peer: string, signal: AbortSignal): Promise<void>;
}

type PollResult = Omit<Peer, 'machine' | 'isEarlier'>;
const UNKNOWN: PollResult = {
  polledAt: null,
  report: null,
  error: null,
  isAppointed: false,
  recordAskedAt: null,
  record: null,
};

export function createPeerWatch(options: PeerWatchOptions): PeerWatch {
  const { machine, others, record, clock } = options;
  const results = new Map<string, PollResult>();
  const running = new Map<string, Promise<void>>();

  const entries = () => record()?.spec.spec.hosts?.machines ?? [];

  function peers(): readonly Peer[] {
    const known = record();
    if (known === null) return [];
    const lost = lostManagersIn(known).map((manager): string => manager.machine);
    const declared = entries().flatMap(({ name, pool }) => (pool === MANAGERS ? name : []));
    // During a change of the managers, only an old one may have the files.
    const names = [...new Set([...declared, ...options.registered().toSorted()])];
    const position = names.includes(machine) ? names.indexOf(machine) : names.length;
    return names.flatMap((name, index) => {
      if (name === machine || lost.includes(name)) return [];
      const result = results.get(name) ?? UNKNOWN;
      const isRecent = result.polledAt !== null && clock.monotonic() - result.polledAt < PEER_REPORT_TTL_MS;
      const current = isRecent ? result : { ...result, report: null, isAppointed: false };
      return { ...current, machine: name, isEarlier: index < position };
    });
  }

  function call(peer: string): CallCopy {
    const known = record();
    return known ? others.copyOn(peer, known) : () => Promise.reject(new Error('the cluster record is not known yet'));
  }

  async function pull(peer: string, signal: AbortSignal): Promise<Partial<PollResult>> {
    try {
      const request = { kind: 'pull', cursor: await options.cursorFor(peer) } as const;
      const response = await withTimeout(clock, PEER_TIMEOUT_MS, signal, (inner) => call(peer)(request, inner));
      const { report, isAppointed, batch } = response;
      if (report.machine !== peer || report.cluster !== record()?.cluster)
        throw new Error(`its copy is installed as ${report.machine} of ${report.cluster}`);
      await options.onBatch(report, batch);
      return { report, isAppointed, error: null };
    } catch (error) {
      return { report: null, isAppointed: false, error: describeError(error) };
    }
  }

  async function readRecordIfDue(peer: string, signal: AbortSignal): Promise<Partial<PollResult>> {
    const now = clock.monotonic();
    const known = record();
    const { recordAskedAt: last, record: found } = results.get(peer) ?? UNKNOWN;
    const isCurrent = last !== null && last >= options.recordsOutdatedBefore() && now - last < RECORD_POLL_MS;
    if (known === null || isCurrent) return {};
    const read = withTimeout(clock, PEER_TIMEOUT_MS, signal, (inner) => others.recordOn(peer, known, inner));
    return { recordAskedAt: now, record: await read.catch(() => found) };
  }

  function poll(peer: string, signal: AbortSignal): Promise<void> {
    const polling = (running.get(peer) ?? Promise.resolve()).then(async () => {
      const polledAt = clock.monotonic();
      const [pulled, read] = await Promise.all([pull(peer, signal), readRecordIfDue(peer, signal)]);
      results.set(peer, { ...(results.get(peer) ?? UNKNOWN), ...pulled, ...read, polledAt });
      if (running.get(peer) === polling) running.delete(peer);
    });
    running.set(peer, polling);
    return polling;
  }

  return {
    peers,
    isRetiring: (server) => !entries().some(({ name, pool }) => name === server && (pool ?? MANAGERS) === MANAGERS),
    call,
    poll,
    tick(signal) {
      for (const { machine: peer, polledAt } of peers()) {
        const isDue = polledAt === null || clock.monotonic() - polledAt >= PEER_POLL_MS;
        if (isDue && !running.has(peer)) void poll(peer, signal);
      }
    },
  };
}
