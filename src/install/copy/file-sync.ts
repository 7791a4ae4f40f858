import type { Clock } from '../../base/clock.ts';
import { describeError, type EventSink } from '../../base/events.ts';
import { withTimeout } from '../../base/limit.ts';
import type { FileSetStore } from '../../controller/store/file-sets.ts';
import {
  type FileSet,
  type FileSetHead,
  fileSetId,
  headOf,
  isIntact,
  layerDigest,
  MAX_FILE_SET_BYTES,
  type PublishRequest,
  type PublishResult,
} from '../../model/installed/file-set.ts';
import type { SharedState } from '../../model/installed/shared-state.ts';
import type { PeerWatch } from './peer-watch.ts';
import { hasQuorum, type RaftLink } from './raft-link.ts';
import { ELECTION_WAIT, PEER_TIMEOUT_MS, TRANSFER_TIMEOUT_MS } from './times.ts';

export interface FileSyncOptions {
  readonly machine: string;
  readonly store: FileSetStore;
  readonly link: RaftLink;
  readonly watch: Pick<PeerWatch, 'peers' | 'isRetiring' | 'call'>;
  readonly isLeading: () => boolean;
  readonly clock: Clock;
  readonly sink: EventSink;
}

export interface FileSync {
  /** Fetches and activates the file set that the shared state names. */
  follow(signal: AbortSignal): Promise<void>;
  /**
   * Stores a new file set on a majority of the copies, and then names it in the shared state. Never rejects.
   * @param term for a leader's own publication, which must not succeed after its term
   */
  publish(request: PublishRequest, signal: AbortSignal, term?: number): Promise<PublishResult>;
}

/** Each attempt starts over from the file set that another publication has just made current. */
const MAX_PUBLISH_ATTEMPTS = 3;

/** The swarm did not respond, which is normal while it elects a Raft leader. */
class SwarmUnavailable extends Error {}

const unavailable =
  (context: string) =>
  (error: unknown): never => {
    throw new SwarmUnavailable(`${context}: ${describeError(error)}`);
  };

const idOf = (head: FileSetHead | null | undefined): string | null => (head ? fileSetId(head) : null);

