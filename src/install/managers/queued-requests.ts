import { Readable } from 'node:stream';
import type { Clock } from '../../base/clock.ts';
import { createInbox, type PendingIntent } from '../../controller/store/inbox.ts';
import type { Paths } from '../../model/paths.ts';
import { onServer, type ServerAccess, WRAPPER } from './server-scripts.ts';

/** Requests in this computer's inbox, which no installed copy reads. */

const TIMEOUT_MS = 120_000;

const inboxOf = ({ state }: Paths) => createInbox(state, { emit: () => {} });

export async function queuedRequests(cluster: string, paths: Paths): Promise<readonly PendingIntent[]> {
  return (await inboxOf(paths).list()).filter((pending) => pending.cluster === cluster);
}

/**
 * `skep adopt --stacks` confirms takeovers before any controller has the files. Such a confirmation expires, and applies
 * only to the exact files and services, so it is the only request that is safe to deliver later.
 */
export const isTakeover = ({ intent }: PendingIntent): boolean => intent.takeovers !== undefined;

/** Submits the takeover confirmations to the copy on `machine`, and discards all other requests. */
export async function deliverQueuedRequests(
  { cluster, servers, signal }: ServerAccess,
  machine: string,
  paths: Paths,
  { clock }: { readonly clock: Clock },
): Promise<void> {
  for (const pending of await queuedRequests(cluster, paths)) {
    if (isTakeover(pending) && (pending.intent.until ?? 0) > clock.now()) {
      const input = Readable.from([JSON.stringify(pending.intent)]);
      const request = { script: `${WRAPPER} installed submit`, limitMs: TIMEOUT_MS, input };
      await onServer(machine, signal, servers.run(machine, request, signal));
    }
    await inboxOf(paths).remove(pending.intent.id);
  }
}
