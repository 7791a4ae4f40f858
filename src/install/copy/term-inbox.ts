import type { Clock } from '../../base/clock.ts';
import { sleepUnlessAborted } from '../../controller/loop/lease-times.ts';
import type { Inbox, PendingIntent } from '../../controller/store/inbox.ts';
import type { SubmitResult } from '../../model/installed/protocol.ts';

/** The leader accepts a request at the start of its next reconciliation, and the current one may take this long. */
export const ACCEPT_TIMEOUT_MS = 60_000;

export interface TermInbox extends Inbox {
  /** Resolves when the intent is on the record. Otherwise withdraws it, at the latest when `signal` aborts. */
  submit(pending: PendingIntent, signal: AbortSignal): Promise<SubmitResult>;
}

interface Entry {
  readonly pending: PendingIntent;
  readonly accepted: AbortController;
  isClaimed: boolean;
}

/**
 * The inbox of one term. It is in memory, and holds an intent only while its sender waits. A file could outlive the
 * leader, and a restore would then run weeks later.
 * @param ended aborts at the end of the term
 */
export function createTermInbox(clock: Clock, ended: AbortSignal): TermInbox {
  const entries = new Set<Entry>();
  const withId = (id: string): readonly Entry[] => [...entries].filter(({ pending }) => pending.intent.id === id);
  let onAdded = (): void => {};
  return {
    directory: null,
    list: async () => [...new Map([...entries].map(({ pending }) => [pending.intent.id, pending])).values()],
    claim(id) {
      for (const entry of withId(id)) entry.isClaimed = true;
      return withId(id).length > 0;
    },
    async remove(id) {
      for (const entry of withId(id)) {
        entries.delete(entry);
        entry.accepted.abort();
      }
    },
    watch(listener) {
      onAdded = listener;
    },
    async submit(pending, signal) {
      const entry: Entry = { pending, accepted: new AbortController(), isClaimed: false };
      entries.add(entry);
      onAdded();
      await sleepUnlessAborted(clock, ACCEPT_TIMEOUT_MS, AbortSignal.any([entry.accepted.signal, ended, signal]));
      entries.delete(entry);
      if (entry.accepted.signal.aborted) return { kind: 'accepted' };
      const reason = ended.aborted
        ? 'the leader stopped'
        : `the leader did not accept it within ${ACCEPT_TIMEOUT_MS / 1_000} s`;
      return { kind: entry.isClaimed ? 'unknown' : 'rejected', reason };
    },
  };
}