export function createFileSync({ machine, store, link, watch, isLeading, clock, sink }: FileSyncOptions): FileSync {
  let following: Promise<void> = Promise.resolve();

  /** Returns null if neither this copy nor a reachable one has the set. */
  async function obtain(head: FileSetHead, signal: AbortSignal): Promise<FileSet | null> {
    const id = fileSetId(head);
    const own = await store.get(id);
    if (own) return own;
    for (const peer of watch.peers().filter(({ report }) => report !== null)) {
      const fetch = (inner: AbortSignal) => watch.call(peer.machine)({ kind: 'get-files', id }, inner);
      const set = await withTimeout(clock, TRANSFER_TIMEOUT_MS, signal, fetch).catch(() => null);
      if (set === null || fileSetId(set) !== id || !isIntact(set)) continue;
      await store.put(set);
      return set;
    }
    return null;
  }

  async function followOnce(signal: AbortSignal): Promise<void> {
    const view = link.view();
    const head = view.state?.files;
    const active = store.active();
    if (!hasQuorum(view) || !head || idOf(head) === idOf(active)) return;
    if (active !== null && head.sequence <= active.sequence) {
      // Either the read was outdated, or this manager rejoined a recovered swarm. Only a write can tell.
      if (isLeading() || !(await link.update((state) => (idOf(state?.files) === idOf(head) ? state : null), signal)))
        return;
    }
    const set = await obtain(head, signal);
    if (set === null) return;
    await store.activate(set);
    sink.emit('SKP423', { what: `version ${head.sequence}` });
  }

  function follow(signal: AbortSignal): Promise<void> {
    const next = following.then(() => followOnce(signal));
    following = next.catch(() => {}); // reported to the caller
    return next;
  }

  /** Returns why too few copies stored the set, or null. */
  async function distribute(set: FileSet, state: SharedState, signal: AbortSignal): Promise<string | null> {
    await store.put(set);
    const peers = watch.peers().filter((peer) => peer.machine in state.copies);
    const failures = await Promise.all(
      peers.map(async (peer) => {
        // Do not wait long for a peer that is known to be down.
        const limitMs = peer.error === null ? TRANSFER_TIMEOUT_MS : PEER_TIMEOUT_MS;
        const send = (inner: AbortSignal) => watch.call(peer.machine)({ kind: 'put-files', set }, inner);
        return withTimeout(clock, limitMs, signal, send).then(
          () => [],
          (error) => [{ peer: peer.machine, reason: describeError(error) }],
        );
      }),
    );
    const stored = peers.length + 1 - failures.flat().length;
    // A retiring manager that is dead will never lead again.
    const failed = failures.flat().flatMap(({ peer, reason }) => (watch.isRetiring(peer) ? [] : `${peer}: ${reason}`));
    const total = stored + failed.length;
    // A broken successor must not block the edit that calls the handover off. Every quorum includes one of any half.
    if (watch.isRetiring(machine) ? stored >= total / 2 : stored > total / 2) return null;
    return `only ${stored} of ${total} managers stored the files (${failed.join('; ')})`;
  }

  /** Returns null if another publication came first. */
  async function tryPublish(
    request: PublishRequest,
    signal: AbortSignal,
    term?: number,
  ): Promise<PublishResult | null> {
    const { layer, files, commit, by, base } = request;
    const { state } = await link.read(signal).catch(unavailable('cannot read from the swarm'));
    if (state === null) return failed('the swarm has no lease (the config skep-lease)');
    const head = state.files;
    const digest = layerDigest(files);
    const replaced = head?.[layer] ?? null;
    if (base !== undefined && base !== (replaced?.digest ?? null) && digest !== replaced?.digest) {
      // The sender reads this copy's files next. If they are still behind, it takes the current ones for lost.
      await follow(signal);
      return { kind: 'conflict', current: replaced };
    }
    const current = head && (await obtain(head, signal));
    const isCurrent = (stored: SharedState | null): stored is SharedState =>
      stored !== null && idOf(stored.files) === idOf(head) && (term === undefined || stored.lease.term === term);
    if (head && current && replaced?.digest === digest && replaced.commit === commit) {
      // The read may have been outdated. A push is rare enough to verify it with a write.
      const verify = () => link.update((now) => (isCurrent(now) ? now : null), signal);
      const isVerified = term !== undefined || (await verify().catch(unavailable('cannot write to the swarm')));
      return isVerified ? { kind: 'unchanged', head } : null;
    }
    // The git layer can be fetched again, but pushed files exist nowhere else.
    if (current === null && layer === 'git' && head?.pushed) return failed('no reachable manager has the pushed files');
    const layers = { git: current?.git ?? null, pushed: current?.pushed ?? null };
    const sequence = (head?.sequence ?? 0) + 1;
    const set: FileSet = { ...layers, sequence, [layer]: { files, digest, commit, by, at: clock.now() } };
    if (JSON.stringify(set).length > MAX_FILE_SET_BYTES)
      return failed(`the files exceed the limit of ${MAX_FILE_SET_BYTES / 2 ** 20} MiB, encoded as base64`);
    const shortage = await distribute(set, state, signal);
    if (shortage !== null) return failed(shortage);
    const next = headOf(set);
    const isRecorded = await link
      .update((now) => (isCurrent(now) ? { ...now, files: next } : null), signal)
      .catch(
        unavailable('the swarm did not confirm that it recorded the new files, so they may or may not take effect'),
      );
    if (!isRecorded) return null;
    await announce(signal);
    return { kind: 'published', head: next };
  }

  /** Every copy also notices the publication by itself, within seconds. */
  async function announce(signal: AbortSignal): Promise<void> {
    const refresh = (peer: string) =>
      withTimeout(clock, PEER_TIMEOUT_MS, signal, (inner) =>
        watch.call(peer)({ kind: 'refresh', from: machine }, inner),
      );
    const reachable = watch.peers().filter(({ report }) => report !== null);
    await Promise.allSettled([follow(signal), ...reachable.map((peer) => refresh(peer.machine))]);
  }

  return {
    follow,
    async publish(request, signal, term) {
      // An operator's push waits through an election, but not for a quorum that was lost long ago. A leader retries anyway.
      const deadline =
        term === undefined ? (link.view().readAt ?? clock.monotonic()) + ELECTION_WAIT.limitMs : -Infinity;
      /** Repeating is safe: files that an unconfirmed write has recorded are then unchanged. */
      const tryUntilElected = (): Promise<PublishResult | null> =>
        tryPublish(request, signal, term).catch(async (error) => {
          if (!(error instanceof SwarmUnavailable) || clock.monotonic() >= deadline) throw error;
          await clock.sleep(ELECTION_WAIT.pauseMs, signal);
          return tryUntilElected();
        });
      try {
        for (let attempt = 0; attempt < MAX_PUBLISH_ATTEMPTS; attempt++) {
          const result = await tryUntilElected();
          if (result !== null) return result;
        }
        return failed('the files or the leader changed during the publication');
      } catch (error) {
        return failed(describeError(error));
      }
    },
  };
}

const failed = (reason: string): PublishResult => ({ kind: 'failed', reason });
