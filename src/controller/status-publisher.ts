import { describeError } from '../base/events.ts';
import type { ClusterName } from '../model/ids.ts';
import type { StatusFile } from '../model/status/status.ts';
import type { Reconciliation } from './reconcile-context.ts';

/** Writes the statuses of one reconciliation. */
export interface StatusPublisher {
  /** The status from before this reconciliation. */
  readonly previous: StatusFile | null;
  /** The status that readers see now: the previous one, or an interim status. */
  published(): StatusFile | null;
  /** Reports the progress of a slow stage. Does nothing if this controller may no longer act. */
  publishInterim(status: StatusFile): Promise<void>;
  /** Returns the error message, or null if the status was written. */
  publish(status: StatusFile): Promise<string | null>;
}

export async function openStatusPublisher(cluster: ClusterName, context: Reconciliation): Promise<StatusPublisher> {
  const { statuses, failpoint, sink, signal } = context;
  const previous = await statuses.read(cluster);
  let published = previous;

  async function publish(status: StatusFile): Promise<string | null> {
    failpoint('write-status:before');
    try {
      await statuses.write(cluster, status, published);
    } catch (error) {
      if (signal.aborted) throw error;
      const message = describeError(error);
      sink.emit('SKP415', { what: message });
      return message;
    }
    failpoint('write-status:after');
    published = status;
    return null;
  }

  return {
    previous,
    published: () => published,
    async publishInterim(status) {
      if (!signal.aborted && context.mayStart()) await publish(status);
    },
    publish,
  };
}
